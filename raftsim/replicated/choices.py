"""Selects the values of a scalar type that a server accepts for one parameter, given its constraints."""

from collections.abc import Iterable
from contextlib import suppress
from dataclasses import replace
from datetime import datetime, time
from decimal import Decimal
from enum import Flag
from functools import lru_cache, reduce
from math import inf, nextafter
from operator import or_
from typing import Any, Final

import msgspec
from msgspec import inspect as types

from raftsim.replicated.scalars import SCALAR_TYPES, Scalar
from raftsim.replicated.shapes import Shape

_LONGEST: Final = 1 << 16  # A string is only generated at its `max_length` if that's cheap.


class Choices:
    """The usual and the extreme values of a scalar shape. Every one of them passes the server's checks."""

    def __init__(self, shape: Shape) -> None:
        self._shape = shape
        self.scalar = _scalar_of(shape.info)
        self.usual = self._accepted(map(self._in_zone, [*self.scalar.usual, *_boundaries(shape.info)]))
        if len(self.usual) < len(self.scalar.usual) // 2:
            self.usual += self._accepted(self._moved_into_range())
        groups = [[*group.values, *map(self._in_zone, group.values)] for group in self.scalar.extremes]
        self.extremes = list(filter(None, map(self._accepted, [*groups, _ends(shape)])))
        self.usual = self.usual or [value for group in self.extremes for value in group]

    def accepts(self, value: object) -> bool:
        try:
            decoded = msgspec.json.decode(msgspec.json.encode(value), type=self._shape.hint)
            self._shape.check([decoded], "")
        except msgspec.MsgspecError, ValueError:
            return False
        return True

    def numbered(self, count: int) -> list[Any]:
        """Return up to `count` different values."""
        numbered = self.scalar.numbered
        return self._accepted([*self.usual, *map(self._in_zone, map(numbered, range(count)) if numbered else ())])

    def _accepted(self, values: Iterable[Any]) -> list[Any]:
        return list({repr(value): value for value in values if self.accepts(value)}.values())

    def _in_zone(self, value: Any) -> Any:
        """Drop a time zone if the parameter forbids one."""
        between = self._shape.between
        has_naive_range = between is not None and getattr(between.low, "tzinfo", ...) is None
        is_naive = has_naive_range or getattr(self._shape.info, "tz", None) is False
        return value.replace(tzinfo=None) if is_naive and isinstance(value, datetime | time) else value

    def _moved_into_range(self) -> list[Any]:
        """Return values that are as far above the range's low end as the usual values are above their first."""
        moved = []
        if self._shape.between is not None:
            low, first = _ends(self._shape)[0], self.scalar.usual[0]
            for value in self.scalar.usual:
                with suppress(TypeError, OverflowError):  # A time of day has no arithmetic.
                    moved.append(low + (value - first))
        return moved


choices_of: Final = lru_cache(maxsize=4096)(Choices)


def _scalar_of(info: types.Type) -> Scalar:
    if isinstance(info, types.LiteralType):
        return Scalar(info.values)
    if isinstance(info, types.EnumType):
        members = list(info.cls)
        if issubclass(info.cls, Flag):
            members += [info.cls(0), reduce(or_, members)]
        return Scalar(tuple(members))
    scalar = SCALAR_TYPES[type(info)]
    if padding := getattr(info, "min_length", None):
        letters = ("a", "b", "c") if isinstance(info, types.StrType) else (b"a", b"b", b"c")
        return replace(scalar, usual=(*scalar.usual, *(letter * padding for letter in letters)))
    return scalar


def _boundaries(info: types.Type) -> list[Any]:
    if not isinstance(info, types.IntType | types.FloatType):
        return []
    bounds = (info.ge, 0), (info.gt, 1), (info.le, 0), (info.lt, -1), (info.multiple_of, 0)
    values = [bound + step for bound, step in bounds if bound is not None]
    if info.multiple_of is not None:
        values += [(value // info.multiple_of + up) * info.multiple_of for value in values for up in (0, 1)]
    if isinstance(info, types.FloatType) and info.gt is not None and info.lt is not None:
        values.append((info.gt + info.lt) / 2)
    return values


def _ends(shape: Shape) -> list[Any]:
    """Return the values at the edges of a shape's constraints."""
    info, between = shape.info, shape.between
    ends: list[Any] = []
    if between is not None:
        ends += [between.low, between.high]
        if shape.cls in (int, float, Decimal):
            ends = [Decimal(str(end)) if shape.cls is Decimal else shape.cls(end) for end in ends]
        if between.places is not None:
            ends.append(Decimal(1).scaleb(-between.places))
    if isinstance(info, types.FloatType):
        ends += [nextafter(bound, side) for bound, side in ((info.gt, inf), (info.lt, -inf)) if bound is not None]
    if (length := getattr(info, "max_length", None)) is not None and length <= _LONGEST:
        ends.append(("a" if shape.cls is str else b"a") * length)
    return ends
