"""Brings the cluster back after the storm, and checks the result.

The operator wipes or recovers servers only if the plan has lost or swapped a disk, and the disks show that there's no
other way. Otherwise, a drastic repair could hide a bug.
"""

import asyncio
from typing import Final

from raftsim.bughunt.agent_swarm import exits
from raftsim.bughunt.agent_swarm.cluster_operator import HEALTH, OPERATOR, REQUEST_S, Operator, describe
from raftsim.bughunt.agent_swarm.oracle.results import BOUNDED_LOG
from raftsim.bughunt.agent_swarm.procedures import recover_from, start_empty_cluster
from raftsim.bughunt.agent_swarm.stored_logs import can_elect, logs_by_history

CONVERGENCE: Final = "convergence"
ONE_CLUSTER: Final = "one cluster"
SERVICE: Final = "service"

DISCARDED_DISK: Final = "repair discarded a disk"
QUORUM_LOST: Final = "repair needed peers.json"
DATA_LOST: Final = "repair needed a rebuild"
FACTS: Final = (DISCARDED_DISK, QUORUM_LOST, DATA_LOST)

REPAIR_S: Final = 120.0  # allows for a recovery, two retry intervals, and autopilot's stabilization time
_SETTLE_S: Final = 4.0  # for a leader to roll back a change, and for a bootstrap to finish


async def repair(operator: Operator, storm_s: float) -> None:
    deployment, world = operator.deployment, operator.world
    inspect_at = world.now + _SETTLE_S

    async def find_problem() -> str:
        nonlocal inspect_at
        _discard_refused_disks(operator)
        deployment.revive(world.names)
        await asyncio.sleep(0.01)  # A server applies peers.json when it starts.
        _keep_one_history(operator)
        if world.now >= inspect_at and world.leader() is None:
            await _recover_lost_quorum(operator)
            inspect_at = world.now + _SETTLE_S
        return await find_health_problem(operator)

    async with operator.within(REPAIR_S, CONVERGENCE, "the repair"):
        await operator.until(find_problem)
    if deployment.unsettled_changes:
        await asyncio.sleep(_requests_end_s(operator, storm_s) - world.now)
        async with operator.within(REPAIR_S, CONVERGENCE, "the repair"):
            await operator.until(find_problem)
    deployment.forget_damage()


def _requests_end_s(operator: Operator, storm_s: float) -> float:
    """Return when the servers will have received and finished the requests that the operator abandoned."""
    world = operator.world
    resent_s = max(map(world.last_retransmission_s, (OPERATOR, *world.names)))
    end_s = max(storm_s, resent_s) + operator.deployment.allowing_for_conditions(REQUEST_S)
    # TCP doubles its timeout, so it can't deliver a request any longer after the storm than the storm lasted.
    return min(end_s, 2 * storm_s + REQUEST_S)


def _discard_refused_disks(operator: Operator) -> None:
    for name, reasons in list(operator.deployment.refusals.items()):
        if exits.is_explained(operator.world.servers[name].halted, reasons):
            _discard(operator, name)


def _discard(operator: Operator, name: str) -> None:
    deployment = operator.deployment
    deployment.facts[DISCARDED_DISK] += 1
    deployment.take_disk(name)
    deployment.stop_founding(name)
    if name not in deployment.members:
        deployment.shut_down(name)


def _keep_one_history(operator: Operator) -> None:
    deployment = operator.deployment
    histories = logs_by_history(operator.world, deployment.running)
    if len(histories) < 2 or not histories[0][0].has_had_leader:
        return
    # No join list leads to a history that only retired servers have.
    histories.sort(key=lambda logs: not any(log.has_had_leader and log.name in deployment.members for log in logs))
    kept, *others = ([log.name for log in logs] for logs in histories)
    if not deployment.losses and not deployment.refusals:
        operator.fail(ONE_CLUSTER, f"{kept[0]} and {others[0][0]} have different histories, but no disk was lost")
    for names in others:
        for name in names:
            _discard(operator, name)
    deployment.members.sort(key=lambda name: name not in kept)
    deployment.has_had_leader = True
    # An empty server remembers the clusters that it has found.
    for name in sorted(deployment.enabled.difference(kept)):
        deployment.restart(name)


async def _recover_lost_quorum(operator: Operator) -> None:
    deployment = operator.deployment
    if not deployment.losses:
        return
    logs = next(iter(logs_by_history(operator.world, sorted(deployment.enabled))), [])
    if can_elect(logs):
        return
    survivors = [log.name for log in logs if log.has_had_leader and log.name in deployment.members]
    if survivors:
        deployment.facts[QUORUM_LOST] += 1
        await recover_from(operator, survivors[:1])
    else:
        deployment.facts[DATA_LOST] += 1
        await start_empty_cluster(operator)


async def find_health_problem(operator: Operator) -> str:
    """Return "" if exactly the intended members are voters, and each serves reads and knows all of the others."""
    if problem := await operator.reconcile() or _find_missing_vote(operator):
        return problem
    for name in operator.deployment.members:
        if problem := await _find_server_problem(operator, name):
            return problem
    reply = await operator.request("GET", HEALTH)
    if reply.status != 200:
        return f"autopilot's health check {describe(reply)}"
    return _find_missing_vote(operator)  # Autopilot may have removed a voter during these requests.


def _find_missing_vote(operator: Operator) -> str:
    """Check the disks, because a wiped server is listed as a voter until the leader has demoted it."""
    members = operator.deployment.members
    logs = next(iter(logs_by_history(operator.world, members)), [])
    voters = {log.name for log in logs if log.has_vote_in(log.config)}
    return next((f"{name} has no vote on its disk" for name in members if name not in voters), "")


async def _find_server_problem(operator: Operator, name: str) -> str:
    for path in ("/v1/vars?prefix=ballast/", "/v1/agent/health", "/v1/agent/members"):
        reply = await operator.request("GET", path, via=name)
        if reply.status != 200:
            return f"GET {path} on {name} {describe(reply)}"
    listed = reply.json()["Members"]
    for other in operator.world.names:
        statuses = sorted(member["Status"] for member in listed if member["Name"] == f"{other}.global")
        is_right = statuses == ["alive"] if other in operator.deployment.members else "alive" not in statuses
        if not is_right:
            return f"{name} lists {other} as {' and '.join(statuses) or 'missing'}"
    return ""


async def check_logs(operator: Operator) -> None:
    """Check that every member still takes snapshots. No run reaches the default threshold."""
    deployment = operator.deployment
    threshold = deployment.setup.snapshot_threshold
    if not threshold:
        return
    required_index = operator.oracle.truth.latest.index - threshold

    async def find_problem() -> str:
        for logs in logs_by_history(operator.world, deployment.members):
            for log in logs:
                if log.snapshot_index < min(required_index, log.end[1] - threshold):
                    await operator.find_service_problem([log.name])  # A failed snapshot is retried after more writes.
                    return f"{log.name}'s snapshot covers {log.snapshot_index} of {log.end[1]} entries"
        return ""

    async with operator.within(REPAIR_S, BOUNDED_LOG, "compacting the logs"):
        await operator.until(find_problem)


async def check_users(operator: Operator) -> None:
    """Check that every user is served again."""
    since_s = operator.world.now
    operator.oracle.finish()

    async def find_problem() -> str:
        return next(iter(operator.oracle.stalled_users(since_s)), "")

    async with operator.within(REPAIR_S, SERVICE, "serving every user"):
        await operator.until(find_problem)
