"""Requires service from a connected majority after the storm, before the operator has repaired anything."""

import asyncio
from collections.abc import Iterator, Sequence
from functools import partial
from itertools import permutations
from typing import Final

from raftsim.bughunt.agent_swarm import excuses, exits
from raftsim.bughunt.agent_swarm.cluster_operator import Operator
from raftsim.bughunt.agent_swarm.deployment import Deployment
from raftsim.bughunt.agent_swarm.oracle.ledger import Ledger
from raftsim.bughunt.agent_swarm.oracle.results import MAJORITY
from raftsim.bughunt.agent_swarm.stored_logs import StoredLog, is_quorum, logs_by_history
from raftsim.bughunt.agent_swarm.storm_faults import FAULTS, cut
from raftsim.raft.config import Config

SERVED: Final = "a majority served before the repair"
TOOK_OUT: Final = "a majority served with a server taken out"
TOOK_OUT_VOTER: Final = "a majority served with a voter taken out"
FACTS: Final = (SERVED, TOOK_OUT, TOOK_OUT_VOTER)
SERVICE_S: Final = 30.0  # allows for connections that the storm left hanging to time out

_START_S: Final = 0.001  # A server applies peers.json when it starts.
_STEADY_S: Final = 4.0
_MOST_RECONNECTS: Final = 2  # A connection from the storm may still time out, and an address may still be updated.


async def check_majority(operator: Operator) -> None:
    deployment = operator.deployment
    async with operator.within(SERVICE_S, MAJORITY, "restarting the stopped servers"):
        await operator.until(partial(_start_servers, operator))
    logs = next(iter(logs_by_history(operator.world, deployment.running)), [])
    ledger = operator.oracle.truth.ledgers.get(logs[0].identity.known_history.id) if logs else None
    if ledger is None or not logs[0].has_had_leader:
        deployment.facts[excuses.NOT_BOOTSTRAPPED] += 1
        return
    configs = _configs_in_force(operator, ledger, logs)
    intact = [log for log in logs if _is_intact(deployment, ledger, log)]
    moved = [log for log in intact if deployment.has_old_address(log, logs)]
    chosen = [log for log in intact if log not in moved or not deployment.has_outdated_settings(log.name)]
    if not is_quorum(chosen, configs):
        deployment.facts[excuses.UNKNOWN_ADDRESSES if is_quorum(intact, configs) else excuses.NO_MAJORITY] += 1
        return
    for log in operator.rng.sample(chosen, len(chosen)):
        if is_quorum(rest := [other for other in chosen if other is not log], configs):
            chosen = rest
    others = sorted(set(deployment.running) - {log.name for log in chosen})
    outages = _take_out(deployment, others, {id for config in configs for id in config.members()})
    for outage in outages:
        next(outage)
    await operator.reconnect()
    task = f"serving with {', '.join(sorted(log.name for log in chosen))}"
    async with operator.within(SERVICE_S + (deployment.setup.retry_interval_s if moved else 0), MAJORITY, task):
        for log in chosen:
            await operator.until(partial(_find_service_problem, operator, ledger, log))
    await _check_connections(operator, chosen)
    deployment.facts[SERVED] += 1
    if deployment.setup.minority != "up":
        taken_out = [log for log in logs if log.name in others]
        deployment.facts[TOOK_OUT] += len(taken_out)
        deployment.facts[TOOK_OUT_VOTER] += sum(any(map(log.has_vote_in, configs)) for log in taken_out)
    for outage in outages:
        next(outage, None)


async def _start_servers(operator: Operator) -> str:
    deployment = operator.deployment
    operator.start_disabled_members()
    deployment.revive(name for name in operator.world.names if name not in deployment.refusals)
    await asyncio.sleep(_START_S)
    hosts = operator.world.servers
    stopping = (name for name in hosts if hosts[name].is_stopping or name in deployment.interrupted)
    return next((f"{name} is still stopping" for name in stopping if hosts[name].process is not None), "")


def _is_intact(deployment: Deployment, ledger: Ledger, log: StoredLog) -> bool:
    """A recovery's survivor can no longer refuse its data once it has an entry that its new history committed."""
    refusals = deployment.refusals.get(log.name)
    if refusals != (exits.NEWER_THAN_LEADER,):
        return refusals is None
    return not ledger.latest.is_inherited and log.end[0] == ledger.latest.entry.term


def _configs_in_force(operator: Operator, ledger: Ledger, logs: Sequence[StoredLog]) -> set[Config]:
    """Return the committed configuration, and every later one that a running server could still commit."""
    committed = ledger.latest
    views = [run.views[-1] for run in operator.oracle.truth.running.values() if run.ledger is ledger]
    later = {view.config for view in views if view.config_index > committed.index}
    return {committed.config if committed.index else logs[0].config, *later}


def _take_out(deployment: Deployment, names: list[str], member_ids: set[str]) -> list[Iterator[None]]:
    """Only isolate a server that isn't a member. A restart would hide that it had stopped asking to join."""
    fault = deployment.setup.minority
    if fault == "up":
        return []
    killed = [name for name in names if fault != "cut" and deployment.id_of(name) in member_ids]
    isolated = [name for name in names if name not in killed]
    outages = [cut(deployment, isolated, "servers", "both")] if isolated else []
    return [*outages, FAULTS[fault].run(deployment, killed)] if killed else outages


async def _find_service_problem(operator: Operator, ledger: Ledger, log: StoredLog) -> str:
    operator.deployment.revive([log.name])  # A disk error from the storm may only have been reported now.
    members = ledger.latest.config.members()
    if members and log.identity.server_id not in members:  # A change from the storm may still have removed it.
        return await operator.find_service_problem(operator.deployment.running)
    return await operator.find_service_problem([log.name])


async def _check_connections(operator: Operator, chosen: Sequence[StoredLog]) -> None:
    """A broken connection fails the requests that it carries, although a retry would hide that."""
    since_s = operator.world.now
    await asyncio.sleep(_STEADY_S)
    lines = [line for line in operator.world.recorder.output if line.time > since_s]
    for log, peer in permutations(chosen, 2):
        message = f"lost the connection to {peer.identity.server_id!r}"
        count = sum(line.host == log.name and message in line.text for line in lines)
        if count > _MOST_RECONNECTS:
            operator.fail(MAJORITY, f"{log.name} lost its connection to {peer.name} {count} times on a healthy link")
