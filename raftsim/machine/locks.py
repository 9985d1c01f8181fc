"""A small lock service that you can use as a model for your own state machine.

An owner holds a lock until it releases it. Locks never expire, because state machines don't have a clock. Each new
owner gets a higher fencing token, so a resource that tracks the highest token it has seen can reject requests from
earlier owners.
"""

from collections.abc import Iterable, Iterator
from typing import Any, Final, NamedTuple

import msgpack

from raftsim.machine import decoder
from raftsim.machine.base import InvalidRequest, Machine, Slices
from raftsim.machine.record_reader import RecordReader
from raftsim.machine.sessions import Sessions

MAX_LOCKS: Final = 100_000
MAX_NAME_CHARS: Final = 128

_HEADER: Final = ("locks", 1)  # the kind of state and its format version
_ROWS_PER_PART: Final = 1000


class Lock(NamedTuple):
    """A held lock's owner and fencing token."""

    owner: str
    token: int  # the index of the command that acquired the lock


def acquire_command(name: str, owner: str) -> bytes:
    """Return a command that acquires the lock `name` for `owner`."""
    return _pack(("acquire", name, owner))


def release_command(name: str, owner: str) -> bytes:
    """Return a command that releases the lock `name` if `owner` holds it."""
    return _pack(("release", name, owner))


def lock_service() -> Machine:
    """Create the lock service, wrapped in client sessions."""
    return Sessions(Locks())


class Locks:
    """A `Machine` that stores locks.

    For an acquire command, `apply` returns {"held": bool, "owner": the current owner, "token": int}. If the owner
    reacquires a lock, its token stays the same. Once there are MAX_LOCKS locks, new locks are rejected with {"held":
    False, "owner": None, "token": 0}.

    For a release command, `apply` returns {"released": bool}, which is False if the lock wasn't held or had a different
    owner.

    `Locks` supports these queries, whose "index" is the log index of the last change to any lock:

    - ("owner", name) returns {"owner": str or None, "token": int, "index": int}.
    - ("list",) returns {"locks": [[name, owner, token], ...], "index": int}, sorted by name.
    """

    def __init__(self) -> None:
        self._locks: dict[str, Lock] = {}
        self._index = 0

    def check_command(self, data: bytes) -> None:
        _decode(data)

    def apply(self, index: int, data: bytes) -> dict[str, Any]:
        kind, name, owner = _decode(data)
        lock = self._locks.get(name)
        if kind == "release":
            released = lock is not None and lock.owner == owner
            if released:
                del self._locks[name]
                self._index = index
            return {"released": released}
        if lock is None:
            if len(self._locks) >= MAX_LOCKS:
                return {"held": False, "owner": None, "token": 0}
            lock = self._locks[name] = Lock(owner, token=index)
            self._index = index
        return {"held": lock.owner == owner, "owner": lock.owner, "token": lock.token}

    def query(self, query: tuple[Any, ...]) -> dict[str, Any]:
        match query:
            case ("owner", str(name)):
                lock = self._locks.get(name)
                owner, token = lock or (None, 0)
                return {"owner": owner, "token": token, "index": self._index}
            case ("list",):
                return {"locks": [list(row) for row in self._rows()], "index": self._index}
        raise InvalidRequest("unknown query")

    def snapshot(self) -> Iterator[bytes]:
        return _parts(self._index, list(self._rows()))  # the rows are a copy

    def restore(self, state: Iterable[bytes]) -> Slices[None]:
        self._index, self._locks = yield from _unpack(state)

    def replace(self, index: int, state: Iterable[bytes]) -> Slices[None]:
        """Restore an operator's snapshot. Each held lock's token becomes `index`, which exceeds any earlier token."""
        _, locks = yield from _unpack(state)
        self._index = index
        self._locks = {name: Lock(lock.owner, index) for name, lock in locks.items()}

    def _rows(self) -> Iterator[tuple[str, str, int]]:
        return ((name, *self._locks[name]) for name in sorted(self._locks))


def _parts(index: int, rows: list[tuple[str, str, int]]) -> Iterator[bytes]:
    yield _pack((*_HEADER, index, len(rows)))
    for start in range(0, len(rows), _ROWS_PER_PART):
        yield b"".join(map(_pack, rows[start : start + _ROWS_PER_PART]))


def _unpack(state: Iterable[bytes]) -> Slices[tuple[int, dict[str, Lock]]]:
    """Unpack the last index and the locks, one part per slice. Raises ValueError if `state` is invalid."""
    reader = RecordReader("lock service")
    index: int | None = None
    unread = 0
    locks: dict[str, Lock] = {}
    for part in state:
        for record in reader.read(part):
            if index is None:
                index, unread = _header(record)
            else:
                name, owner, token = _row(record)
                locks[name] = Lock(owner, token)
                unread -= 1
        yield
    reader.finish()
    if index is None or unread:
        raise ValueError("invalid lock service state")
    return index, locks


def _header(plain: object) -> tuple[int, int]:
    match plain:
        case (kind, format, int(index), int(count)) if (kind, format) == _HEADER:
            return index, count
    raise ValueError("invalid lock service state")


def _row(plain: object) -> tuple[str, str, int]:
    match plain:
        case (str(name), str(owner), int(token)):
            return name, owner, token
    raise ValueError("malformed lock record")


def _decode(data: bytes) -> tuple[str, str, str]:
    """Decode a command. Raises InvalidRequest."""
    try:
        command = decoder.decode(data)
    except ValueError:
        raise InvalidRequest("invalid command: malformed MessagePack") from None
    match command:
        case ("acquire" | "release" as kind, str(name), str(owner)):
            if not (0 < len(name) <= MAX_NAME_CHARS and 0 < len(owner) <= MAX_NAME_CHARS):
                raise InvalidRequest(f"lock and owner names must be 1 to {MAX_NAME_CHARS} characters long")
            return kind, name, owner
    raise InvalidRequest("invalid command: expected acquire or release")


def _pack(value: object) -> bytes:
    packed: bytes = msgpack.packb(value)
    return packed
