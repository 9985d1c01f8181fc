"""Run a live server's regular expressions in worker processes, which start on demand."""

import asyncio
import json
import os
from asyncio.subprocess import Process
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager, closing, suppress
from io import FileIO
from typing import Final, NamedTuple, cast

from raftsim.base.child_interpreter import launching_worker
from raftsim.http.errors import HttpError
from raftsim.http.filters.request_filter import Batch, FilterSlices, invalid_filter
from raftsim.http.filters.worker import MAX_CPU_S, ran_out_of_time
from raftsim.machine.base import Slices
from raftsim.network.time_slices import TimeSlices

WhenHalfClosed = Callable[[Callable[[], object] | None], None]  # see `ClientConnection.when_half_closed`

MAX_WORKERS: Final = 4
# A client that has disconnected looks the same as one that has half-closed its connection and still wants a response.
MAX_HALF_CLOSED_S: Final = 5.0
_READ_BYTES: Final = 1 << 16


class _Worker(NamedTuple):
    process: Process
    responses: FileIO


class WorkerPool:
    """A server's worker processes. If it isn't `enabled`, filters run in this process, as a simulation requires."""

    def __init__(self, time_slices: TimeSlices, *, enabled: bool) -> None:
        self._time_slices = time_slices
        self._enabled = enabled
        self._slots = asyncio.Semaphore(MAX_WORKERS)
        self._idle: list[_Worker] = []

    async def run[T](self, work: FilterSlices[T], when_half_closed: WhenHalfClosed = lambda _: None) -> T:
        """Run `work` in time slices, and send its batches to workers. Raises HttpError."""
        with closing(work):
            result = await self._time_slices.run(self._until_batch(work))
            if isinstance(result, Batch):
                async with _until_abandoned(when_half_closed):
                    while isinstance(result, Batch):
                        async with self._slots:
                            result.results = await self._test(result)
                        result = await self._time_slices.run(self._until_batch(work))
        return result

    async def close(self) -> None:
        """Wait for the current batches to finish or be canceled, and then stop every worker."""
        for _ in range(MAX_WORKERS):
            await self._slots.acquire()
        while self._idle:
            await _kill(self._idle.pop())
        for _ in range(MAX_WORKERS):
            self._slots.release()

    def _until_batch[T](self, work: FilterSlices[T]) -> Slices[Batch | T]:
        try:
            while (batch := next(work)) is None or not self._enabled:
                yield
        except StopIteration as stop:
            return cast("T", stop.value)
        return batch

    async def _test(self, batch: Batch) -> list[bool]:
        worker = await self._take_worker()
        try:
            results = await _exchange(worker, batch)
        except BaseException:  # The worker may still be matching, or it may have reached its memory limit.
            await _kill(worker)
            raise
        self._idle.append(worker)
        return results

    async def _take_worker(self) -> _Worker:
        while self._idle:
            if (worker := self._idle.pop()).process.returncode is None:
                return worker
            await _kill(worker)
        try:
            return await _start_worker()
        except OSError as error:
            raise HttpError(500, f"can't start a process for the filter: {error.strerror}") from None


async def _start_worker() -> _Worker:
    """Start a worker. A cancellation waits for it to start and exit, because uvloop wouldn't wait for the process."""
    launching = asyncio.create_task(_launch())
    try:
        await asyncio.wait([launching])
    except asyncio.CancelledError:
        with suppress(OSError):
            await _kill(await launching)
        raise
    return launching.result()


async def _launch() -> _Worker:
    with launching_worker("raftsim.http.filters.worker:main", os.getpid(), MAX_CPU_S) as launch:
        os.set_blocking(launch.responses.fileno(), False)
        return _Worker(await asyncio.create_subprocess_exec(*launch.command, **launch.options), launch.responses)


@asynccontextmanager
async def _until_abandoned(when_half_closed: WhenHalfClosed) -> AsyncIterator[None]:
    try:
        async with asyncio.timeout(None) as timeout:
            when_half_closed(lambda: timeout.reschedule(asyncio.get_running_loop().time() + MAX_HALF_CLOSED_S))
            yield
    except TimeoutError:
        raise HttpError(408, "the filter was canceled because the client closed its connection") from None
    finally:
        when_half_closed(None)


async def _exchange(worker: _Worker, batch: Batch) -> list[bool]:
    assert worker.process.stdin is not None
    names = [name for name in batch.fields.names if name in batch.expression]
    records = [{name: record[name] for name in names} for record in batch.records]
    if not worker.process.stdin.is_closing():  # uvloop raises on a write to a worker that has exited.
        worker.process.stdin.write(json.dumps([batch.expression, batch.fields, records]).encode() + b"\n")
    line = await _read_response(worker.responses)
    if not line.endswith(b"\n"):
        if not ran_out_of_time(exit_code := await worker.process.wait()):
            raise HttpError(500, f"the filter's process exited with code {exit_code}")
        if records:
            raise invalid_filter(f"the filter needs more than {MAX_CPU_S:g} s of CPU time for one record")
        return []  # The filter may be valid. It's compiled again if there's a record to test.
    response: list[bool] | str = json.loads(line)
    if isinstance(response, str):
        raise invalid_filter(response)
    return response


async def _read_response(pipe: FileIO) -> bytes:
    """Return the next line, which is incomplete if the worker has exited.

    This avoids `connect_read_pipe`, because uvloop closes such a pipe's descriptor twice. The second time, the number
    may belong to a connection or to the log.
    """
    loop = asyncio.get_running_loop()
    readable = asyncio.Event()
    line = b""
    loop.add_reader(pipe.fileno(), readable.set)
    try:
        while not line.endswith(b"\n") and (piece := pipe.read(_READ_BYTES)) != b"":
            if piece is None:
                readable.clear()
                await readable.wait()
            else:
                line += piece
    finally:
        loop.remove_reader(pipe.fileno())
    return line


async def _kill(worker: _Worker) -> None:
    worker.responses.close()
    with suppress(ProcessLookupError):
        worker.process.kill()
    await worker.process.communicate()
