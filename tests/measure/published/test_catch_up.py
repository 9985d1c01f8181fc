"""Catch-up rounds shrink geometrically, as in the dissertation, and the experiment detects leaders that deviate."""

from math import inf

import pytest

from raftsim.measure.published.catch_up import ROUNDS, SERIES, rounds_needed
from raftsim.measure.published.experiment_result import Report, add_series
from raftsim.raft import membership
from raftsim.raft.log import Log


def outside(series: str) -> set[str]:
    """Run one trial and return the names of the figures that are outside their tolerance."""
    report = Report("catch-up", 1)
    add_series(report, series, SERIES[series], [SERIES[series].trial(0)])
    return {figure.name for figure in report.figures if not figure.holds}


@pytest.mark.parametrize("ratio", [0.1, 0.25, 0.5, 0.75, 0.9, 0.99])
def test_number_of_rounds_until_promotion(ratio: float) -> None:
    number, duration = 1, 1.0
    while duration >= 0.3:
        number, duration = number + 1, duration * ratio
    assert rounds_needed(ratio, 1.0, 0.3) == number


def test_arrivals_as_fast_as_replication_prevent_promotion() -> None:
    assert rounds_needed(1.0) == rounds_needed(1.1) == inf
    assert rounds_needed(1.1, 0.2, 0.3) == 1


def test_series_cover_every_outcome() -> None:
    needed = [rounds_needed(float(name.split()[1])) for name in SERIES if name.startswith("arrivals")]
    assert min(needed) < ROUNDS
    assert any(ROUNDS < number < inf for number in needed), "the first attempt fails and the second succeeds"
    assert inf in needed


@pytest.mark.parametrize("series", ["arrivals 0.9", "S4 listens, S3 fails"])
def test_premature_promotion_is_detected(monkeypatch: pytest.MonkeyPatch, series: str) -> None:
    monkeypatch.setattr(membership, "_check_caught_up", lambda *_: None)
    assert outside(series) & {"gets its vote", "vote is refused"}


@pytest.mark.parametrize("series", ["log is empty", "log is half", "log has gone astray"])
def test_backtracking_one_entry_at_a_time_is_detected(monkeypatch: pytest.MonkeyPatch, series: str) -> None:
    monkeypatch.setattr(Log, "agreement_hint", lambda _, index, term: (max(index - 1, 0), term))
    assert outside(series) == {"refused Appends"}
