"""Takes typed values apart into named scalars, and puts them back together."""

from collections import Counter, deque
from collections.abc import Iterable, Iterator
from copy import copy
from dataclasses import fields, is_dataclass
from functools import lru_cache
from typing import Any, Final

from raftsim.replicated.hints import DICTS, FROZEN_DICT
from raftsim.replicated.shapes import Form, Shape

_COLLECTIONS: Final = (list, tuple, set, frozenset, deque)
_COMMON_SCALARS: Final = frozenset((str, int, float, bool))


class Scalars:
    """A scalar's name is its path, such as "lines.sku". `shapes` has the types of all the values."""

    def __init__(self, shapes: Iterable[Shape]) -> None:
        records = (part for shape in shapes for part in shape.reachable if part.form is Form.RECORD)
        self._typed_dict_keys = {name for record in records if record.cls is dict for name in record.names}

    def fields_of(self, value: Any) -> list[tuple[str, Any]] | None:
        """Return the fields of a record, or None for any other value."""
        if names := _field_names(value.__class__):
            return [(name, getattr(value, name)) for name in names]
        is_typed_dict = type(value) is dict and value and self._typed_dict_keys.issuperset(value)
        return list(value.items()) if is_typed_dict else None

    def split(self, name: str, value: Any) -> Iterator[tuple[str, Any]]:
        if type(value) in _COMMON_SCALARS:
            yield name, value
        elif (named := self.fields_of(value)) is not None:
            for field, part in named:
                yield from self.split(f"{name}.{field}", part)
        elif isinstance(value, DICTS):
            for key, item in value.items():
                yield from self.split(f"{name}.key", key)
                yield from self.split(name, item)
        elif isinstance(value, _COLLECTIONS):
            for item in in_order(value):
                yield from self.split(name, item)
        else:
            yield name, value

    def join(self, like: Any, scalars: Iterator[Any]) -> Any:
        """Return a copy of `like` with other scalars, which are in the order of `split`."""
        if type(like) in _COMMON_SCALARS:
            return next(scalars)
        if (named := self.fields_of(like)) is not None:
            return _with_fields(like, {field: self.join(part, scalars) for field, part in named})
        if isinstance(like, DICTS):
            items = {self.join(key, scalars): self.join(item, scalars) for key, item in like.items()}
            return type(like)(items) if isinstance(like, Counter | FROZEN_DICT) else items
        if isinstance(like, _COLLECTIONS):
            return type(like)([self.join(item, scalars) for item in in_order(like)])
        return next(scalars)

    def copy(self, value: Any) -> Any:
        return self.join(value, (scalar for _, scalar in self.split("", value)))

    def split_arguments(self, arguments: dict[str, Any]) -> list[tuple[str, Any]]:
        return [scalar for name, value in arguments.items() for scalar in self.split(name, value)]

    def join_arguments(self, like: dict[str, Any], scalars: Iterable[Any]) -> dict[str, Any]:
        remaining = iter(scalars)
        return {name: self.join(value, remaining) for name, value in like.items()}


def is_collection(value: object) -> bool:
    return isinstance(value, _COLLECTIONS)


def in_order(collection: Any) -> list[Any]:
    return sorted(collection, key=repr) if isinstance(collection, set | frozenset) else list(collection)


@lru_cache(maxsize=1024)
def _field_names(kind: type) -> tuple[str, ...]:
    if is_dataclass(kind):
        return tuple(field.name for field in fields(kind))
    return getattr(kind, "_fields", ()) if issubclass(kind, tuple) else ()


def _with_fields(record: Any, values: dict[str, Any]) -> Any:
    if isinstance(record, dict):
        return values
    if isinstance(record, tuple):
        return type(record)(*values.values())
    changed = copy(record)
    for name, value in values.items():
        object.__setattr__(changed, name, value)  # The dataclass may be frozen.
    return changed
