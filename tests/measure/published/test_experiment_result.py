"""The results of an experiment: curves and bounds."""

from raftsim.measure.published.experiment_result import SIGMAS, Expected, curve


def test_curve_interpolates_linearly() -> None:
    line = curve([10.0, 20.0, 40.0])
    assert [line.at(share) for share in (0.0, 0.25, 0.5, 0.75, 1.0)] == [10.0, 15.0, 20.0, 30.0, 40.0]
    assert curve([3.0]).at(0.5) == 3.0


def test_sampling_error_shrinks_with_more_trials() -> None:
    by_chance = Expected("x", 10, within=1, deviation=2)
    assert by_chance.bound(4) == 1 + SIGMAS
    assert by_chance.bound(400) == 1 + SIGMAS / 10
    assert Expected("x", 10, within=None, deviation=2).bound(4) is None
