"""Inject faults into a simulated server's disk. Each one is recorded as a `fault` event.

Any disk can be stalled or slowed down, but the other faults require a disk that stores bytes. Faults persist across
restarts until `repair` clears them.
"""

from __future__ import annotations

import errno
from collections.abc import Callable
from errno import errorcode
from functools import partial
from math import inf
from typing import Final

from raftsim.faults.fault import EffectCount
from raftsim.server.faults.file_faults import MUTATING
from raftsim.server.storage.data_dir import WAL
from raftsim.server.storage.log_recovery import segment_numbers
from raftsim.server.storage.segment import Image, name_of
from raftsim.sim.byte_store import ByteStore
from raftsim.sim.host import Host
from raftsim.sim.simulated_files import SimDirectory, SimFiles

SECTOR: Final = 512  # bytes


class DiskFaults:
    """The fault primitives of a host's disk.

    Its methods raise ValueError if the disk's form doesn't support the fault.
    """

    def __init__(self, host: Host, record_fault: Callable[..., None]) -> None:
        self._host = host
        self._disk = host.disk
        self._record = partial(record_fault, "disk", host.name)

    def stall(self, for_s: float = inf) -> EffectCount:
        """Prevent disk operations from completing for `for_s` seconds, or until `repair` is called."""
        self._record("stall", str(for_s))
        self._disk.stall(for_s)
        return self._count_from_now("stall")

    def slow(self, factor: float) -> EffectCount:
        """Make operations that start from now on take `factor` times as long."""
        if factor <= 0:
            raise ValueError(f"the slowdown factor must be positive, got {factor}")
        self._record("slow", str(factor).removesuffix(".0"))
        self._disk.slowness = factor
        return self._count_from_now("slow")

    def fail(self, operation: str, number: int = errno.EIO) -> EffectCount:
        """Make an operation fail with the `errno` value `number` from now on.

        `operation` is `create`, `open` (for writing), `write`, `sync`, `rename`, or `remove`.
        """
        if operation not in MUTATING:
            raise ValueError(f"can't inject a failure into disk operation {operation!r}")
        self._files.failing[operation] = number
        self._record("fail", operation, errorcode[number])
        return self._count_from_now("fail")

    def read_only(self) -> EffectCount:
        """Reject all modifications, like a file system that was remounted read-only after an error."""
        self._files.failing |= dict.fromkeys(MUTATING, errno.EROFS)
        self._record("read-only")
        return self._count_from_now("read_only")

    def fill(self, room: int = 0) -> EffectCount:
        """Leave only `room` bytes free. The first write that doesn't fit fills that space and fails with ENOSPC."""
        self._files.fill(room)
        self._record("full", str(room))
        return self._count_from_now("fill")

    def cut_power(self, after: int) -> EffectCount:
        """Cut the power in the middle of an operation, once `after` more bytes and operations have been processed."""
        self._files.power = after
        self._record("power cut", str(after))
        return self._count_from_now("cut_power")

    def lie(self) -> EffectCount:
        """Make syncs report success without doing anything, so that power loss destroys supposedly durable data."""
        self._files.lying = True
        self._record("lying syncs")
        return self._count_from_now("lie")

    def misdirect(self, by_bytes: int = SECTOR) -> EffectCount:
        """Make the next write land `by_bytes` past its intended offset and still report success."""
        self._files.misdirect_bytes = by_bytes
        self._record("misdirected write", str(by_bytes))
        return self._count_from_now("misdirect")

    def rot(self, path: str, offset: int) -> None:
        """Flip a bit in the durable byte at `offset` in `path`, for example `n1/raft/wal/0000000001.wal`."""
        self._files.rot(path, offset)
        self._record("rot", path, str(offset))

    def rot_log(self, offset: int) -> EffectCount:
        """Flip a bit at `offset` in the oldest log segment."""
        self.rot(f"{self._log.path}/{next(iter(self._log.names()), '')}", offset)
        host = self._host
        incarnation = host.incarnation, host.halted
        return lambda: (host.incarnation, host.halted) != incarnation  # the next start reads the corrupt log

    def corruptible_bytes(self) -> int:
        """Return how many bytes of the oldest log segment precede the log's last frame, or 0 for a disk of records.

        Corruption in those bytes can't be mistaken for a torn write, which can only occur at the end of the log.
        """
        if not isinstance(self._disk.store, ByteStore):
            return 0
        oldest, *newer = segment_numbers(self._log)
        if newer:
            return len(self._log.inodes[name_of(oldest)].durable)
        image = Image.read(self._log, oldest)
        while image.next_payload() is not None:
            pass
        return image.last

    def effect_count(self, fault: str) -> int:
        """Return how many times a fault has taken effect on this disk. `fault` is the name of the fault's method."""
        store = self._disk.store
        return self._disk.effect_counts[fault] + (
            store.files.effect_count[fault] if isinstance(store, ByteStore) else 0
        )

    def repair(self) -> None:
        """Clear all disk faults. Data that has been lost or corrupted isn't recovered."""
        self._record("mend")
        self._disk.slowness = 1.0
        self._disk.release()
        if isinstance(self._disk.store, ByteStore):
            self._files.repair()

    def mend(self) -> None:
        """An alias for `repair`."""
        self.repair()

    def _count_from_now(self, fault: str) -> EffectCount:
        before = self.effect_count(fault)
        return lambda: self.effect_count(fault) - before

    @property
    def _log(self) -> SimDirectory:
        return self._files.directory(f"{self._host.name}/raft/{WAL}")

    @property
    def _files(self) -> SimFiles:
        store = self._disk.store
        if not isinstance(store, ByteStore):
            raise ValueError("this fault requires a disk that stores bytes: use DiskModel(form=BYTES)")
        return store.files
