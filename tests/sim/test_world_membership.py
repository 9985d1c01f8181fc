"""Test membership changes, leadership transfers, snapshots, and peers.json recovery end to end."""

import pytest

from raftsim.bughunt.swarm.client_requests import get, index_of, put
from raftsim.bughunt.swarm.final_repair import elected, heal_and_verify
from raftsim.faults.kinds.disks import CorruptLog
from raftsim.raft.roles import LEARNER, REMOVE, VOTER
from raftsim.server.node_settings import NodeSettings
from raftsim.server.requests import LAGGING, OK, REFUSED, TransferLeadership
from raftsim.sim.disk import BYTES, FORMS, DiskModel, Form
from raftsim.sim.world import World
from raftsim.storm.cluster_queries import converged, members
from raftsim.trace.events import RESTORE, SNAPSHOT, Event
from tests.sim.scenes import change, change_by_a_deposed_leader, joint_halves_apart, voters

SMALL = NodeSettings(snapshot_threshold_entries=5, trailing_entries=2, snapshot_chunk_bytes=100)


def test_a_new_server_has_an_empty_disk_and_is_in_no_configuration() -> None:
    world = World(3, seed=1, raft_protocol=3)
    world.add("n4")
    world.run(5)
    status = world.status("n4")
    assert status is not None
    assert (status["role"], status["last_log_index"], status["configuration"]["servers"]) == ("follower", 0, [])
    assert world.names == ("n1", "n2", "n3", "n4")
    assert len(set(world.ids.values())) == 4
    assert world.name_of(world.ids["n4"]) == "n4"
    assert members(world) == ["n1", "n2", "n3"]
    with pytest.raises(ValueError, match="server n4 already exists"):
        world.add("n4")


def test_a_new_server_becomes_a_non_voter_and_then_a_voter() -> None:
    world = World(3, seed=2)
    elected(world)
    world.add("n4")
    early = change(world, n4=VOTER)
    assert (early.kind, early.reason) == (REFUSED, LAGGING)
    assert change(world, n4=LEARNER).kind == OK
    assert voters(world) == {"n1", "n2", "n3"}
    world.run(2)
    assert change(world, n4=VOTER).kind == OK
    assert voters(world) == {"n1", "n2", "n3", "n4"}
    heal_and_verify(world)


def test_two_voters_are_replaced_in_one_change() -> None:
    world = World(3, seed=3)
    leader = elected(world)
    for name in ("n4", "n5"):
        world.add(name)
        assert change(world, **{name: LEARNER}).kind == OK
    world.run(2)
    removed, other = (name for name in ("n1", "n2", "n3") if name != leader)
    assert change(world, **{removed: REMOVE, other: LEARNER, "n4": VOTER, "n5": VOTER}).kind == OK
    assert world.run_until(lambda: converged(world), 5)
    assert voters(world) == {leader, "n4", "n5"}
    assert members(world) == [name for name in ("n1", "n2", "n3", "n4", "n5") if name != removed]
    heal_and_verify(world)


@pytest.mark.parametrize("seed", range(4))
def test_the_new_half_of_a_joint_configuration_does_not_elect_alone(seed: int) -> None:
    world = joint_halves_apart(seed)
    assert world.leader() not in {"n4", "n5"}
    heal_and_verify(world)


@pytest.mark.parametrize("seed", range(4))
def test_an_uncommitted_change_is_rolled_back(seed: int) -> None:
    world = change_by_a_deposed_leader(seed)
    assert world.run_until(lambda: converged(world), 5)
    assert members(world) == ["n1", "n2", "n3"]
    heal_and_verify(world)


@pytest.mark.parametrize("named", [True, False])
def test_leadership_is_transferred(named: bool) -> None:
    world = World(5, seed=4)
    old = elected(world)
    target = next(name for name in world.names if name != old)
    world.run(1)
    outcome = world.request(old, TransferLeadership(id=world.ids[target] if named else None))
    assert outcome.kind == OK
    assert outcome.value["noop"] is False
    assert world.run_until(lambda: world.leader() not in {None, old}, 0.4)
    assert world.ids[world.leader() or ""] == outcome.value["to"]["id"]
    heal_and_verify(world)


def test_a_server_that_falls_too_far_behind_gets_a_snapshot() -> None:
    restored: list[str] = []
    digests: dict[int, set[str]] = {}

    def watch(event: Event) -> None:
        if event.kind == RESTORE:
            restored.append(event.node)
        elif event.kind == SNAPSHOT:
            meta, digest = event.subject
            digests.setdefault(meta.index, set()).add(digest)

    world = World(3, seed=5, node_settings=SMALL, observers=[watch])
    leader = elected(world)
    lagging = next(name for name in world.names if name != leader)
    world.crash(lagging)
    for number in range(40):
        assert world.request(leader, put(f"key{number % 7}", str(number))).kind == OK
    assert restored == []
    world.restart(lagging)
    assert world.run_until(lambda: converged(world), 5)
    assert restored == [lagging]
    assert all(len(found) == 1 for found in digests.values())
    status = world.status(lagging)
    assert status is not None
    assert status["snapshot_index"] >= 5
    assert index_of(world.request(lagging, get("key4"))) > 30


def test_a_whole_cluster_starts_from_its_snapshots() -> None:
    world = World(3, seed=6, node_settings=SMALL)
    leader = elected(world)
    for number in range(23):
        assert world.request(leader, put(f"key{number % 7}", str(number))).kind == OK
    world.run(1)
    for name in world.names:
        world.stop(name)
        held = world.hosts[name].disk.restored()
        assert held.base_index >= 18
        assert held.snapshot is not None
    for name in world.names:
        world.restart(name)
    elected(world)
    found = world.request("n1", get("key1"))
    assert found.value["variable"]["Items"] == {"value": "22"}
    heal_and_verify(world)


# Recovery from quorum loss, in which peers.json gives a survivor a new member list


def survived(world: World) -> str:
    """Write ten values and wipe a majority of the servers. Stop the survivor and return its name."""
    assert world.run_until(lambda: world.leader() is not None, 5)
    leader = world.leader() or ""
    for number in range(10):
        assert world.request(leader, put(f"k{number}", "v")).kind == OK
    world.run(1)
    survivor, *lost = (name for name in world.names if name != leader)
    for name in (leader, *lost):
        world.wipe(name)
    world.stop(survivor)
    return survivor


@pytest.mark.parametrize("form", FORMS)
@pytest.mark.parametrize("threshold", [3, 1000])
def test_a_survivor_keeps_its_data(threshold: int, form: Form) -> None:
    node_settings = NodeSettings(snapshot_threshold_entries=threshold, trailing_entries=1)
    world = World(3, seed=1, node_settings=node_settings, disk=DiskModel(form=form))
    survivor = survived(world)
    world.write_peers_json(survivor, {survivor: True})
    world.restart(survivor)
    assert world.run_until(lambda: world.leader() == survivor, 5)
    found = [world.request(survivor, get(f"k{number}")).value["variable"] for number in range(10)]
    assert all(found)
    world.add("new")
    world.run(1)
    status = world.status(survivor)
    assert status is not None
    assert [server["id"] for server in status["configuration"]["servers"]] == [world.ids[survivor]]


def test_recovery_is_rejected_while_a_server_is_up() -> None:
    world = World(3, seed=1)
    survivor = survived(world)
    other = next(name for name in world.names if name != survivor)
    world.restart(other)
    with pytest.raises(ValueError, match=f"{other} must be stopped"):
        world.write_peers_json(survivor, {survivor: True})


def test_recovery_is_rejected_if_the_log_is_corrupt() -> None:
    world = World(1, seed=1, disk=DiskModel(form=BYTES))
    world.run(2)
    world.stop("n1")
    world.faults.inject(CorruptLog("n1", 2))
    with pytest.raises(ValueError, match="n1/raft/wal"):
        world.write_peers_json("n1", {"n1": True})
