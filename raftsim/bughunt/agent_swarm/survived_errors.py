"""The drill that causes the errors that a server can survive. It must stay up, and its work must resume."""

import errno
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager
from functools import partial
from typing import Final

from raftsim.agent_sim.disk import LOG_DIR, SERVER_DIR
from raftsim.bughunt.agent_swarm.cluster_operator import Operator
from raftsim.bughunt.agent_swarm.expiry import RESTORE_EXPIRED, TOKEN_EXPIRED, find_unexpired
from raftsim.bughunt.agent_swarm.procedures import back_up, grow, load_data, stop_gracefully
from raftsim.bughunt.agent_swarm.repair import find_health_problem
from raftsim.bughunt.agent_swarm.stored_logs import logs_by_history
from raftsim.server.storage import commit_marker, disk_probe, peer_protocols
from raftsim.server.storage.files import TEMPORARY
from raftsim.server.storage.inspection import inspect
from raftsim.server.storage.layout import SNAPSHOTS
from raftsim.server.storage.snapshot_file import name_of
from raftsim.sim.simulated_file_system import TEMPORARY_PATH
from raftsim.sim.simulated_files import os_error

RESUMES: Final = "work resumes"

SNAPSHOT_FAILED: Final = "a server survived a failed snapshot"
BACKUP_FAILED: Final = "a server survived a failed backup"
PROBE_FAILED: Final = "a server survived a failed disk probe"
PROTOCOLS_FAILED: Final = "a server survived a failure to store its peers' protocols"
COMMIT_INDEX_FAILED: Final = "a shutdown survived a failure to store the commit index"
ACCEPT_FAILED: Final = "a server survived a failure to accept a connection"
SNAPSHOT_CORRUPTED: Final = "a server survived a corrupt snapshot"
FACTS: Final = (
    SNAPSHOT_FAILED,
    BACKUP_FAILED,
    PROBE_FAILED,
    PROTOCOLS_FAILED,
    COMMIT_INDEX_FAILED,
    ACCEPT_FAILED,
    SNAPSHOT_CORRUPTED,
    RESTORE_EXPIRED,
    TOKEN_EXPIRED,
)

_RESUME_S: Final = 15.0


async def survive_errors(operator: Operator, server: str) -> None:
    [name] = operator.deployment.select(server, operator.rng) or operator.deployment.members[:1]  # no follower
    await _fail_snapshot(operator, name)
    await _fail_backup(operator, name)
    await _fail_probe(operator, name)
    await _fail_accept(operator, name)
    await _fail_peer_protocols(operator, name)
    async with _failing_once(operator, name, COMMIT_INDEX_FAILED, lambda path: commit_marker.FILE in path):
        await stop_gracefully(operator, name)
    corrupt_index = _corrupt_newest_snapshot(operator, name)
    operator.deployment.start(name)
    await operator.until(partial(find_health_problem, operator))
    if corrupt_index:
        await _wait_for_snapshot(operator, name, corrupt_index, "taking a snapshot after a corrupt one")
    if problem := await find_unexpired(operator):
        operator.fail(RESUMES, problem)


async def _fail_snapshot(operator: Operator, name: str) -> None:
    threshold = operator.deployment.setup.snapshot_threshold
    if not threshold:
        return  # No run reaches the default threshold.

    def is_own_snapshot(path: str) -> bool:
        return f"/{SNAPSHOTS}/" in path and path.endswith(TEMPORARY)

    async with _failing_once(operator, name, SNAPSHOT_FAILED, is_own_snapshot) as has_failed:
        while not has_failed():
            await load_data(operator, 1, 0)
    await _wait_for_snapshot(operator, name, _snapshot_index(operator, name), "taking a snapshot after a failed one")


async def _fail_backup(operator: Operator, name: str) -> None:
    async with (
        _failing_once(operator, name, BACKUP_FAILED, lambda path: path == TEMPORARY_PATH),
        operator.within(_RESUME_S, RESUMES, "saving a backup after a failed one"),
    ):
        with operator.using([name]):
            await back_up(operator)


def _corrupt_newest_snapshot(operator: Operator, name: str) -> int:
    """Return the snapshot's index, or 0 if the stopped server has none that its log and older snapshot can replace."""
    disk = operator.world.disk(name)
    stored = inspect(SERVER_DIR, disk.files, segment_bytes=0)
    if not stored.snapshots:
        return 0
    *older, (newest, _) = stored.snapshots
    if stored.restored.base_index > (older[-1][0].index if older else 0):
        return 0  # It came from the leader.
    path = SERVER_DIR / "raft" / SNAPSHOTS / name_of(newest.term, newest.index)
    disk.rot(path.as_posix(), len(disk.files.read(path)) // 2)
    operator.deployment.facts[SNAPSHOT_CORRUPTED] += 1
    return newest.index


def _snapshot_index(operator: Operator, name: str) -> int:
    return logs_by_history(operator.world, [name])[0][0].snapshot_index


async def _wait_for_snapshot(operator: Operator, name: str, after_index: int, task: str) -> None:
    async def find_problem() -> str:
        await load_data(operator, operator.deployment.setup.snapshot_threshold, 0)
        index = _snapshot_index(operator, name)
        return "" if index > after_index else f"{name}'s last snapshot is still at index {index}"

    async with operator.within(_RESUME_S, RESUMES, task):
        await operator.until(find_problem)


async def _fail_accept(operator: Operator, name: str) -> None:
    process = operator.world.servers[name].process
    if process is None:
        return
    operator.world.recorder.record_fault("operator", f"exhaust the files of {name}")
    errors = process.sockets.accept_errors
    errors.append(OSError(errno.EMFILE, "Too many open files"))
    async with operator.within(_RESUME_S, RESUMES, "accepting connections after a failure"):
        while errors:
            await operator.reconnect()
            await operator.insist("GET", "/v1/status/leader?stale", via=name)
    operator.deployment.facts[ACCEPT_FAILED] += 1


async def _fail_probe(operator: Operator, name: str) -> None:
    world, id = operator.world, operator.deployment.id_of(name)

    async def find_problem(has_failed: Callable[[], bool], started_s: float) -> str:
        leader = world.leader() or name
        reply = await operator.request("GET", "/v1/raftsim/status?probe", via=leader)
        probes = reply.json()["why"].get("probes") if reply.status == 200 else None
        for result in probes["servers"] if probes else ():
            is_new = result["age_s"] is not None and result["age_s"] <= world.now - started_s
            if has_failed() and result["id"] == id and is_new and not result["error"]:
                return ""
        return f"{leader} has no successful probe of {name}"

    async with (
        _failing_once(operator, name, PROBE_FAILED, lambda path: disk_probe.FILE in path) as has_failed,
        operator.within(_RESUME_S, RESUMES, "probing a disk after a failed probe"),
    ):
        await operator.until(partial(find_problem, has_failed, world.now))


async def _fail_peer_protocols(operator: Operator, name: str) -> None:
    """The file only changes when the server meets a new peer."""
    deployment = operator.deployment

    async def find_problem() -> str:
        if problem := await operator.reconcile():
            return problem
        stored = peer_protocols.read(operator.world.disk(name).files.directory(LOG_DIR))
        missing = [other for other in deployment.members if other != name and deployment.id_of(other) not in stored]
        return f"{name} hasn't stored the protocol of {missing[0]}" if missing else ""

    async with _failing_once(operator, name, PROTOCOLS_FAILED, lambda path: peer_protocols.FILE in path):
        await grow(operator, 1)
        await operator.until(operator.reconcile)
    async with operator.within(_RESUME_S, RESUMES, "storing the peers' protocols after a failure"):
        await operator.until(find_problem)


@asynccontextmanager
async def _failing_once(
    operator: Operator, name: str, fact: str, matches: Callable[[str], bool]
) -> AsyncIterator[Callable[[], bool]]:
    """Fail the block's first operation on a matching path. The error doesn't excuse an exit."""
    facts, world = operator.deployment.facts, operator.world

    def trap(path: str, _count: int) -> None:
        if not facts[fact] and matches(path):
            facts[fact] += 1
            world.recorder.record_fault("disk", name, "fail", path, "ENOSPC")
            raise os_error(errno.ENOSPC, path)

    world.servers[name].disk_traps.append(trap)
    try:
        yield lambda: facts[fact] > 0
    finally:
        world.servers[name].disk_traps.remove(trap)
