"""A thread that runs blocking jobs in batches, outside the event loop."""

from __future__ import annotations

import asyncio
import threading
from collections.abc import Callable
from queue import SimpleQueue
from typing import Generic, TypeVar

from raftsim.server.storage.errors import StorageError

T = TypeVar("T")


class Worker(Generic[T]):
    """A thread that calls `work` with all waiting jobs, in order.

    Fail-stop: after an exception in `work` the thread ends, and `on_failure` gets one sentence in the event loop.
    """

    def __init__(self, name: str, work: Callable[[list[T]], None], on_failure: Callable[[str], None]) -> None:
        self._work = work
        self._on_failure = on_failure
        self._queue: SimpleQueue[T | None] = SimpleQueue()  # None ends the thread
        self._ended = asyncio.Event()
        self._loop = asyncio.get_running_loop()
        # A daemon thread, so that a disk that hangs for ever cannot keep the process from exiting.
        self._thread = threading.Thread(target=self._run, name=name, daemon=True)

    def start(self) -> None:
        self._thread.start()

    def put(self, job: T) -> None:
        self._queue.put(job)

    async def stop(self) -> None:
        """Finish the submitted jobs, then end the thread."""
        if self._thread.ident is not None:  # it was started
            self._queue.put(None)
            await self._ended.wait()
            self._thread.join()

    def _run(self) -> None:
        try:
            while jobs := self._next_batch():
                self._work(jobs)
        except StorageError as error:
            self._loop.call_soon_threadsafe(self._on_failure, str(error))
        except Exception as error:  # noqa: BLE001 - any error means that the work was not done
            self._loop.call_soon_threadsafe(self._on_failure, f"the {self._thread.name} thread failed: {error!r}")
        self._loop.call_soon_threadsafe(self._ended.set)

    def _next_batch(self) -> list[T]:
        """All waiting jobs, at least one; an empty list at the end."""
        jobs: list[T] = []
        while not jobs or not self._queue.empty():  # no other thread takes jobs, so `get` cannot block here
            job = self._queue.get()
            if job is None:
                self._queue.put(None)  # found again after this batch
                break
            jobs.append(job)
        return jobs
