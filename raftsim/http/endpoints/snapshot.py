"""Handle /v1/operator/snapshot, which saves the cluster's state to an archive and restores it from one.

Archives are never held in memory. A download is written to a temporary file first, because its digest goes in a
response header. An upload is fully received and verified before any of it is sent to the cluster.
"""

import base64
from collections.abc import AsyncGenerator, Callable, Generator, Iterator
from typing import Any, BinaryIO, Final

from raftsim.http.background_work import BackgroundWork
from raftsim.http.endpoints.stored_config import wait_for_initial_write
from raftsim.http.errors import HttpError
from raftsim.http.go_values import parse_uint, quote
from raftsim.http.outcome_errors import failure_response
from raftsim.http.params import check_region, regional_params
from raftsim.http.query import Query
from raftsim.http.request_response import BackgroundResponse, HttpRequest, HttpResponse, ResponseHead, text_response
from raftsim.http.server_interface import ServerInfo
from raftsim.machine.autopilot_config import AUTOPILOT
from raftsim.machine.continuity import RECOVERY_SINCE
from raftsim.machine.replicated_config import ConfigKind
from raftsim.machine.scheduler_config import SCHEDULER
from raftsim.machine.user_errors import MachineError
from raftsim.server import requests
from raftsim.server.fresh_indexes import MAX_CHOSEN_INDEX, restored_index
from raftsim.server.operator_restore import INVALID_STATE, MAX_BYTES, Step, restore_steps
from raftsim.server.requests import INVALID, OK, Outcome, ReadMembership, ReadState
from raftsim.server.storage import snapshot_archive
from raftsim.server.storage.archive_access import is_bootstrapped, with_access_of
from raftsim.server.storage.archive_content import check_state
from raftsim.server.storage.archive_meta import CANNOT_RESTORE, ArchiveError
from raftsim.server.storage.archive_redaction import kind_of_values
from raftsim.server.storage.snapshot_archive import archived_state, check_archive

PATH: Final = "/v1/operator/snapshot"
UPLOADS: Final = ("PUT", "POST")
MAX_UPLOAD_BYTES: Final = MAX_BYTES + (4 << 20)  # enough for an incompressible state plus the rest of the archive
MAX_MIN_INDEX: Final = MAX_CHOSEN_INDEX
_SNIFFED: Final = "application/x-gzip"
_FAILED: Final = "failed to restore from snapshot: "
_REDACTED: Final = (
    "the snapshot is redacted, so it would replace this cluster's variables with placeholders. Nothing was changed. "
    "Restore the original snapshot, or use an empty cluster"
)


def snapshot(request: HttpRequest, info: ServerInfo) -> BackgroundResponse:
    if request.method == "GET":
        return _save(request, info)
    return BackgroundResponse(lambda work: _receive_and_restore(request, info, work))


def _save(request: HttpRequest, info: ServerInfo) -> BackgroundResponse:
    params = regional_params(request, info)

    async def run(work: BackgroundWork) -> AsyncGenerator[HttpResponse | ResponseHead | bytes]:
        headers_sent = False
        try:
            with work.file() as file:
                head = await _write_archive(work, file, ReadState(params.stale), info)
                yield head
                if isinstance(head, ResponseHead):
                    headers_sent = True
                    with work.with_client():
                        while chunk := await work.in_thread(file.read, snapshot_archive.PIECE_BYTES):
                            yield chunk
        except (OSError, MachineError) as error:
            if headers_sent:
                raise
            raise HttpError(500, f"Raft error when taking snapshot: {error}") from None

    return BackgroundResponse(run, params.stale)


async def _write_archive(
    work: BackgroundWork, file: BinaryIO, request: ReadState, info: ServerInfo
) -> HttpResponse | ResponseHead:
    """Write the archive to `file`, and return the response headers or an error response."""
    # Restoring a backup from before the initial configurations would replace them with the defaults for good.
    kinds: tuple[ConfigKind[Any], ...] = (AUTOPILOT, SCHEDULER)
    for kind in kinds:
        if info.node.has_initial_config(kind.name):
            waited = await work.request(wait_for_initial_write(kind, stale=request.stale))
            if waited.kind != OK:
                return failure_response(waited)
    outcome = await work.request(request)
    if outcome.kind != OK:
        return failure_response(outcome)
    state = request.value_of(outcome)
    writing = snapshot_archive.write_archive(file, state.meta, state.parts, info.wall_ns(), info.history_id, work.files)
    digest = await work.in_slices(writing)
    await work.in_thread(file.seek, 0)
    return ResponseHead({"Content-Type": _SNIFFED, "Digest": f"sha-256={base64.b64encode(digest).decode()}"})


async def _receive_and_restore(
    request: HttpRequest, info: ServerInfo, work: BackgroundWork
) -> AsyncGenerator[HttpResponse | ResponseHead | bytes]:
    """Save the entire request body to a file, restore from it, and yield the response."""
    try:
        with work.file() as file:
            if request.upload is None:
                await work.in_thread(file.write, request.body)
            else:
                with work.with_client():
                    async for chunk in request.upload.pieces():
                        await work.in_thread(file.write, chunk)
            response = await _restore(request, info, work, file)
    except OSError as error:
        response = text_response(500, f"{_FAILED}{error}")
    yield response


async def _restore(request: HttpRequest, info: ServerInfo, work: BackgroundWork, file: BinaryIO) -> HttpResponse:
    min_index = _min_index(request.query)
    check_region(request.query, info)
    if not info.history_id:  # A new server learns its history when it joins, and the archive's is compared with it.
        joined = await work.request(ReadMembership())
        if joined.kind != OK:
            return failure_response(joined)
    try:
        meta, size = await work.in_slices(check_archive(file, MAX_BYTES))
        meta.check(size)
        state = await _state_to_restore(work, file, info)
        if isinstance(state, Outcome):
            return failure_response(state)
        same_history = bool(meta.history_id) and meta.history_id == info.history_id
        if not same_history and info.node.has_member_before(RECOVERY_SINCE):
            # That member may be the leader, which wouldn't raise the indexes by itself.
            min_index = max(min_index, restored_index(meta.index, info.wall_ns()))
        steps = restore_steps(state, saved_index=meta.index, min_index=min_index, same_history=same_history)
        outcome = await _propose_state(work, steps)
    except ArchiveError as error:
        leader = await work.request(ReadMembership())  # Nomad reports a missing leader before a bad archive
        return text_response(500, f"{_FAILED}{error}") if leader.kind == OK else failure_response(leader)
    if outcome.kind == OK:
        return HttpResponse()
    if outcome.reason == INVALID:
        return text_response(500, f"{_FAILED}{CANNOT_RESTORE}{outcome.detail}")
    return failure_response(outcome)


async def _state_to_restore(work: BackgroundWork, file: BinaryIO, info: ServerInfo) -> Iterator[bytes] | Outcome:
    """Return the state for the log, or the outcome of a failed read.

    Raises ArchiveError if the state is invalid, or would replace real values with redacted ones.
    """
    node = info.node
    try:
        # Any other state machine can only validate a state by restoring it.
        if node.has_standard_machine or node.check_class_snapshot is not None:
            await work.in_slices(check_state(archived_state(file), node.check_class_snapshot))
        values = await work.in_slices(kind_of_values(archived_state(file))) if node.has_standard_machine else "real"
        is_redacted = values == "redacted"
        if is_redacted:
            current = await work.request(ReadState())
            if current.kind != OK:
                return current
            if await work.in_slices(kind_of_values(ReadState.value_of(current).parts)) == "real":
                raise ArchiveError(f"{CANNOT_RESTORE}{_REDACTED}")
        if not is_redacted and await work.in_slices(is_bootstrapped(archived_state(file))):
            return archived_state(file)
        return await _with_current_access(work, archived_state(file), is_redacted=is_redacted)
    except ValueError as error:
        raise ArchiveError(f"{CANNOT_RESTORE}{INVALID_STATE}{error}") from None


async def _with_current_access(
    work: BackgroundWork, archived: Iterator[bytes], *, is_redacted: bool
) -> Iterator[bytes] | Outcome:
    bootstrap = await work.request(requests.Query(("acl-bootstrap",)))
    if bootstrap.kind != OK:
        return bootstrap
    if not bootstrap.value["index"]:
        return archived
    current = await work.request(ReadState())
    if current.kind != OK:
        return current
    return await work.in_slices(with_access_of(ReadState.value_of(current).parts, archived, is_redacted=is_redacted))


def _min_index(query: Query) -> int:
    """Return the `min_index` parameter, or 0 if it's missing. Raises HttpError 400 if it's invalid."""
    if "min_index" not in query:
        return 0
    text = query.first("min_index")
    min_index = parse_uint(text)
    if isinstance(min_index, str) or min_index > MAX_MIN_INDEX:
        raise HttpError(400, f"min_index must be an integer from 0 to {MAX_MIN_INDEX}, got {quote(text)}")
    return min_index


async def _propose_state(work: BackgroundWork, steps: Generator[Step, Outcome, Outcome]) -> Outcome:
    """Send the archived state to the cluster, one part at a time."""
    last_outcome: Outcome | None = None
    while True:
        step = await work.in_thread(_next, steps.send, last_outcome)
        if isinstance(step, Outcome):
            return step
        last_outcome = await work.request(step)


def _next(send: Callable[[Outcome | None], Step], last_outcome: Outcome | None) -> Step | Outcome:
    """Return the next restore step, or the final outcome if the restore is finished."""
    try:
        return send(last_outcome)
    except StopIteration as stop:
        outcome: Outcome = stop.value
        return outcome
