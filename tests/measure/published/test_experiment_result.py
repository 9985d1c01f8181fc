"""The results of an experiment: curves, bounds and drawings."""

import xml.etree.ElementTree as ET
from concurrent.futures import Executor

from raftsim.measure.published import new_servers
from raftsim.measure.published.experiment_result import SIGMAS, Expected, Report, curve, judge, svg, text
from raftsim.measure.published.run_experiment import run
from tests.measure.published.test_run_experiment import _nobody


def test_a_share_between_two_points_lies_on_their_line() -> None:
    line = curve([10.0, 20.0, 40.0])
    assert [line.at(share) for share in (0.0, 0.25, 0.5, 0.75, 1.0)] == [10.0, 15.0, 20.0, 30.0, 40.0]
    assert curve([3.0]).at(0.5) == 3.0


def _drawn(executor: Executor) -> Report:
    return run("figure16", 3, 0, executor, _nobody)


def test_the_picture_is_well_formed_and_names_every_series(executor: Executor) -> None:
    report = _drawn(executor)
    root = ET.fromstring(svg(report))
    words = "".join(root.itertext())
    assert all(series in words for series in report.simulated)
    lines = root.findall("{http://www.w3.org/2000/svg}polyline")
    assert len(lines) == 2 * len(report.simulated)


def test_the_drawing_rises_from_left_to_right(executor: Executor) -> None:
    rows = [line.split("|")[1] for line in text(_drawn(executor), "150-300") if "|" in line]
    places = [max(row.find("*"), row.find("@")) for row in rows]
    assert places == sorted(places, reverse=True)
    assert places[0] > places[-1]


def test_charts_with_other_axes_than_distributions() -> None:
    report = Report("catch-up", 1, chart=new_servers.CHART)
    part = new_servers.SERIES["arrivals 0.5"]
    judge(report, "arrivals 0.5", part, [part.trial(0)])
    rows = text(report, "arrivals 0.5")
    assert "o geometric" in rows[0]
    assert rows[-1].split() == ["1", "round", "3", "rounds"]
    assert sum(row.count("*") + row.count("@") for row in rows[1:]) == 3
    words = list(ET.fromstring(svg(report)).itertext())
    assert {"1 round", "2 rounds", "3 rounds", "500 ms"} <= set(words)


def test_chance_widens_a_bound_and_less_so_with_more_trials() -> None:
    by_chance = Expected("x", 10, within=1, deviation=2)
    assert by_chance.bound(4) == 1 + SIGMAS
    assert by_chance.bound(400) == 1 + SIGMAS / 10
    assert Expected("x", 10, within=None, deviation=2).bound(4) is None
