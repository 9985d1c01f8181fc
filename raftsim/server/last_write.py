"""Finds the last entry that may have changed the data, which `raftsim why` uses to compare histories."""

from raftsim.machine.class_defaults import INITIAL_STATE
from raftsim.machine.continuity import RECOVERY_PREFIX
from raftsim.raft.log import NOOP, Log
from raftsim.server.initial_config import is_initial_config
from raftsim.server.status_types import LastWriteStatus


def last_write(log: Log, end: int) -> LastWriteStatus:
    """Return the last write up to index `end`. If the log has none, return its last compacted entry, or index 0."""
    for index in range(end, log.base_index, -1):
        entry = log.slice(index - 1, index)[0]
        if entry.kind != NOOP and isinstance(entry.data, bytes) and not is_leaders_own(entry.data):
            return {"term": entry.term, "index": index, "compacted": False}
    return {"term": log.base_term, "index": log.base_index, "compacted": log.base_index > 0}


def is_leaders_own(command: bytes) -> bool:
    """Return whether a leader logs this command by itself, even in a cluster that nobody uses."""
    return is_initial_config(command) or command.startswith((RECOVERY_PREFIX, INITIAL_STATE))


class WriteMemory:
    """Remembers the last write that this process compacted, because a snapshot doesn't tell a write from a no-op."""

    def __init__(self) -> None:
        self._snapshot_index = 0
        self._write: LastWriteStatus = {"term": 0, "index": 0, "compacted": False}

    def remember(self, log: Log, snapshot_index: int) -> None:
        """Call this before compacting the log for a snapshot."""
        if snapshot_index >= log.base_index:  # A received snapshot may have overtaken it.
            self._write = self.last_write(log, snapshot_index)
            self._snapshot_index = snapshot_index

    def last_write(self, log: Log, end: int) -> LastWriteStatus:
        write = last_write(log, end)
        return self._write.copy() if write["compacted"] and log.base_index <= self._snapshot_index else write
