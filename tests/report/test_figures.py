"""A report shows the figures that the terminal and `run -json` give."""

from html import unescape

import pytest

from raftsim.bughunt.single_run.scenario_report import run_with_report
from raftsim.report.report_model import document
from raftsim.report.report_page import page
from raftsim.scenario.language.load import parse
from raftsim.scenario.run_options import RunOptions

CLIENTS = "clients: [{name: app}]\n"


def reported(text):
    report = run_with_report(parse(f"name: x\n{text}", "x.yaml"), 1, RunOptions(report="x.html"), lambda _: None)
    return report, unescape(page([report.page])).replace("\N{NO-BREAK SPACE}", " ")


@pytest.mark.parametrize("fault", ["crash", "isolate", "pause"])
def test_page_and_its_data_have_the_figures_of_the_run(fault):
    report, html = reported(f"{CLIENTS}steps: [run: 1s, {fault}: leader, run: 2s]")
    (data,) = document([report.page])["runs"]
    assert f">{report.story}<" in html
    assert data["figures"] == report.plain()["figures"]
    assert data["clients"]["standstill"]["lasted_s"] == report.figures.write_stall_s
    assert 'class="outage"' in html


def test_wait_for_the_first_election_is_not_a_write_stall():
    report, html = reported("steps: [put: 10]")
    assert "writes stalled" not in html
    assert report.page.clients.standstill.lasted_s < 0.1 < report.figures.first_leader_s


def test_figures_without_a_leader_are_not_zero():
    assert reported("steps: [run: 10ms]")[1].count("<b>not measured</b>") == 2
