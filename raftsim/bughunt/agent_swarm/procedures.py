"""The manual's procedures, and ordinary mistakes in them.

During the storm, a procedure is abandoned when the next one is due. Each therefore records its goal in the deployment
first, so that `Operator.reconcile` can finish the work.

A plan's steps can have these actions. `server` is `leader`, `follower`, or `any`. All arguments are required, except
for `delay_s` and those of `user`, `back_up`, and `restore`.

- `user` (`kind`, and optional habits): Starts a `client`, `http`, `lock`, `watch`, `blocking`, `stream`, `monitor`,
  `guest`, or `remote` user on its own host. A `remote` user writes through a server in another region.
- `grow` (`count`): Adds servers.
- `remove` (`server`, `how`, `times`): Removes a server that's `running` or `dead`, or uses `force-leave`.
- `make_spare` (`server`): Removes and wipes a server, and starts it with `raftsim.join`. A member then restarts with
  its old join list.
- `replace` (`servers`, `joint`): Replaces servers with new ones.
- `replace_disk` (`server`, `down_s`): Wipes one of at least three voters, and restarts it after `down_s`.
- `move` (`servers`): Restarts servers at new addresses.
- `reuse_address` (`server`, `swaps`, `late_s`): Moves a server to another member's address. After `late_s`, that member
  starts at a new address, or at the vacated one. Does nothing if IP addresses are the servers' IDs.
- `change_members` (`count`): Requests random promotions, demotions, and removals in one step.
- `demote`, `remove_wrong_peer` (`server`): Demotes or removes a server that should remain a voter. For a removal,
  `server` can also be `same`.
- `transfer`: Transfers leadership.
- `rolling_restart` (`graceful`): Restarts each server in turn.
- `load_data` (`count`, `size`): Writes large variables.
- `back_up` (`stale`): Saves a snapshot.
- `restore` (`times`): Restores the last snapshot.
- `rebuild` (`fresh_backup`): Wipes every server, bootstraps again, and restores the last snapshot.
- `recover` (`survivors`, `one_voter`): Wipes all other servers, and recovers with `peers.json`.
- `recover_without_wiping`: Recovers one server, and starts the others with their old data.
- `start_old_disk` (`count`): Starts servers with the disks that they had before a wipe.
- `start_retired_server`: Starts a server that was removed.
- `advertise_wrong_address`: Starts a new server that advertises an unused address, and removes it.
"""

import asyncio
import json
from collections.abc import Awaitable, Sequence
from functools import partial
from typing import Any, Final

from raftsim.agent.peers_json import PEERS_JSON
from raftsim.agent_sim.disk import SERVER_DIR
from raftsim.bughunt.agent_swarm import exits
from raftsim.bughunt.agent_swarm.cluster_operator import DRILL, HEALTH, Operator, describe
from raftsim.bughunt.agent_swarm.cluster_setup import BY_HAND, SOMETIMES
from raftsim.bughunt.agent_swarm.deployment import ONE
from raftsim.bughunt.agent_swarm.stored_logs import StoredLog, logs_by_history
from raftsim.bughunt.plans.actions import Actions
from raftsim.faults.kinds.disks import DiskFault
from raftsim.network.addresses import RPC_PORT

PROCEDURES: Final[Actions[Awaitable[None]]] = Actions()
MISTAKES: Final[Actions[Awaitable[None]]] = Actions()

_TOLERANT_CLUSTER: Final = 3
_LARGEST_CLUSTER: Final = 7
_START_GAPS_S: Final = (0.002, 0.02, 0.1, 0.5)
_LATE_SERVER_SHARE: Final = 0.7
_LATE_S: Final = 3.0  # long enough for the other servers to finish their first search
_RETURN_S: Final = 5.0  # long enough for a removed server to return
_SNAPSHOT: Final = "/v1/operator/snapshot"


async def start_servers(operator: Operator, names: Sequence[str]) -> None:
    operator.deployment.changing = list(names)
    for name in operator.rng.sample(names, len(names)):
        await asyncio.sleep(operator.rng.choice(_START_GAPS_S))
        operator.deployment.start(name)


def _choose(operator: Operator, group: str) -> list[str]:
    operator.deployment.changing = operator.deployment.select(group, operator.rng)
    return operator.deployment.changing


# Membership


@PROCEDURES.add(count=(1, 2, 2))
async def grow(operator: Operator, count: int) -> None:
    await operator.wait_for_leader()
    room = _LARGEST_CLUSTER - len(operator.deployment.members)
    await start_servers(operator, operator.deployment.add(min(count, room)))


async def grow_to_tolerate_failure(operator: Operator) -> None:
    """Give a small cluster enough voters to lose one."""
    if (missing := _TOLERANT_CLUSTER - len(operator.deployment.members)) > 0:
        await grow(operator, missing)
        await operator.until(operator.reconcile)


@PROCEDURES.add(server=ONE, how=("running", "dead", "force-leave"), times=(1, 1, 2))
async def remove(operator: Operator, server: str, how: str, times: int) -> None:
    await operator.wait_for_leader()
    deployment = operator.deployment
    if len(deployment.members) < (2 if how == "running" else 3):
        return
    [name] = _choose(operator, server)
    id, address = deployment.id_of(name), operator.world.rpc_address(name)
    deployment.retire(name)
    if how != "running":
        deployment.losses += 1
        deployment.shut_down(name)

    async def request() -> None:
        if how == "force-leave":
            await operator.insist("PUT", f"/v1/agent/force-leave?node={name}.global")
        else:
            await operator.remove(id, address)

    async def find_problem() -> str:
        for _ in range(times):
            await request()
        peers = await operator.peers()
        return "" if peers and all(peer["address"] != address for peer in peers) else f"{name} is still a peer"

    async with operator.promptly(f"removing {name}"):
        await operator.until(find_problem)
    if how == "running":  # An operator may not stop it right away, and it must stay out until then.
        await asyncio.sleep(deployment.setup.retry_interval_s if operator.is_calm else operator.rng.choice((0, 3, 10)))


@PROCEDURES.add(server=ONE)
async def make_spare(operator: Operator, server: str) -> None:
    """Remove and wipe a server, and let it wait to be added. A member then restarts with its old join list."""
    deployment, world = operator.deployment, operator.world
    members = set(deployment.members)
    await remove(operator, server, "dead", 1)
    for name in members.difference(deployment.members):
        deployment.take_disk(name)
        deployment.set_join_list(name, [])
        await start_servers(operator, [name])
        for member in filter(world.is_up, deployment.select("any", operator.rng)):
            world.crash(member)
            world.restart(member)
        await asyncio.sleep(_RETURN_S)


@PROCEDURES.add(servers=(*ONE, "majority"), joint=(False, True))
async def replace(operator: Operator, servers: str, *, joint: bool) -> None:
    await operator.wait_for_leader()
    deployment = operator.deployment
    old = _choose(operator, servers)
    if not old or len(deployment.enabled) + len(old) > _LARGEST_CLUSTER:
        return
    new = deployment.add(len(old))
    await start_servers(operator, new)
    if joint:
        await operator.until(partial(operator.reconcile, promotes=False))
        deployment.removed.update(old)
        await operator.change_until_done(*(("voter", name) for name in new), *(("remove", name) for name in old))
    else:
        await operator.until(operator.reconcile)
    for name in old:
        deployment.retire(name)


@PROCEDURES.add(server=ONE, down_s=(0.1, 1.0, 4.0))
async def replace_disk(operator: Operator, server: str, down_s: float) -> None:
    """Unlike the `wipe` fault, this waits until every member is a voter."""
    await operator.until(operator.reconcile)
    deployment = operator.deployment
    if len(deployment.members) < 3:
        return
    [name] = _choose(operator, server)
    deployment.prevent_second_bootstrap([name])
    deployment.shut_down(name)
    deployment.take_disk(name)
    await asyncio.sleep(down_s)
    deployment.start(name)


@PROCEDURES.add(servers=(*ONE, "all"))
async def move(operator: Operator, servers: str) -> None:
    deployment, setup = operator.deployment, operator.deployment.setup
    names = _choose(operator, servers)
    if setup.raft_protocol == 2 and not setup.hostnames and deployment.has_had_leader:
        names = names[: (len(deployment.members) - 1) // 2]  # Each becomes a different server.
    for name in names:
        deployment.enabled.discard(name)
        deployment.move(name)
    await start_servers(operator, names)


@PROCEDURES.add(server=ONE, swaps=SOMETIMES, late_s=(0.0, 3.0, 15.0))
async def reuse_address(operator: Operator, server: str, late_s: float, *, swaps: bool) -> None:
    """Move a server to another member's address. That member starts at another address after `late_s`."""
    await operator.wait_for_leader()
    deployment, hosts = operator.deployment, operator.world.servers
    # If the address is the server's ID, this is the same as wiping the other member.
    if len(deployment.members) < 2 or (deployment.setup.raft_protocol == 2 and not deployment.setup.hostnames):
        return
    [name] = _choose(operator, server)
    owner = operator.rng.choice([other for other in deployment.members if other != name])
    old_ip, new_ip = hosts[name].ip, hosts[owner].ip
    deployment.enabled -= {name, owner}
    deployment.move(owner, old_ip if swaps else "")
    deployment.move(name, new_ip)
    if operator.is_calm and len(deployment.members) > 2:  # Both can find a member that hasn't moved.
        deployment.keep_join_lists([name, owner])
    await start_servers(operator, [name])
    await asyncio.sleep(late_s)
    await start_servers(operator, [owner])


@PROCEDURES.add(count=(1, 2, 2, 3, 4))
async def change_members(operator: Operator, count: int) -> None:
    """Request random changes in one step, which the cluster may reject. They can affect a server more than once."""
    deployment, rng = operator.deployment, operator.rng
    names = _choose(operator, rng.choice(("same", "any", "all")))
    changes = [(rng.choice(("voter", "non-voter", "remove")), rng.choice(names)) for _ in range(count)]
    deployment.removed.update(name for op, name in changes if op == "remove")
    await operator.change(*changes)


@PROCEDURES.add(server=ONE)
async def demote(operator: Operator, server: str) -> None:
    if len(operator.deployment.members) > 1:
        [name] = _choose(operator, server)
        await operator.change_until_done(("non-voter", name))


@PROCEDURES.add()
async def transfer(operator: Operator) -> None:
    for name in operator.deployment.select("follower", operator.rng):
        query = operator.peer_query(operator.deployment.id_of(name), operator.world.rpc_address(name))
        await operator.insist("PUT", f"/v1/operator/raft/transfer-leadership?{query}")
        await operator.request("GET", HEALTH)


@PROCEDURES.add(graceful=(False, True))
async def rolling_restart(operator: Operator, *, graceful: bool) -> None:
    deployment, world = operator.deployment, operator.world
    for name in sorted(deployment.members, key=lambda name: name == world.leader()):
        deployment.changing = [name]
        if name == world.leader():
            await transfer(operator)
        operator.oracle.nudge()
        if graceful:
            await stop_gracefully(operator, name)
        else:
            world.crash(name)
        deployment.start(name)
        await operator.until(partial(_find_restart_problem, operator, name))


async def _find_restart_problem(operator: Operator, name: str) -> str:
    """Check the membership every time, because autopilot removes a server that takes too long to come back."""
    if problem := await operator.reconcile():
        return problem
    reply = await operator.request("GET", "/v1/operator/raft/configuration", via=name)
    return "" if reply.status == 200 else f"a read on {name} {describe(reply)}"


async def stop_gracefully(operator: Operator, name: str) -> None:
    process = operator.world.servers[name].process
    operator.deployment.enabled.discard(name)
    operator.world.stop(name)

    async def find_problem() -> str:
        return f"{name} hasn't exited after SIGTERM" if process is not None and process.is_alive else ""

    async with operator.promptly(f"stopping {name}"):
        await operator.until(find_problem)
    expected_code = 0 if operator.deployment.setup.leave_on_terminate else 1  # as in Nomad
    if operator.is_calm and process is not None and process.exit_code != expected_code:
        operator.fail(DRILL, f"{name} exited with code {process.exit_code} after SIGTERM")


# Data


@PROCEDURES.add(count=(2, 5, 12), size=(500, 8_000, 60_000))
async def load_data(operator: Operator, count: int, size: int, via: str = "") -> None:
    for number in range(count):
        items = {"data": operator.rng.randbytes(size // 2).hex()}
        await operator.insist("PUT", f"/v1/var/ballast/{number}", {"Items": items}, via=via)


@PROCEDURES.add(stale=SOMETIMES)
async def back_up(operator: Operator, *, stale: bool = False) -> None:
    reply = await operator.insist("GET", f"{_SNAPSHOT}?stale" if stale else _SNAPSHOT)
    operator.archive = reply.body


@PROCEDURES.add(times=(1, 1, 2))
async def restore(operator: Operator, times: int = 1) -> None:
    if not operator.archive:
        await back_up(operator)
    for _ in range(times):
        operator.oracle.nudge()
        # A retry would hide whatever an interrupted restore leaves behind.
        send = operator.insist if operator.is_calm or operator.rng.random() < 0.5 else operator.request
        await send("PUT", _SNAPSHOT, operator.archive)


@PROCEDURES.add(fresh_backup=(False, True))
async def rebuild(operator: Operator, *, fresh_backup: bool) -> None:
    if fresh_backup:
        await back_up(operator)
    await bootstrap(operator)
    if operator.archive:
        await restore(operator)


async def bootstrap(operator: Operator) -> None:
    await start_empty_cluster(operator)
    setup = operator.deployment.setup
    joins = len(operator.deployment.members) - 1 if setup.bootstrap == BY_HAND else 0  # Each waits for a lookup.
    restarts = 0 if setup.join_limit == "none" else len(operator.deployment.members)  # So does a server that gave up.
    async with operator.promptly("bootstrapping", extra_s=(joins + restarts) * setup.lookup_s):
        await operator.wait_for_leader()


async def interrupt_bootstrap(operator: Operator) -> None:
    """While a new cluster waits for its last server, restart another one at a new address."""
    deployment = operator.deployment
    await grow_to_tolerate_failure(operator)
    _wipe_all(operator)
    await start_servers(operator, deployment.members[:1])
    await start_servers(operator, deployment.members[1:-1])
    await asyncio.sleep(_LATE_S)
    deployment.move(deployment.members[1])
    await start_servers(operator, deployment.members)
    await operator.wait_for_leader()


def _wipe_all(operator: Operator) -> None:
    deployment = operator.deployment
    for name in operator.world.names:
        deployment.shut_down(name)
        deployment.take_disk(name)
    deployment.plan_bootstrap()
    deployment.losses = 0


async def start_empty_cluster(operator: Operator) -> None:
    deployment = operator.deployment
    _wipe_all(operator)
    if operator.is_calm and operator.rng.random() < _LATE_SERVER_SHARE:
        # The late server isn't the seed, which the others could only find by waiting for their next attempt.
        await start_servers(operator, deployment.members[:-1])
        await asyncio.sleep(_LATE_S)
    await start_servers(operator, deployment.members)


@PROCEDURES.add(survivors=(1, 1, 1, 2, 3), one_voter=(False, True))
async def recover(operator: Operator, survivors: int, *, one_voter: bool) -> None:
    """Lose all but some servers, and recover with peers.json."""
    await recover_from(operator, _choose_survivors(operator, survivors), one_voter=one_voter)


def _choose_survivors(operator: Operator, count: int) -> list[str]:
    histories = logs_by_history(operator.world, operator.deployment.members)
    names = [log.name for logs in histories[:1] for log in logs if log.has_had_leader]
    return operator.rng.sample(names, min(count, len(names)))


async def recover_from(
    operator: Operator, survivors: Sequence[str], *, one_voter: bool = True, wipes_others: bool = True
) -> None:
    if not survivors:
        return
    deployment, world = operator.deployment, operator.world
    for name in world.names:
        deployment.shut_down(name)
    world.faults.clear(world.faults.of(DiskFault))
    histories = logs_by_history(world, survivors)
    if not histories:
        return  # The logs weren't durable yet.
    logs = histories[0]
    survivors = [log.name for log in logs]
    others = [name for name in deployment.members if name not in survivors]
    if wipes_others:
        for name in others:
            deployment.take_disk(name)
    # The manual requires the other servers' settings to list a survivor.
    deployment.members[:] = [*survivors, *others]
    if set(survivors).isdisjoint(deployment.founders):
        deployment.founders.clear()
    deployment.publish_names()
    deployment.has_had_leader = deployment.was_recovered = True
    deployment.losses = 0 if wipes_others else len(others)
    if len(survivors) > 1:
        for name in survivors:
            deployment.refusals.setdefault(name, (exits.NEWER_THAN_LEADER,))
    _write_peers_json(operator, logs, one_voter=one_voter)
    await start_servers(operator, survivors)
    await start_servers(operator, others)


def _write_peers_json(operator: Operator, logs: Sequence[StoredLog], *, one_voter: bool) -> None:
    world = operator.world
    peers = [
        {
            "id": log.identity.server_id,
            "address": world.rpc_address(log.name),
            "non_voter": one_voter and log != logs[0],
        }
        for log in logs
    ]
    content: list[Any] = [peer["address"] for peer in peers] if operator.deployment.setup.raft_protocol == 2 else peers
    for log in logs:
        files = world.disk(log.name).files
        files.write(SERVER_DIR / "raft" / PEERS_JSON, json.dumps(operator.rng.sample(content, len(content))).encode())
        files.directory(SERVER_DIR / "raft").sync()


# Mistakes


@MISTAKES.add()
async def recover_without_wiping(operator: Operator) -> None:
    await recover_from(operator, _choose_survivors(operator, 1), wipes_others=False)


@MISTAKES.add(count=(1, 1, 2))
async def start_old_disk(operator: Operator, count: int) -> None:
    deployment = operator.deployment
    names = operator.rng.sample(sorted(deployment.old_disks), min(count, len(deployment.old_disks)))
    for name in names:
        deployment.enabled.discard(name)
        deployment.return_disk(name)
    await start_servers(operator, names)


@MISTAKES.add()
async def start_retired_server(operator: Operator) -> None:
    deployment = operator.deployment
    retired = [name for name in operator.world.names if name not in deployment.members]
    deployment.losses += len(retired[-1:])  # Its disk may be from before a recovery.
    await start_servers(operator, retired[-1:])
    await asyncio.sleep(_RETURN_S)


@MISTAKES.add(server=(*ONE, "same"))
async def remove_wrong_peer(operator: Operator, server: str) -> None:
    for name in _choose(operator, server):
        operator.deployment.removed.add(name)
        await operator.remove(operator.deployment.id_of(name), operator.world.rpc_address(name))
    await asyncio.sleep(_RETURN_S)


@MISTAKES.add()
async def advertise_wrong_address(operator: Operator) -> None:
    """Start a new server that advertises an unused address, and remove it while it's running."""
    await operator.wait_for_leader()
    deployment, world = operator.deployment, operator.world
    [name] = deployment.add(1)
    deployment.retire(name)
    address = f"10.1.0.{len(world.names)}:{RPC_PORT}"
    deployment.set_join_list(name, list(map(world.rpc_address, deployment.members)))
    deployment.overrides[name]["advertise.rpc"] = address
    await start_servers(operator, [name])
    await asyncio.sleep(1)
    await operator.remove("", address)
    await asyncio.sleep(_RETURN_S)
