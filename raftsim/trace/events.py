"""The kinds of events, the subject of each, and the class `Event`.

Checkers, digests and trace files get all their data from these events. During a run `subject` is the object itself,
whose attributes checkers read and never change. In a file it has the same fields as plain data.

Checkers rely on the order within one turn of a server: ROLE, CONFIG and COMMIT as they happen, then the resulting
WRITE, then SEND, RESTORE, APPLY, READ and OUTCOME. So a follower's COMMIT can name entries of the WRITE after it. A
received snapshot replaces a server's log with the SYNCED event of the WRITE that has its last chunk.
"""

from __future__ import annotations

import json
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, fields, is_dataclass
from functools import cache
from hashlib import blake2b
from json.encoder import encode_basestring
from math import isfinite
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

TOLD_BY_NODE: Final = (WRITE, SYNCED, ROLE, CONFIG, COMMIT, MEMORY, APPLY, RESTORE, SEND, READ, REQUEST, OUTCOME)
TOLD_BY_WORLD: Final = (DELIVER, DROP, DUPLICATE, START, SNAPSHOT, CRASH, PAUSE, RESUME, ERROR, HALT, WIPE, FAULT)


@dataclass(slots=True)
class Event:
    """One event at `time` (seconds since the run began) on `node` ("" for the world itself)."""

    time: float
    node: str
    kind: str
    subject: Any


# Converts events to plain data, which is the same in every process and on every machine.

PLAIN = (str, int, float, bool, type(None))

# Traces and digests contain the class names of messages, requests and events. A renamed class keeps its recorded name,
# so that older traces can still be read and the digest of a run stays the same.
RECORDED_NAMES: Final[Mapping[str, str]] = {
    "AnnounceLeave": "Depart",
    "ContactServers": "Meet",
    "DiskLost": "MemoryLost",
    "IncarnationCheck": "Hail",
    "MemberInfo": "News",
    "StateSnapshot": "TakenState",
}


# Fields that were added after a release and are None in nearly all messages. Only other values are recorded, so that
# the digest of a run stays the same.
RARE_FIELDS: Final[Mapping[str, str]] = {"Append": "lost_by"}


def recorded_name(of: type) -> str:
    """The name of this class in traces."""
    return RECORDED_NAMES.get(of.__name__, of.__name__)


def plain(value: object) -> Any:
    """`value` as JSON-compatible data: dataclasses become objects with the type's name, bytes hexadecimal.

    Raises TypeError for a type whose form could differ between two equal runs.
    """
    if isinstance(value, PLAIN):
        return value
    if isinstance(value, bytes):
        return value.hex()
    if isinstance(value, dict):
        return {str(key): plain(item) for key, item in value.items()}
    if isinstance(value, (list, tuple, Sequence)):  # the usual types first, because the last test is slow
        return [plain(item) for item in value]
    if is_dataclass(value) and not isinstance(value, type):
        of = type(value)
        record = {"type": recorded_name(of)} | {name: plain(getattr(value, name)) for name in _names(of)}
        rare = RARE_FIELDS.get(of.__name__)
        if rare is not None and getattr(value, rare) is not None:
            record[rare] = plain(getattr(value, rare))
        return record
    raise TypeError(f"cannot record a {type(value).__name__}")


_encode: Final = json.JSONEncoder(ensure_ascii=False, separators=(",", ":")).encode


def compact(value: object) -> str:
    """Plain data as JSON on one line."""
    return _encode(value)


def as_json(value: Any) -> str:
    """The same text as `compact(plain(value))`, several times as fast: the usual types are written directly."""
    of: type = type(value)
    return _writer(of)(value)


def _by_plain(value: Any) -> str:
    return _encode(plain(value))


def _items(value: Any) -> str:
    return f"[{','.join([as_json(item) for item in value])}]"


def _keys(value: Any) -> str:
    pairs = [f"{encode_basestring(key)}:{as_json(item)}" for key, item in value.items() if type(key) is str]
    return f"{{{','.join(pairs)}}}" if len(pairs) == len(value) else _by_plain(value)


_WRITERS: Final[Mapping[type, Callable[[Any], str]]] = {
    str: encode_basestring,
    int: repr,
    float: lambda value: repr(value) if isfinite(value) else _encode(value),
    bool: lambda value: "true" if value else "false",
    type(None): lambda _: "null",
    bytes: lambda value: f'"{value.hex()}"',
    list: _items,
    tuple: _items,
    dict: _keys,
}


@cache
def _writer(of: type) -> Callable[[Any], str]:
    if not is_dataclass(of) or issubclass(of, (*PLAIN, dict, Sequence)):
        return _WRITERS.get(of, _by_plain)
    names, rare = _names(of), RARE_FIELDS.get(of.__name__)
    template = f'{{"type":{_encode(recorded_name(of))}' + "".join([f',"{name}":%s' for name in names]) + "}"

    def write(value: Any) -> str:
        if rare is not None and getattr(value, rare) is not None:
            return _by_plain(value)
        texts = []
        for name in names:
            field = getattr(value, name)
            kind: type = type(field)
            texts.append(field if type(field) is int else _writer(kind)(field))
        return template % tuple(texts)

    return _by_plain if "type" in names else write


@cache
def _names(of: type) -> tuple[str, ...]:
    return tuple(field.name for field in fields(of) if field.name != RARE_FIELDS.get(of.__name__))


# The digest of a run: 32 hexadecimal digits, equal for two runs if and only if all events are equal.


class Digest:
    """Call it with every event; `hexdigest` returns the digest of their lines, `[time,node,kind,subject]`."""

    def __init__(self) -> None:
        self._hash = blake2b(digest_size=16)

    def __call__(self, event: Event) -> None:
        self.add(as_json(event.time), encode_basestring(event.node), event.kind, as_json(event.subject))

    def add(self, time: str, node: str, kind: str, subject: str) -> None:
        """Add the line of an event whose time, node and subject are JSON already."""
        self._hash.update(f'[{time},{node},"{kind}",{subject}]\n'.encode())

    def hexdigest(self) -> str:
        return self._hash.hexdigest()
