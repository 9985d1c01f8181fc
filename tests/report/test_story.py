"""Tests for a run's event summary: faults, periods without a leader, and violated invariants."""

from dataclasses import replace

from raftsim.report.report_model import Trace, Traffic
from raftsim.report.story import MAX_SENTENCES, live_summary, story
from raftsim.trace.timeline.figures import Figures, Outage
from raftsim.trace.timeline.model import Election, Span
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
        QUIET,
        roles=roles,
        faults=(Span("n1", "down", "", 3.0, 3.5),),
        elections=(*QUIET.elections, SECOND),
        figures=Figures(outages=(Outage(3.0, 1.5, 0.0, None, "n1", "n2"),)),
    )
    assert story_lines(killed) == [
        "n1 is elected as the first leader.",
        "n1, the leader, is down for 500 ms.",
        "No leader for 1.50 s, until n2 could commit.",
    ]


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


def test_live_summary_uses_steps() -> None:
    steps = "  - until: {leader: one}\n  - say: It dies.\n  - put: 2\n  - crash: leader\n  - until: {leader: one}\n"
    facts = from_text(steps).facts
    lines = [line.text for line in live_summary(facts, Figures())[0]]
    assert [line.split()[1] for line in lines] == ["LEADER", "leader", "LEADER"]
    assert lines[1].startswith("crash leader")
