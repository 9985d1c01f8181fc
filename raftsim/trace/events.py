"""The kinds of events, the subject of each, and the class `Event`.

Checkers, digests and trace files get all their data from these events. During a run `subject` is the object itself,
whose attributes checkers read and never change. In a file it has the same fields as plain data.

Checkers rely on the order within one turn of a server: ROLE, CONFIG and COMMIT as they happen, then the resulting
WRITE, then SEND, RESTORE, APPLY, READ and OUTCOME. So a follower's COMMIT can name entries of the WRITE after it. A
received snapshot replaces a server's log with the SYNCED event of the WRITE that has its last chunk.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any, Final

# reported by server/; the classes are in raft/ and server/requests.py
WRITE: Final = "write"  # Write, submitted to the disk: the end of the log in memory
SYNCED: Final = "synced"  # int seq: this write and all before it are durable
ROLE: Final = "role"  # RoleChanged
CONFIG: Final = "config"  # ConfigChanged
COMMIT: Final = "commit"  # Committed
MEMORY: Final = "memory"  # DiskLost: another server has reported that this one lost its disk
APPLY: Final = "apply"  # (index, Entry)
RESTORE: Final = "restore"  # SnapshotMeta: the machine has restored this snapshot
SEND: Final = "send"  # a peer message, when it may be sent
READ: Final = "read"  # (read id, index): a linearizable read was confirmed at this index
REQUEST: Final = "request"  # (request number, Request)
OUTCOME: Final = "outcome"  # (request number, Outcome)
# reported by server/ for the log of a server; traces and digests do not have it
AUTOPILOT_CHANGE: Final = "autopilot-change"  # Wish: the autopilot has made this change
ROLLBACK: Final = "rollback"  # RolledBack: the leader has rolled back a membership change
# reported by the world
DELIVER: Final = "deliver"  # a peer message
DROP: Final = "drop"  # (a peer message, why)
DUPLICATE: Final = "duplicate"  # a peer message that will be delivered twice
START: Final = "start"  # Restored: the content of the disk
SNAPSHOT: Final = "snapshot"  # (SnapshotMeta, digest of its bytes): a saved or received snapshot is durable
CRASH: Final = "crash"  # int seq: the last write that survives on the disk
PAUSE: Final = "pause"  # None
RESUME: Final = "resume"  # None
ERROR: Final = "error"  # str: an exception in the server, which stops it
HALT: Final = "halt"  # str: the disk failed, or its content is not safe to start from; the server is down
WIPE: Final = "wipe"  # None: the disk of this server, which is down, was erased
FAULT: Final = "fault"  # plain data: a fault that was injected

# Part of a HALT event's text if writing the log failed. Stored traces contain it, so it must not change.
LOG_FAILED: Final = "the log takes no more writes"

TOLD_BY_NODE: Final = (WRITE, SYNCED, ROLE, CONFIG, COMMIT, MEMORY, APPLY, RESTORE, SEND, READ, REQUEST, OUTCOME)
TOLD_BY_WORLD: Final = (DELIVER, DROP, DUPLICATE, START, SNAPSHOT, CRASH, PAUSE, RESUME, ERROR, HALT, WIPE, FAULT)


@dataclass(slots=True)
class Event:
    """One event at `time` (seconds since the run began) on `node` ("" for the world itself)."""

    time: float
    node: str
    kind: str
    subject: Any
