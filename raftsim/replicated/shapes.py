"""The one description of a type hint, from which both the server's checks and the tests' arguments are derived."""

from collections import Counter, deque
from collections.abc import Iterable, Iterator
from decimal import Decimal
from enum import Enum, auto
from functools import cached_property
from itertools import chain
from operator import attrgetter
from types import NoneType
from typing import Annotated, Any, Final, get_args, get_origin

from msgspec import inspect as types

from raftsim.replicated.bounds import Between
from raftsim.replicated.hints import Recursion, builtin_equivalent, field_hints_of, has_extra_items, is_union, unaliased
from raftsim.replicated.scalars import SCALAR_TYPES, check_decimal, check_range
from raftsim.replicated.twins import decoded_as, for_msgspec


class Form(Enum):
    """What a shape's `parts` are."""

    SCALAR = auto()  # It has none.
    UNION = auto()  # the alternatives
    COLLECTION = auto()  # the item
    MAPPING = auto()  # the key and the value
    TUPLE = auto()  # each position of a fixed-length or named tuple
    RECORD = auto()  # each field of a dataclass or a TypedDict


_CONTAINERS: Final[dict[type, type]] = {
    types.ListType: list,
    types.SetType: set,
    types.FrozenSetType: frozenset,
    types.VarTupleType: tuple,
    types.TupleType: tuple,
    types.DictType: dict,
    types.TypedDictType: dict,
}


class Shape:
    """Describes a resolved hint and every type inside it. Raises TypeError if one isn't supported.

    `info` is msgspec's description, with the constraints of `Meta`. `cls` is the class of the decoded values, and
    `names` are the fields of a record or a named tuple. Give msgspec the `msgspec_hint`, with a decoding hook.
    """

    def __init__(self, hint: Any, records: list[Shape] | None = None) -> None:
        records = [] if records is None else records  # A recursive type refers back to its own shape.
        self.hint = hint
        self.bare_hint, metadata = _without_metadata(hint)
        self.between: Between | None = None
        self.msgspec_hint = for_msgspec(hint)
        self.info = _info(self.msgspec_hint, self.bare_hint)
        if isinstance(self.info, types.TypedDictType) and has_extra_items(self.bare_hint):  # msgspec would drop them.
            name = (get_origin(self.bare_hint) or self.bare_hint).__name__
            raise TypeError(f"the extra_items of {name} can't be stored. Give it a key that holds a dict instead")
        self.cls = _class_of(self.bare_hint, self.info)
        self.names: tuple[str, ...] = tuple(field.name for field in getattr(self.info, "fields", ()))
        if self.names or isinstance(hint, Recursion):
            records.append(self)
        self.form, inner = self._inner_hints(metadata)
        self.parts: list[Shape] = [_shape(part, records) for part in inner]
        if self.form is Form.MAPPING and isinstance(self.parts[0].info, types.DataclassType):
            raise TypeError(f"{hint!r} can't be stored, because its keys are dataclasses. Use a NamedTuple")
        if self.form is not Form.UNION:
            for between in metadata:
                if isinstance(between, Between):
                    self._limit_to(between)

    def _inner_hints(self, metadata: tuple[Any, ...]) -> tuple[Form, Iterable[Any]]:
        info, arguments = self.info, get_args(builtin_equivalent(self.bare_hint))
        if is_union(self.bare_hint):
            return Form.UNION, [_annotated(choice, metadata) for choice in arguments]
        if isinstance(info, types.DataclassType | types.TypedDictType | types.NamedTupleType):
            hints = field_hints_of(self.bare_hint)
            form = Form.TUPLE if isinstance(info, types.NamedTupleType) else Form.RECORD
            return form, [hints[name] for name in self.names]
        if isinstance(info, types.TupleType):
            return Form.TUPLE, arguments
        if isinstance(info, types.CollectionType):
            return Form.COLLECTION, arguments[:1] or [Any]
        if hasattr(info, "key_type"):
            return Form.MAPPING, arguments or [Any, Any]
        return Form.SCALAR, ()

    def _limit_to(self, between: Between) -> None:
        scalar = SCALAR_TYPES.get(type(self.info))
        if scalar is None or not scalar.is_ordered:
            raise TypeError(f"{between} only applies to a number, a date, a time, or a duration")
        kinds = (int, float, Decimal) if self.cls in (int, float, Decimal) else (self.cls,)
        if type(between.low) not in kinds or type(between.high) not in kinds:
            raise TypeError(f"{between} needs ends of the type {self.cls.__name__}")
        if between.places is not None and self.cls is not Decimal:
            raise TypeError(f"{between} has `places`, which only applies to a Decimal")
        if self.between is not None:  # An alias that has a range may be narrowed again.
            places = [each.places for each in (between, self.between) if each.places is not None]
            low, high = max(between.low, self.between.low), min(between.high, self.between.high)
            between = Between(low, high, places=min(places, default=None))
        self.between = between

    @cached_property
    def reachable(self) -> list[Shape]:
        """This shape, and every shape inside it."""
        shapes = [self]
        for shape in shapes:  # The list grows.
            shapes += [part for part in shape.parts if part not in shapes]
        return shapes

    def contains(self, *kinds: type[types.Type]) -> bool:
        return any(isinstance(shape.info, kinds) for shape in self.reachable)

    @cached_property
    def has_records(self) -> bool:
        return self.contains(types.DataclassType, types.TypedDictType, types.NamedTupleType)

    @cached_property
    def is_any(self) -> bool:
        """msgspec treats a union with `Any` as `Any`."""
        return any(part.is_any for part in self.parts) if self.form is Form.UNION else self.cls is Any

    @cached_property
    def has_any(self) -> bool:
        return self.contains(types.AnyType)

    @cached_property
    def has_post_init(self) -> bool:
        return any(hasattr(shape.cls, "__post_init__") for shape in self.reachable)

    def alternative_for(self, kind: type) -> Shape | None:
        """Return the alternative that restores a value with this exact type, or an `int` as a `float`."""
        if self.is_any or kind is self.cls or (kind is int and self.cls is float):
            return self
        if self.form is Form.UNION:
            return next(filter(None, (part.alternative_for(kind) for part in self.parts)), None)
        return self if kind in map(type, getattr(self.info, "values", ())) else None

    @cached_property
    def _has_limits(self) -> bool:
        return any(shape.between is not None or shape.cls is Decimal for shape in self.reachable)

    def check(self, values: Iterable[Any], path: str) -> None:
        """Raise ValueError if a decoded argument breaks a limit that msgspec doesn't enforce."""
        if not self._has_limits or not (values := list(values)):
            return
        for part, step, column in self.columns(values):
            part.check(column, path + step)
        try:
            for value in values if self.form is Form.SCALAR else ():
                if self.cls is Decimal:
                    check_decimal(value)
                if self.between is not None:
                    check_range(self.between, value)
        except ValueError as error:
            raise ValueError(f"{path} {error}") from None

    def columns(self, values: list[Any]) -> Iterator[tuple[Shape, str, Iterable[Any]]]:
        """Yield each part, the step that leads to it in a path, and what the decoded `values` have there."""
        if self.form is Form.UNION:
            for part in self.parts:
                yield part, "", [value for value in values if part._is_class_of(type(value))]
        elif self.form is Form.COLLECTION:
            yield self.parts[0], "[...]", chain.from_iterable(values)
        elif self.form is Form.MAPPING:
            yield self.parts[0], "[key]", chain.from_iterable(values)
            yield self.parts[1], "[...]", chain.from_iterable(value.values() for value in values)
        elif self.form is Form.TUPLE:
            for position, part in enumerate(self.parts):
                yield part, f"[{position}]", [value[position] for value in values]
        else:
            for name, part in zip(self.names, self.parts, strict=True):
                if self.cls is dict:
                    yield part, f"[{name!r}]", [value[name] for value in values if name in value]
                else:
                    yield part, f".{name}", map(attrgetter(name), values)

    def _is_class_of(self, kind: type) -> bool:
        return any(part._is_class_of(kind) for part in self.parts) if self.form is Form.UNION else kind is self.cls

    def stored_as(self, container: type) -> Shape | None:
        """Return the alternative whose plain form is a `list` or a `dict`, or None if this type has no such form."""
        if self.form is Form.UNION:
            return next(filter(None, (part.stored_as(container) for part in self.parts)), None)
        forms = (Form.COLLECTION, Form.TUPLE) if container is list else (Form.MAPPING, Form.RECORD)
        return self if self.form in forms or isinstance(self.info, types.AnyType) else None

    def part_at(self, key: Any) -> Shape:
        """Return the shape of the item with this key, field name, or position. Raises ValueError if there's none."""
        if self.form is Form.RECORD:
            if key not in self.names:
                raise ValueError(f"unknown field {key!r:.100}")
            return self.parts[self.names.index(key)]
        if self.form is Form.TUPLE:
            if key >= len(self.parts):
                raise ValueError(f"expected {len(self.parts)} items, but got more")
            return self.parts[int(key)]
        return self.parts[-1] if self.parts else self


def _shape(hint: Any, records: list[Shape]) -> Shape:
    return next((record for record in records if record.hint == hint), None) or Shape(hint, records)


def _without_metadata(hint: Any) -> tuple[Any, tuple[Any, ...]]:
    hint = unaliased(hint)
    if get_origin(hint) is Annotated:
        bare, metadata = _without_metadata(hint.__origin__)
        return bare, (*metadata, *hint.__metadata__)
    return NoneType if hint is None else hint, ()


def _annotated(hint: Any, metadata: tuple[Any, ...]) -> Any:
    return Annotated[(hint, *metadata)] if metadata and hint is not NoneType else hint


def _info(hint: Any, bare_hint: Any) -> types.Type:
    info = types.type_info(hint)  # This also rejects a constraint that doesn't fit the type.
    if isinstance(info, types.Metadata):
        info = info.type
    if isinstance(info, types.CustomType) and (stored := decoded_as(info.cls)) is not info.cls:
        return _info(stored, bare_hint)
    if isinstance(info, types.CustomType | types.StructType | types.RawType | types.ExtType):
        raise TypeError(f"{bare_hint!r} can't be stored. Use a dataclass, or a built-in type such as dict or list")
    return info


def _class_of(bare_hint: Any, info: types.Type) -> Any:
    origin = get_origin(bare_hint) or bare_hint
    if isinstance(info, types.AnyType):
        return Any
    return origin if origin in (deque, Counter) else _CONTAINERS.get(type(info), origin)
