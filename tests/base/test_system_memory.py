"""Test the memory usage that `runtime.sys_bytes` reports."""

import mmap

from raftsim.base import system


def test_memory_usage_falls_when_memory_is_released() -> None:
    size = 64 << 20
    with mmap.mmap(-1, size) as memory:
        memory.write(bytes(size))
        while_mapped = system.resident_memory()
    assert while_mapped - system.resident_memory() > size // 2
