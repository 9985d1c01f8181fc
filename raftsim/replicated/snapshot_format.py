"""The snapshot of a replicated class, which is written and read in small records however the state is nested.

A snapshot is `_MAGIC`, followed by records that are each a length and a MessagePack array. The first record has the
class's `state_version`. The rest describe the instance as a value:

    value = [WHOLE, data]  |  [MAP or LIST] part* [END]
    part  = [ITEMS, a batch of small items]  |  [CHILD, key] value  |  [DEFAULT, field] value

A class that lacks a field skips it if it has its default, so that a server can be rolled back. DEFAULT marks such a
field of a dataclass that's split into parts. `field_defaults.py` covers the dataclasses within a record.

Every record is validated as it's written, so the log is never truncated for a snapshot that can't be restored.
"""

from __future__ import annotations

from collections import Counter, deque
from collections.abc import Generator, Iterable, Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass, fields, is_dataclass
from functools import lru_cache
from heapq import merge
from itertools import chain, islice
from operator import attrgetter, itemgetter
from types import GenericAlias, NoneType, UnionType
from typing import Any, Final, SupportsBytes, Union, get_args, get_origin

from raftsim.machine.base import Slices
from raftsim.machine.value_count import check_value_count
from raftsim.replicated.field_defaults import defaults_of, drop_new_defaults, with_defaults
from raftsim.replicated.hints import builtin_equivalent, hints_of, unaliased
from raftsim.replicated.values import build_dataclass, codec_of, pack, to_builtins, to_plain, unpack

MAX_RECORD_VALUES: Final = 1 << 20  # Only a value whose type can't be split comes near this.
MAX_SPLIT_DEPTH: Final = 150  # Restoring must not overflow the stack, which is deeper than when saving.

_MAGIC: Final = b"replicated 1\n"
_WHOLE, _MAP, _LIST, _ITEMS, _CHILD, _END = range(6)
_DEFAULT: Final = float(_CHILD)  # raftsim 0.5.0 rejects new tags, but reads this one as CHILD.
_LENGTH_BYTES: Final = 4
_BATCH_ITEMS: Final = 64
_SORTED_ITEMS: Final = 1024
_VALUE_WEIGHT: Final = 256  # A character weighs 1.
# A record's temporary objects must stay below the garbage collector's default threshold of 700. Otherwise, they cause
# full collections, which pause an embedded server with a large state for long enough to lose its leadership.
_RECORD_WEIGHT: Final = 200 * _VALUE_WEIGHT
_SLICE_BYTES: Final = 4096
_SEQUENCES: Final = (list, tuple, set, frozenset, deque)


@dataclass(frozen=True, slots=True)
class _Layout:
    """How to split a collection. `kind` is its class, and `key` is None unless it's a mapping."""

    kind: Any
    key: Any
    item: Any

    @property
    def field_hints(self) -> dict[str, Any] | None:
        is_record = is_dataclass(self.kind)
        return _field_hints(self.kind) if is_record else None

    @property
    def batch(self) -> Any:
        return GenericAlias(list, self.item) if self.key is None else GenericAlias(dict, (self.key, self.item))


@dataclass(frozen=True, slots=True)
class _Draft:
    """A copy of a value, which has yet to be validated and normalized."""

    tag: int
    data: bytes
    hint: Any
    path: str

    def __len__(self) -> int:
        return len(self.data)

    def __bytes__(self) -> bytes:
        try:
            plain = codec_of(self.hint).normalize(unpack(self.data), exactly=True)
            return _framed(with_defaults(pack((self.tag, plain)), self.hint))
        except (TypeError, ValueError) as error:
            raise ValueError(f"{self.path}: {error}") from error


_Records = Iterator[bytes | _Draft]


def copy_state(state: Any) -> Iterator[list[SupportsBytes]]:
    """Copy a state in parts that each take a few milliseconds.

    Converting the parts' items to bytes is most of the work, but the state may change by then. Both steps can raise
    ValueError.
    """
    part: list[SupportsBytes] = [_MAGIC + _record(state.state_version)]
    size = 0
    for record in _write_fields(state, type(state).__name__, ()):
        part.append(record)
        size += len(record)
        if not record or size >= _SLICE_BYTES:
            yield part
            part, size = [], 0
    yield part


def _write(value: Any, hint: Any, path: str, parents: tuple[int, ...]) -> _Records:
    if id(value) in parents:
        raise ValueError(f"{path} is a circular reference. Store a key instead of the object")
    if len(parents) >= MAX_SPLIT_DEPTH:
        raise ValueError(f"{path:.100}… is nested more than {MAX_SPLIT_DEPTH} levels deep")
    parents += (id(value),)
    layout = None if _is_small(value) else _layout(hint, type(value))
    if layout is None or not isinstance(value, layout.kind) or getattr(value, "maxlen", None) is not None:
        yield _draft(_WHOLE, value, hint, path)
    elif is_dataclass(value):
        yield from _write_fields(value, path, parents)
    else:
        yield _record(_LIST if layout.key is None else _MAP)
        if isinstance(value, set | frozenset):
            value = yield from _sorted(value)
        for batch in _batches(value if layout.key is None else value.items(), _BATCH_ITEMS):
            yield from _write_batch(batch, layout, path, parents)
        yield _record(_END)


def _write_fields(value: Any, path: str, parents: tuple[int, ...]) -> _Records:
    yield _record(_MAP)
    defaults = _default_records(value.__class__, is_state=not parents)
    for name, hint in _field_hints(value.__class__).items():
        records = _write(getattr(value, name), hint, f"{path}.{name}", parents)
        first_records, is_default = yield from _compare(records, defaults.get(name, ()))
        yield _record(_DEFAULT if is_default else _CHILD, name)
        yield from chain(first_records, records)
    yield _record(_END)


def _compare(records: _Records, default: Sequence[bytes]) -> Generator[bytes, None, tuple[list[bytes | _Draft], bool]]:
    """Read a value's records for as long as they match its default's. Return them, and whether all of them did."""
    read: list[bytes | _Draft] = []
    for expected, record in zip(default, records, strict=False):
        if read:
            yield b""  # A large default takes several slices.
        could_match = len(record) <= len(expected) + _SLICE_BYTES  # Converting a large record would block the server.
        read.append(bytes(record) if could_match else record)
        if read[-1] != expected:
            return read, False
    return read, bool(default)


@lru_cache(maxsize=1024)
def _default_records(cls: Any, *, is_state: bool) -> dict[str, list[bytes]]:
    records = {}
    for name, default in defaults_of(cls, is_state=is_state).items():
        with suppress(ValueError):  # `__post_init__` may replace a default that doesn't match its hint.
            records[name] = list(map(bytes, _write(default, _field_hints(cls)[name], name, ())))
    return records


def _write_batch(batch: list[Any], layout: _Layout, path: str, parents: tuple[int, ...]) -> _Records:
    items = batch if layout.key is None else dict(batch)
    if _is_small(items):
        yield _draft(_ITEMS, items, layout.batch, path)
    elif half := len(batch) // 2:
        yield from _write_batch(batch[:half], layout, path, parents)
        yield from _write_batch(batch[half:], layout, path, parents)
    else:
        key, item = (None, batch[0]) if layout.key is None else batch[0]
        yield _draft(_CHILD, key, layout.key, path)
        yield from _write(item, layout.item, f"{path}[...]", parents)


def _sorted(items: Iterable[Any]) -> Generator[bytes, None, Iterator[Any]]:
    """Sort a large set in runs, and yield an empty record after each."""
    runs = []
    for batch in _batches(items, _SORTED_ITEMS):
        by_encoding = {pack(to_plain(item)): item for item in batch}
        runs.append({key: by_encoding[key] for key in sorted(by_encoding)}.items())
        yield b""
    return map(itemgetter(1), merge(*runs, key=itemgetter(0)))


def _batches(items: Iterable[Any], size: int) -> Iterator[list[Any]]:
    remaining = iter(items)
    while batch := list(islice(remaining, size)):
        yield batch


def _is_small(value: object) -> bool:
    """Return whether a value fits in one record. For speed, this visits whole columns of values at a time."""
    weight = 0
    columns: list[list[Any]] = [[value]]
    while columns:
        column = columns.pop()
        kinds: set[Any] = set(map(type, column))
        for kind in kinds:
            values = column if len(kinds) == 1 else [item for item in column if type(item) is kind]
            inner: list[Iterable[Any]] = []
            if issubclass(kind, str | bytes):
                weight += sum(map(len, values))
            elif issubclass(kind, (dict, *_SEQUENCES)):
                inner.append(chain.from_iterable(values))
                if isinstance(values[0], dict):
                    inner.append(chain.from_iterable(map(dict.values, values)))
                weight += _VALUE_WEIGHT * len(inner) * sum(map(len, values))
            elif is_dataclass(values[0]):
                inner = [map(attrgetter(name), values) for name in _field_hints(kind)]
                weight += _VALUE_WEIGHT * len(inner) * len(values)
            if weight > _RECORD_WEIGHT:
                return False
            columns += map(list, inner)
    return True


def _draft(tag: int, value: object, hint: Any, path: str) -> _Draft:
    try:
        return _Draft(tag, pack(to_builtins(value)), hint, path)
    except (TypeError, ValueError) as error:
        raise ValueError(f"{path}: {error}") from error


def _record(*items: object) -> bytes:
    return _framed(pack(items))


def _framed(record: bytes) -> bytes:
    return len(record).to_bytes(_LENGTH_BYTES) + _within_limit(record)


def _within_limit(record: bytes) -> bytes:
    if len(record) > MAX_RECORD_VALUES:  # Each value takes at least a byte.
        check_value_count(record, MAX_RECORD_VALUES)
    return record


class SnapshotReader:
    """Reads one snapshot, whose `state_version` is `version`. Raises ValueError if the snapshot is invalid."""

    def __init__(self, parts: Iterable[bytes]) -> None:
        self._parts = iter(parts)
        self._buffer = bytearray()
        self._bytes_in_slice = 0
        self._record = b""  # the latest one
        if not self._fill(len(_MAGIC)) or self._take(len(_MAGIC)) != _MAGIC:
            raise ValueError("the snapshot isn't from a Replicated class")
        match self._next():
            case [int(version)]:
                self.version = version
            case _:
                raise ValueError("the snapshot has no version")

    def read(self, hint: Any) -> Slices[Any]:
        """Return the state as an instance of `hint`, or as plain data if that's `Any`."""
        state = yield from self._value(hint, hint.__name__)
        if self._fill(1):
            raise ValueError("the snapshot has extra data")
        return state

    def _value(self, hint: Any, path: str) -> Slices[Any]:
        match self._next():
            case [tag, plain] if tag == _WHOLE:
                return self._typed_record(plain, hint, path)
            case [tag] if tag in (_MAP, _LIST):
                stored = dict if tag == _MAP else list
            case _:
                raise ValueError(f"{path}: malformed record")
        layout = _layout(hint, stored)
        if layout is None or (layout.key is None) != (stored is list):  # The hint has changed since the snapshot.
            plain = yield from self._collection(_Layout(stored, Any if stored is dict else None, Any), path)
            return _typed(plain, hint, path)
        return (yield from self._collection(layout, path))

    def _collection(self, layout: _Layout, path: str) -> Slices[Any]:
        items: Any = {} if layout.key is not None else set() if layout.kind in (set, frozenset) else []
        add = items.extend if isinstance(items, list) else items.update
        field_hints = layout.field_hints
        skipped = None
        while (record := self._next()) != [_END]:
            match record:
                case [tag, plain] if tag == _ITEMS and field_hints is None:
                    add(self._typed_record(plain, layout.batch, path))
                case [tag, key] if tag == _CHILD and field_hints is None:
                    item = yield from self._value(layout.item, f"{path}[...]")
                    add([item] if layout.key is None else {_hashable(_typed(key, layout.key, path)): item})
                case [tag, str(name)] if tag == _CHILD and field_hints is not None:
                    if name in field_hints:
                        items[name] = yield from self._value(field_hints[name], f"{path}.{name}")
                    elif type(tag) is type(_DEFAULT):
                        skipped = skipped or name
                        yield from self._value(Any, f"{path}.{name}")
                    else:
                        raise _unknown_field(path, name)
                case _:
                    raise ValueError(f"{path}: malformed record")
            if self._bytes_in_slice >= _SLICE_BYTES:
                self._bytes_in_slice = 0
                yield
        if field_hints and skipped is not None and not items:  # This is an unrelated class, not another version.
            raise _unknown_field(path, skipped)
        if field_hints is not None:
            return build_dataclass(layout.kind, items)
        return items if type(items) is layout.kind else layout.kind(items)

    def _typed_record(self, plain: object, hint: Any, path: str) -> Any:
        with suppress(ValueError):
            return _typed(plain, hint, path)
        with suppress(ValueError):
            drop_new_defaults(plain, hint, self._record)
        return _typed(plain, hint, path)

    def _next(self) -> Any:
        self._record = _within_limit(self._take(int.from_bytes(self._take(_LENGTH_BYTES))))
        return unpack(self._record)

    def _take(self, size: int) -> bytes:
        if not self._fill(size):
            raise ValueError("the snapshot is truncated")
        data = bytes(self._buffer[:size])
        del self._buffer[:size]
        self._bytes_in_slice += size
        return data

    def _fill(self, size: int) -> bool:
        while len(self._buffer) < size and (part := next(self._parts, None)) is not None:
            self._buffer += part
        return len(self._buffer) >= size


def _typed(plain: object, hint: Any, path: str) -> Any:
    try:
        return codec_of(hint).from_plain_exactly(plain)
    except ValueError as error:
        raise ValueError(f"{path}: {error}") from error


def _unknown_field(path: str, name: str) -> ValueError:
    return ValueError(f"{path}: unknown field {name[:100]!r}")


def _hashable(key: object) -> object:
    return tuple(map(_hashable, key)) if isinstance(key, list) else key


@lru_cache(maxsize=1024)
def _field_hints(cls: Any) -> dict[str, Any]:
    return {field.name: hints_of(cls)[field.name] for field in fields(cls)}


def _layout(hint: Any, actual: type) -> _Layout | None:
    """Return how to split a value of the class `actual`, or None if its hint requires converting it as a whole."""
    hint = unaliased(hint)
    if hint is Any:
        return _layout(actual, actual) if actual in (dict, list) else None
    kind, arguments = get_origin(hint) or hint, get_args(builtin_equivalent(hint))
    if kind in (Union, UnionType):
        choices = [choice for choice in arguments if choice is not NoneType]
        return _layout(choices[0], actual) if len(choices) == 1 else None
    if is_dataclass(hint) and not arguments:
        return _Layout(hint, str, Any) if actual in (hint, dict) else None
    if kind in (dict, Counter):
        return _Layout(kind, *(arguments or (Any, Any)))
    if kind in _SEQUENCES and (kind is not tuple or arguments[1:] == (...,)):
        return _Layout(kind, None, arguments[0] if arguments else Any)
    return None
