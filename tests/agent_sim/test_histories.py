"""The Raft checkers follow data through recoveries, rebuilds, and moves to other hosts."""

import errno
import json
from dataclasses import replace
from unittest.mock import Mock

import pytest

from raftsim.agent_sim.disk import SERVER_DIR
from raftsim.agent_sim.host import SIGKILL
from raftsim.agent_sim.world import AgentWorld
from raftsim.check.violation import InvariantViolated
from raftsim.server.storage import quorum_recovery
from tests.agent_sim.steps import FAST_RETRIES, FREQUENT_SNAPSHOTS, get, put, settle, voters, wait_for

CONFIG = {**FAST_RETRIES, **FREQUENT_SNAPSHOTS, "autopilot.server_stabilization_time": "1s"}


def write_peers_json(world, name, members):
    world.crash(name)
    peers = json.dumps([world.rpc_address(member) for member in members]).encode()
    world.disk(name).files.write(SERVER_DIR / "raft" / "peers.json", peers)


def recover(world, names, members):
    for name in names:
        write_peers_json(world, name, members)
        world.restart(name)
    world.run(3)


def crash_with_different_logs(world):
    """Return the servers, starting with the leader. The last two don't have the entries in the others' snapshots."""
    names = settle(world)
    for name in names[-2:]:
        world.crash(name)
        put(world, "second", *["key"] * 12)
    world.run(0.5)
    for name in names:
        world.crash(name)
    return names


@pytest.mark.parametrize("protocol", [2, 3])
def test_old_disk_returns_after_its_replacement_has_joined(protocol):
    with AgentWorld(config={**CONFIG, "server.raft_protocol": protocol}) as world:
        leader, follower, _ = settle(world)
        disk = world.detach_disk(follower)
        for value in ("second", "third", "fourth"):
            world.restart(follower)
            put(world, value, *["key"] * 10)
            world.run(3)
            wait_for(world, lambda: len(voters(world, leader)) == 3, 30)
            assert get(world, follower) == value
            disk = world.attach_disk(follower, disk)


def test_disk_moves_to_another_host():
    with AgentWorld(config={**CONFIG, "server.raft_protocol": 3}) as world:
        _, follower, _ = settle(world)
        world.add("n4")
        with pytest.raises(ValueError, match=f"still attached to {follower}"):
            world.attach_disk("n4", world.disk(follower))
        world.attach_disk("n4", world.detach_disk(follower))
        world.restart("n4")
        put(world, "second")
        world.run(3)
        assert get(world, "n4") == "second"


def return_with_lost_writes():
    with AgentWorld(config=CONFIG) as world:
        _, follower, _ = settle(world)
        world.disk(follower).lie()
        put(world, "second")
        world.signal(follower, SIGKILL)
        world.disk(follower).files.disk.lose_unsynced()
        disk = world.detach_disk(follower)
        world.restart(follower)
        world.run(3)
        world.attach_disk(follower, disk)
        world.restart(follower)
        world.run(1)


def test_returning_disk_is_compared_with_its_own_writes():
    with pytest.raises(InvariantViolated, match="had persisted a different log"):
        return_with_lost_writes()


@pytest.mark.parametrize("step", [1, -1])
def test_repeated_recovery_of_survivors_with_different_logs(step):
    with AgentWorld(5, config=CONFIG) as world:
        best, old, _, worst, _ = crash_with_different_logs(world)
        survivors = [best, worst][::step]
        recover(world, survivors[:1], [*survivors, old])
        recover(world, survivors[:1], survivors)
        recover(world, survivors, survivors)
        assert get(world, worst) == "second"
        recover(world, survivors, survivors)
        world.restart(old)
        put(world, "third", *["key"] * 10)
        world.wipe(old)
        world.restart(old)
        world.run(3)
        assert get(world, old) == "third"


@pytest.mark.parametrize("later_writes", [1, 30])
def test_survivors_may_elect_a_leader_without_the_best_snapshot(later_writes):
    with AgentWorld(5, config=CONFIG) as world:
        best, _, _, *lagging = crash_with_different_logs(world)
        recover(world, [best], [best, *lagging])
        world.crash(best)
        recover(world, lagging, [best, *lagging])
        put(world, "third", *["key"] * later_writes)
        world.restart(best)
        world.run(3)
        assert get(world, lagging[0]) == "third"


@pytest.mark.parametrize("path", ["recovering.tmp/wal", "recovering/wal", "recovering/identity.json", "peers.json"])
def test_power_loss_during_recovery(path):
    with AgentWorld(1, config=CONFIG) as world:
        put(world, "first", *["key"] * 10)
        write_peers_json(world, "n1", ["n1"])
        device = world.disk("n1").files.disk
        witness = device.witness

        def cut_power_at_path(operation, current_path, count):
            if current_path.endswith(path):
                device.power = 0
            witness(operation, current_path, count)

        device.witness = cut_power_at_path
        world.restart("n1")
        assert world.run_until(lambda: not world.is_up("n1"), 1)
        device.witness = witness
        world.restart("n1")
        world.run(1)
        assert get(world, "n1") == "first"
        assert len(world.recorder.invariants.histories) == 2


def test_recovery_uses_the_small_simulated_segments():
    with AgentWorld(1) as world:
        settle(world)
        world.disk("n1").fill(50_000)
        recover(world, ["n1"], ["n1"])
        assert get(world, "n1") == "first"


def recover_alone():
    with AgentWorld(1) as world:
        settle(world)
        recover(world, ["n1"], ["n1"])


def test_recovery_must_keep_the_log(monkeypatch):
    write_new_state = quorum_recovery._write_new_state

    def drop_last_entry(raft, restored, *arguments):
        write_new_state(raft, replace(restored, entries=restored.entries[:-1]), *arguments)

    monkeypatch.setattr(quorum_recovery, "_write_new_state", drop_last_entry)
    with pytest.raises(InvariantViolated, match="its recovery lost or changed entries"):
        recover_alone()


def test_old_disk_returns_after_a_rebuild_with_the_same_cluster_id():
    with AgentWorld(config={**CONFIG, "raftsim.cluster_id": "production"}) as world:
        put(world, "old", *["key"] * 10)
        disks = {name: world.detach_disk(name) for name in world.names}
        for name in world.names:
            world.restart(name)
        leader, follower, _ = settle(world)
        world.attach_disk(follower, disks[follower])
        world.restart(follower)
        world.run(3)
        assert get(world, leader) == "first"
        assert len(world.recorder.invariants.histories) == 2


@pytest.mark.parametrize("step", ["_swap_state", "_swap_directory", "_remove_ready"])
def test_peers_json_that_was_changed_after_an_interrupted_recovery_is_applied(monkeypatch, step):
    with AgentWorld(config=CONFIG) as world:
        names = settle(world)
        for name in names:
            world.crash(name)
        with monkeypatch.context() as patch:
            patch.setattr(quorum_recovery, step, Mock(side_effect=OSError(errno.EIO, "interrupted")))
            recover(world, ["n1"], names)
        assert "interrupted" in world.servers["n1"].halted
        recover(world, ["n1"], ["n1"])
        assert voters(world, "n1") == ["n1"]
        assert get(world, "n1") == "first"
