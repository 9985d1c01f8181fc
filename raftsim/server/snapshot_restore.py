"""Restores the state machine from a snapshot one slice per turn, so the server keeps handling heartbeats and clients.

Restoring a 100 MB state in one go makes a server unresponsive for seconds. If another server is down at the time,
that's enough for the leader to step down.

Invariant: until the last slice, the state machine keeps its old state and no entry is applied to it.
"""

from raftsim.machine.base import Machine, Slices
from raftsim.machine.boundary import stop_at
from raftsim.machine.user_errors import MachineError, describe_error
from raftsim.raft.log import SnapshotMeta
from raftsim.server.ports import Disk


class SnapshotRestore:
    """An incremental restore. `meta` is the snapshot being restored, or None if there isn't one."""

    def __init__(self, machine: Machine, disk: Disk) -> None:
        self.meta: SnapshotMeta | None = None
        self.restored_index = 0  # of the last snapshot that was restored
        self._machine = machine
        self._disk = disk
        self._slices: Slices[None] | None = None

    def begin(self, meta: SnapshotMeta) -> None:
        """Start restoring the snapshot `meta`, abandoning any restore in progress."""
        self.stop()
        self._slices = self._machine.restore(self._disk.load_snapshot(meta))
        self.meta = meta

    def advance(self) -> bool:
        """Restore one slice and return whether it was the last. Raises UnreadableState if the snapshot is invalid."""
        assert self.meta is not None
        assert self._slices is not None
        try:
            next(self._slices)
        except StopIteration:
            self.restored_index = self.meta.index
            self.meta = self._slices = None
            return True
        except ValueError as error:
            problem = f"the snapshot at index {self.meta.index} isn't valid for this state machine"
            raise stop_at(problem, describe_error(error)) from error
        except MachineError as failure:
            problem = f"the state machine failed to restore the snapshot at index {self.meta.index}"
            raise stop_at(problem, failure) from failure
        return False

    def stop(self) -> None:
        """Abandon the restore. The state machine keeps its old state."""
        if self._slices is not None:
            self._slices.close()
        self.meta = self._slices = None
