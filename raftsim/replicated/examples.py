"""Derives a method's arguments from its type hints, for simulated clients and property tests.

Random values would almost never name an existing key, or the same key twice. So most values come from the state or
from a short list. An occasional call has one extreme value, because a server accepts those too.
"""

from collections.abc import Callable, Sequence
from dataclasses import fields, is_dataclass
from functools import cached_property, lru_cache
from itertools import islice
from random import Random
from typing import Any, Final

import msgspec
from msgspec import inspect as types

from raftsim.machine.user_errors import USER_ERRORS
from raftsim.replicated.choices import choices_of
from raftsim.replicated.extremes import LARGE_COLLECTION
from raftsim.replicated.hints import DICTS
from raftsim.replicated.methods import Method
from raftsim.replicated.packing import pack
from raftsim.replicated.schema import methods_of
from raftsim.replicated.shapes import Form, Shape
from raftsim.replicated.values import SCALARS, to_plain

_SAMPLES: Final = 6  # per method
_ATTEMPTS: Final = 20
_VISITED_VALUES: Final = 200
_DEPTH: Final = 4  # below which collections and optional values are empty, so that recursive types end
_CALLS_PER_EXTREME: Final = 16
_EXTREMES_PER_LARGE_COLLECTION: Final = 8  # Each later check of the state takes longer.
_LARGEST_COLLECTION: Final = 4 * LARGE_COLLECTION  # A `max_length` up to this is reached.


class Examples:
    """Generates arguments in their JSON form.

    `draw` returns a random number from 0 to at least 255. `unusual` returns any value of a number or string type.
    """

    def __init__(
        self,
        state: object,
        draw: Callable[[], int],
        unusual: Callable[[Any], Any] | None = None,
        *,
        extremes: bool = True,
    ) -> None:
        self._state = state
        self._draw = draw
        self._unusual = unusual
        self._has_extremes = extremes

    def arguments(self, method: Method) -> dict[str, Any] | None:
        """Return valid arguments, or None if several attempts found none."""
        shapes = [codec.shape for codec in method.parameters.values()]
        for _ in range(_ATTEMPTS):
            is_extreme = self._has_extremes and self._one_in(_CALLS_PER_EXTREME)
            arguments = dict(zip(method.parameters, self._values(shapes, 0, is_extreme=is_extreme), strict=True))
            try:
                typed_arguments(method, arguments)
            except USER_ERRORS:  # A server also refuses a call if an argument's `__post_init__` raises.
                continue
            return arguments
        return None

    def extreme_argument(self, method: Method) -> dict[str, Any]:
        """Return an extreme value for one parameter, if any can have one. The value may be invalid."""
        shapes = {name: codec.shape for name, codec in method.parameters.items() if _has_extremes(codec.shape)}
        names = [self._choose(list(shapes))] if shapes else []
        return {name: self._value(shapes[name], 0, is_extreme=True) for name in names}

    @cached_property
    def _known(self) -> dict[type, list[Any]]:
        known: dict[type, list[Any]] = {}
        for value in _values_in(self._state):
            known.setdefault(type(value), []).append(value)
        return known

    def _choose[T](self, choices: Sequence[T]) -> T:
        return choices[self._draw() % len(choices)]

    def _one_in(self, count: int) -> bool:
        return self._draw() % count == count - 1  # Draws shrink toward 0.

    def _values(self, shapes: list[Shape], depth: int, *, is_extreme: bool) -> list[Any]:
        """Return a value for each shape. With `is_extreme`, one of them is extreme, if any can be."""
        candidates = [position for position, shape in enumerate(shapes) if is_extreme and _has_extremes(shape)]
        chosen = self._choose(candidates) if candidates else None
        return [self._value(shape, depth, is_extreme=position == chosen) for position, shape in enumerate(shapes)]

    def _value(self, shape: Shape, depth: int, *, is_extreme: bool = False) -> Any:
        if shape.form is Form.SCALAR:
            return _json_form(self._extreme(shape) if is_extreme else self._scalar(shape))
        if shape.form is Form.UNION:
            if depth >= _DEPTH and any(isinstance(part.info, types.NoneType) for part in shape.parts):
                return None
            parts = list(filter(_has_extremes, shape.parts)) if is_extreme else shape.parts
            return self._value(self._choose(parts), depth, is_extreme=is_extreme)
        if shape.form in (Form.COLLECTION, Form.MAPPING):
            return self._collection(shape, depth, is_extreme=is_extreme)
        known = self._known.get(shape.cls) if shape.names and not is_extreme else None
        if known and self._one_in(2):
            return _json_form(self._choose(known))
        return self._record(shape, depth, is_extreme=is_extreme)

    def _record(self, shape: Shape, depth: int, *, is_extreme: bool) -> Any:
        if shape.form is Form.TUPLE:
            return self._values(shape.parts, depth + 1, is_extreme=is_extreme)
        parts = dict(zip(shape.names, shape.parts, strict=True))
        for field in shape.info.fields if isinstance(shape.info, types.TypedDictType) else ():
            if not field.required and (depth >= _DEPTH or self._one_in(3)):
                del parts[field.name]
        return dict(zip(parts, self._values(list(parts.values()), depth + 1, is_extreme=is_extreme), strict=True))

    def _collection(self, shape: Shape, depth: int, *, is_extreme: bool) -> Any:
        info: Any = shape.info
        shortest, width = info.min_length or 0, len(shape.parts)
        longest = _LARGEST_COLLECTION + 1 if info.max_length is None else info.max_length
        if is_extreme and depth < _DEPTH and self._one_in(_EXTREMES_PER_LARGE_COLLECTION):
            items = self._many(shape, max(shortest, longest if longest <= _LARGEST_COLLECTION else LARGE_COLLECTION))
        else:
            count = min(shortest + (self._choose((1, 2, 0, 3)) if depth < _DEPTH else 0), max(shortest, longest))
            if shortest > 1 and (shape.form is Form.MAPPING or shape.cls in (set, frozenset)):
                items = self._many(shape, count)
            else:
                items = self._values(shape.parts * count, depth + 1, is_extreme=is_extreme)
        return items if width == 1 else dict(zip(map(_key_form, items[::2]), items[1::2], strict=True))

    def _many(self, shape: Shape, count: int) -> list[Any]:
        """Return the items of a collection, or its keys and values in turn. They differ, so that a set keeps them."""
        rng = Random(self._draw())  # Hypothesis limits the number of draws.
        plain = Examples(None, lambda: rng.getrandbits(8), extremes=False)
        columns = [plain._distinct(part, count) for part in shape.parts]
        return [item for row in zip(*columns, strict=True) for item in row]

    def _distinct(self, shape: Shape, count: int) -> list[Any]:
        if shape.form is Form.SCALAR:
            values = _numbered(shape, count) or [self._value(shape, _DEPTH)]
            return [values[number % len(values)] for number in range(count)]
        if shape.form is Form.UNION:
            return self._distinct(next(part for part in shape.parts if part.cls is not type(None)), count)
        items = [self._value(shape, _DEPTH) for _ in range(count)]
        for position, part in enumerate(shape.parts if shape.form in (Form.TUPLE, Form.RECORD) else ()):
            if part.form is Form.SCALAR:
                for item, value in zip(items, self._distinct(part, count), strict=True):
                    item[position if shape.form is Form.TUPLE else shape.names[position]] = value
        return items

    def _extreme(self, shape: Shape) -> Any:
        return self._choose(self._choose(choices_of(shape).extremes))

    def _scalar(self, shape: Shape) -> Any:
        choices = choices_of(shape)
        usual = choices.usual or [None]
        if not (choices.scalar.is_key or choices.scalar.is_ordered):
            return self._choose(usual)
        known = list(dict.fromkeys(self._known.get(shape.cls, ()))) or usual
        likely, other = (known, usual) if choices.scalar.is_key else (usual, known)
        values = self._choose([likely] * 5 + [other] * 2 + [[]])
        is_unusual = shape.cls in (int, float, str) and (not values or getattr(shape.info, "pattern", None))
        value = self._unusual(shape.info) if is_unusual and self._unusual else self._choose(values or usual)
        return value if shape.hint is shape.cls or choices.accepts(value) else self._choose(usual)


def typed_arguments(method: Method, arguments: dict[str, Any]) -> dict[str, Any]:
    """Convert arguments from their JSON form. Raises InvalidRequest, or what a `__post_init__` raises."""
    return method.decode_arguments(msgspec.json.encode(arguments))


def sample_requests(state: Any) -> list[bytes | tuple[Any, ...]]:
    """Return a few ordinary calls to each method. They're the same every time for the same initial state."""
    rng = Random(0)
    examples = Examples(state, lambda: rng.getrandbits(8), extremes=False)
    requests = [
        method.encode_call((), typed_arguments(method, arguments))
        for _ in range(_SAMPLES)
        for method in methods_of(state.__class__).values()
        if (arguments := examples.arguments(method)) is not None
    ]
    return list(dict.fromkeys(requests))


@lru_cache(maxsize=4096)
def _has_extremes(shape: Shape) -> bool:
    return any(
        choices_of(part).extremes if part.form is Form.SCALAR else part.form in (Form.COLLECTION, Form.MAPPING)
        for part in shape.reachable
    )


@lru_cache(maxsize=256)
def _numbered(shape: Shape, count: int) -> list[Any]:
    return list(map(_json_form, choices_of(shape).numbered(count)))


def _json_form(value: Any) -> Any:
    if type(value) in SCALARS and type(value) is not bytes:
        return value
    try:
        return msgspec.json.decode(msgspec.json.encode(to_plain(value)))
    except TypeError, ValueError, RecursionError:  # The state may hold a value that no argument can be.
        return None


def _key_form(key: Any) -> str:
    return key if isinstance(key, str) else msgspec.json.encode(key).decode()


def _values_in(state: object) -> list[Any]:
    """Return the values that are nearest to the top of the state."""
    pending: list[Any] = [state]
    for value in islice(pending, _VISITED_VALUES):  # The list grows.
        space = _VISITED_VALUES - len(pending)
        if space <= 0:
            break
        if type(value) in SCALARS:
            continue
        if isinstance(value, DICTS):
            pending += [part for item in islice(value.items(), space) for part in item]
        elif is_dataclass(value):
            pending += [getattr(value, field.name) for field in fields(value)]
        elif isinstance(value, set | frozenset):
            pending += sorted(value, key=lambda item: pack(to_plain(item)))[:space]
        elif isinstance(value, Sequence) and not isinstance(value, str | bytes | bytearray):
            pending += islice(value, space)
    return [value for value in pending[:_VISITED_VALUES] if type(value) not in (*DICTS, bytearray)]
