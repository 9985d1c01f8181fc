"""The list of events keeps what matters."""

from __future__ import annotations

from raftsim.cli.dashboard.cluster_feed import Event, with_event, with_quorum
from raftsim.local_cluster.status_changes import Change


def test_repeated_pre_votes_are_listed_once() -> None:
    removed, restarted = Change("n3", "REMOVED"), Change("n3", "RESTARTED")
    pre_vote = [Change("n3", "PRE-CANDIDATE", "term 2"), Change("n3", "FOLLOWER", "term 2")]
    events: tuple[Event, ...] = ()
    for change in (*pre_vote, removed, restarted, restarted, *pre_vote * 50):
        events = with_event(events, Event(0.0, change))
    assert [event.change for event in events] == [*pre_vote, removed, restarted, restarted, *pre_vote]


def test_only_membership_changes_report_the_quorum() -> None:
    assert "3 of 4 (was 3 of 5)" in with_quorum(Change("n3", "REMOVED"), 5, 4).detail
    assert "still 2 of 3" in with_quorum(Change("n4", "ADDED"), 3, 3).detail
    assert with_quorum(Change("n3", "RESTARTED", "pid 7"), 5, 4).detail == "pid 7"
