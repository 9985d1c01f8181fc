"""Reproducers for bugs that need a slow link, disk, or DNS, or a failure that nothing reports."""

import asyncio
from typing import Final

from raftsim.agent_sim.client_context import ClientContext
from raftsim.agent_sim.world import CLIENT, AgentWorld
from raftsim.bughunt.mutants.agent_reproducers.steps import KEY, SHORT_WAITS, expect, request, settle, write
from raftsim.bughunt.swarm.final_repair import SERVICE
from raftsim.faults.kinds.links import Isolate
from raftsim.sim.disk import DiskModel

_SNAPSHOTS: Final = {**SHORT_WAITS, "server.raft_snapshot_threshold": 20, "server.raft_trailing_logs": 2}
_VARIABLES: Final = 40
_VARIABLE_BYTES: Final = 60_000
_BYTES_PER_S: Final = 300_000


def quorum_needs_slow_follower(seed: int) -> None:
    with AgentWorld(seed=seed, config=_SNAPSHOTS) as world:
        leader, follower, other = settle(world)
        _start_slow_catch_up(world, leader, follower)
        world.crash(other)
        write(world, leader, within_s=15)


def snapshot_on_slow_link(seed: int) -> None:
    with AgentWorld(seed=seed, config=_SNAPSHOTS) as world:
        leader, follower, _ = settle(world)
        _start_slow_catch_up(world, leader, follower)
        state_bytes = _VARIABLES * _VARIABLE_BYTES
        world.run(2 * state_bytes / _BYTES_PER_S)
        sent = world.links.sent_bytes[leader, follower]
        expect(world, sent < 1.5 * state_bytes, f"{leader} sent {sent} bytes for a state of {state_bytes} bytes")


def _start_slow_catch_up(world: AgentWorld, leader: str, follower: str) -> None:
    world.crash(follower)
    for number in range(_VARIABLES):
        write(world, leader, f"{KEY}{number}", "x" * _VARIABLE_BYTES)
    world.run(1)
    world.change_links({(leader, follower): {"bytes_per_s": _BYTES_PER_S}})
    world.restart(follower)


def slow_disks(seed: int) -> None:
    with AgentWorld(seed=seed, config=SHORT_WAITS, disk=DiskModel(sync_min_s=0.5, sync_max_s=0.5)) as world:
        expect(world, world.run_until(lambda: world.leader() is not None, 40), "no leader was elected", SERVICE)


def slow_dns(seed: int) -> None:
    with AgentWorld(seed=seed, config=SHORT_WAITS, hostnames=True) as world:
        _, follower, _ = settle(world)
        for name in world.names:
            world.dns.slow(5.5, name)
        world.crash(follower)
        world.restart(follower)
        request(world, follower, KEY, within_s=15)


def long_partition(seed: int) -> None:
    """Heal a partition after autopilot has removed the isolated server and its first attempt to rejoin has failed."""
    config = {"raftsim.dead_after": "5s", "server.server_join.retry_interval": "60s"}
    with AgentWorld(seed=seed, config=config) as world:
        leader, follower, _ = settle(world)
        partition = world.faults.inject(Isolate(follower))
        world.run(20)
        # Without TCP_USER_TIMEOUT, the leader's kernel would still deliver the removal. A server that knows of its
        # removal always waits for the retry interval.
        world.power_off(leader)
        world.restart(leader)
        world.run(5)
        world.faults.clear([partition])
        request(world, follower, KEY)


def client_loses_power(seed: int) -> None:
    async def keep_connection(context: ClientContext) -> None:
        async with context.http() as http, http.get(world.url("n1") + KEY):
            await asyncio.Event().wait()

    with AgentWorld(1, seed=seed, config={"limits.http_max_conns_per_client": 1}) as world:
        settle(world)
        world.spawn(keep_connection)
        world.run(1)
        world.power_off(CLIENT)
        request(world, "n1", KEY, within_s=20)
