"""Operates a cluster while one follower has a lasting fault. Nothing that the cluster allows may stop its writes."""

import asyncio
from collections.abc import Callable, Iterator, Mapping
from functools import partial
from typing import Final

from raftsim.bughunt.agent_swarm import storm_faults
from raftsim.bughunt.agent_swarm.cluster_operator import HEALTH, Operator
from raftsim.bughunt.agent_swarm.deployment import Deployment
from raftsim.bughunt.agent_swarm.oracle.results import MAJORITY, SAFE_CHANGES, TOLERANCE
from raftsim.bughunt.agent_swarm.oracle.status_checks import DETECTION_S
from raftsim.bughunt.agent_swarm.procedures import (
    change_members,
    grow_to_tolerate_failure,
    load_data,
    remove_wrong_peer,
)
from raftsim.bughunt.agent_swarm.repair import check_users

_SERVICE_S: Final = 12.0  # allows for a request that times out, and a few elections


def _lose_disk(deployment: Deployment, names: list[str]) -> Iterator[None]:
    deployment.prevent_second_bootstrap(names)
    for name in names:
        deployment.take_disk(name)
        deployment.start(name)
    yield


LASTING_FAULTS: Final[Mapping[str, Callable[[Deployment, list[str]], Iterator[None]]]] = {
    "crash": storm_faults.crash,
    "pause": storm_faults.pause,
    "stall_disk": storm_faults.stall_disk,
    "wipe": _lose_disk,
    "throttle": partial(storm_faults.throttle, peers="servers", direction="both", kb_per_s=5),
    "drop_in": partial(storm_faults.drop_messages, peer="all", direction="in"),
    "drop_out": partial(storm_faults.drop_messages, peer="all", direction="out"),
    "cut_leader": partial(storm_faults.cut_link, peer="leader"),
    "cut_follower": partial(storm_faults.cut_link, peer="follower"),
}


async def degraded(operator: Operator, fault: str, size: int, wait: str, task: str, *, new_leader: bool) -> None:
    deployment, world = operator.deployment, operator.world
    await grow_to_tolerate_failure(operator)
    await check_users(operator)  # This idles the users, whose writes could take any time on a throttled link.
    faulty = deployment.last_faulted = deployment.select("follower", operator.rng)
    healthy = [name for name in deployment.members if name not in faulty]
    active = LASTING_FAULTS[fault](deployment, faulty)
    next(active)
    await _require_service(operator, healthy, MAJORITY, f"the fault {fault}")
    await load_data(operator, 5, size, via=world.leader() or healthy[0])
    if wait != "none" or task == "stop":
        await asyncio.sleep(DETECTION_S)
    if wait == "dead":
        await asyncio.sleep(deployment.setup.dead_after_s + operator.rng.uniform(0, 15))
    with operator.using(healthy):
        if new_leader:
            target = operator.rng.choice([name for name in healthy if name != world.leader()])
            query = operator.peer_query(deployment.id_of(target), world.rpc_address(target))
            await operator.request("PUT", f"/v1/operator/raft/transfer-leadership?{query}")
        if task == "stop":
            await _stop_spare_servers(operator, healthy)
        else:
            request = remove_wrong_peer(operator, "any") if task == "remove" else change_members(operator, 2)
            await _serve_throughout(operator, asyncio.create_task(request))
    next(active, None)


async def _serve_throughout(operator: Operator, request: asyncio.Task[None]) -> None:
    try:
        while True:
            finished, _ = await asyncio.wait([request], timeout=1)
            await _require_service(operator, operator.deployment.members, SAFE_CHANGES, "a membership request")
            if finished:
                return request.result()
    finally:
        request.cancel()


async def _stop_spare_servers(operator: Operator, healthy: list[str]) -> None:
    """Stop as many servers as FailureTolerance allows."""
    async with operator.promptly("reading the cluster's health"):
        reply = await operator.insist("GET", HEALTH, statuses=(200, 429))
    count = reply.json()["FailureTolerance"]
    outage = storm_faults.crash(operator.deployment, operator.rng.sample(healthy, count))
    next(outage)
    await _require_service(operator, operator.deployment.running, TOLERANCE, f"using a FailureTolerance of {count}")
    next(outage, None)


async def _require_service(operator: Operator, names: list[str], check: str, cause: str) -> None:
    async with operator.within(_SERVICE_S, check, f"serving after {cause}"):
        await operator.until(partial(operator.find_service_problem, names))
