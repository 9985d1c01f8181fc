"""Real agents under process, disk, and operator actions."""

import asyncio
import json
import signal
import sys
import weakref

import pytest
from aiohttp import web

from raftsim.agent.main import STOP_TIMEOUT_S
from raftsim.agent_sim.disk import SERVER_DIR
from raftsim.agent_sim.host import SIGKILL
from raftsim.agent_sim.world import AgentWorld
from raftsim.check.all_checkers import INVARIANTS
from raftsim.check.violation import InvariantViolated
from raftsim.faults.kinds.disks import CorruptLog, MisdirectWrite, SkipSyncs
from raftsim.faults.kinds.processes import Pause, Stop, Wipe
from raftsim.http.responder import Responder
from raftsim.server.node import Node
from raftsim.sim.disk import DiskModel
from raftsim.trace.events import CRASH
from raftsim.virtual import process_patches
from tests.agent_sim.steps import (
    FAST_RETRIES,
    FREQUENT_SNAPSHOTS,
    get,
    keep_writing,
    put,
    recoverable_faults,
    repair,
    request,
    settle,
    voters,
    wait_for,
)


@pytest.mark.parametrize("protocol", [2, 3])
def test_killed_leader_is_removed_over_http(protocol):
    with AgentWorld(config={"server.raft_protocol": protocol}) as world:
        leader, *others = settle(world)
        output = world.output(leader)
        world.signal(leader, SIGKILL)
        assert world.run_until(world.leader, 0.4)  # The broken connections start an election early.
        put(world, "second")
        request(world, others[0], f"/v1/operator/raft/peer?address={world.rpc_address(leader)}", "DELETE")
        assert voters(world, others[1]) == others
        assert get(world, others[1]) == "second"
    assert "entering leader state" in output
    assert world.output(leader) == output


def test_peers_are_not_notified_of_power_loss():
    with AgentWorld() as world:
        leader, *_ = settle(world)
        world.power_off(leader)
        assert not world.run_until(world.leader, 0.4)
        put(world, "second")
        world.restart(leader)
        world.run(1)
        assert get(world, leader) == "second"


def test_acknowledged_writes_survive_power_loss_during_writes():
    events = []
    with AgentWorld(config=FREQUENT_SNAPSHOTS, disk=DiskModel(0.01, 0.02), observers=[events.append]) as world:
        settle(world)
        for _ in range(4):
            acknowledged = keep_writing(world, 0)
            world.run(0.3)
            for name in (*world.names, "writer"):
                world.power_off(name)
            repair(world)
            assert world.run_until(world.leader, 5)
            assert int(get(world, "n1")) >= acknowledged[-1]
    assert sum(event.kind == CRASH for event in events) > 12  # Some unconfirmed writes survived.


@pytest.mark.parametrize("after", [0, 100, 5000, 17_200])
def test_power_loss_during_bootstrap(after):
    with AgentWorld(config=FAST_RETRIES) as world:
        world.disk("n1").cut_power(after)
        assert world.run_until(lambda: not world.is_up("n1"), 5)
        assert world.servers["n1"].exit_code == -SIGKILL
        world.restart("n1")
        settle(world)
        assert get(world, "n1") == "first"


def test_paused_leader_is_replaced_and_steps_down():
    with AgentWorld() as world:
        leader, *_ = settle(world)
        pause = world.faults.inject(Pause(leader))
        put(world, "second")
        assert world.status(leader)["role"] == "leader"
        world.faults.clear([pause])
        assert get(world, leader) == "second"
        assert world.status(leader)["role"] == "follower"


@pytest.mark.parametrize(("leaves", "code", "remaining"), [(False, 1, 3), (True, 0, 2)])
def test_sigterm_follows_the_reloaded_configuration(leaves, code, remaining):
    with AgentWorld() as world:
        leader, follower, _ = settle(world)
        world.configure(leader, {"leave_on_terminate": leaves})
        world.signal(leader, signal.SIGHUP)
        world.signal(leader, signal.SIGTERM)
        world.run(2)
        assert world.servers[leader].exit_code == code
        assert "Caught signal: terminated" in world.output(leader)
        assert len(voters(world, follower)) == remaining


@pytest.mark.parametrize("second_signal", [False, True])
def test_forced_exit_when_the_disk_hangs(second_signal):
    with AgentWorld() as world:
        _, follower, _ = settle(world)
        world.disk(follower).stall()
        put(world, "second")
        world.signal(follower, signal.SIGTERM)
        world.run(1)
        assert world.is_up(follower)
        if second_signal:
            world.signal(follower, signal.SIGINT)
        world.run(0.001 if second_signal else STOP_TIMEOUT_S)
        assert world.servers[follower].exit_code == 1


def test_shutdown_ends_streams_in_the_order_that_they_started():
    ended = []

    async def follow(http, number):
        await asyncio.sleep(number / 100)
        async with http.get(f"{world.url('n1')}/v1/agent/monitor?log_level=error") as response:
            await response.read()
        ended.append(number)

    async def program(context):
        async with context.http() as http:
            await asyncio.gather(*(follow(http, number) for number in range(8)))

    with AgentWorld(1) as world:
        world.spawn(program)
        world.run(1)
        assert not ended
        world.stop("n1")
        world.run(1)
    assert ended == list(range(8))


def test_earlier_runs_are_freed_once_the_heap_has_grown(monkeypatch):
    with AgentWorld(1) as world:
        world.run(1)
    earlier = weakref.ref(world)
    del world
    monkeypatch.setattr(process_patches._Heap, "live_blocks", sys.getallocatedblocks() // 2)
    with AgentWorld(1):
        assert earlier() is None


def test_restart_waits_for_a_stopping_agent():
    with AgentWorld(1) as world:
        settle(world)
        world.faults.clear([world.faults.inject(Stop("n1"))])
        world.run(2)
        assert world.servers["n1"].exit_code == 1
        assert get(world, "n1") == "first"


def test_invalid_configuration_keeps_the_agent_down():
    with AgentWorld(1, config={"log_level": "LOUD"}) as world:
        world.run(1)
        assert not world.is_up("n1")
        assert "log_level" in world.servers["n1"].halted


def test_faults_take_effect_and_the_checkers_observe_them():
    with AgentWorld(config=FREQUENT_SNAPSHOTS) as world:
        settle(world)
        keep_writing(world, 0.1)
        first_leader = world.leader()
        for fault in recoverable_faults(first_leader, world.names):
            row = world.faults.inject(fault)
            world.run(0.3)
            assert row.effect is None or world.run_until(row.effect.count, 10), fault
            repair(world)
            world.run(0.2)
            get(world, first_leader)
    unchecked = {invariant.name for invariant in INVARIANTS} - world.recorder.invariants.first_checked.keys()
    assert unchecked == {"configuration safety", "leadership transfer"}  # This run has no operator.


@pytest.mark.parametrize("fault", [CorruptLog("n1", 100), MisdirectWrite("n1", 512)], ids=lambda fault: fault.name)
def test_corrupt_log_keeps_the_agent_down(fault):
    with AgentWorld(1) as world:
        settle(world)
        row = world.faults.inject(fault)
        put(world, "second")
        world.crash("n1")
        world.restart("n1")
        world.run(1)
        assert row.effect.count()
        assert "/data/server/raft/wal" in world.servers["n1"].halted


def lose_synced_writes():
    with AgentWorld(1) as world:
        settle(world)
        world.faults.inject(SkipSyncs("n1"))
        put(world, "second")
        world.signal("n1", SIGKILL)
        world.disk("n1").files.disk.lose_unsynced()
        world.restart("n1")
        world.run(1)


def test_checkers_detect_lost_writes():
    with pytest.raises(InvariantViolated, match="had persisted a different log"):
        lose_synced_writes()


def test_internal_error_fails_the_run(monkeypatch):
    monkeypatch.setattr(Node, "ping", lambda _: 1 / 0)
    with pytest.raises(InvariantViolated, match="n1 failed: ZeroDivisionError"), AgentWorld(1) as world:
        world.run(1)


@pytest.mark.parametrize("protocol", [2, 3])
def test_wiped_and_new_servers_join(protocol):
    config = {**FAST_RETRIES, "server.raft_protocol": protocol, "autopilot.server_stabilization_time": "1s"}
    with AgentWorld(config=config) as world:
        leader, follower, _ = settle(world)
        world.faults.clear([world.faults.inject(Wipe(follower))])
        world.add("n4")
        wait_for(world, lambda: voters(world, leader) == ["n1", "n2", "n3", "n4"], 30)
        assert get(world, follower) == get(world, "n4") == "first"
    assert "configuration safety" in world.recorder.invariants.first_checked


def test_recovery_starts_a_separately_checked_history():
    with AgentWorld(config=FREQUENT_SNAPSHOTS) as world:
        survivor, *_ = settle(world)
        put(world, "second", *["key"] * 10)
        for name in world.names:
            world.crash(name)
        peers = json.dumps([world.rpc_address(survivor)]).encode()
        world.disk(survivor).files.write(SERVER_DIR / "raft" / "peers.json", peers)
        world.restart(survivor)
        assert world.run_until(world.leader, 5)
        assert get(world, survivor) == "second"
        assert len(world.recorder.invariants.histories) == 2


def test_snapshot_is_saved_and_restored_over_http():
    with AgentWorld() as world:
        settle(world)
        archive = request(world, "n1", "/v1/operator/snapshot")
        put(world, "second")
        request(world, "n2", "/v1/operator/snapshot", "PUT", archive)
        assert get(world, "n3") == "first"


def test_shutdown_that_times_out_as_a_handler_ends_logs_no_traceback(monkeypatch):
    async def respond_late(*_, **__):
        await asyncio.sleep(2)
        return web.Response()

    async def send_request(context):
        async with context.http() as http:
            await asyncio.gather(http.get(world.url("n1")), return_exceptions=True)

    monkeypatch.setattr(Responder, "respond", respond_late)
    with AgentWorld(1) as world:
        world.run(1)
        world.spawn(send_request)
        world.run(0.2)
        world.stop("n1")
        world.run(0.2)
        world.set_clock("n1", jump_s=5)
        world.run(1)
        assert "forcing exit" in world.output("n1")
        assert "Traceback" not in world.output("n1")
