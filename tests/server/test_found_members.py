"""Tests of whether an undecided server can join the cluster members that it has found."""

from dataclasses import replace

import pytest

from raftsim.server.discovery_view import BOOTSTRAPPING, LEADERLESS, LED, MAX_INITIAL_SERVERS, Decision, DiscoveryView
from raftsim.server.found_members import FoundMembers
from raftsim.server.history import History
from tests.server.test_discovery import info, member
from tests.server.test_discovery_cluster_id import plan_of


def found(*views: DiscoveryView) -> FoundMembers:
    members = FoundMembers(info("a"), incarnation=7)
    for view in views:
        members.add(view)
    return members


def test_member_count_is_bounded() -> None:
    members = found(*(member(str(number), LEADERLESS) for number in range(4 * MAX_INITIAL_SERVERS)))
    assert len(members.addresses()) == 2 * MAX_INITIAL_SERVERS


@pytest.mark.parametrize(
    ("stage", "first", "addresses"),
    [(BOOTSTRAPPING, "abc", {"b:1", "c:1"}), (BOOTSTRAPPING, "bc", {"b:1"}), (LEADERLESS, "abc", {"b:1"})],
)
def test_initial_servers_are_queried_only_if_they_await_this_server(
    stage: str, first: str, addresses: set[str]
) -> None:
    assert found(member("b", stage, first=first)).addresses() == addresses


def test_election_in_another_history_does_not_block_a_bootstrap() -> None:
    members = found(
        member("b", BOOTSTRAPPING, "old", "abc"),
        member("c", LEADERLESS, "old"),
        member("d", BOOTSTRAPPING, "new", "ad"),
    )
    assert members.decide() == Decision("x", History("new"), plan_of("ad"))


@pytest.mark.parametrize(("first", "restarts"), [("abc", True), ("abcd", False), ("abcde", False)])
def test_wiped_server_starts_over_only_if_most_initial_servers_wait(first: str, restarts: bool) -> None:
    waiting = [replace(member(name, BOOTSTRAPPING, first=first), started=(("id-a", 1),)) for name in "bc"]
    joining = replace(member("z", LEADERLESS), has_term=False)
    decision = Decision("x", History("x"), plan_of(first))
    assert found(*waiting, joining).decide() == (decision if restarts else None)


@pytest.mark.parametrize("cluster_id", ["w", "y"])
def test_recovery_of_another_cluster_does_not_block_a_join(cluster_id: str) -> None:
    recovered = replace(member("c", LEADERLESS), cluster_id=cluster_id, history=History("recovered", 1))
    assert found(member("b", LED), recovered).decide() == Decision("x", History("x"), None)


def test_member_is_reported_as_silent_only_while_it_is_remembered() -> None:
    members = found(member("b", LEADERLESS))
    members.unreachable("b:1")
    assert "no longer responding" in members.describe()
    members.forget("b:1")
    members.unreachable("b:1")
    members.add(member("b", LEADERLESS))
    assert "no longer responding" not in members.describe()
