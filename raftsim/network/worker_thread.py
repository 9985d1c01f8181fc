"""A thread that runs blocking jobs in batches, outside the event loop."""

import asyncio
import threading
from collections.abc import Callable
from queue import SimpleQueue
from typing import Protocol

from raftsim.server.storage.errors import StorageError


class JobQueue[T](Protocol):
    """The interface of `Worker`, which a simulation implements without a thread."""

    def start(self) -> None: ...
    def put(self, job: T) -> None: ...
    async def stop(self) -> None: ...


class NewWorker(Protocol):
    def __call__[T](
        self, name: str, work: Callable[[list[T]], None], on_failure: Callable[[str], None], /
    ) -> JobQueue[T]: ...


class Worker[T]:
    """A thread that calls `work` with each batch of queued jobs, in order.

    Errors are fail-stop. If `work` raises an exception, the thread exits and `on_failure` is called on the event loop
    with a one-line message.
    """

    def __init__(self, name: str, work: Callable[[list[T]], None], on_failure: Callable[[str], None]) -> None:
        self._work = work
        self._on_failure = on_failure
        self._queue: SimpleQueue[T | None] = SimpleQueue()  # None tells the thread to exit
        self._ended = asyncio.Event()
        self._loop = asyncio.get_running_loop()
        # Use a daemon thread, so that a hung disk can't prevent the process from exiting.
        self._thread = threading.Thread(target=self._run, name=name, daemon=True)

    def start(self) -> None:
        self._thread.start()

    def put(self, job: T) -> None:
        self._queue.put(job)

    async def stop(self) -> None:
        """Finish the submitted jobs, then stop the thread."""
        if self._thread.ident is not None:  # the thread was started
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
        """Wait for at least one job and return all queued jobs, or return an empty list once the worker is stopped."""
        jobs: list[T] = []
        # No other thread takes jobs, so `get` only blocks while the batch is empty.
        while not jobs or not self._queue.empty():
            job = self._queue.get()
            if job is None:
                self._queue.put(None)  # put it back, so that the next call sees it
                break
            jobs.append(job)
        return jobs
