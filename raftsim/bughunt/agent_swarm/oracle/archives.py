"""Checks saved archives, and records the requests to restore them."""

from base64 import b64encode
from hashlib import sha256
from io import BytesIO

from raftsim.bughunt.agent_swarm.oracle.http_checks import is_disk_error
from raftsim.bughunt.agent_swarm.oracle.ledger import Version
from raftsim.bughunt.agent_swarm.oracle.replay import Replay, State
from raftsim.bughunt.agent_swarm.oracle.reply import Reply
from raftsim.bughunt.agent_swarm.oracle.results import BACKUPS, RESTORES
from raftsim.bughunt.agent_swarm.oracle.truth import Truth
from raftsim.bughunt.agent_swarm.oracle.writes import Restore
from raftsim.machine.base import run_to_completion
from raftsim.server.operator_restore import MAX_BYTES
from raftsim.server.requests import OK, UNKNOWN
from raftsim.server.storage.archive_meta import ArchiveError, Meta
from raftsim.server.storage.snapshot_archive import archived_state, check_archive


def check_backup(truth: Truth, reply: Reply) -> None:
    truth.results.count("backup checked")
    try:
        meta, state = _read(reply.body)
    except (ArchiveError, ValueError) as error:
        truth.fail(BACKUPS, reply.call, f"returned an archive that can't be restored: {error}")
        return

    def matches(version: Version) -> bool:
        position = version.ledger.history_id, version.visible_index, version.entry.term
        return position == (meta.history_id, meta.index, meta.term) and version.state == state

    if reply.headers["Digest"] != f"sha-256={b64encode(sha256(reply.body).digest()).decode()}":
        truth.fail(BACKUPS, reply.call, "returned an archive with the wrong Digest header")
    elif not truth.find(reply.call, matches):
        archive = f"an archive of index {meta.index} in history {meta.history_id!r}"
        truth.fail(BACKUPS, reply.call, f"returned {archive}, which matches no state that it could have seen")


def requested_restore(reply: Reply, archive: bytes) -> Restore | None:
    """Describe a restore that's about to be sent, or return None if it's invalid."""
    try:
        return Restore(reply.call, *_read(archive), int(reply.query.get("min_index", 0)))
    except ArchiveError, ValueError:
        return None


def settle_restore(truth: Truth, reply: Reply, restore: Restore) -> None:
    """Record a restore's outcome. The audit checks the restored state."""
    if reply.outcome != UNKNOWN:
        restore.outcome = reply.outcome
        restore.settled_at = truth.world.now
    call = reply.call
    has_other_cause = "another restore has started" in reply.text or is_disk_error(truth, reply)
    if reply.outcome == OK:
        if not truth.find(call, lambda version: version.is_restore and version.committed_at >= call.sent_at):
            truth.fail(RESTORES, call, "succeeded, but no restore was committed during the request")
    elif reply.text.startswith("failed to restore") and not has_other_cause:
        truth.fail(RESTORES, call, f"had a valid archive, but got {reply}")


def _read(archive: bytes) -> tuple[Meta, State]:
    file = BytesIO(archive)
    meta, size = run_to_completion(check_archive(file, MAX_BYTES))
    meta.check(size)
    return meta, Replay().load(archived_state(file))
