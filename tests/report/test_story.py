"""Tests for a run's event summary: faults, periods without a leader, and violated invariants."""

from __future__ import annotations

from dataclasses import replace

import pytest

from raftsim.report.report_model import Trace, Traffic
from raftsim.report.story import MAX_SENTENCES, live_summary, story, summary
from raftsim.trace.client_history import OK, REFUSED, UNKNOWN
from raftsim.trace.timeline.model import Election, Span
from raftsim.trace.timeline.write_stalls import TimedRequest, WriteStall, longest_write_stall
from tests.report.runs import from_text

QUIET = Trace(
    servers=("n1", "n2", "n3"),
    end_s=10.0,
    events=1,
    roles=(Span("n1", "leader", "term 1", 1.0, None),),
    faults=(),
    elections=(Election(1.0, 1, "n1", 0.9, ("n1", "n2"), ()),),
    traffic=Traffic({}, {}, 0, 0, 0),
    invariants=(),
    configurations=(),
    scenes=(),
    scenes_left_out=0,
)
SECOND = Election(4.5, 2, "n2", 4.4, ("n2", "n3"), ())


def story_lines(trace: Trace) -> list[str]:
    return [line.text.replace("\N{NO-BREAK SPACE}", " ") for line in story(trace)[0]]


def test_killed_leader() -> None:
    roles = (Span("n1", "leader", "term 1", 1.0, 3.0), Span("n2", "leader", "term 2", 4.5, None))
    killed = replace(
        QUIET, roles=roles, faults=(Span("n1", "down", "", 3.0, 6.0),), elections=(*QUIET.elections, SECOND)
    )
    assert story_lines(killed) == [
        "n1 is elected as the first leader.",
        "n1, the leader, is down for 3.00 s.",
        "No leader for 1.50 s, until n2 is elected.",
    ]
    assert summary(killed, None) == "No leader for 1.50\N{NO-BREAK SPACE}s."


@pytest.mark.parametrize(
    ("peers", "both_ways", "leads"),
    [(("n2", "n3"), True, False), (("n2", "n3"), False, False), (("n3",), True, True)],
)
def test_leader_without_quorum_is_treated_as_no_leader(peers: tuple[str, ...], both_ways: bool, leads: bool) -> None:
    cut = replace(QUIET, faults=(Span("n1", "cut off", "", 2.0, 4.0, cut_from=peers, cut_both_ways=both_ways),))
    assert (story_lines(cut)[-1] == "No leader for 2.00 s, until n1 resumes as leader.") != leads


def test_identical_faults_share_a_sentence() -> None:
    faults = tuple(Span(name, "down", "", 2.0, None) for name in ("n1", "n3"))
    assert story_lines(replace(QUIET, faults=faults))[1] == "n1 (the leader) and n3 are down until the end of the run."


def test_long_summary_is_truncated() -> None:
    faults = tuple(Span("n3", "frozen", "", start, start + 0.01 * start) for start in range(2, 9) for _ in range(9))
    faults += tuple(Span("n2", "frozen", "", float(start), start + 0.001) for start in range(2, 9))
    sentences, left_out = story(replace(QUIET, faults=faults))
    assert len(sentences) == MAX_SENTENCES
    assert left_out == 15 - MAX_SENTENCES
    assert "n1 is elected as the first leader." in [line.text for line in sentences]


def test_quiet_runs_and_runs_without_a_leader() -> None:
    assert summary(QUIET, None) == "There was always a leader after the first election."
    assert summary(replace(QUIET, roles=(), elections=()), None) == "No leader was ever elected."


def test_live_summary_uses_steps() -> None:
    steps = "  - until: {leader: one}\n  - say: It dies.\n  - put: 2\n  - crash: leader\n  - until: {leader: one}\n"
    facts = from_text(steps).facts
    lines = [line.text for line in live_summary(facts)[0]]
    assert [line.split()[1] for line in lines] == ["LEADER", "leader", "LEADER"]
    assert lines[1].startswith("crash leader")


def test_longest_write_stall() -> None:
    """A stall lasts from the previous success, or the request after it, to the next success. Reads don't count."""
    busy = [
        TimedRequest("put", 0.0, 0.1, OK),
        TimedRequest("put", 0.1, 1.0, REFUSED),
        TimedRequest("put", 1.2, 1.5, OK),
    ]
    assert longest_write_stall({"a": busy}, 9.0) == WriteStall(0.1, 1.4, served_again=True)
    idle = [TimedRequest("put", 0.0, 0.1, OK), TimedRequest("put", 5.0, 5.2, OK), TimedRequest("get", 5.2, 9.0, OK)]
    found = longest_write_stall({"a": idle}, 9.0)
    assert found is not None
    assert found.since_s == 5.0
    assert longest_write_stall({"a": busy, "b": [TimedRequest("put", 1.5, None, UNKNOWN)]}, 9.0) == WriteStall(
        1.5, 7.5, served_again=False
    )
    assert longest_write_stall({"a": idle[2:]}, 9.0) is None
