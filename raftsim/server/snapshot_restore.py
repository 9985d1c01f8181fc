"""Restores the machine from a snapshot, one slice per turn, so the server keeps handling heartbeats and clients.

A restore in one piece kept a server with 100 MB silent for seconds, and with another server dead its leader stepped
down. Invariant: until the last slice the machine keeps its old state, and no entry is applied to it.
"""

from __future__ import annotations

from raftsim.machine.base import Machine, Slices, UnreadableState
from raftsim.raft.log import SnapshotMeta
from raftsim.server.ports import Disk


class SnapshotRestore:
    """`meta`: the snapshot that is being restored, or None."""

    def __init__(self, machine: Machine, disk: Disk) -> None:
        self.meta: SnapshotMeta | None = None
        self._machine = machine
        self._disk = disk
        self._slices: Slices[None] | None = None

    def begin(self, meta: SnapshotMeta) -> None:
        """Start to restore the snapshot `meta`; an earlier restore is abandoned."""
        self.stop()
        self._slices = self._machine.restore(self._disk.load_snapshot(meta))
        self.meta = meta

    def go_on(self) -> bool:
        """Restore one slice. True: it was the last. Raises UnreadableState."""
        assert self.meta is not None
        assert self._slices is not None
        try:
            next(self._slices)
        except StopIteration:
            self.meta = self._slices = None
            return True
        except ValueError as error:
            why = f"the snapshot at index {self.meta.index} is no state of this machine: {error}"
            raise UnreadableState(why) from None
        return False

    def stop(self) -> None:
        """Abandon the restore: the machine keeps its old state."""
        if self._slices is not None:
            self._slices.close()
        self.meta = self._slices = None
