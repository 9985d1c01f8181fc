"""The client session table and its snapshot format.

The format is a sequence of MessagePack objects. A ("sessions", format, count) header is followed by every session,
least recently used first. Each session is a tuple of its fields, with its results sorted by sequence number. The inner
state machine's state comes next. Equal states produce identical bytes.

Earlier releases require that a session's ID is at most the index of its last use. If the table has a bound ID, every
such index is stored with _USED_FLAG added, so that those releases can still restore an archive.
"""

from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field
from typing import Any, Final

from raftsim.machine.base import Slices
from raftsim.machine.packing import pack
from raftsim.machine.record_reader import RecordReader, is_packed

MAX_NUMBER: Final = (1 << 63) - 1
FIRST_BOUND_ID: Final = 1 << 61  # IDs that are bound to a history range from here to twice this; lower IDs are indexes
MAX_SESSION_BYTES: Final = 101 << 20  # Earlier releases can read a result of up to 100 MiB.

_USED_FLAG: Final = 2 * FIRST_BOUND_ID
_KIND: Final = "sessions"
_FORMAT: Final = 1
_PART_BYTES: Final = 1 << 20

Row = tuple[int, int, int, int, list[tuple[int, bytes]]]  # a session's ID, followed by its fields


@dataclass(frozen=True, slots=True)
class Limits:
    """Limits for `Sessions`: how many sessions it keeps, and how many results and bytes of results each one keeps.

    Every server in a cluster must always use the same limits. Otherwise, the same log would produce different states.
    """

    sessions: int = 1024
    results: int = 64  # per session
    result_bytes: int = 64 << 10  # total per session; the newest result is kept even if it exceeds this


@dataclass(slots=True)
class Session:
    """The results of one client's most recent commands."""

    opened_ns: int
    used: int  # the log index of the session's last command
    forgotten: int = 0  # results up to this sequence number have been evicted
    results: dict[int, bytes] = field(default_factory=dict)  # packed results, by sequence number
    size: int = 0  # total size of the results in bytes

    def last(self) -> int:
        """Return the highest sequence number seen so far."""
        return max(self.results, default=self.forgotten)

    def row(self, id: int) -> Row:
        """Return a copy of the session as plain data. The results are bytes, so later changes can't affect the copy."""
        return id, self.opened_ns, self.used, self.forgotten, list(self.results.items())

    def remember(self, sequence: int, result: bytes, limits: Limits) -> None:
        self.results[sequence] = result
        self.size += len(result)
        while len(self.results) > limits.results or (self.size > limits.result_bytes and len(self.results) > 1):
            self.forgotten += 1  # Evict the lowest sequence number. It has no result if that command hasn't arrived.
            oldest = self.results.pop(self.forgotten, None)
            if oldest is None:
                self.forgotten = min(self.results)
                oldest = self.results.pop(self.forgotten)
            self.size -= len(oldest)


def is_number(value: object, lowest: int = 1) -> bool:
    """Return whether `value` is a valid log index or sequence number. Pass `lowest=0` to check a timestamp."""
    return type(value) is int and lowest <= value <= MAX_NUMBER


def pack_table(table: list[Row]) -> Iterator[bytes]:
    """Yield the packed table in parts of about a megabyte."""
    part = bytearray(pack((_KIND, _FORMAT, len(table))))
    flag = _USED_FLAG if any(row[0] >= FIRST_BOUND_ID for row in table) else 0
    for id, opened_ns, used, forgotten, results in table:
        part += pack((id, opened_ns, used + flag, forgotten, sorted(results)))
        if len(part) >= _PART_BYTES:
            yield bytes(part)
            part.clear()
    yield bytes(part)


def pieces_of(state: Iterable[bytes]) -> Iterator[bytes]:
    """Yield the state in pieces of at most `_PART_BYTES`, regardless of how large its parts are."""
    for part in state:
        for start in range(0, len(part), _PART_BYTES):
            yield part[start : start + _PART_BYTES]


def unpack_table(pieces: Iterator[bytes], limits: Limits) -> Slices[tuple[dict[int, Session], bytes]]:
    """Unpack the sessions, one per slice, and return them with the leftover bytes from the last piece read.

    Raises ValueError if `pack_table` couldn't have produced the bytes.
    """
    longest = max(limits.results, 16)
    reader = RecordReader(
        _KIND,
        max_bytes=MAX_SESSION_BYTES + limits.result_bytes,
        max_values=6 + 3 * longest,  # the row and its five fields, and a pair for each result
        max_array_len=longest,
        max_map_len=0,
        max_ext_len=0,
        max_str_len=longest,
    )
    records = _records(reader, pieces)
    header = next(records)
    match header:
        case (kind, version, int(count)) if kind == _KIND and version == _FORMAT and 0 <= count <= limits.sessions:
            sessions: dict[int, Session] = {}
        case _:
            expected = f"{_KIND} in format {_FORMAT} and within the limits"
            raise ValueError(f"not a raftsim state (expected {expected}); it may have come from Nomad")
    last_used = 0
    for _ in range(count):
        id, session = _session(next(records))
        for result in session.results.values():
            is_valid = yield from is_packed(result)
            if not is_valid:
                raise ValueError("malformed session results")
        if session.used <= last_used or id in sessions:
            raise ValueError(f"sessions out of order: {id}")
        last_used = session.used
        sessions[id] = session
        yield
    return sessions, reader.rest()


def _records(reader: RecordReader, pieces: Iterator[bytes]) -> Iterator[Any]:
    """Yield records without consuming more pieces than they need. Raises ValueError when the pieces run out."""
    for piece in pieces:
        yield from reader.read(piece)
    raise ValueError(f"truncated {_KIND} state")


def _session(row: Any) -> tuple[int, Session]:
    match row:
        case (id, opened_ns, used, forgotten, tuple(pairs)) if is_number(id) and is_number(used) and id <= used:
            if is_number(opened_ns, 0) and is_number(forgotten, 0):
                results, size = _results(pairs, forgotten)
                return id, Session(opened_ns, used % _USED_FLAG, forgotten, results, size)
    raise ValueError("malformed session record")


def _results(pairs: tuple[Any, ...], last_sequence: int) -> tuple[dict[int, bytes], int]:
    results: dict[int, bytes] = {}
    for pair in pairs:
        match pair:
            case (sequence, bytes(result)) if is_number(sequence) and sequence > last_sequence:
                results[sequence] = result
                last_sequence = sequence
            case _:
                raise ValueError("malformed session results")
    return results, sum(map(len, results.values()))
