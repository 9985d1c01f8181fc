"""Format and parse quoted strings, durations, integers, and booleans like Go, including its error messages."""

import re
from typing import Final

MAX_UINT64: Final = (1 << 64) - 1
MAX_INT64: Final = (1 << 63) - 1
MAX_DURATION_CHARS: Final = 100
_EXCERPT_CHARS: Final = 1024
_FRACTION_DIGITS: Final = 13  # enough to express fractional hours with nanosecond precision
DURATION_PATTERN: Final = r"(?:(?:[0-9]+(?:\.[0-9]*)?|\.[0-9]+)(?:ns|us|µs|μs|ms|s|m|h))+"  # without a sign
_DURATION: Final = re.compile(f"[-+]?{DURATION_PATTERN}")
_DURATION_PART: Final = re.compile(r"([0-9]*)(?:\.([0-9]*))?(ns|us|µs|μs|ms|s|m|h)")
_UNIT_NS: Final = {
    "ns": 1,
    "us": 1_000,
    "µs": 1_000,  # U+00B5, the micro sign
    "μs": 1_000,  # U+03BC, the Greek letter mu
    "ms": 1_000_000,
    "s": 1_000_000_000,
    "m": 60_000_000_000,
    "h": 3_600_000_000_000,
}

_SHORT_ESCAPES: Final = {
    '"': '\\"',
    "\\": "\\\\",
    "\a": "\\a",
    "\b": "\\b",
    "\f": "\\f",
    "\n": "\\n",
    "\r": "\\r",
    "\t": "\\t",
    "\v": "\\v",
}


def quote(text: str) -> str:
    """Wrap `text` in double quotes and escape unprintable characters."""
    if text.isprintable():
        escaped = text.replace("\\", "\\\\").replace('"', '\\"')
    else:
        escaped = text.translate({ord(char): _escape(char) for char in set(text)})
    return f'"{escaped}"'


def quote_excerpt(text: str) -> str:
    """Quote a value from a request body for an error message. Quoting all of a long value would block the server."""
    return quote(text) if len(text) <= _EXCERPT_CHARS else f"{quote(text[:_EXCERPT_CHARS])}..."


def duration(ns: int) -> str:
    """Format a duration like Go, for example `0s`, `1.5ms`, `200ms`, `10s`, `1m30s`, or `36h0m0s`."""
    if ns < 0:
        return "-" + duration(-ns)
    for unit, size in (("ns", 1), ("µs", 10**3), ("ms", 10**6)):
        if 0 < ns < size * 1000:
            return _decimal(ns, size) + unit
    minutes, rest = divmod(ns, 60 * 10**9)
    seconds = _decimal(rest, 10**9) + "s"
    if minutes == 0:
        return seconds
    hours, minutes = divmod(minutes, 60)
    return f"{hours}h{minutes}m{seconds}" if hours else f"{minutes}m{seconds}"


def parse_bool(text: str) -> bool | None:
    if text in ("1", "t", "T", "TRUE", "true", "True"):
        return True
    return False if text in ("0", "f", "F", "FALSE", "false", "False") else None


def parse_uint(text: str, maximum: int = MAX_UINT64) -> int | str:
    """Parse an unsigned integer. Returns Go's error message instead if `text` is invalid."""
    if not re.fullmatch("[0-9]+", text):
        return "invalid syntax"
    significant = text.lstrip("0")
    if len(significant) > len(str(maximum)) or int(significant or "0") > maximum:
        return "value out of range"
    return int(significant or "0")


def parse_int(text: str, bits: int) -> int | str:
    """Parse a signed integer that fits in `bits` bits. Returns Go's error message instead if `text` is invalid."""
    negative = text.startswith("-")
    limit = 1 << (bits - 1)
    value = parse_uint(_without_sign(text), limit if negative else limit - 1)
    return -value if negative and isinstance(value, int) else value


def parse_duration(text: str) -> int | None:
    """Parse a duration such as `10s`, `1.5h`, or `1m30s` into nanoseconds, or return None if it's invalid.

    Every value except `0` needs a unit.
    """
    if re.fullmatch(r"[-+]?0", text):
        return 0
    if len(text) > MAX_DURATION_CHARS or not _DURATION.fullmatch(text):
        return None
    total = 0
    for whole, fraction, unit in _DURATION_PART.findall(text):
        fraction_digits = fraction[:_FRACTION_DIGITS].ljust(_FRACTION_DIGITS, "0")
        total += int(whole or "0") * _UNIT_NS[unit]
        total += int(fraction_digits) * _UNIT_NS[unit] // 10**_FRACTION_DIGITS
    if total > MAX_INT64:
        return None
    return -total if text.startswith("-") else total


def duration_error(text: str) -> str:
    """Return Go's error message for an invalid duration."""
    rest = _without_sign(text) if len(text) <= MAX_DURATION_CHARS else ""
    while part := re.match(r"(?:[0-9]+\.?[0-9]*|\.[0-9]+)([^.0-9]*)", rest):
        if not part[1]:
            return f"time: missing unit in duration {quote(text)}"
        if part[1] not in _UNIT_NS:
            return f"time: unknown unit {quote(part[1])} in duration {quote(text)}"
        rest = rest[part.end() :]
    return f"time: invalid duration {quote_excerpt(text)}"


def _without_sign(text: str) -> str:
    return text[1:] if text.startswith(("+", "-")) else text


def _decimal(value: int, unit: int) -> str:
    whole, fraction = divmod(value, unit)
    digits = f"{fraction:0{len(str(unit)) - 1}d}".rstrip("0") if fraction else ""
    return f"{whole}.{digits}" if digits else str(whole)


def _escape(char: str) -> str:
    if char in _SHORT_ESCAPES:
        return _SHORT_ESCAPES[char]
    if char.isprintable():
        return char
    code = ord(char)
    if code < 0x80:
        return f"\\x{code:02x}"
    return f"\\u{code:04x}" if code < 0x10000 else f"\\U{code:08x}"
