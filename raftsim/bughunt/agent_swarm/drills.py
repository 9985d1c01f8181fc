"""What a healthy cluster must get through promptly, and without a recovery.

During the storm, any procedure may fail. Each run therefore ends with procedures and tolerable outages, one at a time.

A plan chooses a drill or a list of them in `setup`, as in `drill: {action: grow, count: 2}`. The action is one of the
operator's procedures other than a mistake, or one of these. If it needs three servers, a smaller cluster grows first.

- `outage` (`fault`, `servers`, `until_dead`, `size`): Writes continue without a minority, which then catches up without
  wasting bandwidth. With the optional `after_retry`, a cut ends just after a failed attempt to join.
- `second_outage`: A follower catches up on a large state, although other servers crash as it returns and the quorum
  needs it.
- `survive_errors` (`server`): The server survives one failure each to save a snapshot, save a backup, probe its disk,
  accept a connection, store its peers' protocols, and store its commit index. It repeats the first five, and restarts
  although its newest snapshot is corrupt. The leader then restarts, and an abandoned restore and an ACL token must
  still expire when the clocks jump. Otherwise, the check `work resumes` fails.
- `degraded` (`fault`, `size`, `wait`, `new_leader`, `task`): A follower has a lasting fault. Writes continue after the
  task, which is to `remove` a peer, request a random `change`, or `stop` as many servers as `FailureTolerance` allows.
- `advertise_wrong_address`: The server stays out after its removal.
- `replace_leader` (`how`): No write is left unknown while the operator uses `remove`, `demote`, or `transfer` on the
  leader.
- `wipe_first_server` (`fault`, `down_s`): A new cluster grows from one server. That server is wiped, and returns as a
  member.
- `blackout`: The cluster elects a leader after every server lost power.
- `bootstrap`: A new cluster elects a leader without waiting for `retry_interval`.
- `interrupt_bootstrap`: A new cluster elects a leader, although a server gets a new address while they wait for the
  last one.
- `lose_client` (`connections`): A client host that lost power with open connections is served again.
"""

import asyncio
from collections.abc import Awaitable, Mapping
from contextlib import suppress
from functools import partial
from itertools import takewhile
from typing import Any, Final

from raftsim.bughunt.agent_swarm.cluster_operator import DRILL, PROMPT_S, Operator
from raftsim.bughunt.agent_swarm.degraded import LASTING_FAULTS, degraded
from raftsim.bughunt.agent_swarm.deployment import ONE
from raftsim.bughunt.agent_swarm.first_server import wipe_first_server
from raftsim.bughunt.agent_swarm.idle_clients import lose_power_with_connections
from raftsim.bughunt.agent_swarm.leader_changes import WAYS, replace_leader
from raftsim.bughunt.agent_swarm.procedures import (
    PROCEDURES,
    advertise_wrong_address,
    bootstrap,
    grow_to_tolerate_failure,
    interrupt_bootstrap,
    load_data,
    start_servers,
)
from raftsim.bughunt.agent_swarm.repair import check_users, find_health_problem
from raftsim.bughunt.agent_swarm.storm_faults import FAULTS, cut
from raftsim.bughunt.agent_swarm.survived_errors import survive_errors
from raftsim.bughunt.plans.actions import Actions
from raftsim.network.discovery_request import CONNECT_S

DRILLS: Final[Actions[Awaitable[None]]] = Actions(PROCEDURES)
CATCH_UP: Final = "catch-up"

_DRILL_S: Final = 150.0  # allows for seven servers that leave and rejoin one at a time
_RECOVERY_S: Final = 60.0  # allows for a retry interval and a promotion
_TRAFFIC_FACTOR: Final = 2
_IDLE_BYTES_PER_S: Final = 5_000


async def run_drill(operator: Operator, drill: Mapping[str, Any]) -> None:
    arguments = dict(drill)
    name = arguments.pop("action")
    async with operator.within(_DRILL_S, DRILL, f"{name} on a healthy cluster"):
        await DRILLS[name].run(operator, **arguments)
    async with operator.within(_RECOVERY_S, DRILL, f"becoming healthy after {name}"):
        await operator.until(partial(find_health_problem, operator))
    operator.deployment.forget_damage()


@DRILLS.add(
    fault=("crash", "power_off", "stop", "pause", "cut", "cut", "wipe"),
    servers=(*ONE, "minority"),
    until_dead=(False, False, False, True),
    size=(100, 60_000),
    after_retry=(False, True),
)
async def outage(
    operator: Operator, fault: str, servers: str, *, until_dead: bool, size: int, after_retry: bool = False
) -> None:
    """Take a minority out, write without it, and bring it back."""
    deployment = operator.deployment
    await grow_to_tolerate_failure(operator)
    names = deployment.select(servers, operator.rng)
    if fault == "wipe":
        deployment.prevent_second_bootstrap(names)
    active = cut(deployment, names, "servers", "both") if fault == "cut" else FAULTS[fault].run(deployment, names)
    operator.oracle.nudge()
    next(active)
    survivors = [name for name in deployment.members if name not in names]
    async with operator.promptly(f"a write after the {fault} of a minority"):
        await operator.insist("PUT", "/v1/var/ballast/0", {"Items": {"data": ""}}, via=operator.rng.choice(survivors))
    await load_data(operator, 5, size, via=operator.rng.choice(survivors))
    if until_dead:
        await asyncio.sleep(deployment.setup.dead_after_s + operator.rng.uniform(0, 15))
    if after_retry and fault == "cut" and deployment.asks_to_join(names[0]):
        await _wait_for_failed_join(operator, names[0])
    next(active, None)
    # No member dials a server that was removed as dead. If it's empty, it only has the balancer's address, which may
    # lead to the server itself until its next attempt.
    may_retry = fault == "wipe" and until_dead and deployment.setup.balancer
    await _check_catch_up(operator, names, fault, PROMPT_S + (deployment.setup.retry_interval_s if may_retry else 0))


async def _wait_for_failed_join(operator: Operator, name: str) -> None:
    """Return when a server's next attempt to join is furthest away, so that a lucky attempt can't hide a long wait."""
    world, since_s = operator.world, operator.world.now

    async def find_problem() -> str:
        lines = takewhile(lambda line: line.time > since_s, reversed(world.recorder.output))
        has_failed = any(line.host == name and "joining: " in line.text for line in lines)
        return "" if has_failed else f"{name} hasn't tried to join"

    with suppress(TimeoutError):
        async with asyncio.timeout(operator.deployment.setup.retry_interval_s + CONNECT_S):
            await operator.until(find_problem)


@DRILLS.add()
async def second_outage(operator: Operator) -> None:
    """Take out other servers just as one returns, so that the quorum needs it while it catches up."""
    deployment, world = operator.deployment, operator.world
    await grow_to_tolerate_failure(operator)
    await check_users(operator)  # This idles the users, whose large writes could fill a slow link.
    [name] = deployment.select("follower", operator.rng)
    survivors = [other for other in deployment.members if other != name]
    world.crash(name)
    await load_data(operator, 5, 60_000, via=world.leader() or survivors[0])
    leader = world.leader()
    agent = world.servers[leader].agent if leader else None
    # Autopilot may have removed the server by now.
    has_all_voters = agent is not None and len(agent.node.parts.raft.config.voters) == len(deployment.members)
    others = [other for other in survivors if other != leader][: len(survivors) // 2] if has_all_voters else []
    for other in others:
        world.crash(other)
    deployment.start(name)
    await _check_catch_up(operator, [name], "crash", PROMPT_S)
    deployment.revive(others)


async def _check_catch_up(operator: Operator, names: list[str], fault: str, limit_s: float) -> None:
    world = operator.world
    started_s, sent_before = world.now, world.links.sent_bytes.copy()
    target = max(status["applied_index"] for status in map(world.status, world.names) if status)

    async def find_problem() -> str:
        problem = await operator.reconcile()
        behind = [name for name in names if not (status := world.status(name)) or status["applied_index"] < target]
        return (problem or f"{behind[0]} is behind") if behind else ""

    async with operator.within(limit_s, CATCH_UP, f"catching up after a {fault}"):
        await operator.until(find_problem)
    if kb_per_s := operator.deployment.setup.kb_per_s:  # A surplus may still be queued for the slow link.
        await asyncio.sleep(_TRAFFIC_FACTOR * operator.deployment.client_bytes() / (1000 * kb_per_s))
    written = operator.deployment.client_bytes()
    limit = _TRAFFIC_FACTOR * written + _IDLE_BYTES_PER_S * (world.now - started_s + 1)
    for (source, name), count in (world.links.sent_bytes - sent_before).items():
        if name in names and count > limit:
            operator.fail(CATCH_UP, f"{source} sent {count} bytes to {name}, but all clients wrote only {written}")


@DRILLS.add()
async def blackout(operator: Operator) -> None:
    """Cut the power to every server while users are writing."""
    operator.oracle.nudge()
    await asyncio.sleep(operator.rng.uniform(0, 0.02))
    for name in operator.deployment.members:
        operator.deployment.shut_down(name)
    await start_servers(operator, operator.deployment.members)
    async with operator.promptly("the election after a blackout"):
        await operator.wait_for_leader()


DRILLS.add()(bootstrap)
DRILLS.add()(interrupt_bootstrap)
DRILLS.add(server=ONE)(survive_errors)
DRILLS.add()(advertise_wrong_address)
DRILLS.add(how=WAYS)(replace_leader)
DRILLS.add(fault=("crash", "power_off"), down_s=(0.1, 2.0, 4.0, 8.0, 15.0))(wipe_first_server)
DRILLS.add(
    fault=tuple(LASTING_FAULTS),
    size=(100, 60_000),
    wait=("none", "detected", "dead"),
    task=("stop", "remove", "change"),
    new_leader=(False, True),
)(degraded)


@DRILLS.add(connections=(10, 100))
async def lose_client(operator: Operator, connections: int) -> None:
    await lose_power_with_connections(operator, operator.rng.choice(operator.deployment.members), connections)
