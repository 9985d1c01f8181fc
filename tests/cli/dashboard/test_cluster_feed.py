"""The list of events keeps what matters."""

from __future__ import annotations

from raftsim.cli.dashboard.cluster_feed import Event, with_event
from raftsim.local_cluster.status_changes import Change


def test_repeated_pre_votes_are_listed_once() -> None:
    removed, restarted = Change("n3", "REMOVED"), Change("n3", "RESTARTED")
    pre_vote = [Change("n3", "PRE-CANDIDATE", "term 2"), Change("n3", "FOLLOWER", "term 2")]
    events: tuple[Event, ...] = ()
    for change in (*pre_vote, removed, restarted, restarted, *pre_vote * 50):
        events = with_event(events, Event(0.0, change))
    assert [event.change for event in events] == [*pre_vote, removed, restarted, restarted, *pre_vote]
