"""Counts the values in MessagePack data without decoding it."""

from typing import Final

# This many values take about 25 MiB at worst, and counting them takes a fraction of an election timeout.
MAX_VALUES: Final = 1 << 18

# For each first byte: the values per item (1 for an array, 2 for a map, and otherwise 0), a fixed length, and the width
# of a length field that adds to it. A container's length is in items, and any other length is in bytes.
FORMATS: Final = (
    *[(0, 0, 0)] * 128,  # positive fixint
    *[(2, length, 0) for length in range(16)],  # fixmap
    *[(1, length, 0) for length in range(16)],  # fixarray
    *[(0, length, 0) for length in range(32)],  # fixstr
    *[(0, 0, 0)] * 4,  # nil, a reserved byte that msgpack rejects, false, and true
    *[(0, 0, width) for width in (1, 2, 4)],  # bin
    *[(0, 1, width) for width in (1, 2, 4)],  # ext
    *[(0, length, 0) for length in (4, 8, 1, 2, 4, 8, 1, 2, 4, 8)],  # float, uint, and int
    *[(0, 1 + length, 0) for length in (1, 2, 4, 8, 16)],  # fixext
    *[(0, 0, width) for width in (1, 2, 4)],  # str
    *[(1, 0, width) for width in (2, 4)],  # array
    *[(2, 0, width) for width in (2, 4)],  # map
    *[(0, 0, 0)] * 32,  # negative fixint
)


class TooManyValues(ValueError):
    """The data declares more values than the limit."""


def check_value_count(data: bytes | bytearray, limit: int = MAX_VALUES) -> None:
    """Raise TooManyValues if `data` exceeds `limit`, or ValueError if a container is incomplete."""
    offset = 0
    total = 0
    unread = 1
    try:
        while unread:
            total += unread
            batch, unread = unread, 0
            if total > limit:
                raise TooManyValues(f"too many values: the limit is {limit}")
            for _ in range(batch):
                values_per_item, length, width = FORMATS[data[offset]]
                offset += 1
                if width:
                    length += int.from_bytes(data[offset : offset + width])
                    offset += width
                if values_per_item:
                    unread += values_per_item * length
                else:
                    offset += length
    except IndexError:
        raise ValueError("incomplete input") from None
