"""The `Event` class, the event kinds, and the subject of each kind.

Checkers, digests, and trace files get all of their data from these events. During a run, `subject` is the original
object, which checkers read but never modify. In a file, the same fields are stored as plain data.

Checkers rely on the order of events within a server's turn. ROLE, CONFIG, and COMMIT come first, in the order they
happen. The resulting WRITE comes next, followed by SEND, RESTORE, APPLY, READ, and OUTCOME. A follower's COMMIT can
therefore refer to entries in the WRITE that follows it.

A received snapshot replaces the server's log at the SYNCED event for the WRITE that contains its last chunk.
"""

from dataclasses import dataclass
from typing import Any, Final

# Emitted by server/. The subject classes are defined in raft/ and server/requests.py.
WRITE: Final = "write"  # Write: submitted to the disk, and already part of the in-memory log
SYNCED: Final = "synced"  # int seq: this write and all earlier ones are durable
ROLE: Final = "role"  # RoleChanged
CONFIG: Final = "config"  # ConfigChanged
COMMIT: Final = "commit"  # Committed
MEMORY: Final = "memory"  # DiskLost: a peer reported that this server lost its disk
APPLY: Final = "apply"  # (index, Entry)
RESTORE: Final = "restore"  # SnapshotMeta: the state machine was restored from this snapshot
SEND: Final = "send"  # a peer message, once it's safe to send
READ: Final = "read"  # (read ID, index): a linearizable read was confirmed at this index
REQUEST: Final = "request"  # (request number, Request)
OUTCOME: Final = "outcome"  # (request number, Outcome)
# Emitted by server/ for logging only. These aren't included in traces or digests.
AUTOPILOT_CHANGE: Final = "autopilot-change"  # PlannedChange: autopilot made this change
ROLLBACK: Final = "rollback"  # RolledBack: the leader rolled back a membership change
# Emitted by simulations for the checkers only, right before SNAPSHOT. It isn't included in traces or digests either.
SNAPSHOT_STATE: Final = "snapshot_state"  # bytes: the snapshot's data
# Emitted by the simulated or live runtime.
DELIVER: Final = "deliver"  # a peer message
DROP: Final = "drop"  # (a peer message, the reason it was lost)
DUPLICATE: Final = "duplicate"  # a peer message that will be delivered twice
START: Final = "start"  # Restored: the contents of the disk
SNAPSHOT: Final = "snapshot"  # (SnapshotMeta, digest of its data): a saved or received snapshot is durable
CRASH: Final = "crash"  # int seq: the last write that survived on disk
PAUSE: Final = "pause"  # None
RESUME: Final = "resume"  # None
ERROR: Final = "error"  # str: the server stopped because of an exception
HALT: Final = "halt"  # str: the server is down because its disk failed or its data isn't safe to start from
WIPE: Final = "wipe"  # None: the server's disk was erased while it was down
FAULT: Final = "fault"  # plain data: an injected fault

# Appears in a HALT event's text if a log write failed. Stored traces contain this string, so it must not change.
LOG_FAILED: Final = "the log takes no more writes"
# The first field of a FAULT that strikes one request. The others are the server, the fault's name, the request, and
# what happened to it.
REQUEST_FAULT: Final = "request"
# The fields of the FAULT that precedes the first START after agents bootstrap again or recover with peers.json.
NEW_HISTORY: Final = ("note", "a new history starts, because a server bootstrapped again or was recovered")

SERVER_EVENTS: Final = (WRITE, SYNCED, ROLE, CONFIG, COMMIT, MEMORY, APPLY, RESTORE, SEND, READ, REQUEST, OUTCOME)
RUNTIME_EVENTS: Final = (DELIVER, DROP, DUPLICATE, START, SNAPSHOT, CRASH, PAUSE, RESUME, ERROR, HALT, WIPE, FAULT)


@dataclass(slots=True)
class Event:
    """An event on server `node`, `time` seconds into the run. `node` is "" if the event isn't specific to a server."""

    time: float
    node: str
    kind: str
    subject: Any
