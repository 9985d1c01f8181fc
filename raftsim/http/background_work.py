"""Temporary files and worker threads for slow responses, such as snapshot transfers.

Invariants: at most MAX_TRANSFERS tasks have a file, apart from cancelled ones; files are unnamed, so nothing remains
after a crash; a cancelled task ends only when its thread has finished.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Generator, Iterator
from contextlib import closing, contextmanager, suppress
from tempfile import TemporaryFile
from typing import Any, BinaryIO, Final, TypeVar, cast

from raftsim.http.errors import HttpError
from raftsim.http.server_interface import AgentView
from raftsim.network.event_loop import first_result
from raftsim.server.requests import Outcome, Request

T = TypeVar("T")

MAX_TRANSFERS: Final = 4
CLIENT_S: Final = 60.0  # a transfer that has waited for its client for so long may be ended in favour of another one


class BackgroundWork:
    """Temporary files, and requests to the node. One for each HTTP server; passed to `BackgroundResponse.run`."""

    def __init__(self, agent: AgentView) -> None:
        self._agent = agent
        self._free = MAX_TRANSFERS
        self._with_clients: dict[asyncio.Task[Any], float] = {}  # tasks that send or receive, and since when

    @contextmanager
    def file(self) -> Iterator[BinaryIO]:
        """A temporary file for one transfer. Raises HttpError 429 while MAX_TRANSFERS are open, and OSError."""
        if self._free <= 0:
            self._end_slow_transfer()
        self._free -= 1
        try:
            with TemporaryFile() as file:
                yield cast("BinaryIO", file)  # on Windows it is a wrapper
        finally:
            self._free += 1

    @contextmanager
    def with_client(self) -> Iterator[None]:
        """For the time in which the client sends or reads the file, as slowly as it likes."""
        task = asyncio.current_task()
        assert task is not None
        self._with_clients[task] = asyncio.get_running_loop().time()
        try:
            yield
        finally:
            self._with_clients.pop(task, None)

    def _end_slow_transfer(self) -> None:
        """Cancel the oldest transfer with a client. Raises HttpError 429 if it began less than CLIENT_S ago."""
        task, since = next(iter(self._with_clients.items()), (None, 0.0))
        if task is None or asyncio.get_running_loop().time() - since < CLIENT_S:
            raise HttpError(429, f"too busy, nothing was done: {MAX_TRANSFERS} transfers are under way")
        del self._with_clients[task]
        task.cancel()

    async def ask(self, request: Request) -> Outcome:
        """Send `request` to the node."""
        outcome, done = first_result()
        self._agent.client_request(request, done)
        return await outcome

    async def off_loop(self, step: Callable[..., T], *args: Any) -> T:
        """Call `step` on a thread. If this task is cancelled meanwhile, it ends after `step`."""
        working = asyncio.get_running_loop().run_in_executor(None, step, *args)
        try:
            return await asyncio.shield(working)
        except asyncio.CancelledError:
            while not working.done():
                with suppress(asyncio.CancelledError):  # a stopping server may cancel a task twice
                    await asyncio.wait([working])
            raise

    async def in_slices(self, work: Generator[None, None, T]) -> T:
        """Run the generator on threads, slice by slice, and return its result. Cancelling takes one slice at most."""
        with closing(work):
            while (end := await self.off_loop(_slice, work)) is None:
                pass
        result: T = end[0]
        return result


def _slice(work: Generator[None, None, T]) -> tuple[T] | None:
    try:
        next(work)
    except StopIteration as end:
        return (end.value,)
    return None
