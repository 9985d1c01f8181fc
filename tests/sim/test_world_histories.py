"""Servers from different histories never mix, whether a recovery or a wipe separated them.

The simulator has its own model of startup. tests/agent and tests/server/test_discovery.py cover the agent's.
"""

from random import Random

import pytest

from raftsim.bughunt.swarm.client_requests import get, put
from raftsim.raft.config import of
from raftsim.raft.errors import Diverged
from raftsim.raft.log import NOOP, Entry, HardState, Restored, SnapshotMeta
from raftsim.raft.messages import Append
from raftsim.raft.raft import Raft
from raftsim.raft.roles import LEARNER, VOTER
from raftsim.raft.settings import Settings
from raftsim.server.node_settings import NodeSettings
from raftsim.server.requests import OK, Join
from raftsim.sim.world import World
from tests.sim.scenes import change

NEVER_COMPACTS = NodeSettings()
COMPACTS = NodeSettings(snapshot_threshold_entries=3, trailing_entries=0)


def leader_of(world):
    assert world.run_until(lambda: world.leader() is not None and world.status(world.leader())["ready"], 20)
    return world.leader()


def write(world, value):
    assert world.request(leader_of(world), put("owner", value)).kind == OK
    world.run(1)


def read(world, name):
    """Return the result of a linearizable read, or None if it fails."""
    outcome = world.request(name, get("owner"))
    return str(outcome.value["variable"]) if outcome.kind == OK else None


def stop_all(world):
    for name in world.alive:
        world.stop(name)


def add_voter(world, name):
    world.add(name)
    leader_of(world)
    assert change(world, **{name: LEARNER}).kind == OK
    world.run(1)
    assert change(world, **{name: VOTER}).kind == OK


def abandon(world, lagging):
    """Let the cluster continue for a term without the lagging servers, then stop it."""
    write(world, "first")
    stop_all(world)
    for name in world.names:
        if name not in lagging:
            world.restart(name)
    for _ in range(6):
        write(world, "abandoned")
    stop_all(world)


@pytest.mark.parametrize("seed", range(3))
def test_server_that_missed_the_recovery_is_rejected_until_it_is_wiped(seed) -> None:
    world = World(3, seed=seed)
    abandon(world, lagging=["n1"])
    world.write_peers_json("n1", {"n1": True})
    world.restart("n1")
    write(world, "recovered")
    world.restart("n2")
    info = world.hosts["n2"].info
    assert world.request("n1", Join(info.id, info.address)).kind == OK
    world.run(5)
    assert read(world, "n2") is None
    world.stop("n2")
    world.restart("n2")
    world.run(1)
    assert "before a peers.json recovery" in world.status("n1")["why"]["rejected"][info.id]
    assert "recovered" in read(world, "n1")

    world.wipe("n2")
    world.restart("n2")
    world.run(5)
    assert "recovered" in read(world, "n2")


@pytest.mark.parametrize("started_before", [False, True])
def test_replacement_has_the_same_first_entry_as_the_survivor(started_before) -> None:
    world = World(3, seed=1)
    write(world, "first")
    for name in ("n2", "n3"):
        world.wipe(name)
    if started_before:
        world.run(3)
        world.restart("n2")
        world.run(3)
    stop_all(world)
    world.write_peers_json("n1", {"n1": True})
    world.restart("n1")
    world.restart("n2")
    leader_of(world)
    assert change(world, n2=LEARNER).kind == OK
    world.run(3)
    first_entries = [world.hosts[name].node.raft.log.slice(0, 1) for name in ("n1", "n2")]
    assert first_entries[0] == first_entries[1]
    assert "first" in read(world, "n2")


def recover_with_a_late_survivor(seed, node_settings):
    """Recover three of five servers. The one with the best log starts after the other two have taken writes."""
    # The checkers follow a single survivor's log, so the reads below are the evidence.
    world = World(5, seed=seed, node_settings=node_settings, checkers=False)
    abandon(world, lagging=["n1", "n2"])
    for name in ("n3", "n2", "n1"):
        world.write_peers_json(name, {"n1": True, "n2": True, "n3": True})
    world.restart("n1")
    world.restart("n2")
    write(world, "recovered")
    world.restart("n3")
    world.run(10)
    return world


@pytest.mark.parametrize("seed", range(5))
def test_late_survivor_with_a_longer_log_follows_the_recovered_cluster(seed) -> None:
    world = recover_with_a_late_survivor(seed, NEVER_COMPACTS)
    assert all("recovered" in read(world, name) for name in ("n1", "n2", "n3"))


@pytest.mark.parametrize("seed", range(5))
def test_late_survivor_stops_if_its_snapshot_has_abandoned_entries(seed) -> None:
    world = recover_with_a_late_survivor(seed, COMPACTS)
    assert read(world, "n3") is None
    assert "older log" in world.hosts["n3"].halted
    assert "recovered" in read(world, "n1")


@pytest.mark.parametrize("leader_terms", [(1, 1), (1, 3)], ids=["earlier term", "later term"])
def test_follower_stops_at_any_entry_that_contradicts_its_snapshot(leader_terms) -> None:
    snapshot = SnapshotMeta(index=3, term=2, config=of("a", "b"), config_index=1)
    follower = Raft("b", Restored(HardState(2), [], 3, 2, snapshot), Settings(), Random(0), 0.0)
    entries = [Entry(term, NOOP) for term in leader_terms]
    with pytest.raises(Diverged):
        follower.receive(Append(3, "a", "b", prev_index=1, prev_term=0, entries=entries), 0.0)


def test_wiped_server_cannot_be_recovered() -> None:
    world = World(1, seed=1)
    write(world, "first")
    world.wipe("n1")
    with pytest.raises(ValueError, match="no Raft state to recover"):
        world.write_peers_json("n1", {"n1": True})


def test_wiped_initial_servers_do_not_regain_their_votes_from_each_other() -> None:
    world = World(3, seed=1)
    add_voter(world, "n4")
    add_voter(world, "n5")
    write(world, "acknowledged")
    for name in ("n1", "n2", "n3"):
        world.wipe(name)
    world.run(3)
    for name in ("n1", "n2", "n3"):
        world.restart(name)
    world.run(20)
    assert world.leader() is None


def test_wiped_sole_initial_server_rejoins_the_cluster_that_it_started() -> None:
    world = World(1, seed=1)
    add_voter(world, "n2")
    add_voter(world, "n3")
    write(world, "acknowledged")
    world.wipe("n1")
    world.restart("n1")
    world.run(10)
    assert "acknowledged" in read(world, "n1")
