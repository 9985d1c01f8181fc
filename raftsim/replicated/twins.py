"""Keeps msgspec from misreading a record's annotations.

msgspec evaluates those itself. It takes a type variable with a default for `Any`, and fails on a recursive alias or a
hidden name. Such a record is decoded as a twin that has the resolved hints, and then copied. That's slower, so other
records are left to msgspec.
"""

from collections import namedtuple
from dataclasses import field, fields, is_dataclass, make_dataclass
from functools import lru_cache
from typing import Any, NewType, NotRequired, Required, TypedDict, get_origin, get_type_hints

from raftsim.machine.user_errors import USER_ERRORS
from raftsim.replicated.hints import (
    Hints,
    Recursion,
    StandIn,
    builtin_equivalent,
    field_hints_of,
    field_names,
    inner_hints,
    map_arguments,
    unaliased,
)


def for_msgspec(hint: Any) -> Any:
    """Return the hint to give to msgspec for a resolved hint. Raises TypeError."""
    if isinstance(hint, NewType):
        return for_msgspec(hint.__supertype__)
    if field_names(hint) is None:
        return map_arguments(hint, for_msgspec)
    return _stand_in(hint) if _is_misread(hint) else hint


def decoded_as(hint: Any) -> Any:
    """Return the hint that a hook passes back to msgspec for one that it doesn't know. Return others unchanged."""
    return _replacement(hint) if isinstance(hint, StandIn) else builtin_equivalent(hint)


@lru_cache(maxsize=1024)
def _replacement(stand_in: StandIn) -> Any:
    return for_msgspec(stand_in.target) if isinstance(stand_in, Recursion) else _twin(stand_in.target)


@lru_cache(maxsize=1024)
def _stand_in(record: Any) -> StandIn:
    return StandIn((get_origin(record) or record).__name__, (), {"target": record})


@lru_cache(maxsize=1024)
def _is_misread(record: Any) -> bool:
    reachable = [record]
    for hint in reachable:  # The list grows.
        is_record = field_names(hint) is not None
        if is_record and not _is_conventional(hint):
            return True
        inner = field_hints_of(hint).values() if is_record else inner_hints(hint)
        reachable += [each for each in map(unaliased, inner) if each not in reachable]
    return False


def _is_conventional(record: Any) -> bool:
    hints = Hints(record)
    try:
        seen = get_type_hints(get_origin(record) or record, include_extras=True)
        for name in set(hints).intersection(field_names(record) or ()):
            hints.resolved(name)
            if repr(seen[name]) != repr(hints.declared(name)):  # Metadata may only equal itself.
                return False
    except USER_ERRORS:
        return False
    return hints.is_conventional


def _twin(record: Any) -> Any:
    cls = get_origin(record) or record
    title = cls.__name__
    hints = {name: for_msgspec(hint) for name, hint in field_hints_of(record).items()}
    if is_dataclass(cls):
        defaults: dict[str, dict[str, Any]] = {
            each.name: {"default": each.default, "default_factory": each.default_factory} for each in fields(cls)
        }
        return make_dataclass(title, [(name, hints[name], field(**defaults[name])) for name in hints], kw_only=True)
    if issubclass(cls, tuple):
        twin = namedtuple(title, hints, defaults=cls._field_defaults.values())  # type: ignore[misc]  # noqa: PYI024
        twin.__annotations__ = hints
        return twin
    keys = {name: (Required if _is_required(cls, name) else NotRequired)[hint] for name, hint in hints.items()}
    return TypedDict(title, keys)  # type: ignore[operator]


def _is_required(cls: Any, name: str) -> bool:
    """`__required_keys__` misses a qualifier in a string."""
    hint = Hints(cls).declared(name)
    while qualifier := get_origin(hint):
        if qualifier in (Required, NotRequired):
            return qualifier is Required
        hint = next(iter(inner_hints(hint)), None)
    return name in cls.__required_keys__
