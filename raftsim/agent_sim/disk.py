"""An agent's disk: its files, the duration of its operations, and its fault primitives."""

from collections.abc import Callable
from math import inf
from pathlib import Path
from typing import Final

from raftsim.agent_sim.durable_state import DurableState
from raftsim.agent_sim.host import Environment
from raftsim.faults.fault import EffectCount
from raftsim.network.disk_threads import SNAPSHOT_THREAD
from raftsim.server.storage.identity import Identity
from raftsim.server.storage.layout import WAL
from raftsim.server.storage.segment import number_of
from raftsim.sim.disk import DiskModel
from raftsim.sim.file_primitives import FilePrimitives
from raftsim.sim.simulated_file_system import SimFileSystem
from raftsim.sim.simulated_files import SimFiles

DATA_DIR: Final = Path("/data")
SERVER_DIR: Final = DATA_DIR / "server"
LOG_DIR: Final = SERVER_DIR / "raft" / WAL


class Disk(FilePrimitives):
    """Implements `SimulatedDisk` from faults/kinds/disks.py, which describes the faults.

    Only the disk threads' work takes time or stalls. File operations on the event loop are instantaneous.
    """

    def __init__(self, host: str, environment: Environment, model: DiskModel) -> None:
        self.files = SimFileSystem()
        self.starts = 0  # the number of processes that have started on this disk
        self.host = host
        self.last_states: dict[Identity, DurableState] = {}  # from the last process with each identity
        self._timeline = environment.subnet.timeline
        self._draws = environment.draws
        self._recorder = environment.recorder
        self._model = model
        self._slowness = 1.0
        self._stalled_until = 0.0
        self._stalled: list[Callable[[], None]] = []

    def schedule(self, thread: str, complete: Callable[[], None]) -> None:
        """Call `complete` once an operation that this thread starts now would be done."""
        model, now = self._model, self._timeline.now
        rng = self._draws.at(now, f"disk/{self.host}/{thread}")
        if thread == SNAPSHOT_THREAD:
            duration_s = rng.uniform(model.save_min_s, model.save_max_s)
        else:
            duration_s = rng.uniform(model.sync_min_s, model.sync_max_s)
        if self._slowness != 1:
            self._device.effect_count["slow"] += 1
        self._timeline.at(now + duration_s * self._slowness, self._complete, complete)

    def _complete(self, complete: Callable[[], None]) -> None:
        if self._timeline.now < self._stalled_until:
            self._device.effect_count["stall"] += 1
            self._stalled.append(complete)
        else:
            complete()

    def _retry_stalled(self, _: None) -> None:
        stalled, self._stalled = self._stalled, []
        for complete in stalled:
            self._complete(complete)

    # Fault primitives

    def stall(self, for_s: float = inf) -> EffectCount:
        self._record("stall", str(for_s))
        self._stalled_until = max(self._stalled_until, self._timeline.now + for_s)
        if self._stalled_until < inf:
            self._timeline.at(self._stalled_until, self._retry_stalled, None)
        return self._count_from_now("stall")

    def slow(self, factor: float) -> EffectCount:
        self._record("slow", str(factor).removesuffix(".0"))
        self._slowness = factor
        return self._count_from_now("slow")

    def rot_log(self, offset: int) -> EffectCount:
        names = self.files.directory(LOG_DIR).names() if self.files.is_dir(LOG_DIR) else []
        self.rot((LOG_DIR / next(filter(number_of, names), "")).as_posix(), offset)
        starts = self.starts
        return lambda: self.starts - starts  # the next start reads the corrupt log

    def repair(self) -> None:
        self._record("repair")
        self._device.repair()
        self._slowness = 1.0
        self._stalled_until = 0.0
        self._timeline.at(self._timeline.now, self._retry_stalled, None)

    def effect_count(self, fault: str) -> int:
        return self._device.effect_count[fault]

    @property
    def _device(self) -> SimFiles:
        return self.files.disk

    def _record(self, *fault: str) -> None:
        self._recorder.record_fault("disk", self.host, *fault)
