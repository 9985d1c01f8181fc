"""The list of events keeps what matters."""

import pytest

from raftsim.cli.dashboard.cluster_feed import Event, with_event, with_meaning, with_quorum
from raftsim.cli.dashboard.drawing import Canvas, terminal_symbols
from raftsim.cli.dashboard.panels import event_lines
from raftsim.local_cluster.status_changes import Change


def test_repeated_pre_votes_are_listed_once() -> None:
    removed, restarted = Change("n3", "REMOVED"), Change("n3", "RESTARTED")
    pre_vote = [Change("n3", "PRE-CANDIDATE", "term 2"), Change("n3", "FOLLOWER", "term 2")]
    events: tuple[Event, ...] = ()
    for change in (*pre_vote, removed, restarted, restarted, *pre_vote * 50):
        events = with_event(events, Event(0.0, change))
    assert [event.change for event in events] == [*pre_vote, removed, restarted, restarted, *pre_vote]


def test_roles_are_explained() -> None:
    assert with_meaning(Change("n1", "CANDIDATE", "term 2", 2)).detail == "asks for votes, term 2"


@pytest.mark.parametrize("height", [1, 2, 4])
def test_role_changes_do_not_push_a_removal_out_of_view(height: int) -> None:
    roles = [Change(name, label) for name in ("n1", "n2") for label in ("PRE-CANDIDATE", "CANDIDATE", "FOLLOWER")]
    events = [Event(0.0, change) for change in (Change("n3", "DOWN"), Change("n3", "REMOVED"), *roles)]
    canvas = Canvas(60, terminal_symbols(), has_color=False)
    lines = event_lines(canvas, events, height)
    assert len(lines) == height
    assert "REMOVED" in lines[0].plain
    assert "RESTARTED" in event_lines(canvas, [*events, Event(0.0, Change("n3", "RESTARTED"))], height)[-1].plain


def test_only_membership_changes_report_the_quorum() -> None:
    assert "3 of 4 (was 3 of 5)" in with_quorum(Change("n3", "REMOVED"), 5, 4).detail
    assert "still 2 of 3" in with_quorum(Change("n4", "ADDED"), 3, 3).detail
    assert with_quorum(Change("n3", "RESTARTED", "pid 7"), 5, 4).detail == "pid 7"
