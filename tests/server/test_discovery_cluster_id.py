"""Every bootstrap gets a unique history, and all of its servers agree on that history and on the cluster ID."""

from dataclasses import replace
from itertools import count
from random import Random

import pytest

from raftsim.raft.config import Config, Server, initial
from raftsim.server.cluster_id import cluster_conflict
from raftsim.server.discovery import Discovery
from raftsim.server.discovery_view import BOOTSTRAPPING, LEADERLESS, LED, Decision, DiscoveryView
from raftsim.server.history import History
from raftsim.server.planned_discovery import PlannedDiscovery
from tests.server.test_discovery import ServerGroup, info, joins, member, searched

PROCESS_NUMBERS = count()
FIRST = tuple((f"id-{name}", f"{name}:1") for name in "abc")
PLANNED_SERVERS = ["", "abc", "b", "bc"]  # which servers have the initial servers in their configuration


def plan_of(names: str) -> Config:
    return initial(Server(info(name).id, info(name).address) for name in names)


class Bootstrap(ServerGroup):
    """Servers a, b, and c. Those in `planned` know the initial servers, and the others only have `retry_join`.

    Those in `configured` have a configured cluster ID.
    """

    def __init__(self, planned: str, configured: str = "") -> None:
        self.planned = planned
        self.configured = configured
        super().__init__("abc", 3, {})

    def start(self, name: str) -> Discovery:
        process = f"process-{next(PROCESS_NUMBERS)}"
        cluster_id = "configured" if name in self.configured else ""
        if name in self.planned:
            return PlannedDiscovery(info(name), plan_of("abc"), process=process, configured_id=cluster_id)
        return Discovery(info(name), self.expect, self.lists[name], process=process, configured_id=cluster_id)

    def finish(self) -> str:
        """Run without faults, and return the history that all servers agree on."""
        for _ in range(4):
            self.round()
        (history_id,) = {decision.history.id for decision in self.decided.values()}
        assert len(self.decided) == 3
        return history_id


@pytest.mark.parametrize("planned", PLANNED_SERVERS)
def test_two_bootstraps_of_the_same_servers_get_different_ids(planned: str) -> None:
    assert Bootstrap(planned).finish() != Bootstrap(planned).finish()


@pytest.mark.parametrize("planned", PLANNED_SERVERS)
@pytest.mark.parametrize("configured", ["abc", "c"])
def test_configured_cluster_id_does_not_fix_the_history(planned: str, configured: str) -> None:
    first, second = Bootstrap(planned, configured), Bootstrap(planned, configured)
    assert first.finish() != second.finish()
    assert {decision.cluster_id for decision in first.decided.values()} == {"configured"}


@pytest.mark.parametrize("planned", PLANNED_SERVERS)
def test_restarts_of_any_server_and_wipes_of_one_never_block_a_bootstrap(planned: str) -> None:
    for seed in range(200):
        rng = Random(seed)
        bootstrap = Bootstrap(planned)
        wiped = rng.choice("abc")
        for _ in range(rng.randrange(60)):
            name, other = rng.sample("abc", 2)
            bootstrap.ask(name, f"{other}:1", answered=rng.random() < 0.8)
            bootstrap.finish_search(name)
            if rng.random() < 0.1 and (name == wiped or name not in bootstrap.decided):
                bootstrap.decided.pop(name, None)
                bootstrap.linked.pop(name, None)
                bootstrap.servers[name] = bootstrap.start(name)
        assert bootstrap.finish(), seed


@pytest.mark.parametrize("planned", ["", "a"])
@pytest.mark.parametrize(
    ("view", "running"),
    [
        (DiscoveryView(info("b"), "x", first=FIRST, stage=BOOTSTRAPPING), False),
        (DiscoveryView(info("b"), "x", first=FIRST, has_term=True, stage=LED), True),
    ],
)
def test_initial_server_starts_with_an_empty_log_if_the_cluster_is_running(
    planned: str, view: DiscoveryView, running: bool
) -> None:
    server = Bootstrap(planned).servers["a"]
    server.searched()
    server.receive_view(view)
    assert server.decision == Decision("x", History("x"), None if running else plan_of("abc"))


def test_wiped_sole_initial_server_waits_to_be_added() -> None:
    server = searched(Discovery(info("a"), 3, ["b:1"]))
    server.receive_view(DiscoveryView(info("b"), "x", first=FIRST[:1], has_term=True, stage=LED), "b:1")
    assert server.decision == joins("x")


@pytest.mark.parametrize("planned", ["", "b"])
def test_initial_server_ignores_a_joining_server_that_has_no_log_yet(planned: str) -> None:
    server = searched(Bootstrap(planned).servers["b"])
    server.receive_view(DiscoveryView(info("d"), "x", stage=LEADERLESS))
    assert server.decision is None


def test_initial_server_mismatch_is_reported() -> None:
    server = PlannedDiscovery(info("a"), plan_of("ab"))
    server.receive_view(PlannedDiscovery(info("b"), plan_of("abc")).view, "b:1")
    assert server.decision is None
    assert server.waits_for.endswith("b.global has different initial servers: a:1, b:1, c:1")


def test_planned_server_reports_why_a_query_was_rejected() -> None:
    server = PlannedDiscovery(info("a"), plan_of("ab"))
    server.rejections["b:1"] = "different keys"
    assert "b:1: different keys" in server.waits_for


def test_planned_server_waits_for_a_cluster_member_that_dialed_it() -> None:
    server = PlannedDiscovery(info("a"), plan_of("ab"))
    server.dialed_by_member("d:1")
    server.receive_view(PlannedDiscovery(info("b"), plan_of("ab")).view, "b:1")
    assert server.decision is None
    assert "d:1" in server.others
    assert "response from d:1" in server.waits_for


def test_planned_server_reports_that_it_waits_for_the_coordinator() -> None:
    server, coordinator = PlannedDiscovery(info("b"), plan_of("ab")), PlannedDiscovery(info("a"), plan_of("ab"))
    server.receive_view(coordinator.view, "a:1")
    assert "waiting for a:1 to rule out an existing cluster" in server.waits_for
    coordinator.searched()
    server.receive_view(coordinator.view, "a:1")
    assert "waiting for a:1 to generate the cluster ID" in server.waits_for


@pytest.mark.parametrize("first", [FIRST, ()], ids=["new node ID", "compacted log"])
@pytest.mark.parametrize("expect", [0, 3])
def test_server_with_a_new_id_joins_a_running_cluster(first: tuple[tuple[str, str], ...], expect: int) -> None:
    server = searched(Discovery(replace(info("a"), id="new"), expect, ["b:1"]))
    server.receive_view(DiscoveryView(info("b"), "x", first=first, has_term=True, stage=LED), "b:1")
    assert server.decision == joins("x")


def test_sole_initial_server_searches_before_it_bootstraps() -> None:
    wiped, new = (PlannedDiscovery(info("a"), plan_of("a"), contacts=["b:1"]) for _ in range(2))
    assert (wiped.to_try, wiped.decision) == (["b:1"], None)
    wiped.receive_view(member("b", LED, first="a"), "b:1")
    assert searched(wiped).decision == joins("x")
    new.rejections["b:1"] = "different keys"
    assert searched(new).decision is None
    new.rejections.clear()
    new.searched()
    assert new.decision is not None
    assert new.decision.first == plan_of("a")


@pytest.mark.parametrize("first", ["", "a", "abc"], ids=["compacted", "recovered", "grown"])
def test_planned_server_joins_a_running_cluster_with_other_initial_servers(first: str) -> None:
    server = searched(PlannedDiscovery(info("d"), plan_of("abcd")))
    server.receive_view(member("a", LED, first=first), "a:1")
    assert server.decision == joins("x")


def test_peer_name_cannot_forge_log_lines() -> None:
    assert "\n" not in cluster_conflict("n1\nforged", "x", "y")
