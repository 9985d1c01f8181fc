"""`pack` reuses a Packer, and produces the same bytes as `msgpack.packb`."""

import tracemalloc

import msgpack
import pytest

from raftsim.machine.packing import pack


def test_failed_pack_does_not_corrupt_the_next_value() -> None:
    with pytest.raises(TypeError):
        pack(["written before the failure", object()])
    value = ("put", {"key": b"value"}, None, 1 << 40)
    assert pack(value) == pack(value) == msgpack.packb(value)


def test_large_value_does_not_leave_its_buffer_behind() -> None:
    value = bytes(8 << 20)
    tracemalloc.start()
    try:
        pack(value)
        kept_bytes, _ = tracemalloc.get_traced_memory()
    finally:
        tracemalloc.stop()
    assert kept_bytes < len(value)
