"""The functions of a template."""

from __future__ import annotations

import json
import operator
import re
from collections.abc import Callable, Mapping, Sequence
from typing import Any, Final

from raftsim.http.go_values import quote


class Misuse(Exception):
    """The function does not accept these arguments."""


def _same_kind(left: Any, right: Any) -> bool:
    if isinstance(left, bool) or isinstance(right, bool):
        return isinstance(left, bool) and isinstance(right, bool)
    numbers = isinstance(left, int | float) and isinstance(right, int | float)
    return numbers or (isinstance(left, str) and isinstance(right, str))


def _eq(first: Any, *others: Any) -> bool:
    if not others:
        raise Misuse("missing argument for comparison")
    for other in others:
        if first is not None and other is not None and not _same_kind(first, other):
            raise Misuse("incompatible types for comparison")
    return any(first == other for other in others)


def _ordered(compare: Callable[[Any, Any], bool]) -> Callable[[Any, Any], bool]:
    def compared(left: Any, right: Any) -> bool:
        if isinstance(left, bool) or not _same_kind(left, right):
            raise Misuse("incompatible types for comparison")
        return compare(left, right)

    return compared


def _len(value: Any) -> int:
    if not isinstance(value, str | list | dict):
        raise Misuse(f"len of {kind(value)}")
    return len(value.encode()) if isinstance(value, str) else len(value)


def _index(value: Any, *keys: Any) -> Any:
    for key in keys:
        if isinstance(value, dict) and isinstance(key, str):
            value = value.get(key)
        elif isinstance(value, list) and isinstance(key, int) and not isinstance(key, bool):
            if not 0 <= key < len(value):
                raise Misuse(f"index out of range: {key}")
            value = value[key]
        else:
            raise Misuse(f"can't index {kind(value)} with {text(key)}")
    return value


def _slice(value: Any, *bounds: Any) -> Any:
    if not isinstance(value, str | list) or len(bounds) > 2:
        raise Misuse(f"can't slice {kind(value)}")
    low = bounds[0] if bounds else 0
    high = bounds[1] if len(bounds) > 1 else len(value)
    if not all(isinstance(bound, int) for bound in bounds) or not 0 <= low <= high <= len(value):
        raise Misuse(f"index out of range: {' '.join(map(text, bounds))}")
    return value[low:high]


def _printf(form: Any, *values: Any) -> str:
    if not isinstance(form, str):
        raise Misuse(f"printf wants a string first, not {text(form)}")
    return sprintf(form, values)


def _last(first: Any, *others: Any) -> Any:
    """The value of `and`, `or` if no argument before the last decides it. The template stops at one that does."""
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


# Prints JSON values as Go's `fmt` does: its verbs, and `%v` for lists and objects.

_PLAIN_FLOATS: Final = 1e21  # from here on a whole number has an exponent
_VERB: Final = re.compile(r"%(?P<flags>[-+# 0]*)(?P<width>\d{0,4})(?P<precision>\.\d{0,4})?(?P<verb>.|$)", re.DOTALL)


def text(value: Any) -> str:
    """`value` as `%v` prints it: `[a b]`, `map[k:v]` sorted by key, `<nil>`."""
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
    """The values as `print` joins them, with a space between two values that are no strings."""
    printed = ""
    for at, value in enumerate(values):
        apart = at and not isinstance(value, str) and not isinstance(values[at - 1], str)
        printed += (" " if apart else "") + text(value)
    return printed


def sprintf(form: str, values: Sequence[Any]) -> str:
    """`form` with its verbs %v %s %q %d %x %X %f %e %g %t %% filled in. Values that do not fit are marked as by Go."""
    left = list(values)

    def fill(field: re.Match[str]) -> str:
        verb = field["verb"]
        if verb == "%":
            return "%"
        if not verb:
            return "%!(NOVERB)"
        if not left:
            return f"%!{verb}(MISSING)"
        return _padded(_verb(verb, left.pop(0), field), field)

    printed = _VERB.sub(fill, form)
    extra = ", ".join(f"{kind(value)}={text(value)}" for value in left)
    return f"{printed}%!(EXTRA {extra})" if left else printed


def _verb(verb: str, value: Any, field: re.Match[str]) -> str:
    printed = _printed(verb, value, field["precision"])
    if printed is None:
        return f"%!{verb}({kind(value)}={text(value)})"
    return f"+{printed}" if "+" in field["flags"] and verb in "dfeg" and value >= 0 else printed


def _printed(verb: str, value: Any, precision: str | None) -> str | None:
    """`value` as the verb prints it; None if the verb does not take such a value."""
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
        return format(value, f"{precision or '.6'}{verb}") if precision or verb != "g" else text(value)
    return None


def _padded(printed: str, field: re.Match[str]) -> str:
    width = int(field["width"] or 0)
    if "-" in field["flags"]:
        return printed.ljust(width)
    return printed.zfill(width) if "0" in field["flags"] and field["verb"] in "dxXfeg" else printed.rjust(width)


def kind(value: Any) -> str:
    """Go's name for the type of `value`."""
    names = {bool: "bool", int: "int", float: "float64", str: "string", type(None): "nil"}
    return names.get(type(value), "[]interface {}" if isinstance(value, list) else "map[string]interface {}")


# Tells the structs of Nomad's Go client from its maps in decoded JSON, which has objects for both.
#
# A template may name only the fields that a struct has. A map may lack any key.

_MAPS: Final = ("Items", "Labels", "Tags", "config", "stats")  # fields whose objects are maps, with all below them
_OMITTED: Final = (  # fields that a server leaves out when they are empty
    "ExpirationTTL",
    "ExpirationTime",
    "JobACL",
    "Lock",
    "ReadReplicas",
    "RedundancyZones",
    "Upgrade",
)


class Struct(dict[str, Any]):
    """An object with fixed fields."""

    def field(self, name: str) -> Any:
        """The value of a field. Go's name for the JSON key `member` is `Member`. Raises KeyError."""
        key = name if name in self else name[:1].lower() + name[1:]
        return self.get(key) if name in _OMITTED else self[key]


def with_structs(document: Any) -> Any:
    """`document` with a Struct for each object that is no map."""
    if isinstance(document, list):
        return [with_structs(entry) for entry in document]
    if not isinstance(document, dict):
        return document
    return Struct({key: value if key in _MAPS else with_structs(value) for key, value in document.items()})
