"""Charts of an experiment's results, as terminal text and as SVG."""

import xml.etree.ElementTree as ET
from concurrent.futures import Executor

from raftsim.measure.published import catch_up
from raftsim.measure.published.charts import svg, text
from raftsim.measure.published.experiment_result import Report, add_series
from raftsim.measure.published.run_experiment import run
from tests.measure.published.test_run_experiment import check_progress


def _small_report(executor: Executor) -> Report:
    return run("figure16", 3, 0, executor, check_progress)


def test_svg_is_well_formed_and_labels_every_series(executor: Executor) -> None:
    report = _small_report(executor)
    root = ET.fromstring(svg(report))
    words = "".join(root.itertext())
    assert all(series in words for series in report.simulated)
    lines = root.findall("{http://www.w3.org/2000/svg}polyline")
    assert len(lines) == 2 * len(report.simulated)


def test_text_plot_rises_from_left_to_right(executor: Executor) -> None:
    rows = [line.split("|")[1] for line in text(_small_report(executor), "150-300") if "|" in line]
    places = [max(row.find("*"), row.find("@")) for row in rows]
    assert places == sorted(places, reverse=True)
    assert places[0] > places[-1]


def test_chart_with_custom_axes() -> None:
    report = Report("catch-up", 1, chart=catch_up.CHART)
    part = catch_up.SERIES["arrivals 0.5"]
    add_series(report, "arrivals 0.5", part, [part.trial(0)])
    rows = text(report, "arrivals 0.5")
    assert "o geometric" in rows[0]
    assert rows[-1].split() == ["1", "round", "3", "rounds"]
    assert sum(row.count("*") + row.count("@") for row in rows[1:]) == 3
    words = list(ET.fromstring(svg(report)).itertext())
    assert {"1 round", "2 rounds", "3 rounds", "500 ms"} <= set(words)
