"""Tests for detecting a peer's exit from a refused connection. An unresponsive peer doesn't refuse connections."""

import pytest

from raftsim.bughunt.swarm.final_repair import elected, heal_and_verify
from raftsim.raft.settings import Settings
from raftsim.server.faults.delays import Uniform
from raftsim.server.faults.link_model import NetworkModel
from raftsim.server.node import Node
from raftsim.sim.world import World
from raftsim.storm.cluster_queries import leading

SOON_S = 0.3  # less than the shortest election timeout


@pytest.fixture
def refused(monkeypatch: pytest.MonkeyPatch) -> list[tuple[str, str]]:
    """(server, peer) for every refused connection, which shows that the process of the peer has ended."""
    told: list[tuple[str, str]] = []
    link_refused = Node.link_refused

    def note(node: Node, peer: str) -> None:
        told.append((node.info.id, peer))
        link_refused(node, peer)

    monkeypatch.setattr(Node, "link_refused", note)
    return told


@pytest.mark.parametrize("end", ["crash", "stop"])
def test_all_peers_detect_process_exit(refused: list[tuple[str, str]], end: str) -> None:
    world = World(4, seed=1)
    elected(world)
    getattr(world, end)("n2")
    assert refused == []  # the news takes a moment
    world.run(SOON_S)
    assert sorted(refused) == sorted((world.ids[name], world.ids["n2"]) for name in ("n1", "n3", "n4"))


def test_partition_or_pause_does_not_refuse_connections(refused: list[tuple[str, str]]) -> None:
    world = World(4, seed=2)
    elected(world)
    world.isolate("n2")
    world.pause("n3")
    world.run(3)
    assert refused == []


def test_quick_restart_does_not_refuse_connections(refused: list[tuple[str, str]]) -> None:
    world = World(4, seed=3)
    elected(world)
    world.crash("n2")
    world.restart("n2")
    world.run(3)
    assert refused == []


def test_process_exit_is_not_detected_across_partition(refused: list[tuple[str, str]]) -> None:
    world = World(3, seed=4)
    elected(world)
    world.cut("n2", "n1")  # messages from n2 do not reach n1
    world.cut("n3", "n2")  # messages from n3 do not reach n2, not even an attempt to make a link
    world.crash("n2")
    world.run(SOON_S)
    assert refused == []


def test_only_isolated_server_sees_refused_connections(refused: list[tuple[str, str]]) -> None:
    world = World(3, seed=5)
    elected(world)
    world.isolate("n2", refused=True)
    world.run(3)
    assert refused == [(world.ids["n2"], world.ids["n1"]), (world.ids["n2"], world.ids["n3"])]
    heal_and_verify(world)


@pytest.mark.parametrize("fast_failover", [True, False])
def test_crashed_leader_is_replaced_early_only_with_fast_failover(fast_failover: bool) -> None:
    world = World(5, seed=6, settings=Settings(fast_failover=fast_failover))
    old = elected(world)
    world.run(1)
    world.crash(old)
    replaced = world.run_until(lambda: world.leader() is not None, SOON_S)
    assert replaced is fast_failover


def terms_until_replaced(seed: int) -> int:
    """Kills the leader. Returns how many terms the others need to elect a new one, which must happen soon."""
    world = World(3, seed=seed, network=NetworkModel(delay=Uniform(0.001, 0.003)))
    old = elected(world)
    world.run(1)
    term = leading(world).term
    world.crash(old)
    assert world.run_until(lambda: world.leader() is not None, SOON_S)
    return leading(world).term - term


def test_followers_of_a_dead_leader_do_not_split_their_votes() -> None:
    assert {terms_until_replaced(seed) for seed in range(100)} == {1}


@pytest.mark.parametrize("seed", range(10))
def test_last_messages_of_a_crashed_leader_do_not_delay_the_failover(seed: int) -> None:
    world = World(3, seed=seed, network=NetworkModel(delay=Uniform(0.001, 0.02)))
    old = elected(world)
    world.run(1)
    id = leading(world).id
    assert world.run_until(lambda: any(message.src == id for message, _ in world.network.in_flight()), 1)
    world.crash(old)
    assert world.run_until(lambda: world.leader() is not None, SOON_S)


@pytest.mark.parametrize("fault", ["isolate", "pause"])
def test_unresponsive_leader_does_not_trigger_fast_failover(fault: str) -> None:
    world = World(5, seed=7)
    old = elected(world)
    world.run(1)
    getattr(world, fault)(old)
    assert not world.run_until(lambda: world.leader() != old, SOON_S)
