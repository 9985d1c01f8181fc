"""The writer for all of an agent process's output: stdout, stderr, and the log file."""

import asyncio
import io
import logging
import os
import sys
import time
from collections.abc import Callable
from typing import Any, Final, Self, TextIO

from raftsim.agent.config import LogFile
from raftsim.agent.log_formats import LAYOUTS
from raftsim.agent.output_files import LineWriter, RotatingFile
from raftsim.agent.output_queue import OutputQueue
from raftsim.base.terminal_escaping import escaping

FLUSH_TIMEOUT_S: Final = 2.0
_DRAIN_TIMEOUT_S: Final = 0.5
_POLL_S: Final = 0.001


class ProcessOutput:
    """Text streams that never block. Each destination has a separate queue, so a stalled one doesn't affect the rest.

    As a context manager, this replaces `sys.stdout` and `sys.stderr`. That covers asyncio, aiohttp, warnings, and a
    state machine's `print` calls. Set `as_json` to report dropped lines as JSON.
    """

    def __init__(self) -> None:
        self.as_json = False
        self._queues: list[OutputQueue] = []
        self._queues_by_fd: dict[int, OutputQueue] = {}
        self._log_file: RotatingFile | None = None
        self._original_streams = sys.stdout, sys.stderr
        self.stdout = self._wrap(sys.stdout)
        self.stderr = self._wrap(sys.stderr)

    def __enter__(self) -> Self:
        sys.stdout, sys.stderr = self.stdout, self.stderr
        return self

    def __exit__(self, *_: object) -> None:
        # After a timeout, the queues stay in place, because any later message would block the exit.
        if self.flush(FLUSH_TIMEOUT_S):
            sys.stdout, sys.stderr = self._original_streams
            for queue in self._queues:
                queue.close()
            if self._log_file is not None:
                self._log_file.close()

    def open_log_file(self, settings: LogFile) -> TextIO:
        """Return a stream for the log file. Raises OSError if the file isn't writable."""
        self._log_file = RotatingFile(settings)
        buffer = _QueueBuffer(self._add_queue(self._log_file.write), str(settings.path))
        return io.TextIOWrapper(buffer, encoding="utf-8", errors="backslashreplace", line_buffering=True)

    def dropped_lines(self) -> int:
        """Return the number of lines dropped so far, summed over all destinations."""
        return sum(queue.dropped_lines for queue in self._queues)

    async def drain(self) -> None:
        """Wait briefly for the queued lines to be written, without blocking the event loop."""
        deadline = time.monotonic() + _DRAIN_TIMEOUT_S
        while not self._wait_until_empty(0):
            if time.monotonic() > deadline:
                return
            await asyncio.sleep(_POLL_S)

    def flush(self, timeout_s: float) -> bool:
        """Block until the queued lines are written, just before the process exits. Return False on a timeout.

        The second half of the time is reserved for the last lines, which say why the process is exiting.
        """
        self.stdout.flush()
        self.stderr.flush()
        if self._wait_until_empty(timeout_s / 2):
            return True
        for queue in self._queues:
            queue.skip_to_end()
        return self._wait_until_empty(timeout_s / 2)

    def _wait_until_empty(self, timeout_s: float) -> bool:
        deadline = time.monotonic() + timeout_s
        return all(queue.wait_until_empty(max(0.0, deadline - time.monotonic())) for queue in self._queues)

    def _wrap(self, stream: TextIO | None) -> TextIO:
        if stream is None:  # The process started with this descriptor closed.
            discarded = _QueueBuffer(self._add_queue(lambda _: None), os.devnull)
            return io.TextIOWrapper(discarded, encoding="utf-8", errors="ignore")
        try:
            fd = stream.fileno()
        except io.UnsupportedOperation:  # An in-memory stream can't block.
            return stream
        stream.flush()
        buffer = _QueueBuffer(self._queue_for(fd), stream.name, fd)
        return escaping(io.TextIOWrapper(buffer, encoding=stream.encoding, errors=stream.errors, line_buffering=True))

    def _queue_for(self, fd: int) -> OutputQueue:
        """Return a descriptor's queue. After `2>&1`, both streams share a queue, which keeps their lines in order."""
        for other_fd, queue in self._queues_by_fd.items():
            if os.path.sameopenfile(fd, other_fd):
                return queue
        self._queues_by_fd[fd] = self._add_queue(LineWriter(fd).write)
        return self._queues_by_fd[fd]

    def _add_queue(self, write: Callable[[list[bytes]], None]) -> OutputQueue:
        queue = OutputQueue(write, self._describe_gap)
        self._queues.append(queue)
        return queue

    def _describe_gap(self, lines: int) -> bytes:
        message = f"dropped log lines because this output was blocked or failing: lines={lines}"
        record = logging.LogRecord("raftsim.agent", logging.WARNING, __file__, 0, message, None, None)
        return f"{LAYOUTS[self.as_json, False].format(record)}\n".encode()


class _QueueBuffer(io.BufferedIOBase):
    """A binary stream that writes to a queue."""

    def __init__(self, queue: OutputQueue, name: str, fd: int | None = None) -> None:
        self.name = name
        self._queue = queue
        self._fd = fd

    def writable(self) -> bool:
        return True

    def write(self, data: Any) -> int:
        message = bytes(data)
        if message:
            self._queue.put(message)
        return len(message)

    def fileno(self) -> int:
        return super().fileno() if self._fd is None else self._fd

    def isatty(self) -> bool:
        return self._fd is not None and os.isatty(self._fd)
