"""Injects faults into the disk of a simulated server. Each one is recorded as a `fault` event.

Stalls and slowness work with every disk; the other faults need one that keeps bytes. Faults last until `mend`, also
beyond a restart.
"""

from __future__ import annotations

import errno
from collections.abc import Callable
from errno import errorcode
from functools import partial
from math import inf
from typing import Final

from raftsim.server.faults.file_faults import MUTATING
from raftsim.server.storage.data_dir import WAL
from raftsim.server.storage.segment import number_of
from raftsim.sim.byte_store import ByteStore
from raftsim.sim.disk import SimDisk
from raftsim.sim.simulated_files import SimDirectory, SimFiles

SECTOR: Final = 512  # bytes


class DiskFaults:
    """The disk of the server `name`. Methods raise ValueError for a fault that this form of disk does not have."""

    def __init__(self, name: str, disk: SimDisk, tell: Callable[..., None]) -> None:
        self._name = name
        self._disk = disk
        self._tell = partial(tell, "disk", name)

    def stall(self, for_s: float = inf) -> None:
        """Let no operation of the disk end, for `for_s` seconds or until `mend`."""
        self._tell("stall", str(for_s))
        self._disk.stall(for_s)

    def slow(self, factor: float) -> None:
        """Operations that begin from now on take `factor` times as long."""
        if factor <= 0:
            raise ValueError(f"a factor must be positive, got {factor}")
        self._tell("slow", str(factor).removesuffix(".0"))
        self._disk.slowness = factor

    def fail(self, operation: str, number: int = errno.EIO) -> None:
        """`create`, `open` (to write), `write`, `sync`, `rename` or `remove` fails with this error from now on."""
        if operation not in MUTATING:
            raise ValueError(f"not an operation of a disk: {operation}")
        self._files.failing[operation] = number
        self._tell("fail", operation, errorcode[number])

    def read_only(self) -> None:
        """Refuse every change, as a file system that was mounted again after an error does."""
        self._files.failing |= dict.fromkeys(MUTATING, errno.EROFS)
        self._tell("read-only")

    def fill(self, room: int = 0) -> None:
        """Leave room for `room` bytes more. The first write that needs more writes these, then fails with ENOSPC."""
        self._files.fill(room)
        self._tell("full", str(room))

    def cut_power(self, after: int) -> None:
        """The machine goes down in the middle of an operation: after so many more bytes and operations."""
        self._files.power = after
        self._tell("power cut", str(after))

    def lie(self) -> None:
        """Syncs report success and do nothing: a power cut loses data that they reported as durable."""
        self._files.lying = True
        self._tell("lying syncs")

    def misdirect(self, by_bytes: int = SECTOR) -> None:
        """The next write lands so many bytes behind its place, and reports success."""
        self._files.astray_bytes = by_bytes
        self._tell("misdirected write", str(by_bytes))

    def rot(self, path: str, offset: int) -> None:
        """A bit of a durable byte changes, at `offset` in `path`, such as `n1/raft/wal/0000000001.wal`."""
        self._files.rot(path, offset)
        self._tell("rot", path, str(offset))

    def rot_log(self, offset: int) -> None:
        """As `rot`, in the oldest file of the log."""
        self.rot(f"{self._log.path}/{next(iter(self._log.names()), '')}", offset)

    def rottable(self) -> int:
        """The length of the oldest file of the log if another file follows it, else 0. Also 0 with a disk of records.

        Damage there cannot be taken for a torn write, which is possible only at the end of the log.
        """
        if not isinstance(self._disk.store, ByteStore):
            return 0
        segments = [name for name in self._log.names() if number_of(name)]
        return len(self._log.inodes[segments[0]].durable) if len(segments) > 1 else 0

    def felt(self, fault: str) -> int:
        """How often a fault, by the name of its method, took effect on this disk so far."""
        store = self._disk.store
        return self._disk.felt[fault] + (store.files.felt[fault] if isinstance(store, ByteStore) else 0)

    def mend(self) -> None:
        """Let the disk work again. Data that it lost or damaged stay so."""
        self._tell("mend")
        self._disk.slowness = 1.0
        self._disk.release()
        if isinstance(self._disk.store, ByteStore):
            self._files.mend()

    @property
    def _log(self) -> SimDirectory:
        return self._files.directory(f"{self._name}/raft/{WAL}")

    @property
    def _files(self) -> SimFiles:
        store = self._disk.store
        if not isinstance(store, ByteStore):
            raise ValueError("this fault needs a disk that keeps bytes: DiskModel(form=BYTES)")
        return store.files
