"""Reproducers for bugs in forced recoveries, rebuilds, and backups."""

import asyncio
import json
from collections.abc import Mapping
from typing import Final

from raftsim.agent.peers_json import PEERS_JSON
from raftsim.agent_sim.client_context import ClientContext
from raftsim.agent_sim.disk import SERVER_DIR
from raftsim.agent_sim.world import AgentWorld
from raftsim.bughunt.mutants.agent_reproducers.steps import (
    CONFIGURED_ID,
    KEY,
    SHORT_WAITS,
    expect,
    request,
    restart_empty,
    settle,
    try_request,
    write,
)

_SNAPSHOT: Final = "/v1/operator/snapshot"


def client_outlives_rebuild(seed: int) -> None:
    """Register two clients at the same index of different histories, then write with the old client."""

    async def is_write_stored(context: ClientContext) -> bool:
        async with context.client() as old, context.client() as new:
            await asyncio.sleep(2)
            await old.put("first", {"value": "old"})
            restart_empty(world, "n1")
            await asyncio.sleep(2)
            await new.put("first", {"value": "new"})
            await new.put("second", {"value": "new"})
            await old.put("third", {"value": "old"})
            return await new.get("third") is not None

    with AgentWorld(1, seed=seed) as world:
        expect(world, world.call(is_write_stored), "the old client's write was acknowledged, but never stored")


def restore_after_rebuild(seed: int) -> None:
    with AgentWorld(1, seed=seed) as world:
        saved_index = max(write(world, "n1", value=str(number)) for number in range(10))
        archive = request(world, "n1", _SNAPSHOT)
        restart_empty(world, "n1")
        request(world, "n1", _SNAPSHOT, archive)
        index = write(world, "n1")
        expect(world, index > saved_index, f"a write got index {index}, but the archive already has {saved_index}")


def backup_without_leader(seed: int) -> None:
    with AgentWorld(seed=seed, config=SHORT_WAITS) as world:
        _write_and_crash(world)
        world.restart("n1")
        world.run(1)
        archive = try_request(world, "n1", f"{_SNAPSHOT}?stale")
        expect(world, archive is None, "n1 saved a backup before it had applied its log")


def old_server_returns(seed: int) -> None:
    with AgentWorld(seed=seed, config=SHORT_WAITS) as world:
        _write_and_crash(world)
        _recover_from_n1(world)
        world.restart("n2")

        def has_added_n2() -> bool:
            status = world.status("n1")
            return status is not None and len(status["configuration"]["servers"]) > 1

        expect(world, not world.run_until(has_added_n2, 3), "n2 joined with data from before the recovery")


def replacements_join(seed: int, config: Mapping[str, str] = SHORT_WAITS) -> None:
    with AgentWorld(seed=seed, config=config) as world:
        _write_and_crash(world)
        _recover_from_n1(world)
        restart_empty(world, "n2", "n3")
        request(world, "n2", KEY)


def replacements_join_configured_cluster(seed: int) -> None:
    replacements_join(seed, CONFIGURED_ID)


def _write_and_crash(world: AgentWorld) -> None:
    for name in settle(world):
        world.crash(name)


def _recover_from_n1(world: AgentWorld) -> None:
    world.disk("n1").files.write(SERVER_DIR / "raft" / PEERS_JSON, json.dumps([world.rpc_address("n1")]).encode())
    world.restart("n1")
    request(world, "n1", KEY)
