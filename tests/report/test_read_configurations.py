"""A report says how each membership change ended, in its summary, its timeline, and its table."""

import pytest

from raftsim.report.run_diagram import timeline
from raftsim.report.story import story
from tests.report import runs
from tests.trace import membership_runs


@pytest.mark.parametrize(
    ("ending", "entries", "results"),
    [
        ("committed", ["remove n1"], ["remove n1: committed"]),
        ("leader", ["remove n2"], ["remove n2: committed"]),
        ("inherited", ["remove n1"], ["remove n1: committed"]),
        ("refused", [], ["remove n1: refused"]),
        ("rolled back", ["remove n1", "roll back"], ["remove n1: rolled back", "remove n1: reported as unknown"]),
        ("discarded", ["remove n1", "roll back"], ["remove n1: discarded", "remove n1: reported as unknown"]),
        ("joint", ["demote n3 and remove n1", "finish change"], ["demote n3 and remove n1: committed"]),
        ("added", ["add n4", "promote n4"], ["add n4: committed", "promote n4: committed"]),
    ],
)
def test_membership_changes(ending: str, entries: list[str], results: list[str]) -> None:
    run = runs.from_text(membership_runs.steps(ending), seed=1)
    trace = runs.trace(run)
    assert [configuration.change for configuration in trace.configurations] == ["", *entries]
    assert [result.label for result in trace.change_results] == results
    for result in trace.change_results:
        assert any(line.text.startswith(f"{result.text}.") for line in story(trace)[0])
        assert result.label in str(timeline(run.facts, trace, 0.0, trace.end_s))


def test_summary_shows_the_request_that_removed_a_peer() -> None:
    trace = runs.trace(runs.from_text(membership_runs.steps("committed"), seed=1))
    (line,) = (line.text for line in story(trace)[0] if "remove n1" in line.text)
    assert line.endswith("The request was DELETE /v1/operator/raft/peer?id=127.0.0.1:4647.")


def test_report_counts_the_events_that_its_player_shows() -> None:
    run = runs.from_text(membership_runs.steps("committed"), seed=1)
    assert f" {runs.trace(run).events:,} events" in run.facts.summary
