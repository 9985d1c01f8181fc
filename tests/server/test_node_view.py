"""Tests of the read-only view that the operator API has of a node."""

import pytest

from raftsim.raft.config import Server, initial, of
from raftsim.raft.log import COMMAND, Entry, Restored
from raftsim.raft.messages import Append
from raftsim.raft.output import Committed, ConfigChanged, RoleChanged
from raftsim.server.node_view import START_EVENT_ENTRIES
from raftsim.server.peer_messages import PeerInfo
from raftsim.server.requests import Join
from raftsim.trace.events import APPLY, COMMIT, CONFIG, ROLE, START, SYNCED
from tests.server.harness import Station, do, follower_of_b, heartbeat, leader_of_three


def test_view_follows_the_leader() -> None:
    station = Station("a", initial([Server("a", "host:1"), Server("b", "host:2")]))
    view = station.node.view
    assert (view.id, view.term, view.commit_index, view.leader_address) == ("a", 0, 0, "")
    station.receive(heartbeat(station, term=3, leader="b", commit=1))
    assert (view.term, view.commit_index, view.leader_address) == (3, 1, "host:2")


def test_initial_servers_are_known_until_the_first_entry_is_compacted() -> None:
    station = leader_of_three(snapshot_threshold_entries=4, trailing_entries=1)
    station.ask(Join("d", "host:4"))
    do(station, b"x")
    assert station.node.view.initial_servers() == of("a", "b", "c").servers
    station.save()
    assert station.node.view.initial_servers() == ()


def test_empty_server_has_no_initial_servers() -> None:
    station = Station("a", of("a", "b"))
    station.disk.entries.clear()
    station.start()
    assert station.node.view.initial_servers() == ()


def test_status_includes_latencies_unless_disabled() -> None:
    view = follower_of_b().node.view
    assert view.status().keys() - view.status(measured=False).keys() == {"measured"}


def test_status_reports_name_and_liveness_of_members() -> None:
    station = follower_of_b()
    station.node.peer_seen(PeerInfo("b", "b.global", "b", 3))
    status = station.node.view.status()
    members = [(server["name"], server["alive"]) for server in status["configuration"]["servers"]]
    assert members == [("a.global", True), ("b.global", True), (None, False)]
    why = status["why"]
    assert (why["waits_for"], why["waits_for_join"], why["waits_for_leader"]) == (None, False, False)


def unconfirmed_server(*, confirmed_by: str, refused_by: str = "") -> Station:
    """Create one of five initial servers, with a new disk. It's linked to b and c."""
    station = Station("a", of(*"abcde"))
    bootstrap = station.node.raft.bootstrap
    bootstrap.own, bootstrap.peers = 7, tuple("bcde")
    bootstrap.confirmed_by, bootstrap.refused = set(confirmed_by), set(refused_by)
    for id in "bc":
        station.node.peer_seen(PeerInfo(id, f"{id}.example.global", id, 3))
    return station


def test_status_lists_initial_servers_that_are_unconfirmed_or_down() -> None:
    view = unconfirmed_server(confirmed_by="bd").node.view
    assert view.status()["why"]["waits_for"] == "found 2 of 5 servers; c.example, d and e are missing"
    view.unresolved = {"e": "no such host"}
    assert (
        view.status()["why"]["waits_for"]
        == "found 2 of 5 servers; c.example and d are missing; failed to resolve e: no such host"
    )


@pytest.mark.parametrize(("confirmed_by", "refused_by"), [("bcde", ""), ("b", "c")], ids=["confirmed", "wiped"])
def test_confirmed_or_wiped_server_does_not_wait_for_initial_servers(confirmed_by: str, refused_by: str) -> None:
    view = unconfirmed_server(confirmed_by=confirmed_by, refused_by=refused_by).node.view
    assert view.status()["why"]["waits_for"] is None


def test_state_as_events_reconstructs_the_current_state() -> None:
    station = leader_of_three()
    do(station, b"x")
    station.ask(Join("d", "host:4"))
    station.sync()
    assert list(station.node.view.state_as_events()) == [
        (START, Restored(station.disk.hard, station.disk.entries)),
        (SYNCED, dict(station.told)[SYNCED]),
        (CONFIG, ConfigChanged(4, station.node.raft.config)),
        (ROLE, RoleChanged("leader", 1, "a")),
        (COMMIT, Committed(3, "leader", 1)),
        (APPLY, (3, Entry(1, COMMAND, b"x"))),
    ]


def test_new_server_has_synced_and_applied_nothing() -> None:
    events = dict(Station("a", of("a", "b")).node.view.state_as_events())
    assert events[CONFIG] == ConfigChanged(1, of("a", "b"))
    assert events[SYNCED] == 0
    assert APPLY not in events


@pytest.mark.parametrize(("applied", "event"), [(4, None), (5, None), (6, (6, Entry(1, COMMAND, b"6")))])
def test_state_as_events_includes_only_the_end_of_a_long_log(applied: int, event: object) -> None:
    station = follower_of_b()
    entries = [Entry(1, COMMAND, b"%d" % index) for index in range(2, START_EVENT_ENTRIES + 6)]
    station.receive(Append(1, "b", "a", 1, 0, entries, applied, 0))
    events = dict(station.node.view.state_as_events())
    assert events[START] == Restored(station.disk.hard, entries[4:], base_index=5, base_term=1)
    assert events.get(APPLY) == event
