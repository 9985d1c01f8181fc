"""Formats JSON values like Go's `fmt` package does, including `%v` for lists and objects."""

import re
from collections.abc import Sequence
from typing import Any, Final

from raftsim.http.go_values import quote

_PLAIN_FLOATS: Final = 1e21  # the smallest whole number that is printed with an exponent
_VERB: Final = re.compile(r"%(?P<flags>[-+# 0]*)(?P<width>\d{0,4})(?P<precision>\.\d{0,4})?(?P<verb>.|$)", re.DOTALL)


def text(value: Any) -> str:
    """Format `value` like `%v`, as in `[a b]`, `map[k:v]` (sorted by key), or `<nil>`."""
    if value is None:
        return "<nil>"
    if isinstance(value, bool):
        return str(value).lower()
    if isinstance(value, float):
        return str(int(value)) if value.is_integer() and abs(value) < _PLAIN_FLOATS else repr(value)
    if isinstance(value, list):
        return f"[{' '.join(map(text, value))}]"
    if isinstance(value, dict):
        return f"map[{' '.join(f'{key}:{text(value[key])}' for key in sorted(value))}]"
    return str(value)


def sprint(values: Sequence[Any]) -> str:
    """Join the values like Go's `print`, which adds a space between two values if neither is a string."""
    printed = ""
    for position, value in enumerate(values):
        needs_space = position and not isinstance(value, str) and not isinstance(values[position - 1], str)
        printed += (" " if needs_space else "") + text(value)
    return printed


def sprintf(template: str, values: Sequence[Any]) -> str:
    """Format the values like Go's `printf`, using the verbs %v %s %q %d %x %X %f %e %g %t and %%.

    Missing, extra, and mismatched values are flagged in the output, as they are in Go.
    """
    remaining = list(values)

    def fill(field: re.Match[str]) -> str:
        verb = field["verb"]
        if verb == "%":
            return "%"
        if not verb:
            return "%!(NOVERB)"
        if not remaining:
            return f"%!{verb}(MISSING)"
        return _padded(_verb(verb, remaining.pop(0), field), field)

    printed = _VERB.sub(fill, template)
    extra = ", ".join(f"{kind(value)}={text(value)}" for value in remaining)
    return f"{printed}%!(EXTRA {extra})" if remaining else printed


def _verb(verb: str, value: Any, field: re.Match[str]) -> str:
    printed = _format_value(verb, value, field["precision"])
    if printed is None:
        return f"%!{verb}({kind(value)}={text(value)})"
    return f"+{printed}" if "+" in field["flags"] and verb in "dfeg" and value >= 0 else printed


def _format_value(verb: str, value: Any, precision: str | None) -> str | None:
    """Format `value` with the verb, or return None if the verb doesn't accept that type."""
    if verb == "v":
        return text(value)
    if verb == "s" and isinstance(value, str | list | dict):
        return text(value)[: int(precision[1:] or 0) if precision else None]
    if verb == "q" and isinstance(value, str):
        return quote(value)
    if verb == "t" and isinstance(value, bool):
        return text(value)
    if verb in {"d", "x", "X"} and isinstance(value, int) and not isinstance(value, bool):
        return format(value, verb)
    if verb in {"x", "X"} and isinstance(value, str):
        return value.encode().hex() if verb == "x" else value.encode().hex().upper()
    if verb in {"f", "e", "g"} and isinstance(value, float):
        digits = int(precision[1:] or 0) if precision else 6
        return format(value, f".{digits}{verb}") if precision or verb != "g" else text(value)
    return None


def _padded(printed: str, field: re.Match[str]) -> str:
    width = int(field["width"] or 0)
    if "-" in field["flags"]:
        return printed.ljust(width)
    return printed.zfill(width) if "0" in field["flags"] and field["verb"] in "dxXfeg" else printed.rjust(width)


def kind(value: Any) -> str:
    """Return Go's name for the type of `value`."""
    names = {bool: "bool", int: "int", float: "float64", str: "string", type(None): "nil"}
    return names.get(type(value), "[]interface {}" if isinstance(value, list) else "map[string]interface {}")
