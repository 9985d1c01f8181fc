"""The requests and checks that the agent tier's reproducers share."""

import json
from typing import Final

import aiohttp

from raftsim.agent_sim.client_context import ClientContext
from raftsim.agent_sim.world import AgentWorld
from raftsim.bughunt.swarm.final_repair import SERVICE
from raftsim.check.violation import InvariantViolated, Violation

KEY: Final = "/v1/var/key"
SHORT_WAITS: Final = {"server.server_join.retry_interval": "1s", "autopilot.server_stabilization_time": "1s"}
CONFIGURED_ID: Final = {**SHORT_WAITS, "raftsim.cluster_id": "production"}
_REQUEST_TIMEOUT_S: Final = 10.0


def expect(world: AgentWorld, holds: bool, message: str, failed_check: str = "expectation") -> None:
    if not holds:
        raise InvariantViolated(Violation(failed_check, world.now, "", message))


def try_request(world: AgentWorld, name: str, path: str, data: bytes | None = None) -> bytes | None:
    """Send a GET, or a PUT with `data`. Return the response's body, or None if the request fails."""

    async def send(context: ClientContext) -> bytes | None:
        method = "GET" if data is None else "PUT"
        async with context.http(timeout=aiohttp.ClientTimeout(_REQUEST_TIMEOUT_S), raise_for_status=True) as http:
            try:
                async with http.request(method, world.url(name) + path, data=data) as response:
                    return await response.read()
            except aiohttp.ClientError, TimeoutError:
                return None

    return world.call(send)


def request(world: AgentWorld, name: str, path: str, data: bytes | None = None, within_s: float = 10) -> bytes:
    """Repeat a request until it succeeds, and return the response's body."""
    deadline = world.now + within_s
    while (body := try_request(world, name, path, data)) is None:
        expect(world, world.now < deadline, f"{name} didn't serve {path} within {within_s:g} s", SERVICE)
        world.run(0.5)
    return body


def write(world: AgentWorld, name: str, path: str = KEY, value: str = "value", within_s: float = 10) -> int:
    """Write a variable, and return its index."""
    body = request(world, name, path, json.dumps({"Items": {"value": value}}).encode(), within_s)
    return int(json.loads(body)["ModifyIndex"])


def settle(world: AgentWorld) -> list[str]:
    """Write KEY, and return the names of all servers, starting with the leader."""
    write(world, "n1")
    world.run(0.5)
    return sorted(world.names, key=lambda name: name != world.leader())


def restart_empty(world: AgentWorld, *names: str) -> None:
    for name in names:
        world.wipe(name)
        world.restart(name)
