"""Finds the values at which a method's comparisons with an argument change their result.

A method may require `amount == price * quantity` or `now >= expiry + GRACE`, and no field has that value. So the method
runs on a copy of the state, with a subclass of the argument's type that records what it's compared with.
"""

import operator
from collections.abc import Callable
from contextlib import suppress
from datetime import date, datetime, timedelta
from decimal import Decimal
from functools import cache
from typing import Any, Final

from raftsim.machine.user_errors import USER_ERRORS

_CONSTRUCTORS: Final[dict[type, Callable[[Any, Any], Any]]] = {
    **{kind: lambda probe, value: probe(value) for kind in (int, float, Decimal, str)},
    date: lambda probe, value: probe(value.year, value.month, value.day),
    datetime: lambda probe, value: probe.combine(value.date(), value.timetz()),
    timedelta: lambda probe, value: probe(value.days, value.seconds, value.microseconds),
}
# Each operation, and its inverse for a result and the other operand
_ARITHMETIC: Final[dict[str, tuple[Callable[[Any, Any], Any], Callable[[Any, Any], Any]]]] = {
    "add": (operator.add, operator.sub),
    "radd": (lambda own, other: other + own, operator.sub),
    "sub": (operator.sub, operator.add),
    "rsub": (lambda own, other: other - own, lambda result, other: other - result),
    "mul": (operator.mul, operator.truediv),
    "rmul": (lambda own, other: other * own, operator.truediv),
}
_MAX_COMPARISONS: Final = 100
_PLACES: Final = 4  # A method that rounds amounts may lose the digits of a longer fraction.


def boundaries(value: Any, run: Callable[[Any], object]) -> list[Any]:
    """Call `run` with a stand-in for `value`, and return the distinct boundaries, starting with the last one."""
    if type(value) not in _CONSTRUCTORS:
        return []
    found: list[Any] = []

    def record(boundary: Any) -> None:
        if len(found) < _MAX_COMPARISONS:
            found.append(_converted(boundary, type(value)))

    with suppress(*USER_ERRORS):
        run(_probe(value, record))
    return list(dict.fromkeys(reversed(found)))


def _converted(value: Any, kind: type) -> Any:
    """Raises TypeError unless the value has that type, or both are numeric."""
    if kind in (int, float, Decimal) and type(value) in (int, float, Decimal):
        number = kind(value)
        is_long = kind is Decimal and number != round(number, _PLACES)
        return round(number, 2) if is_long else number
    if type(value) is not kind:
        raise TypeError(kind)
    return value


def _probe(value: Any, record: Callable[[Any], None]) -> Any:
    kind: type = type(value)
    if kind not in _CONSTRUCTORS:
        return value
    probe = _CONSTRUCTORS[kind](_probe_class(kind), value)
    probe.probed = value, record
    return probe


def _plain(value: Any) -> Any:
    return value.probed[0] if hasattr(value, "probed") else value


@cache
def _probe_class(kind: type) -> type:
    methods: dict[str, Any] = {f"__{name}__": _comparison(kind, name) for name in ("eq", "ne", "lt", "le", "gt", "ge")}
    if kind is not str:
        methods |= {f"__{name}__": _arithmetic(*functions) for name, functions in _ARITHMETIC.items()}
    return type(kind.__name__, (kind,), {**methods, "__hash__": kind.__hash__})


def _comparison(kind: type, name: str) -> Callable[[Any, Any], Any]:
    def compare(self: Any, other: Any) -> Any:
        if not hasattr(self, "probed"):  # Methods such as `replace` return a new instance of the subclass.
            return getattr(kind, f"__{name}__")(self, other)
        value, record = self.probed
        with suppress(ArithmeticError, TypeError, ValueError):
            record(_plain(other))
        return getattr(operator, name)(value, _plain(other))

    return compare


def _arithmetic(operation: Callable[[Any, Any], Any], inverse: Callable[[Any, Any], Any]) -> Callable[[Any, Any], Any]:
    def calculate(self: Any, other: Any) -> Any:
        if not hasattr(self, "probed"):
            return NotImplemented
        (value, record), operand = self.probed, _plain(other)
        return _probe(operation(value, operand), lambda boundary: record(inverse(boundary, operand)))

    return calculate
