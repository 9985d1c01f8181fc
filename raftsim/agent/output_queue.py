"""A bounded queue with a thread that writes to one destination, so that a slow destination blocks nothing else."""

import threading
from collections import deque
from collections.abc import Callable
from typing import Final

MAX_QUEUED_BYTES: Final = 1 << 20
_BATCH_BYTES: Final = 16 << 10


class OutputQueue:
    """Passes batches of messages to `write`, which may block or raise OSError. Any thread may call the methods.

    A full queue drops its oldest messages, because the newest ones explain why a server stopped. The next batch then
    starts with the result of `describe_gap`, which receives the number of missing lines.
    """

    def __init__(self, write: Callable[[list[bytes]], None], describe_gap: Callable[[int], bytes]) -> None:
        self.dropped_lines = 0
        self._write = write
        self._describe_gap = describe_gap
        self._changed = threading.Condition()
        self._messages: deque[bytes] = deque()
        self._size = 0
        self._reported_lines = 0
        self._writing = False
        self._closed = False
        # Use a daemon thread, so that a stalled destination can't prevent the process from exiting.
        threading.Thread(target=self._run, name="output", daemon=True).start()

    def put(self, message: bytes) -> None:
        with self._changed:
            self._messages.append(message)
            self._size += len(message)
            self._trim(MAX_QUEUED_BYTES)
            self._changed.notify_all()

    def wait_until_empty(self, timeout_s: float) -> bool:
        """Wait until there's nothing left to write. Return False on a timeout."""
        with self._changed:
            return self._changed.wait_for(lambda: not self._messages and not self._writing, timeout_s)

    def skip_to_end(self) -> None:
        """Drop everything except the last batch."""
        with self._changed:
            self._trim(_BATCH_BYTES)

    def close(self) -> None:
        """Let the thread exit once the queue is empty."""
        with self._changed:
            self._closed = True
            self._changed.notify_all()

    def _trim(self, size: int) -> None:
        while self._size > size and len(self._messages) > 1:
            self.dropped_lines += self._pop().count(b"\n")

    def _pop(self) -> bytes:
        message = self._messages.popleft()
        self._size -= len(message)
        return message

    def _run(self) -> None:
        while True:
            with self._changed:
                self._writing = False
                self._changed.notify_all()
                self._changed.wait_for(lambda: self._messages or self._closed)
                if not self._messages:
                    return
                self._writing = True
                batch = self._take_batch()
                missing_lines = self.dropped_lines - self._reported_lines
            self._write_batch(batch, missing_lines)

    def _take_batch(self) -> list[bytes]:
        batch = []
        final_size = self._size - _BATCH_BYTES
        while self._messages and self._size > final_size:
            batch.append(self._pop())
        return batch

    def _write_batch(self, batch: list[bytes], missing_lines: int) -> None:
        try:
            self._write([self._describe_gap(missing_lines), *batch] if missing_lines else batch)
        except OSError:  # A server must not stop because its output can't be written.
            with self._changed:
                self.dropped_lines += sum(message.count(b"\n") for message in batch)
        else:
            self._reported_lines += missing_lines
