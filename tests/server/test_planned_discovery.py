"""Tests of discovery on a server whose configuration lists the initial servers."""

from math import inf

import pytest

from raftsim.server.discovery_view import LEADERLESS, LED, DiscoveryView
from raftsim.server.planned_discovery import PlannedDiscovery
from tests.server.test_discovery import info, joins, member, searched
from tests.server.test_discovery_cluster_id import plan_of


def planned(name: str, plan: str = "abc", configured_id: str = "") -> PlannedDiscovery:
    server = PlannedDiscovery(info(name), plan_of(plan), configured_id=configured_id)
    server.searched()
    return server


def test_grace_period_is_unlimited_after_any_contact() -> None:
    queried, dialed = planned("a"), planned("b")
    assert queried.grace_s == dialed.grace_s == 0
    queried.receive_view(planned("c").view)
    dialed.dialed_by_member("d:1")
    assert queried.grace_s == dialed.grace_s == inf


def test_sole_initial_server_does_not_wait_for_a_join() -> None:
    assert not PlannedDiscovery(info("a"), plan_of("a")).waits_for_join


def test_view_is_never_complete() -> None:
    """Otherwise, a server without the plan could bootstrap with this one."""
    server = planned("b", "ab")
    server.receive_view(planned("a", "ab").view)
    assert (server.missing, server.view.complete) == ([], False)


def test_every_other_initial_server_is_queried() -> None:
    assert planned("b").others == ["a:1", "c:1"]


def test_progress_counts_only_initial_servers() -> None:
    server = planned("b")
    server.receive_view(planned("a").view)
    server.receive_view(DiscoveryView(info("d")))
    server.dialed_by_member("c:1")
    assert server.waits_for == "found 2 of 3 servers; c:1 is missing"
    server.unresolved["c:1"] = "no such host"
    assert server.waits_for == "found 2 of 3 servers; failed to resolve c:1: no such host"


def test_rejection_outside_the_plan_does_not_block_the_coordinator() -> None:
    server = PlannedDiscovery(info("a"), plan_of("ab"))
    server.receive_view(planned("b", "ab").view)
    assert server.waits_for == "found 2 of 2 servers"
    server.rejections["d:1"] = "different keys"
    assert searched(server).decision is not None


@pytest.mark.parametrize(("plan", "conflicts"), [("cba", False), ("ab", True), ("bc", True)])
def test_plans_must_have_the_same_servers_in_any_order(plan: str, conflicts: bool) -> None:
    server = planned("a")
    server.receive_view(planned("b", plan).view)
    assert bool(server.ineligible_reason_for("b.global")) is conflicts


def test_server_waits_for_a_leaderless_cluster_with_other_initial_servers() -> None:
    server = planned("a")
    server.receive_view(member("b", LEADERLESS, first="b"))
    assert server.waits_for_leader


def test_only_the_configured_cluster_is_joined() -> None:
    server = planned("a", configured_id="y")
    server.receive_view(member("b", LED))
    assert server.decision is None
    assert "cluster 'x'" in server.waits_for
    server.receive_view(DiscoveryView(info("c"), "y", stage=LED))
    assert server.decision == joins("y")
