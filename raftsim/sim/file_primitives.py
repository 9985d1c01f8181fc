"""The fault primitives that act on simulated files, which the disks of both tiers share."""

import errno
from abc import ABC, abstractmethod
from errno import errorcode
from typing import Final

from raftsim.faults.fault import EffectCount
from raftsim.server.faults.file_faults import MUTATING
from raftsim.sim.simulated_files import SimFiles

SECTOR: Final = 512  # bytes


class FilePrimitives(ABC):
    """A subclass adds the faults that depend on its timing and its directory layout."""

    def fail(self, operation: str, number: int = errno.EIO) -> EffectCount:
        """Make an operation fail with the `errno` value `number` from now on.

        `operation` is `create`, `open` (for writing), `write`, `sync`, `rename`, or `remove`.
        """
        if operation not in MUTATING:
            raise ValueError(f"can't inject a failure into disk operation {operation!r}")
        self._device.failing[operation] = number
        self._record("fail", operation, errorcode[number])
        return self._count_from_now("fail")

    def read_only(self) -> EffectCount:
        """Reject all modifications, like a file system that was remounted read-only after an error."""
        self._device.failing |= dict.fromkeys(MUTATING, errno.EROFS)
        self._record("read-only")
        return self._count_from_now("read_only")

    def fill(self, room: int = 0) -> EffectCount:
        """Leave only `room` bytes free. The first write that doesn't fit fills that space and fails with ENOSPC."""
        self._device.fill(room)
        self._record("full", str(room))
        return self._count_from_now("fill")

    def cut_power(self, after: int) -> EffectCount:
        """Cut the power in the middle of an operation, once `after` more bytes and operations have been processed."""
        self._device.power = after
        self._record("power cut", str(after))
        return self._count_from_now("cut_power")

    def lie(self) -> EffectCount:
        """Make syncs report success without doing anything, so that power loss destroys supposedly durable data."""
        self._device.lying = True
        self._record("lying syncs")
        return self._count_from_now("lie")

    def misdirect(self, by_bytes: int = SECTOR) -> EffectCount:
        """Make the next write land `by_bytes` past its intended offset and still report success."""
        self._device.misdirect_bytes = by_bytes
        self._record("misdirected write", str(by_bytes))
        return self._count_from_now("misdirect")

    def rot(self, path: str, offset: int) -> None:
        """Flip a bit in the durable byte at `offset` in `path`, for example `n1/raft/wal/0000000001.wal`."""
        self._device.rot(path, offset)
        self._record("rot", path, str(offset))

    @abstractmethod
    def effect_count(self, fault: str) -> int:
        """Return how many times a fault has taken effect on this disk. `fault` is the name of the fault's method."""

    @property
    @abstractmethod
    def _device(self) -> SimFiles:
        """The disk's files."""

    @abstractmethod
    def _record(self, *fault: str) -> None:
        """Record a `fault` event for this disk."""

    def _count_from_now(self, fault: str) -> EffectCount:
        before = self.effect_count(fault)
        return lambda: self.effect_count(fault) - before
