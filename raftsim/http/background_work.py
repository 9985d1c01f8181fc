"""Provide temporary files and worker threads for slow responses, such as snapshot transfers.

At most MAX_TRANSFERS tasks hold a file at a time, not counting canceled tasks. The files are unnamed, so a crash leaves
nothing behind. A canceled task doesn't exit until its thread has finished.
"""

import asyncio
from collections.abc import Callable, Generator, Iterator
from contextlib import closing, contextmanager, suppress
from typing import Any, BinaryIO, Final
from weakref import WeakSet

from raftsim.base.counts import Recount
from raftsim.http.errors import HttpError
from raftsim.http.server_interface import AgentView
from raftsim.network.event_loop import first_result
from raftsim.network.time_slices import TimeSlices
from raftsim.server.requests import Outcome, Request
from raftsim.server.storage.file_system import FileSystem

MAX_TRANSFERS: Final = 4
# Time that a transfer can wait on its client before it may be canceled to make room for a new transfer.
CLIENT_S: Final = 60.0


class BackgroundWork:
    """Gives background responses access to temporary files, worker threads, and the node.

    Each HTTP server has one instance, which it passes to `BackgroundResponse.run`.
    """

    def __init__(self, agent: AgentView, files: FileSystem, time_slices: TimeSlices) -> None:
        self.files = files
        self._agent = agent
        self._time_slices = time_slices
        self._free_slots = MAX_TRANSFERS
        self._transfer_files: WeakSet[BinaryIO] = WeakSet()
        # Tasks that are sending to or receiving from a client, with the time each one started.
        self._waiting_on_client: dict[asyncio.Task[Any], float] = {}

    @contextmanager
    def file(self) -> Iterator[BinaryIO]:
        """Open a temporary file for a transfer.

        Raises HttpError 429 if MAX_TRANSFERS files are already open, and OSError if the file can't be created.
        """
        if self._free_slots <= 0:
            self._cancel_slow_transfer()
        self._free_slots -= 1
        try:
            with self.files.temporary_file() as file:
                self._transfer_files.add(file)
                yield file
        finally:
            self._free_slots += 1

    def recount(self) -> Iterator[Recount]:
        yield "transfers", MAX_TRANSFERS - self._free_slots, sum(not file.closed for file in self._transfer_files)

    @contextmanager
    def with_client(self) -> Iterator[None]:
        """Mark the current task as waiting on its client, which may upload or download the file arbitrarily slowly."""
        task = asyncio.current_task()
        assert task is not None
        self._waiting_on_client[task] = asyncio.get_running_loop().time()
        try:
            yield
        finally:
            self._waiting_on_client.pop(task, None)

    def _cancel_slow_transfer(self) -> None:
        """Cancel the transfer that has been waiting on its client the longest.

        Raises HttpError 429 if no transfer has been waiting for at least CLIENT_S.
        """
        task, since = next(iter(self._waiting_on_client.items()), (None, 0.0))
        if task is None or asyncio.get_running_loop().time() - since < CLIENT_S:
            raise HttpError(
                429, f"server is busy, nothing was changed: {MAX_TRANSFERS} transfers are already in progress"
            )
        del self._waiting_on_client[task]
        task.cancel()

    async def request(self, request: Request) -> Outcome:
        """Send `request` to the node and return the outcome."""
        outcome, on_outcome = first_result()
        self._agent.client_request(request, on_outcome)
        return await outcome

    async def computed[T](self, work: Generator[None, None, T]) -> T:
        """Run a generator on the event loop in time slices, and return its result."""
        return await self._time_slices.run(work)

    async def in_thread[T](self, function: Callable[..., T], *args: Any) -> T:
        """Call `function` in a worker thread. If this task is canceled, wait for the call to finish before exiting."""
        future = asyncio.get_running_loop().run_in_executor(None, function, *args)
        try:
            return await asyncio.shield(future)
        except asyncio.CancelledError:
            while not future.done():
                with suppress(asyncio.CancelledError):  # the server may cancel a task twice during shutdown
                    await asyncio.wait([future])
            raise

    async def in_slices[T](self, work: Generator[None, None, T]) -> T:
        """Run a generator in worker threads, one slice at a time, and return its result.

        Cancellation takes effect after at most one slice.
        """
        with closing(work):
            while (finished := await self.in_thread(_slice, work)) is None:
                pass
        result: T = finished[0]
        return result


def _slice[T](work: Generator[None, None, T]) -> tuple[T] | None:
    try:
        next(work)
    except StopIteration as stop:
        return (stop.value,)
    return None
