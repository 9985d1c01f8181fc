"""The variable record, and the snapshot format of `Variables`.

The format is a sequence of MessagePack objects. A ("variables", format, last index, count) header is followed by every
variable, sorted by namespace and path. Each variable is a tuple of its fields, with its items sorted by key. A locked
variable has one extra field, which holds the lock as a tuple. Format 1 doesn't support locks. Equal states produce
identical bytes.
"""

from collections.abc import Callable, Iterable, Iterator
from dataclasses import astuple, dataclass
from typing import Any, Final

from raftsim.machine.base import Lease, Slices
from raftsim.machine.packing import pack
from raftsim.machine.record_reader import RecordReader
from raftsim.machine.variable_types import LockData, VariableData

MAX_ITEMS_BYTES: Final = 64 << 10  # total size of one variable's keys and values
MAX_UINT64: Final = (1 << 64) - 1
MAX_INT64: Final = (1 << 63) - 1
MAX_LOCK_ID_CHARS: Final = 128

_KIND: Final = "variables"
_FORMAT: Final = 2
_FORMATS: Final = (1, _FORMAT)  # the formats that this version can read
_PART_BYTES: Final = 1 << 20
_SLICE_BYTES: Final = 64 << 10  # bytes to unpack per slice, which takes a few milliseconds

_PAUSE: Final = object()

Key = tuple[str, str]  # (namespace, path)


@dataclass(slots=True)
class Variable:
    """A variable. Don't modify one after storing it, because a snapshot in progress may share it."""

    namespace: str
    path: str
    items: dict[str, str]
    create_index: int
    create_time: int
    modify_index: int
    modify_time: int
    lock: Lease | None = None

    def metadata(self) -> VariableData:
        view: VariableData = {
            "CreateIndex": self.create_index,
            "CreateTime": self.create_time,
            "ModifyIndex": self.modify_index,
            "ModifyTime": self.modify_time,
            "Namespace": self.namespace,
            "Path": self.path,
        }
        if self.lock is not None:
            view["Lock"] = _lock_view(self.lock)
        return view

    def full(self) -> VariableData:
        view = self.metadata()
        if self.items:
            view["Items"] = dict(self.items)
        return view

    def in_order(self) -> dict[str, Any]:
        """Like `full`, but with the keys in sorted order."""
        view: dict[str, Any] = {"CreateIndex": self.create_index, "CreateTime": self.create_time}
        if self.items:
            view["Items"] = dict(self.items)
        if self.lock is not None:
            view["Lock"] = _lock_view(self.lock)
        view["ModifyIndex"] = self.modify_index
        view["ModifyTime"] = self.modify_time
        view["Namespace"] = self.namespace
        view["Path"] = self.path
        return view


def _lock_view(lock: Lease) -> LockData:
    return {"ID": lock.id, "LockDelay": lock.delay_ns, "TTL": lock.ttl_ns}


def pack_state(index: int, count: int, variables: Iterable[Variable]) -> Iterator[bytes]:
    """Yield the packed state in parts of about a megabyte.

    `variables` must contain every variable in sorted order, and they must not be modified. Each variable is packed in a
    separate call, so that this thread never holds the GIL for an entire part.
    """
    part = bytearray(pack((_KIND, _FORMAT, index, count)))
    for variable in variables:
        items = dict(sorted(variable.items.items()))
        indexes = (variable.create_index, variable.create_time, variable.modify_index, variable.modify_time)
        locks = () if variable.lock is None else (astuple(variable.lock),)
        part += pack((variable.namespace, variable.path, items, *indexes, *locks))
        if len(part) >= _PART_BYTES:
            yield bytes(part)
            part.clear()
    yield bytes(part)


def unpack_state(state: Iterable[bytes]) -> Slices[tuple[int, list[Variable]]]:
    """Unpack the last index and the sorted variables.

    Raises ValueError if `pack_state` couldn't have produced the bytes.
    """
    variables: list[Variable] = []
    index = yield from scan_state(state, variables.append)
    return index, variables


def scan_state(state: Iterable[bytes], visit: Callable[[Variable], None]) -> Slices[int]:
    """Like `unpack_state`, but pass each variable to `visit` instead of keeping it, and return only the last index."""
    objects = _unpack_objects(state)
    while (header := next(objects, None)) is _PAUSE:
        yield
    index, count = _parse_header(header)
    found = 0
    last_key: Key | None = None
    for plain in objects:
        if plain is _PAUSE:
            yield
            continue
        variable = _variable(plain, index)
        key = (variable.namespace, variable.path)
        if last_key is not None and key <= last_key:
            raise ValueError(f"variables out of order: {key} after {last_key}")
        visit(variable)
        found += 1
        last_key = key
    if found != count:
        raise ValueError(f"the header's variable count is {count}, but found {found}")
    return index


def count_variables(state: Iterable[bytes]) -> int:
    """Return the variable count from the header, without reading any further. Raises ValueError."""
    header = next((plain for plain in _unpack_objects(state) if plain is not _PAUSE), None)
    _, count = _parse_header(header)
    return count


def _parse_header(header: Any) -> tuple[int, int]:
    """Return the last index and the variable count from the header."""
    match header:
        case (kind, int(version), int(index), int(count)) if kind == _KIND and version in _FORMATS and index > 0:
            return index, count
    raise ValueError(f"invalid {_KIND} state: expected format {_FORMAT} or earlier")


def _unpack_objects(state: Iterable[bytes]) -> Iterator[Any]:
    """Yield the unpacked objects, with _PAUSE between slices."""
    reader = RecordReader(
        _KIND, max_str_len=MAX_ITEMS_BYTES, max_map_len=MAX_ITEMS_BYTES, max_array_len=16, max_bin_len=0, max_ext_len=0
    )
    for part in state:
        for start in range(0, len(part), _SLICE_BYTES):
            yield from reader.read(part[start : start + _SLICE_BYTES])
            yield _PAUSE
    reader.finish()


def _variable(plain: Any, last_index: int) -> Variable:
    if type(plain) is tuple and len(plain) in (7, 8):
        namespace, path, items, created, create_time, modified, modify_time, *locks = plain
        valid_types = type(namespace) is type(path) is str and type(items) is dict
        valid_indexes = type(created) is type(modified) is int and 0 < created <= modified <= last_index
        valid_times = type(create_time) is type(modify_time) is int and create_time >= 0 and modify_time >= 0
        if valid_types and valid_indexes and valid_times and all(type(key) is type(items[key]) is str for key in items):
            return Variable(*plain[:7], *(_lock(lock, last_index) for lock in locks))
    raise ValueError("malformed variable record")


def _lock(plain: Any, last_index: int) -> Lease:
    if type(plain) is tuple and len(plain) == 4:
        id, ttl_ns, delay_ns, index = plain
        if is_lock(id, ttl_ns, delay_ns) and type(index) is int and 0 < index <= last_index:
            return Lease(*plain)
    raise ValueError("malformed variable lock")


def is_lock(id: object, ttl_ns: object, delay_ns: object) -> bool:
    """Return whether the arguments are a valid lock ID, TTL, and lock delay, including their types."""
    valid_durations = type(ttl_ns) is type(delay_ns) is int and 0 < ttl_ns <= MAX_INT64 and 0 <= delay_ns <= MAX_INT64
    return valid_durations and is_lock_id(id)


def is_whole(value: object, least: int, most: int) -> bool:
    return type(value) is int and least <= value <= most


def is_lock_id(id: object) -> bool:
    return type(id) is str and 0 < len(id) <= MAX_LOCK_ID_CHARS
