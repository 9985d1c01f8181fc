"""A client host that loses power while it has many connections open. The servers must not hold that against it."""

import asyncio
from contextlib import suppress
from typing import Final

import aiohttp

from raftsim.agent_sim.client_context import ClientContext
from raftsim.bughunt.agent_swarm.cluster_operator import Operator

_HOST: Final = "pool"
_PATH: Final = "/v1/status/leader?stale"


async def lose_power_with_connections(operator: Operator, server: str, count: int) -> None:
    """Return once the host is served again."""
    world = operator.world
    statuses: list[int] = []

    async def request(session: aiohttp.ClientSession) -> None:
        status = 0
        with suppress(aiohttp.ClientError, TimeoutError):
            async with session.get(world.url(server) + _PATH) as response:
                await response.read()
                status = response.status
        statuses.append(status)

    async def fill_pool(context: ClientContext) -> None:
        async with context.http() as session:
            await asyncio.gather(*(request(session) for _ in range(count)))
            await asyncio.Event().wait()

    async def come_back(context: ClientContext) -> None:
        async with context.http() as session:
            while 200 not in statuses:
                await asyncio.sleep(2)
                await request(session)

    async def find_unanswered() -> str:
        return "" if statuses.count(200) == count else f"{server} answered {statuses.count(200)} of {count} requests"

    async def find_refusal() -> str:
        return "" if 200 in statuses else f"{server} refuses a client that lost power"

    world.spawn(fill_pool, _HOST)
    await operator.until(find_unanswered)
    await asyncio.sleep(1)
    world.power_off(_HOST)
    statuses.clear()
    world.spawn(come_back, _HOST)
    await operator.until(find_refusal)
