"""Corrupts valid payloads. Random bytes are almost never valid msgpack, so they don't reach a decoder's checks."""

from collections.abc import Iterator
from typing import Any

from raftsim.network.wire.packing import pack, unpack


def with_each_field_replaced(payload: bytes, value: Any) -> Iterator[bytes]:
    """Yield one copy of `payload` per field, at any depth, with that field replaced by `value`."""
    return map(pack, _replacements(unpack(payload), value))


def _replacements(record: Any, value: Any) -> Iterator[Any]:
    yield value
    if isinstance(record, tuple):
        for index, field in enumerate(record):
            for replacement in _replacements(field, value):
                yield (*record[:index], replacement, *record[index + 1 :])
