"""The snapshot of a replicated class, which is written and read in small records however the state is nested.

A snapshot is `MAGIC`, followed by records that are each a length and a MessagePack array. The first record has the
class's `state_version`. The rest describe the instance as a value:

    value = [WHOLE, data]  |  [MAP or LIST] part* [END]
    part  = [ITEMS, a batch of small items]  |  [CHILD, key] value  |  [DEFAULT, field] value

A class that lacks a field skips it if it has its default, so that a server can be rolled back. DEFAULT marks such a
field of a dataclass that's split into parts. `field_defaults.py` covers the dataclasses within a record.

Under `Any`, a value may have a tag (`tags.py`). Every record is validated and normalized as it's written.
`snapshot_reader.py` reads them.
"""

from collections import Counter, deque
from collections.abc import Generator, Iterable, Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass, is_dataclass
from functools import lru_cache
from heapq import merge
from itertools import chain, islice
from operator import attrgetter, itemgetter
from types import GenericAlias, NoneType
from typing import Any, Final, SupportsBytes, get_args, get_origin

from raftsim.replicated.field_defaults import defaults_of, with_defaults
from raftsim.replicated.hints import DICTS, builtin_equivalent, field_hints_of, field_names, is_union, unaliased
from raftsim.replicated.packing import pack, unpack, within_limit
from raftsim.replicated.values import codec_of, to_tagged

MAX_SPLIT_DEPTH: Final = 150  # Restoring must not overflow the stack, which is deeper than when saving.

MAGIC: Final = b"replicated 1\n"
WHOLE, MAP, LIST, ITEMS, CHILD, END = range(6)
DEFAULT: Final = float(CHILD)  # raftsim 0.5.0 rejects new tags, but reads this one as CHILD.
LENGTH_BYTES: Final = 4
_BATCH_ITEMS: Final = 64
_SORTED_ITEMS: Final = 1024
_VALUE_WEIGHT: Final = 256  # A character weighs 1.
# A record's temporary objects must stay well below the garbage collector's threshold. Otherwise, they cause full
# collections, which pause an embedded server with a large state for long enough to lose its leadership.
_RECORD_WEIGHT: Final = 200 * _VALUE_WEIGHT
_BATCH_WEIGHT: Final = _RECORD_WEIGHT * 9 // 10
SLICE_BYTES: Final = 4096
_SEQUENCES: Final = (list, tuple, set, frozenset, deque)
_COLLECTIONS: Final[tuple[type, ...]] = (*DICTS, *_SEQUENCES)
_TEXT: Final = (str, bytes)


@dataclass(frozen=True, slots=True)
class Layout:
    """How to split a collection. `kind` is its class, and `key` is None unless it's a mapping."""

    kind: Any
    key: Any
    item: Any

    @property
    def field_hints(self) -> dict[str, Any] | None:
        is_record = is_dataclass(self.kind)
        return field_hints_of(self.kind) if is_record else None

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
        return self.finish()

    def finish(self) -> bytes:
        codec = codec_of(self.hint)
        try:
            given = unpack(self.data)
            plain = codec.normalize(given, exactly=True)
            record = _framed(with_defaults(pack((self.tag, plain)), self.hint))
            return Doubtful(record) if codec.shape.has_post_init and given != plain else record
        except (TypeError, ValueError) as error:
            raise ValueError(f"{self.path}: {error}") from error


class Doubtful(bytes):
    """A record whose values a `__post_init__` seems to change."""

    __slots__ = ()


class PostInitEnd(bytes):
    """The last record of a dataclass that has a `__post_init__`."""

    __slots__ = ()


_Records = Iterator[bytes | _Draft]


def copy_state(state: Any) -> Iterator[list[SupportsBytes]]:
    """Copy a state in parts that each take a few milliseconds.

    Converting the parts' items to bytes is most of the work, but the state may change by then. Both steps can raise
    ValueError.
    """
    part: list[SupportsBytes] = [MAGIC + _record(state.state_version)]
    size = 0
    for record in _write_fields(state, type(state).__name__, ()):
        part.append(record)
        size += len(record)
        if not record or size >= SLICE_BYTES:
            yield part
            part, size = [], 0
    yield part


def _write(value: Any, hint: Any, path: str, parents: tuple[int, ...]) -> _Records:
    if id(value) in parents:
        raise ValueError(f"{path} is a circular reference. Store a key instead of the object")
    if len(parents) >= MAX_SPLIT_DEPTH:
        raise ValueError(f"{path:.100}… is nested more than {MAX_SPLIT_DEPTH} levels deep")
    parents += (id(value),)
    layout = None if _weight(value) <= _RECORD_WEIGHT else layout_of(hint, type(value))
    if layout is None or not isinstance(value, layout.kind) or getattr(value, "maxlen", None) is not None:
        yield _draft(WHOLE, value, hint, path)
    elif is_dataclass(value):
        yield from _write_fields(value, path, parents)
    else:
        yield _record(LIST if layout.key is None else MAP)
        if isinstance(value, set | frozenset):
            value = yield from _sorted(value, layout.item)
        yield from _write_items(iter(value if layout.key is None else value.items()), layout, path, parents)
        yield _record(END)


def _write_fields(value: Any, path: str, parents: tuple[int, ...]) -> _Records:
    yield _record(MAP)
    defaults = _default_records(value.__class__, is_state=not parents)
    for name, hint in field_hints_of(value.__class__).items():
        records = _write(getattr(value, name), hint, f"{path}.{name}", parents)
        first_records, is_default = yield from _compare(records, defaults.get(name, ()))
        yield _record(DEFAULT if is_default else CHILD, name)
        yield from chain(first_records, records)
    yield PostInitEnd(_record(END)) if hasattr(value, "__post_init__") else _record(END)


def _compare(records: _Records, default: Sequence[bytes]) -> Generator[bytes, None, tuple[list[bytes | _Draft], bool]]:
    """Read a value's records for as long as they match its default's. Return them, and whether all of them did."""
    read: list[bytes | _Draft] = []
    for expected, record in zip(default, records, strict=False):
        if read:
            yield b""  # A large default takes several slices.
        could_match = len(record) <= len(expected) + SLICE_BYTES  # Converting a large record would block the server.
        read.append(record.finish() if could_match and isinstance(record, _Draft) else record)
        if read[-1] != expected:
            return read, False
    return read, bool(default)


@lru_cache(maxsize=1024)
def _default_records(cls: Any, *, is_state: bool) -> dict[str, list[bytes]]:
    records = {}
    for name, default in defaults_of(cls, is_state=is_state).items():
        with suppress(ValueError):  # `__post_init__` may replace a default that doesn't match its hint.
            records[name] = list(map(bytes, _write(default, field_hints_of(cls)[name], name, ())))
    return records


def _write_items(remaining: Iterator[Any], layout: Layout, path: str, parents: tuple[int, ...]) -> _Records:
    """Size each batch by the weight of the one before, so that it's nearly full and rarely has to be split."""
    size = _BATCH_ITEMS
    while batch := list(islice(remaining, size)):
        weight = yield from _write_batch(batch, layout, path, parents)
        size = max(1, len(batch) * _BATCH_WEIGHT // weight)


def _write_batch(
    batch: list[Any], layout: Layout, path: str, parents: tuple[int, ...]
) -> Generator[bytes | _Draft, None, int]:
    """Return the weight of the items. One that's split counts as a full record."""
    items = batch if layout.key is None else dict(batch)
    if (weight := _weight(items)) <= _RECORD_WEIGHT:
        yield _draft(ITEMS, items, layout.batch, path)
    elif half := len(batch) // 2:
        weight = yield from _write_batch(batch[:half], layout, path, parents)
        weight += yield from _write_batch(batch[half:], layout, path, parents)
    else:
        key, item = (None, batch[0]) if layout.key is None else batch[0]
        yield _draft(CHILD, key, layout.key, path)
        yield from _write(item, layout.item, f"{path}[...]", parents)
        weight = _RECORD_WEIGHT  # Where `_weight` stops varies between processes.
    return weight


def _sorted(items: Iterable[Any], hint: Any) -> Generator[bytes, None, Iterator[Any]]:
    """Sort a large set in runs, and yield an empty record after each."""
    runs, shape = [], codec_of(hint).shape
    for batch in _batches(items, _SORTED_ITEMS):
        runs.append(sorted(((pack(to_tagged(item, shape)), item) for item in batch), key=itemgetter(0)))
        yield b""
    return map(itemgetter(1), merge(*runs, key=itemgetter(0)))


def _batches(items: Iterable[Any], size: int) -> Iterator[list[Any]]:
    remaining = iter(items)
    while batch := list(islice(remaining, size)):
        yield batch


def _weight(value: object) -> int:
    """Weigh a value, but stop once it exceeds a record. For speed, this visits whole columns of values at a time."""
    weight = 0
    columns: list[list[Any]] = [[value]]
    while columns:
        column = columns.pop()
        kinds: set[Any] = set(map(type, column))
        for kind in kinds:
            values = column if len(kinds) == 1 else [item for item in column if type(item) is kind]
            inner: list[Iterable[Any]] = []
            if issubclass(kind, _TEXT):
                weight += sum(map(len, values))
            elif issubclass(kind, _COLLECTIONS):
                inner.append(chain.from_iterable(values))
                if issubclass(kind, DICTS):
                    inner.append(chain.from_iterable(map(kind.values, values)))
                weight += _VALUE_WEIGHT * len(inner) * sum(map(len, values))
            elif getters := _field_getters(kind):
                inner = [map(getter, values) for getter in getters]
                weight += _VALUE_WEIGHT * len(inner) * len(values)
            if weight > _RECORD_WEIGHT:
                return weight
            columns += map(list, inner)
    return weight


@lru_cache(maxsize=1024)
def _field_getters(kind: Any) -> list[attrgetter[Any]]:
    return list(map(attrgetter, field_names(kind) or ()))


def _draft(tag: int, value: object, hint: Any, path: str) -> bytes | _Draft:
    try:
        codec = codec_of(hint)
        draft = _Draft(tag, pack(codec.to_draft(value)), hint, path)
    except (TypeError, ValueError) as error:
        raise ValueError(f"{path}: {error}") from error
    return (
        draft.finish() if codec.shape.has_post_init else draft
    )  # A doubt can only be settled before the next command.


def _record(*items: object) -> bytes:
    return _framed(pack(items))


def _framed(record: bytes) -> bytes:
    return len(record).to_bytes(LENGTH_BYTES) + within_limit(record)


def layout_of(hint: Any, actual: type) -> Layout | None:
    """Return how to split a value of the class `actual`, or None if its hint requires converting it as a whole."""
    hint = unaliased(hint)
    if hint is Any:
        return layout_of(actual, actual) if actual in (dict, list) else None
    kind, arguments = get_origin(hint) or hint, get_args(builtin_equivalent(hint))
    if is_union(hint):
        choices = [choice for choice in arguments if choice is not NoneType]
        return layout_of(choices[0], actual) if len(choices) == 1 else None
    if is_dataclass(hint) and not arguments:
        return Layout(hint, str, Any) if actual in (hint, dict) else None
    if kind in (*DICTS, Counter):
        return Layout(kind, *(arguments or (Any, Any)))
    if kind in _SEQUENCES and (kind is not tuple or arguments[1:] == (...,)):
        return Layout(kind, None, arguments[0] if arguments else Any)
    return None
