"""Inject faults into a simulated server's disk. Each one is recorded as a `fault` event.

Any disk can be stalled or slowed down, but the other faults require a disk that stores bytes. Faults persist across
restarts until `repair` clears them.
"""

import errno
from collections.abc import Callable
from math import inf

from raftsim.faults.fault import EffectCount
from raftsim.server.storage.layout import SNAPSHOTS, WAL
from raftsim.server.storage.log_recovery import segment_numbers
from raftsim.server.storage.segment import Image, name_of
from raftsim.sim.byte_store import ByteStore
from raftsim.sim.file_primitives import FilePrimitives
from raftsim.sim.host import Host
from raftsim.sim.simulated_files import SimDirectory, SimFiles


class DiskFaults(FilePrimitives):
    """The fault primitives of a host's disk.

    Its methods raise ValueError if the disk's form doesn't support the fault.
    """

    def __init__(self, host: Host, record_fault: Callable[..., None]) -> None:
        self._host = host
        self._disk = host.disk
        self._record_fault = record_fault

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

    def fail_once(self, operation: str) -> None:
        """Make only the next such operation fail, so that a retry would appear to work."""
        self._device.failing_once[operation] = errno.EIO
        self._record("fail", operation, "EIO")

    def fail_next_save(self, confirm: Callable[[], bool]) -> None:
        """Make the next snapshot run out of space, if `confirm` still agrees by then."""

        def interrupt() -> bool:
            self._disk.interrupts_save = None
            if not confirm():
                return False
            self._record("fail", f"{self._host.name}/raft/{SNAPSHOTS}", "ENOSPC")
            return True

        self._disk.interrupts_save = interrupt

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
        store = self._disk.store
        return self._disk.effect_counts[fault] + (
            store.files.effect_count[fault] if isinstance(store, ByteStore) else 0
        )

    def repair(self) -> None:
        """Clear all disk faults. Data that has been lost or corrupted isn't recovered."""
        self._record("repair")
        self._disk.slowness = 1.0
        self._disk.release()
        if isinstance(self._disk.store, ByteStore):
            self._device.repair()

    def _record(self, *fault: str) -> None:
        self._record_fault("disk", self._host.name, *fault)

    @property
    def _log(self) -> SimDirectory:
        return self._device.directory(f"{self._host.name}/raft/{WAL}")

    @property
    def _device(self) -> SimFiles:
        store = self._disk.store
        if not isinstance(store, ByteStore):
            raise ValueError(
                'this fault requires a disk that stores bytes. Use disks={"form": "bytes"} for a Cluster, '
                'ClusterSettings(disk_form="bytes") for a property test, or DiskModel(form=BYTES) for a World'
            )
        return store.files
