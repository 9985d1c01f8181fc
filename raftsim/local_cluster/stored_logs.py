"""Summarize the logs on the servers' disks. Unlike a status, this also works for a server that's down."""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, replace
from pathlib import Path

from raftsim.base.phrases import listed
from raftsim.local_cluster.electability import Elector, electable
from raftsim.local_cluster.errors import ClusterError
from raftsim.raft.config import Config
from raftsim.raft.log import EntryId, Log, Restored
from raftsim.server.history import History, Recovery
from raftsim.server.last_write import last_write
from raftsim.server.raft_status import quorums
from raftsim.server.storage.errors import DataLost, StorageError, as_storage_error
from raftsim.server.storage.file_system import OS_FILES, FileSystem
from raftsim.server.storage.inspection import inspect, latest_config
from raftsim.server.storage.layout import IDENTITY_FILE, WAL, check_links
from raftsim.server.storage.log_records import Position
from raftsim.server.storage.log_recovery import segment_numbers
from raftsim.server.storage.quorum_recovery import is_replacing
from raftsim.server.storage.segment import SEGMENT_BYTES


@dataclass(frozen=True, slots=True)
class StoredLog:
    name: str
    id: str
    incarnation: int  # the one that the server votes with (raft/disk_incarnation.py)
    history: History
    last_term: int
    last_index: int
    config: Config  # the latest one, which may be uncommitted
    base_index: int
    last_write: EntryId
    recovery: Recovery | None

    @property
    def end(self) -> tuple[int, int]:
        """The key by which Raft compares logs. The greater log is more up to date."""
        return self.last_term, self.last_index


def can_elect(logs: Iterable[StoredLog]) -> bool:
    """Return whether the servers of any one history could elect a leader."""
    histories: dict[History, list[Elector]] = {}
    for log in logs:
        histories.setdefault(log.history, []).append(
            Elector(log.id, log.end, str(log.incarnation), quorums(log.config))
        )
    return any(map(electable, histories.values()))


def newest_history(logs: Sequence[StoredLog]) -> list[StoredLog]:
    """Return the logs of the most recently recovered history. Raises ClusterError unless there's exactly one."""
    filled = [log for log in logs if log.config.servers]
    if not filled:
        raise ClusterError(
            "no server has data, so there's nothing to recover. Stop and start the cluster to bootstrap an empty one"
        )
    recoveries = max(log.history.recoveries for log in filled)
    histories = dict.fromkeys(log.history for log in filled if log.history.recoveries == recoveries)
    groups = [[log for log in logs if log.history == history] for history in histories]
    if len(groups) > 1:
        holders = [f"{group[0].history.id!r} on {', '.join(log.name for log in group)}" for group in groups]
        raise ClusterError(
            f"the servers have separate histories, whose logs can't be compared: {listed(holders)}. Choose one, wipe "
            "the servers that have another, and try again"
        )
    return groups[0]


def read_stored_log(
    name: str, server_dir: Path, files: FileSystem = OS_FILES, segment_bytes: int = SEGMENT_BYTES
) -> StoredLog | None:
    """Return None if the server has no data. Raises DataLost, or another StorageError if it can't be read."""
    from raftsim.agent.stored_state import stored_identity  # noqa: PLC0415 - a browser can't import it

    wal = server_dir / "raft" / WAL
    with as_storage_error(str(server_dir)):
        check_links(server_dir, files)
        if is_replacing(server_dir, files):
            raise StorageError(f"{wal.parent}: a peers.json recovery is unfinished; start {name} to complete it")
        has_log = files.is_dir(wal) and segment_numbers(files.directory(wal, make=False))
        if not has_log and stored_identity(server_dir, files) is None:
            return None
    if not has_log:
        raise DataLost(f"{wal.parent}: the log is missing")
    data = inspect(server_dir, files, segment_bytes)
    if data.identity is None:
        raise StorageError(f"{wal.parent}: {IDENTITY_FILE} is missing")
    identity = data.identity
    restored = replace(data.restored, incarnation=identity.incarnation)
    return stored_log(name, identity.server_id, restored, identity.known_history, identity.recovery)


def stored_log(name: str, id: str, restored: Restored, history: History, recovery: Recovery | None) -> StoredLog:
    last = Position.after(restored)
    log = Log(restored.entries, restored.base_index, restored.base_term)
    write = last_write(log, log.last_index)
    return StoredLog(
        name=name,
        id=id,
        incarnation=0 if restored.hard.founder else restored.incarnation,
        history=history,
        last_term=last.term,
        last_index=last.index,
        config=latest_config(restored),
        base_index=restored.base_index,
        last_write=(write["term"], write["index"]),
        recovery=recovery,
    )
