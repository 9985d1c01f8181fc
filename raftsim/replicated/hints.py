"""Resolves type hints."""

from __future__ import annotations

import builtins
from collections import Counter, deque
from collections.abc import Callable
from functools import lru_cache
from typing import Annotated, Any, Final, Generic, NewType, TypeVar, get_args, get_origin, get_type_hints

FROZEN_DICT: Final[Any] = getattr(builtins, "frozendict", dict)  # Pyodide's Python doesn't have it.
DICTS: Final[tuple[type[dict[Any, Any]], ...]] = (dict, FROZEN_DICT)  # Neither is a subclass of the other.
# These only say how a TypedDict's key is used. They're matched by name, because typing_extensions has its own.
_KEY_QUALIFIERS: Final = ("Required", "NotRequired", "ReadOnly")


def builtin_equivalent(hint: Any) -> Any:
    """Return the hint that a `deque` or `Counter` is stored as. Return any other hint unchanged."""
    kind, arguments = get_origin(hint) or hint, get_args(hint) or (Any,)
    if kind is deque:
        return list.__class_getitem__(arguments)
    return dict.__class_getitem__((*arguments, int)) if kind is Counter else hint


def unaliased(hint: Any) -> Any:
    """Return the hint behind a `NewType` or a `type` statement."""
    if isinstance(hint, NewType):
        return unaliased(hint.__supertype__)
    return unaliased(hint.__value__) if type(hint).__name__ == "TypeAliasType" else hint


def _hints_of(owner: Any) -> dict[str, Any]:
    """Return the type hints of a class or function. Raises TypeError if one can't be resolved."""
    try:
        return get_type_hints(owner, include_extras=True)
    except NameError as error:
        raise TypeError(f"{owner.__qualname__}: {error}. Define it at the top level of the module") from None


hints_of: Final[Callable[[Any], dict[str, Any]]] = lru_cache(maxsize=1024)(_hints_of)


def field_hints_of(record: Any) -> dict[str, Any]:
    """Return the hints of a record's values. A generic record's type variables are replaced by its arguments."""
    cls = get_origin(record) or record
    variables = dict(zip(getattr(cls, "__parameters__", ()), get_args(record), strict=False))
    hints = {name: _substituted(_unqualified(hint), variables) for name, hint in hints_of(cls).items()}
    for base in vars(cls).get("__orig_bases__", ()):
        parent = get_origin(base) or base
        if isinstance(parent, type) and parent is not Generic and hints_of(parent):
            inherited = {name for name, hint in hints_of(parent).items() if hints_of(cls).get(name) == hint}
            resolved = field_hints_of(_substituted(base, variables))
            hints |= {name: resolved[name] for name in inherited}
    return hints


def _unqualified(hint: Any) -> Any:
    origin = get_origin(hint)
    if origin is Annotated:
        return Annotated[(_unqualified(hint.__origin__), *hint.__metadata__)]
    return _unqualified(get_args(hint)[0]) if getattr(origin, "_name", None) in _KEY_QUALIFIERS else hint


def _substituted(hint: Any, variables: dict[Any, Any]) -> Any:
    if isinstance(hint, TypeVar):
        return variables.get(hint, hint)
    parameters = getattr(hint, "__parameters__", ()) if get_origin(hint) and variables else ()
    return hint[tuple(variables.get(each, each) for each in parameters)] if parameters else hint
