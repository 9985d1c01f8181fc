"""The replacement for a disk thread, which would survive when its simulated process is killed."""

import asyncio
from collections.abc import Callable
from contextlib import suppress

from raftsim.agent_sim.process import Process
from raftsim.server.storage.errors import StorageError
from raftsim.sim.simulated_files import PowerCut


class DiskWorker[T]:
    """Implements `network.worker_thread.JobQueue`. A batch takes effect when `schedule` calls back.

    Like a system call, a batch that has started still completes while the process is paused.
    """

    def __init__(
        self,
        process: Process,
        schedule: Callable[[Callable[[], None]], None],
        work: Callable[[list[T]], None],
        on_success: Callable[[], None],
        on_failure: Callable[[str], None],
    ) -> None:
        self._process = process
        self._schedule = schedule
        self._work = work
        self._on_success = on_success
        self._on_failure = on_failure
        self._queued: list[T] = []
        self._batch: list[T] = []
        self._is_working = False  # It has started, and hasn't failed or stopped.
        self._idle = asyncio.Event()
        self._idle.set()

    def start(self) -> None:
        self._is_working = True
        self._start_batch()

    def put(self, job: T) -> None:
        self._queued.append(job)
        if self._idle.is_set():
            self._start_batch()

    async def stop(self) -> None:
        while not self._idle.is_set():
            await self._idle.wait()
        self._is_working = False

    def interrupt(self) -> None:
        """Run a dead process's unfinished batch for as long as the disk has power."""
        if self._batch:
            with suppress(PowerCut, StorageError):
                self._process.call(self._run_batch)

    def _start_batch(self) -> None:
        if self._queued and self._is_working:
            self._idle.clear()
            self._batch, self._queued = self._queued, []
            self._schedule(self._on_due)
        else:
            self._idle.set()

    def _on_due(self) -> None:
        if self._process.is_alive:
            self._process.call(self._complete)

    def _complete(self) -> None:
        loop = self._process.loop
        try:
            self._run_batch()
        except Exception as error:  # noqa: BLE001 - any error means that the work was not done
            self._is_working = False
            loop.call_soon_threadsafe(self._on_failure, str(error))
            if not isinstance(error, StorageError):
                self._process.report_error(error)
        else:
            self._on_success()
        loop.call_soon_threadsafe(self._start_batch)

    def _run_batch(self) -> None:
        batch, self._batch = self._batch, []
        self._work(batch)
