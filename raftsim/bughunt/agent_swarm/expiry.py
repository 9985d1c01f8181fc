"""Checks that leaders clean up after clients, even across a restart. The clocks jump, because that takes an hour."""

import asyncio
from typing import Final

from raftsim.bughunt.agent_swarm.cluster_operator import Operator
from raftsim.server.operator_restore import restore_steps
from raftsim.server.restore_expiry import MAX_IDLE_S
from raftsim.server.token_expiry import GRACE_PERIOD_S, SCAN_INTERVAL_S

RESTORE_EXPIRED: Final = "an abandoned restore expired"
TOKEN_EXPIRED: Final = "an expired token was deleted"

_TTL_S: Final = 60
_JUMP_S: Final = max(MAX_IDLE_S, _TTL_S + GRACE_PERIOD_S + SCAN_INTERVAL_S)
_POLL_S: Final = 0.2


async def find_unexpired(operator: Operator) -> str:
    """Abandon a restore and a token, and let them expire. Describe the one that remains, or return ""."""
    deployment, world = operator.deployment, operator.world
    accessor = await _create_token(operator) if deployment.setup.acl else ""
    await _abandon_restore(operator)
    deployment.restart(world.leader() or deployment.members[0])
    await _wait_for_service(operator)
    # Each leader starts its own timers, and every jump can cause an election. One server must eventually lead twice.
    for _ in range(2 * len(deployment.members)):
        for name in deployment.members:
            world.set_clock(name, jump_s=_JUMP_S)
        await _wait_for_service(operator)
        problem = _find_restore(operator) or await _find_token(operator, accessor)
        if not problem:
            deployment.facts.update([RESTORE_EXPIRED, TOKEN_EXPIRED] if accessor else [RESTORE_EXPIRED])
            break
    return problem


async def _create_token(operator: Operator) -> str:
    token = {"Type": "client", "Policies": ["guest"], "ExpirationTTL": f"{_TTL_S}s"}
    return str((await operator.insist("PUT", "/v1/acl/token", token)).json()["AccessorID"])


async def _abandon_restore(operator: Operator) -> None:
    """Send only the first step, like a server that crashes during a restore."""
    world = operator.world
    first_step = next(restore_steps((), saved_index=0))
    while not _find_restore(operator):
        await _wait_for_service(operator)
        host = world.servers[world.leader() or operator.deployment.members[0]]
        if host.process is not None and host.agent is not None:
            host.process.loop.call_soon_threadsafe(host.agent.client_request, first_step, lambda _: None)
        await asyncio.sleep(_POLL_S)
        await _wait_for_service(operator)


async def _wait_for_service(operator: Operator) -> None:
    await operator.until(lambda: operator.find_service_problem(operator.deployment.members))


def _find_restore(operator: Operator) -> str:
    leader = operator.world.leader()
    agent = operator.world.servers[leader].agent if leader else None
    is_waiting = agent is not None and agent.node.parts.restore_buffer.progress() is not None
    return f"{leader} still waits for an abandoned restore" if is_waiting else ""


async def _find_token(operator: Operator, accessor: str) -> str:
    if not accessor:
        return ""
    tokens = (await operator.insist("GET", "/v1/acl/tokens")).json()
    return "an expired token is still listed" if any(token["AccessorID"] == accessor for token in tokens) else ""
