"""The MessagePack reader for snapshot data, which can come from any file that an operator restores.

msgpack limits the length of one array, but not the total for nested arrays, and it can turn each byte into a hundred
bytes of objects. So a record is only decoded once it's known to be complete and within limits. Validate each record
before you read the next one, or invalid records can add up to the same amount of memory.
"""

from collections.abc import Iterator
from contextlib import suppress
from io import BytesIO
from typing import Any, Final

import msgpack

from raftsim.machine.base import Slices
from raftsim.machine.decoder import SHORT_ARRAY
from raftsim.machine.value_count import FORMATS, MAX_VALUES, TooManyValues, check_value_count

MAX_RECORD_BYTES: Final = 4 << 20

_SCAN_BYTES: Final = 64 << 10
_SLICE_VALUES: Final = 8192
_ERRORS: Final = (ValueError, msgpack.UnpackException, RecursionError)  # The pure-Python msgpack is recursive.


class RecordReader:
    """Decodes a sequence of records, with arrays as tuples. The result doesn't depend on how the bytes are split.

    `kind` describes the state in errors. `max_bytes` and `max_values` apply to each record, and must allow for every
    record that any release can write. `max_lengths` are msgpack's options, such as `max_str_len`.
    """

    def __init__(
        self, kind: str, *, max_bytes: int = MAX_RECORD_BYTES, max_values: int = MAX_VALUES, **max_lengths: int
    ) -> None:
        self._kind = kind
        self._max_bytes = max_bytes
        self._max_values = max_values
        self._max_lengths = max_lengths
        # The scanner finds the end of a record without building any values.
        self._scanner = msgpack.Unpacker(read_size=_SCAN_BYTES, max_buffer_size=max_bytes + _SCAN_BYTES)
        self._buffer = bytearray()  # starts with the next record
        self._offset = 0  # the buffer's position in the whole sequence
        self._scanned = 0  # the number of bytes in the buffer that the scanner has received
        self._recount_at = max_values  # the size at which an incomplete record's values are counted next

    def read(self, data: bytes) -> Iterator[Any]:
        """Add `data`, and yield the records that it completes. Raises ValueError."""
        buffer = self._buffer
        buffer += data
        try:
            while size := self._next_size():
                record = buffer[:size]
                del buffer[:size]
                self._offset += size
                self._scanned -= size
                self._recount_at = self._max_values
                if size > self._max_values:  # Each value takes at least a byte.
                    check_value_count(record, self._max_values)
                yield msgpack.unpackb(record, use_list=False, **self._max_lengths)
        except _ERRORS as error:
            raise ValueError(f"invalid {self._kind} state: {str(error) or type(error).__name__}") from None

    def rest(self) -> bytes:
        """Return the bytes that follow the last record read."""
        return bytes(self._buffer)

    def finish(self) -> None:
        """Raise ValueError if the data ended inside a record."""
        if self._buffer:
            raise ValueError(f"invalid {self._kind} state: an object is truncated")

    def _next_size(self) -> int:
        """Return the size of the next record, or 0 if it's incomplete."""
        while True:
            try:
                self._scanner.skip()
            except msgpack.OutOfData:
                self._check_incomplete()
                data = self._buffer[self._scanned : self._scanned + _SCAN_BYTES]
                if not data:
                    return 0
                self._scanner.feed(data)
                self._scanned += len(data)
            else:
                size: int = self._scanner.tell() - self._offset
                self._check_size(size)
                return size

    def _check_incomplete(self) -> None:
        """Reject a record that already exceeds a limit, instead of buffering the rest of it."""
        self._check_size(self._scanned)
        if self._scanned > self._recount_at:
            self._recount_at = 2 * self._scanned
            try:
                check_value_count(self._buffer, self._max_values)
            except TooManyValues:
                raise
            except ValueError:
                pass  # The record is within the limit so far.

    def _check_size(self, size: int) -> None:
        if size > self._max_bytes:
            raise ValueError(f"a record is larger than {self._max_bytes} bytes")


def is_packed(data: bytes) -> Slices[bool]:
    """Return whether msgpack's default decoder accepts `data`, which may have any number of values."""
    if len(data) <= MAX_VALUES:
        with suppress(*_ERRORS):  # The data may still be valid, if its arrays are as long as they claim.
            msgpack.unpackb(data, max_array_len=SHORT_ARRAY)
            return True
    try:
        yield from _check_each_value(data)
    except _ERRORS:
        return False
    return True


def _check_each_value(data: bytes) -> Slices[None]:
    """Decode and discard the scalars in `data`, without building the containers."""
    scanner, unpacker = (msgpack.Unpacker(BytesIO(data)) for _ in range(2))
    scanner.skip()  # This also limits the depth.
    if scanner.tell() != len(data):
        raise ValueError("extra data")
    enclosing: list[tuple[int, bool]] = []
    unread, in_map = 1, False
    count = 0
    while (offset := unpacker.tell()) < len(data):
        while not unread:
            unread, in_map = enclosing.pop()
        is_key = in_map and unread % 2 == 0
        unread -= 1
        values_per_item, _, _ = FORMATS[data[offset]]
        scalar = None if values_per_item else unpacker.unpack()
        if is_key and type(scalar) not in (str, bytes):
            raise ValueError("invalid map key")
        if values_per_item:
            enclosing.append((unread, in_map))
            in_map = values_per_item > 1
            unread = values_per_item * (unpacker.read_map_header() if in_map else unpacker.read_array_header())
        count += 1
        if count % _SLICE_VALUES == 0:
            yield
