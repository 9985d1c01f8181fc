"""Estimates how much memory MessagePack data needs once it's decoded, without decoding it.

The estimate covers the objects, but not the contents of strings and bytes, which are proportional to the input. The
sizes are those of 64-bit CPython. They're constants so that every server accepts the same data.
"""

from __future__ import annotations

import re
from functools import cache
from typing import Final

MAX_DEPTH: Final = 1024  # the same as msgpack's limit

_ARRAY_ITEM: Final = 17  # msgpack grows a list, and then copies it to a tuple
_NUMBER: Final = 28
_STRING: Final = 64
_EXTENSION: Final = 128
_TUPLE: Final = 40
_DICT: Final = 192  # including the first _DICT_CAPACITY items
_DICT_CAPACITY: Final = 5
_DICT_ITEM: Final = 64
_NEW_KEY: Final = 48  # an entry in the table of interned strings
_WORST_FIELD: Final = _DICT_ITEM // 2 + _NEW_KEY + 2 * _STRING  # an item of a short map with scalar values
_REMEMBERED_KEYS: Final = 1024

# Kinds of values
_SHARED: Final = 0  # None, booleans, and small integers, which Python doesn't allocate
_SHORT_STRING: Final = 1
_SCALAR: Final = 2
_ARRAY: Final = 3
_MAP: Final = 4

_SHARED_RUN: Final = re.compile(rb"[\x00-\x7f\xc0-\xc3]*")

# For each first byte: the kind, the object's size, a fixed length, and the width of a length field that adds to it.
# A container's length is in items, and any other length is in bytes.
_FORMATS: Final = (
    *[(_SHARED, 0, 0, 0)] * 128,  # positive fixint
    *[(_MAP, _DICT, length, 0) for length in range(16)],
    *[(_ARRAY, _TUPLE, length, 0) for length in range(16)],
    *[(_SHORT_STRING, _STRING, length, 0) for length in range(32)],
    *[(_SHARED, 0, 0, 0)] * 4,  # nil, a reserved byte that msgpack rejects, false, and true
    *[(_SCALAR, _STRING, 0, width) for width in (1, 2, 4)],  # bin
    *[(_SCALAR, _EXTENSION, 1, width) for width in (1, 2, 4)],  # ext
    *[(_SCALAR, _NUMBER, length, 0) for length in (4, 8, 1, 2, 4, 8, 1, 2, 4, 8)],  # float, uint, and int
    *[(_SCALAR, _EXTENSION, 1 + length, 0) for length in (1, 2, 4, 8, 16)],  # fixext
    *[(_SCALAR, _STRING, 0, width) for width in (1, 2, 4)],  # str
    *[(_ARRAY, _TUPLE, 0, width) for width in (2, 4)],
    *[(_MAP, _DICT, 0, width) for width in (2, 4)],
    *[(_SCALAR, _NUMBER, 0, 0)] * 32,  # negative fixint
)


class TooManyObjects(ValueError):
    """Decoding the data would take too much memory."""


def starts_array(first_byte: int) -> bool:
    return _FORMATS[first_byte][0] == _ARRAY


def check_decoded_size(data: bytes, limit: int) -> None:
    """Raise TooManyObjects if the objects of the first value in `data` need more than `limit` bytes.

    Raises ValueError if a container is incomplete or nested too deeply.
    """
    end = len(data)
    offset = 0
    total = 0
    remaining = 1  # values left in the current container, including a map's keys
    in_map = False
    parents: list[tuple[int, bool]] = []
    keys: set[bytes] = set()  # msgpack interns string keys, so a repeated key is free
    while total <= limit:
        while not remaining:
            if not parents:
                return
            remaining, in_map = parents.pop()
        if offset + remaining > end:
            raise ValueError("incomplete input")
        kind, size, length, width = _FORMATS[data[offset]]
        offset += 1
        remaining -= 1
        if width:
            length += int.from_bytes(data[offset : offset + width])
            offset += width
        if kind == _SCALAR:
            offset += length
        elif kind == _SHORT_STRING:
            if in_map and remaining % 2:
                key = data[offset : offset + length]
                if key in keys:
                    size = 0
                else:
                    size += _NEW_KEY
                    if len(keys) < _REMEMBERED_KEYS:
                        keys.add(key)
            offset += length
        elif kind == _SHARED:
            # Millions of these fit within the limit, which is too many to visit one at a time.
            if remaining > 16 and (run := _SHARED_RUN.match(data, offset, offset + remaining)):
                remaining -= run.end() - offset
                offset = run.end()
        elif kind == _MAP and not width and (record_end := _skip_record(data, offset, length, limit)):
            size += length * _WORST_FIELD
            offset = record_end
        else:
            if len(parents) > MAX_DEPTH:
                raise ValueError(f"nested more than {MAX_DEPTH} levels deep")
            parents.append((remaining, in_map))
            in_map = kind == _MAP
            remaining = 2 * length if in_map else length
            size += _DICT_ITEM * max(0, length - _DICT_CAPACITY) if in_map else _ARRAY_ITEM * length
        total += size
    if offset + remaining > end:
        raise ValueError("incomplete input")
    raise TooManyObjects(f"too many values: decoding {end} bytes would take more than {limit >> 20} MiB of memory")


def _skip_record(data: bytes, offset: int, fields: int, limit: int) -> int:
    """Return the end of a short map of scalars, if even its worst case is within its share of `limit`, or else 0.

    Long responses consist mostly of such records, and a pattern skips one several times faster than a loop.
    """
    record = _record_pattern(fields).match(data, offset)
    if record is None:
        return 0
    end = record.end()
    worst_size = _ARRAY_ITEM + _DICT + fields * _WORST_FIELD
    return end if worst_size * len(data) <= limit * (end - offset) else 0


@cache
def _record_pattern(fields: int) -> re.Pattern[bytes]:
    fixstr = b"|".join(rb"\x%02x.{%d}" % (0xA0 + length, length) for length in range(32))
    str8 = b"|".join(rb"\x%02x.{%d}" % (length, length) for length in range(32, 129))
    number = rb"\xcf.{8}|\xce.{4}|\xcd..|\xcc.|\xcb.{8}|[\x00-\x7f\xc0\xc2\xc3]"
    return re.compile(rb"(?:(?:%b)(?:%b|%b|\xd9(?:%b))){%d}" % (fixstr, number, fixstr, str8, fields), re.DOTALL)
