"""A report doesn't show what a run didn't record as zero."""

import re
from dataclasses import replace

import pytest

from raftsim.report.message_diagram import LANE, lanes
from raftsim.report.report_model import Message, Scene, Traffic
from raftsim.report.report_page import page
from raftsim.scenario.steps.run_report import Report
from raftsim.trace.timeline.figures_text import summary
from tests.report.runs import from_text, played, trace


def test_agent_tier_accounts_for_messages_to_a_dead_server() -> None:
    run = from_text("  - put: 1\n  - crash: follower\n  - put: 3\n  - run: 2s\ntier: agent\n")
    traffic = trace(run).traffic
    unanswered = traffic.sent["Append"] - traffic.sent["AppendReply"]
    assert 10 < unanswered <= traffic.lost["undelivered"] < 2 * unanswered
    assert f"up to {traffic.lost['undelivered']}<" in page([replace(run, recording=None)])


@pytest.mark.parametrize(("arrived_s", "reaches_lane"), [(0.5, True), (None, False), (9.0, False)])
def test_message_reaches_a_lane_only_if_it_arrives_in_the_scene(arrived_s: float | None, reaches_lane: bool) -> None:
    message = Message(
        "append", answer=False, label="", src="n1", dst="n2", sent_s=0.0, arrived_s=arrived_s, lost="", text=""
    )
    diagram = lanes(Scene(0.0, 1.0, (), (message,), 0), trace(played("leader-isolated", 7)), "")
    ((start_y, end_y),) = re.findall(r'd="M\S+ (\S+)L\S+ (\S+)" class="message', str(diagram))
    assert (float(end_y) - float(start_y) == LANE) == reaches_lane


def test_partial_trace_makes_no_claims_about_clients_votes_or_commits() -> None:
    run = played("leader-isolated", 7)
    partial = replace(
        trace(run),
        is_partial=True,
        traffic=Traffic({"CustomMessage": 5}, {}, None, None, None),
        configurations=(replace(trace(run).configurations[0], committed_s=None),),
    )
    html = page([replace(run, trace=partial, clients=None, recording=None)])
    for title in "Elections", "What clients saw", "Configurations", "Statistics":
        assert "recorded" in html.partition(f">{title}</h2>")[2].partition("</section>")[0], title


def test_live_run_without_observations_does_not_rule_out_a_leader() -> None:
    assert summary(Report("unreachable", "", 1).figures) == "No leader was observed."
