"""The range of each scalar type: the values that a server refuses, and the usual and extreme ones that it accepts."""

import sys
from collections.abc import Callable
from dataclasses import dataclass, replace
from datetime import UTC, date, datetime, time, timedelta, timezone
from decimal import Decimal
from typing import Any, Final
from uuid import UUID

from msgspec import inspect as types

from raftsim.replicated.bounds import Between

MAX_DECIMAL_EXPONENT: Final = 9_999  # A product of 100 such numbers still fits in the default context.

# From this size, allocating in proportion to a number fails immediately, instead of exhausting the test's memory.
_HUGE: Final = 1 << 63
_LONG: Final = 5_000
_START: Final = datetime(2024, 1, 1, tzinfo=UTC)
_FAR_EAST: Final = timezone(timedelta(hours=23, minutes=59))
_YEARS: Final = range(1900, 3001)


@dataclass(frozen=True, slots=True)
class Extreme:
    """A group of values that code often overlooks. `narrower` is a type hint that excludes them."""

    label: str
    values: tuple[Any, ...]
    includes: Callable[[Any], bool]
    narrower: str


@dataclass(frozen=True, slots=True)
class Scalar:
    """`usual` starts with the simplest value. `numbered` returns a different value for each number."""

    usual: tuple[Any, ...]
    extremes: tuple[Extreme, ...] = ()
    numbered: Callable[[int], Any] | None = None
    is_key: bool = False  # whether an argument usually names something in the state, instead of being an amount
    is_ordered: bool = False  # whether `Between` applies


def _decimals(*texts: str) -> tuple[Decimal, ...]:
    return tuple(map(Decimal, texts))


def _is_naive(value: datetime | time) -> bool:
    return value.tzinfo is None


def _is_long(value: str | bytes) -> bool:
    return len(value) >= _LONG


def _is_other_json(value: object) -> bool:
    return isinstance(value, float | bool | list | dict)


def _places(value: Decimal) -> int:
    """Count the digits after the point, without trailing zeros. Unlike `normalize`, this never rounds."""
    _, digits, exponent = value.as_tuple()
    significant = len(bytes(digits).rstrip(b"\0"))
    return max(0, -int(exponent) - (len(digits) - significant)) if significant else 0


_FLOAT_RANGE: Final = "Annotated[float, Between(0.001, 1e9)]"
_DECIMAL_RANGE: Final = "Annotated[Decimal, Between(0, 10**9, places=2)]"
_DURATION_RANGE: Final = "Annotated[timedelta, Between(timedelta(0), timedelta(days=365))]"
_BYTES: Final = Scalar(
    (b"a", b"b", b""),
    (
        Extreme("very long", (b"a" * _LONG,), _is_long, "Annotated[bytes, Meta(max_length=200)]"),
        Extreme("not ASCII", (b"\xff\0",), lambda value: not bytes(value).isascii(), "str"),
    ),
    lambda number: b"%d" % number,
    is_key=True,
)

SCALAR_TYPES: Final[dict[type[types.Type], Scalar]] = {
    types.NoneType: Scalar((None,)),
    types.BoolType: Scalar((False, True)),
    types.AnyType: Scalar(
        (1, "a", None),
        (Extreme("neither an integer nor a string", (0.5, True, [], {"a": [None]}), _is_other_json, "int | str"),),
        int,
    ),
    types.IntType: Scalar(
        (1, 2, 3, 0, 10, -1, 50, 1000),
        (
            Extreme(
                "a huge integer",
                (_HUGE, -_HUGE - 1, 10**400, -(10**400)),
                lambda value: abs(value) >= _HUGE,
                "Annotated[int, Between(0, 10_000)]",
            ),
        ),
        int,
        is_ordered=True,
    ),
    types.FloatType: Scalar(
        (1.0, 0.1, 0.0, 2.5, -1.0, 1000.0),
        (
            Extreme(
                "a huge float",
                (sys.float_info.max, -sys.float_info.max, float(_HUGE)),
                lambda value: abs(value) >= _HUGE,
                _FLOAT_RANGE,
            ),
            Extreme("a tiny float", (5e-324, -5e-324), lambda value: 0 < abs(value) < 1 / _HUGE, _FLOAT_RANGE),
        ),
        float,
        is_ordered=True,
    ),
    types.DecimalType: Scalar(
        _decimals("1", "0.10", "0", "2.50", "-1", "1000"),
        (
            Extreme(
                "a huge Decimal",
                _decimals("1e30", f"9e{MAX_DECIMAL_EXPONENT}", f"-9e{MAX_DECIMAL_EXPONENT}"),
                lambda value: value.copy_abs() >= _HUGE,
                _DECIMAL_RANGE,
            ),
            Extreme(
                "a Decimal with many places",
                _decimals("0.001", f"0.{'3' * 40}", f"1e-{MAX_DECIMAL_EXPONENT}"),
                lambda value: _places(value) > 2,
                _DECIMAL_RANGE,
            ),
        ),
        Decimal,
        is_ordered=True,
    ),
    types.StrType: Scalar(
        ("a", "b", "c", ""),
        (
            Extreme("very long", ("a" * _LONG,), _is_long, "Annotated[str, Meta(max_length=200)]"),
            Extreme(
                "not printable ASCII",
                ("ß İ😀", "\0\n"),
                lambda value: not (value.isascii() and value.isprintable()),
                r'Annotated[str, Meta(pattern=r"^[ -~]*\Z")]',
            ),
        ),
        str,
        is_key=True,
    ),
    types.BytesType: _BYTES,
    types.ByteArrayType: replace(_BYTES, numbered=None),
    types.MemoryViewType: replace(_BYTES, numbered=None),
    types.UUIDType: Scalar(
        tuple(UUID(int=number) for number in (1, 2, 3)), (), lambda number: UUID(int=number), is_key=True
    ),
    types.DateType: Scalar(
        (_START.date(), date(2024, 2, 29), date(2025, 12, 31)),
        (
            Extreme(
                "a distant date",
                (date.max, date.min),
                lambda value: value.year not in _YEARS,
                "Annotated[date, Between(date(2000, 1, 1), date(3000, 1, 1))]",
            ),
        ),
        lambda number: _START.date() + timedelta(days=number),
        is_ordered=True,
    ),
    types.DateTimeType: Scalar(
        tuple(_START + timedelta(seconds=seconds) for seconds in (0, 30, 3600, 731 * 86400 - 1)),
        (
            Extreme(
                "a naive datetime", (_START.replace(tzinfo=None),), _is_naive, "Annotated[datetime, Meta(tz=True)]"
            ),
            Extreme(
                "a distant datetime",
                (datetime.max.replace(tzinfo=UTC), datetime.min.replace(tzinfo=_FAR_EAST)),
                lambda value: value.year not in _YEARS,
                "Annotated[datetime, Between(datetime(2000, 1, 1, tzinfo=UTC), datetime(3000, 1, 1, tzinfo=UTC))]",
            ),
            Extreme("not in UTC", (_START.astimezone(_FAR_EAST),), lambda value: bool(value.utcoffset()), ""),
        ),
        lambda number: _START + timedelta(seconds=number),
        is_ordered=True,
    ),
    types.TimeType: Scalar(
        (time(tzinfo=UTC), time(12, 30, tzinfo=UTC)),
        (
            Extreme("a naive time", (time.min, time.max), _is_naive, "Annotated[time, Meta(tz=True)]"),
            Extreme("not in UTC", (time.max.replace(tzinfo=_FAR_EAST),), lambda value: bool(value.utcoffset()), ""),
        ),
        lambda number: (_START + timedelta(seconds=number)).timetz(),
        is_ordered=True,
    ),
    types.TimeDeltaType: Scalar(
        (timedelta(seconds=1), timedelta(0), timedelta(days=1)),
        (
            Extreme(
                "a long duration",
                (timedelta.max, timedelta.min),
                lambda value: abs(value.days) > 365 * len(_YEARS),
                _DURATION_RANGE,
            ),
            Extreme("a negative duration", (-timedelta.resolution,), lambda value: value.days < 0, _DURATION_RANGE),
        ),
        lambda number: timedelta(seconds=number),
        is_ordered=True,
    ),
}


def check_decimal(value: Decimal) -> None:
    """Raise ValueError for a number that would make a correct command's comparisons or arithmetic raise."""
    if not value.is_finite():
        raise ValueError(f"can't be {value}")
    if abs(value.adjusted()) > MAX_DECIMAL_EXPONENT:
        raise ValueError(f"has the exponent {value.adjusted()}, but the limit is ±{MAX_DECIMAL_EXPONENT}")


def check_range(between: Between, value: Any) -> None:
    """Raise ValueError unless the value is within the range."""
    if isinstance(value, datetime | time) and _is_naive(value) != _is_naive(between.low):
        raise ValueError("must have a time zone" if _is_naive(value) else "must not have a time zone")
    if not between.low <= value <= between.high:
        raise ValueError(f"must be between {between.low} and {between.high}")
    if between.places is not None and _places(value) > between.places:
        raise ValueError(f"must have at most {between.places} decimal places")
