"""The schema of the event fields that raftsim reads from a trace file.

A shape is one of the following:

- A type, or None, matches a value of exactly that type.
- A name from `OBJECTS` matches an object of that type, and `dict` matches an object of any type.
- A tuple matches any one of its shapes.
- A list with one shape matches any number of such items. A longer list matches exactly those items.
- `object` matches anything.
"""

from collections.abc import Callable, Mapping
from operator import call
from typing import Any, Final

from raftsim.trace import events

_MESSAGE: Final = {"src": str, "dst": str}
_TERM: Final = {"term": int, **_MESSAGE}
_IDS: Final = [str]

OBJECTS: Final[Mapping[str, Mapping[str, Any]]] = {
    "Vote": {**_TERM, "last_index": int, "last_term": int, "pre": bool, "force": bool},
    "VoteReply": {**_TERM, "granted": bool, "pre": bool, "reason": str},
    "Append": {**_TERM, "prev_index": int, "prev_term": int, "entries": ["Entry"], "commit": int},
    "AppendReply": {**_TERM, "ok": bool, "index": int, "hint_index": int, "hint_term": int},
    "Install": {**_TERM, "meta": "SnapshotMeta", "offset": int, "last": bool},
    "InstallReply": {**_TERM, "index": int, "offset": int, "done": bool},
    "TimeoutNow": _TERM,
    "Hail": {**_TERM, "answer": bool},
    "Relay": {**_MESSAGE, "request": dict},
    "RelayReply": {**_MESSAGE, "outcome": "Outcome"},
    "Ping": _MESSAGE,
    "News": {**_MESSAGE, "known": list},
    "Packet": {**_MESSAGE, "connection": int, "kind": str, "size": int, "text": str},
    "CustomMessage": {**_MESSAGE, "text": str},
    "Entry": {"term": int, "kind": int, "data": (str, "Config")},
    "Config": {"voters": _IDS, "outgoing": _IDS, "learners": _IDS, "servers": ["Server"]},
    "Server": {"id": str, "address": str},
    "HardState": {"term": int, "vote": (str, None)},
    "SnapshotMeta": {"index": int, "term": int, "config": "Config"},
    "Restored": {
        "hard": "HardState",
        "entries": ["Entry"],
        "base_index": int,
        "base_term": int,
        "snapshot": ("SnapshotMeta", None),
    },
    "Write": {
        "seq": int,
        "hard": ("HardState", None),
        "first_index": int,
        "entries": ["Entry"],
        "chunk": ("Chunk", None),
    },
    "Chunk": {"meta": "SnapshotMeta", "offset": int, "data": str, "last": bool},
    "RoleChanged": {"role": str, "term": int, "leader": (str, None)},
    "ConfigChanged": {"index": int, "config": "Config"},
    "Committed": {"index": int, "role": str, "term": int},
    "MemoryLost": {"witness": str},
    "Outcome": {"kind": str, "reason": str, "value": object},
    "Command": {"data": str},
    "Query": {"query": list, "stale": bool},
}
MESSAGES: Final = tuple(name for name, keys in OBJECTS.items() if "dst" in keys)
FIELDS: Final[Mapping[str, Any]] = {
    events.WRITE: "Write",
    events.SYNCED: int,
    events.ROLE: "RoleChanged",
    events.CONFIG: "ConfigChanged",
    events.COMMIT: "Committed",
    events.MEMORY: "MemoryLost",
    events.APPLY: [int, "Entry"],
    events.RESTORE: "SnapshotMeta",
    events.SEND: MESSAGES,
    events.READ: [int, int],
    events.REQUEST: [int, dict],
    events.OUTCOME: [int, "Outcome"],
    events.DELIVER: MESSAGES,
    events.DROP: [MESSAGES, str],
    events.DUPLICATE: MESSAGES,
    events.START: "Restored",
    events.SNAPSHOT: ["SnapshotMeta", str],
    events.CRASH: int,
    events.PAUSE: None,
    events.RESUME: None,
    events.ERROR: str,
    events.HALT: str,
    events.WIPE: None,
    events.FAULT: [str],
}


Fits = Callable[[Any], bool]


def fits(shape: Any) -> Fits:
    """Build a predicate that tests whether a value has this shape. It's built once and then called for every event."""
    if shape is object:
        return lambda _: True
    if shape is None or (isinstance(shape, type) and shape is not dict):
        return lambda value: type(value) is (shape or type(None))
    if shape is dict or isinstance(shape, str):
        return _named((shape,) if isinstance(shape, str) else None)
    if isinstance(shape, tuple) and all(isinstance(part, str) for part in shape):
        return _named(shape)
    parts = [fits(part) for part in shape]
    first, *others = parts
    if isinstance(shape, tuple):
        return lambda value: first(value) or any(other(value) for other in others)
    if not others:
        return lambda value: type(value) is list and all(map(first, value))
    return lambda value: type(value) is list and len(value) == len(parts) and all(map(call, parts, value))


def _named(names: tuple[str, ...] | None) -> Fits:
    """Build a predicate that matches an object of one of the named types, or of any type if `names` is None."""

    def fit(value: Any) -> bool:
        name = value.get("type") if type(value) is dict else None
        if type(name) is not str or (names is not None and name not in names):
            return False
        simple, others = _KEYS.get(name, ((), ()))
        for key, kind in simple:
            if type(value.get(key)) is not kind:
                return False
        for key, other in others:  # noqa: SIM110 - a generator takes twice as long
            if key not in value or not other(value[key]):
                return False
        return True

    return fit


def _keys(shapes: Mapping[str, Any]) -> tuple[list[tuple[str, type]], list[tuple[str, Fits]]]:
    """Split an object's keys into those with a simple type and those that need a predicate."""
    simple = {key: shape for key, shape in shapes.items() if shape in (int, str, bool, list)}
    return [*simple.items()], [(key, fits(shape)) for key, shape in shapes.items() if key not in simple]


_KEYS: Final = {name: _keys(shapes) for name, shapes in OBJECTS.items()}
