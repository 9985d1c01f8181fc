"""The built-in functions of Go's text/template, such as `eq`, `index`, and `printf`."""

import json
import operator
from collections.abc import Callable, Mapping
from typing import Any, Final

from raftsim.base.signatures import signature_of
from raftsim.cli.printing.go_fmt import kind, sprint, sprintf, text


class BadArguments(Exception):
    """Raised when a template function gets invalid arguments."""


def _same_kind(left: Any, right: Any) -> bool:
    if isinstance(left, bool) or isinstance(right, bool):
        return isinstance(left, bool) and isinstance(right, bool)
    numbers = isinstance(left, int | float) and isinstance(right, int | float)
    return numbers or (isinstance(left, str) and isinstance(right, str))


def _eq(first: Any, *others: Any) -> bool:
    if not others:
        raise BadArguments("missing argument for comparison")
    for other in others:
        if first is not None and other is not None and not _same_kind(first, other):
            raise BadArguments("incompatible types for comparison")
    return any(first == other for other in others)


def _ordered(compare: Callable[[Any, Any], bool]) -> Callable[[Any, Any], bool]:
    def checked_compare(left: Any, right: Any) -> bool:
        if isinstance(left, bool) or not _same_kind(left, right):
            raise BadArguments("incompatible types for comparison")
        return compare(left, right)

    return checked_compare


def _len(value: Any) -> int:
    if not isinstance(value, str | list | dict):
        raise BadArguments(f"len of {kind(value)}")
    return len(value.encode()) if isinstance(value, str) else len(value)


def _index(value: Any, *keys: Any) -> Any:
    for key in keys:
        if isinstance(value, dict) and isinstance(key, str):
            value = value.get(key)
        elif isinstance(value, list) and isinstance(key, int) and not isinstance(key, bool):
            if not 0 <= key < len(value):
                raise BadArguments(f"index out of range: {key}")
            value = value[key]
        else:
            raise BadArguments(f"can't index {kind(value)} with {text(key)}")
    return value


def _slice(value: Any, *bounds: Any) -> Any:
    if not isinstance(value, str | list) or len(bounds) > 2:
        raise BadArguments(f"can't slice {kind(value)}")
    low = bounds[0] if bounds else 0
    high = bounds[1] if len(bounds) > 1 else len(value)
    if not all(isinstance(bound, int) for bound in bounds) or not 0 <= low <= high <= len(value):
        raise BadArguments(f"index out of range: {' '.join(map(text, bounds))}")
    return value[low:high]


def _printf(template: Any, *values: Any) -> str:
    if not isinstance(template, str):
        raise BadArguments(f"the first argument must be a format string, got {text(template)}")
    return sprintf(template, values)


def _last(first: Any, *others: Any) -> Any:
    """Return the last argument, which is the result of `and` or `or` unless an earlier one short-circuits it.

    The template evaluator handles the short-circuiting.
    """
    return others[-1] if others else first


FUNCTIONS: Final[Mapping[str, Callable[..., Any]]] = {
    "and": _last,
    "or": _last,
    "not": lambda value: not value,
    "eq": _eq,
    "ne": lambda left, right: not _eq(left, right),
    "lt": _ordered(operator.lt),
    "le": _ordered(operator.le),
    "gt": _ordered(operator.gt),
    "ge": _ordered(operator.ge),
    "len": _len,
    "index": _index,
    "slice": _slice,
    "print": lambda *values: sprint(values),
    "printf": _printf,
    "println": lambda *values: " ".join(map(text, values)) + "\n",
    "json": lambda value: json.dumps(value, ensure_ascii=False, separators=(",", ":")),
}


def accepts(name: str, count: int) -> bool:
    """Return whether a function can be called with this many arguments."""
    try:
        signature_of(FUNCTIONS[name]).bind(*range(count))
    except TypeError:
        return False
    return True
