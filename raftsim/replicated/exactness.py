"""Checks that a snapshot restores equal values of the same types, with the same sharing of mutable objects.

`difference` decides that by comparing the state with a restored copy. `fits_exactly` usually makes the copy
unnecessary. Both visit whole columns of values at a time, which is several times faster than visiting each one.

There are two exceptions: an `int` may be restored as a `float`, and a time zone as its UTC offset.
"""

from collections import deque
from collections.abc import Iterable, Iterator
from dataclasses import fields, is_dataclass
from functools import lru_cache, partial
from itertools import chain, islice
from operator import attrgetter
from typing import Any, Final

from raftsim.machine.base import Slices
from raftsim.replicated import tags
from raftsim.replicated.hints import DICTS
from raftsim.replicated.packing import pack
from raftsim.replicated.shapes import Form, Shape
from raftsim.replicated.values import SCALARS, to_builtins, to_plain

_COLUMN_VALUES: Final = 512
_SLICE_VALUES: Final = 8192
_SEQUENCES: Final = (list, *tags.SEQUENCES)
_MUTABLE: Final = (list, dict, set, deque, bytearray, memoryview)
_UNDER_ANY: Final = frozenset((*SCALARS, list, dict, *tags.TYPES))

_Places = dict[int, tuple[int, str]]  # by a mutable object's ID: its counterpart's ID, and the first path that has it


def fits_exactly(state: object, shape: Shape) -> Slices[bool]:
    """Return whether each value has exactly its hint's type, and no mutable object is stored twice."""
    seen: set[int] = set()
    pending: list[tuple[Shape, Iterator[Any]]] = [(shape, iter([state]))]
    for declared, column in _take_columns(pending):
        if column is None:
            yield
            continue
        kinds: set[Any] = set(map(type, column))
        for kind in kinds:
            values: list[Any] = column if len(kinds) == 1 else [value for value in column if type(value) is kind]
            if _has_identity(kind):
                expected = len(seen) + len(values)
                seen.update(map(id, values))
                if len(seen) != expected:
                    return False
            exact = declared.alternative_for(kind)
            if exact is None or (exact.is_any and kind not in _UNDER_ANY):
                return False
            if exact.is_any:
                pending += [(exact, iter(items)) for _, items in _columns(kind, values)]
            elif exact.form is Form.TUPLE and set(map(len, values)) != {len(exact.parts)}:
                return False
            elif exact.parts:
                pending += [(part, iter(items)) for part, _, items in exact.columns(values)]
    return True


def difference(state: object, restored: object) -> Slices[str]:
    """Describe the first difference, or return "". The text has no keys or values, because the status shows it."""
    originals: _Places = {}
    copies: _Places = {}
    pending: list[tuple[str, Iterator[Any]]] = [(type(state).__name__, iter([(state, restored)]))]
    for path, pairs in _take_columns(pending):
        if pairs is None:
            yield
            continue
        by_kinds: dict[tuple[Any, Any], tuple[list[Any], list[Any]]] = {}
        for value, copy in pairs:
            values, copied = by_kinds.setdefault((type(value), type(copy)), ([], []))
            values.append(value)
            copied.append(copy)
        for (kind, copied_kind), (values, copied) in by_kinds.items():
            if (kind, copied_kind) == (int, float):
                kind, values = float, list(map(float, values))
            if kind is not copied_kind:
                return (
                    f"{path} has the type {kind.__name__}, but would be restored as {copied_kind.__name__}. "
                    "Store exactly the type in its hint, or change the hint"
                )
            if _has_identity(kind) and (sharing := _sharing(path, values, copied, originals, copies)):
                return sharing
            if not _are_alike(kind, values, copied):
                return f"{path} would be restored with another value. `__post_init__` must leave such a field as it is"
            pending += [(path + step, inner) for step, inner in reversed(_inner_pairs(kind, values, copied))]
    return ""


def _sharing(path: str, values: list[Any], copied: list[Any], originals: _Places, copies: _Places) -> str:
    for value, copy in zip(map(id, values), map(id, copied), strict=True):
        counterpart, first_path = originals.setdefault(value, (copy, path))
        if counterpart != copy:
            return (
                f"{_places(first_path, path)} the same {type(values[0]).__name__}, which would be restored as two "
                "objects. Store a copy or a key in the second place"
            )
        counterpart, first_path = copies.setdefault(copy, (value, path))
        if counterpart != value:
            return f"after a restore, {_places(first_path, path)} the same {type(values[0]).__name__} instead of two"
    return ""


def _places(first: str, second: str) -> str:
    return f"two items of {first.removesuffix('[...]')} have" if first == second else f"{first} and {second} have"


def _are_alike(kind: type, values: list[Any], copied: list[Any]) -> bool:
    """Compare scalars, or the lengths of collections. Unlike `==`, an encoding treats NaN as equal."""
    if issubclass(kind, (*DICTS, *_SEQUENCES)):
        return list(map(len, values)) == list(map(len, copied))
    return is_dataclass(kind) or pack(to_builtins(values)) == pack(to_builtins(copied))


def _inner_pairs(kind: type, values: list[Any], copied: list[Any]) -> list[tuple[str, Iterator[Any]]]:
    if issubclass(kind, set | frozenset):
        return [("[...]", chain.from_iterable(map(_paired_members, values, copied, strict=True)))]
    columns = zip(_columns(kind, values), _columns(kind, copied), strict=True)
    return [(step, zip(one, other, strict=True)) for (step, one), (_, other) in columns]


def _paired_members(members: Iterable[Any], copied: Iterable[Any]) -> Iterator[tuple[Any, Any]]:
    unpaired, remaining = [], {member: member for member in copied}
    for member in members:
        if member in remaining:
            yield member, remaining.pop(member)
        else:
            unpaired.append(member)  # Its equality may be its identity.
    in_order = partial(sorted, key=lambda member: pack(to_plain(member)))
    yield from zip(in_order(unpaired), in_order(remaining), strict=True)


def _take_columns[T](pending: list[tuple[T, Iterator[Any]]]) -> Iterator[tuple[T, list[Any] | None]]:
    """Yield some values from the end of `pending` until it's empty, and None instead at the end of each slice."""
    visited = 0
    while pending:
        label, values = pending[-1]
        column = list(islice(values, _COLUMN_VALUES))
        if len(column) < _COLUMN_VALUES:
            pending.pop()
        yield label, column
        visited += len(column) + _COLUMN_VALUES // 32  # A short column costs more per value.
        if visited >= _SLICE_VALUES:
            visited = 0
            yield label, None


def _columns(kind: Any, values: list[Any]) -> list[tuple[str, Iterable[Any]]]:
    """Return what values of one type contain, with the step that leads there in a path."""
    if kind in SCALARS:
        return []
    if is_dataclass(kind):
        return [(f".{field.name}", map(attrgetter(field.name), values)) for field in fields(kind)]
    if issubclass(kind, DICTS):
        return [("[key]", chain.from_iterable(values)), ("[...]", chain.from_iterable(map(kind.values, values)))]
    if issubclass(kind, _SEQUENCES):
        return [("[...]", chain.from_iterable(values))]
    return []


@lru_cache(maxsize=1024)
def _has_identity(kind: Any) -> bool:
    """Return whether a program can tell one such object from two equal ones, without `is`."""
    if is_dataclass(kind):
        options = kind.__dataclass_params__  # type: ignore[union-attr]
        return not (options.frozen and options.eq)
    return issubclass(kind, _MUTABLE)
