"""Tests that the leader removes members that have left and updates the addresses of members that have moved."""

from __future__ import annotations

from collections.abc import Callable

from raftsim.raft.roles import MOVE
from raftsim.server.membership_cleanup import MembershipCleanup
from raftsim.server.peer_messages import PeerInfo
from raftsim.server.requests import REFUSED, ChangeMembership, ForceLeave, Outcome, RemovePeer, Request
from tests.server.harness import depose, leader_of_three, run_with


def test_changes_are_requested_one_at_a_time_and_only_by_the_leader() -> None:
    station = leader_of_three()
    node = station.node
    pending: list[tuple[Request, Callable[[Outcome], None]]] = []
    cleanup = MembershipCleanup(
        node.raft, node.failure_detector, station, lambda request, done, _: pending.append((request, done))
    )

    def refused_requests() -> list[Request]:
        cleanup.tick(station.now())
        cleanup.tick(station.now())
        requests = [request for request, _ in pending]
        for _, done in pending:
            done(Outcome(REFUSED))
        pending.clear()
        return requests

    assert refused_requests() == []
    node.peer_seen(PeerInfo("c", "c.global", "new:1", 3))
    assert refused_requests() == [ChangeMembership(((MOVE, "c", "new:1"),))]
    node.link_refused("c")
    assert refused_requests() == []
    station.ask(ForceLeave("c.global"))
    assert refused_requests() == [RemovePeer(id="c")]
    depose(station)
    node.link_refused("c")
    assert refused_requests() == []


def test_member_that_returns_while_its_removal_waits_is_kept():
    station = leader_of_three()
    station.node.peer_seen(PeerInfo("c", "c.global", "c", 3))
    run_with(station, "b", 4)
    station.ask(ForceLeave("c.global"))
    station.node.ping()
    assert station.node.router.jobs.open
    run_with(station, "c", 2)
    run_with(station, "bc", 1)
    assert station.node.raft.config.voters == ("a", "b", "c")
