"""Derives a method's arguments from its type hints, for simulated clients and property tests.

Random values would almost never name an existing key, or the same key twice. So most values come from the state or
from a short list.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import fields, is_dataclass
from itertools import islice
from random import Random
from typing import Any, Final, TypeVar
from uuid import UUID

import msgspec
from msgspec import inspect as types

from raftsim.machine.base import InvalidRequest
from raftsim.replicated.methods import Method
from raftsim.replicated.schema import methods_of
from raftsim.replicated.values import RECORD_TYPES, builtin_equivalent, to_plain

T = TypeVar("T")

_SAMPLES: Final = 6  # per method
_ATTEMPTS: Final = 20
_VISITED_VALUES: Final = 200
_DEPTH: Final = 4  # below which collections and optional values are empty, so that recursive types end
# The JSON form of some values of each type, simplest first.
_VALUES: Final[dict[type, tuple[Any, ...]]] = {
    types.AnyType: (1, "a", None),
    types.NoneType: (None,),
    types.BoolType: (False, True),
    types.IntType: (1, 2, 3, 0, 10, -1, 50, 1000),
    types.FloatType: (1.0, 0.1, 0.0, 2.5, -1.0, 1000.0),
    types.StrType: ("a", "b", "c", ""),
    types.DecimalType: ("1", "0.10", "0", "2.50", "-1", "1000"),
    types.UUIDType: tuple(str(UUID(int=number)) for number in (1, 2, 3)),
    types.DateType: ("2024-01-01", "2024-02-29", "2025-12-31"),
    types.DateTimeType: ("2024-01-01T00:00:00Z", "2024-01-01T00:00:30Z", "2025-12-31T23:59:59Z"),
    types.TimeType: ("00:00:00Z", "12:30:00Z"),
    types.TimeDeltaType: ("PT1S", "PT0S", "P1D"),
    types.BytesType: ("YQ==", "Yg==", ""),
    types.ByteArrayType: ("YQ==", "Yg==", ""),
}
_CLASSES: Final[dict[type, type]] = {types.IntType: int, types.FloatType: float, types.StrType: str}


class Examples:
    """Generates arguments in their JSON form.

    `draw` returns a random number from 0 to at least 255. `unusual` returns any value of a number or string type.
    """

    def __init__(self, state: object, draw: Callable[[], int], unusual: Callable[[Any], Any] | None = None) -> None:
        self._known = _scalars_in(state)
        self._draw = draw
        self._unusual = unusual

    def arguments(self, method: Method) -> dict[str, Any] | None:
        """Return valid arguments, or None if several attempts found none."""
        for _ in range(_ATTEMPTS):
            arguments = {name: self._value(codec.info, 0) for name, codec in method.parameters.items()}
            try:
                typed_arguments(method, arguments)
            except InvalidRequest:
                continue
            return arguments
        return None

    def _choose(self, choices: Sequence[T]) -> T:
        return choices[self._draw() % len(choices)]

    def _value(self, info: types.Type, depth: int) -> Any:
        match info:
            case types.Metadata():
                return self._value(info.type, depth)
            case types.LiteralType():
                return self._choose(info.values)
            case types.EnumType():
                return self._choose(list(info.cls)).value
            case types.UnionType():
                return None if info.includes_none and depth >= _DEPTH else self._value(self._choose(info.types), depth)
            case types.TupleType():
                return [self._value(item, depth + 1) for item in info.item_types]
            case types.CollectionType():
                return [self._value(info.item_type, depth + 1) for _ in self._items(info, depth)]
            case types.DictType():
                keys = [self._value(info.key_type, depth + 1) for _ in self._items(info, depth)]
                return {str(key): self._value(info.value_type, depth + 1) for key in keys}
            case types.CustomType():  # msgspec doesn't report the items' type, so the collection is empty.
                return builtin_equivalent(info.cls)()
        if isinstance(info, RECORD_TYPES):
            record = {field.name: self._value(field.type, depth + 1) for field in info.fields}
            return list(record.values()) if isinstance(info, types.NamedTupleType) else record
        return self._scalar(info)

    def _items(self, info: types.CollectionType | types.DictType, depth: int) -> range:
        return range((info.min_length or 0) + (self._choose((1, 2, 0, 3)) if depth < _DEPTH else 0))

    def _scalar(self, info: types.Type) -> Any:
        usual = [*_VALUES.get(type(info), (None,)), *_boundaries(info)]
        if getattr(info, "tz", None) is False:
            usual = [value.removesuffix("Z") for value in usual]
        if type(info) not in _CLASSES:
            return self._choose(usual)
        known = [value for value in self._known if type(value) is _CLASSES[type(info)]] or usual
        # A string is usually a key, and a number is usually an amount.
        likely, other = (known, usual) if isinstance(info, types.StrType) else (usual, known)
        choices = self._choose([likely] * 5 + [other] * 2 + [[]])
        if self._unusual is not None and (not choices or getattr(info, "pattern", None)):
            return self._unusual(info)
        return self._choose(choices or usual)


def typed_arguments(method: Method, arguments: dict[str, Any]) -> dict[str, Any]:
    """Convert arguments from their JSON form. Raises InvalidRequest."""
    return method.decode_arguments(msgspec.json.encode(arguments))


def sample_requests(state: Any) -> list[bytes | tuple[Any, ...]]:
    """Return a few calls to each method. They're the same every time for the same initial state."""
    rng = Random(0)
    examples = Examples(state, lambda: rng.getrandbits(8))
    requests = [
        method.encode_call((), typed_arguments(method, arguments))
        for _ in range(_SAMPLES)
        for method in methods_of(state.__class__).values()
        if (arguments := examples.arguments(method)) is not None
    ]
    return list(dict.fromkeys(requests))


def _boundaries(info: types.Type) -> list[Any]:
    if isinstance(info, types.IntType | types.FloatType):
        bounds = (info.ge, 0), (info.gt, 1), (info.le, 0), (info.lt, -1), (info.multiple_of, 0)
        return [bound + step for bound, step in bounds if bound is not None]
    if isinstance(info, types.StrType) and info.min_length:
        return [letter * info.min_length for letter in "abc"]
    return []


def _scalars_in(state: object) -> list[Any]:
    """Return the numbers and strings that are nearest to the top of the state."""
    pending: list[Any] = [state]
    for value in islice(pending, _VISITED_VALUES):  # The list grows.
        if is_dataclass(value):
            pending += [getattr(value, field.name) for field in fields(value)]
        elif isinstance(value, dict):
            pending += [part for item in islice(value.items(), _VISITED_VALUES) for part in item]
        elif isinstance(value, set | frozenset):
            pending += to_plain(value)[:_VISITED_VALUES]
        elif isinstance(value, Sequence) and not isinstance(value, str | bytes):
            pending += islice(value, _VISITED_VALUES)
    return list(dict.fromkeys(value for value in pending[:_VISITED_VALUES] if type(value) in _CLASSES.values()))
