"""A client that writes throughout a rehearsal and measures write downtime."""

import time
from collections.abc import Callable, Sequence
from contextlib import AbstractContextManager
from itertools import count
from threading import Event, Lock, Semaphore, Thread
from typing import Final, Self

INTERVAL_S: Final = 0.1
_MAX_IN_FLIGHT: Final = 64


class Writer(AbstractContextManager["Writer"]):
    """Sends a write to each running server in turn.

    It doesn't wait for the previous write, so a request that hangs isn't mistaken for downtime. `write` returns
    whether the server acknowledged the write.
    """

    def __init__(self, running: Callable[[], Sequence[str]], write: Callable[[str], bool]) -> None:
        self._running = running
        self._write = write
        self._stopped = Event()
        self._slots = Semaphore(_MAX_IN_FLIGHT)
        self._lock = Lock()
        self._last_acknowledged_at = time.monotonic()
        self._last_acknowledged_sent_at = -1.0
        self._longest_gap_s = 0.0

    def __enter__(self) -> Self:
        Thread(target=self._send_writes, daemon=True).start()
        return self

    def __exit__(self, *_: object) -> None:
        self._stopped.set()

    def has_written_since(self, moment: float) -> bool:
        """Return whether a write that was sent after this `time.monotonic` value has been acknowledged."""
        return self._last_acknowledged_sent_at > moment

    def take_downtime_s(self) -> float:
        """Return the longest downtime that has ended or is still going on since the previous call."""
        with self._lock:
            gap_s = max(self._longest_gap_s, time.monotonic() - self._last_acknowledged_at)
            self._longest_gap_s = 0.0
        return max(0.0, gap_s - INTERVAL_S)

    def _send_writes(self) -> None:
        for number in count():
            if self._stopped.wait(INTERVAL_S):
                return
            servers = self._running()
            if servers and self._slots.acquire(blocking=False):
                Thread(target=self._send, args=(servers[number % len(servers)],), daemon=True).start()

    def _send(self, server: str) -> None:
        sent_at = time.monotonic()
        try:
            if not self._write(server):
                return
        finally:
            self._slots.release()
        with self._lock:
            now = time.monotonic()
            self._longest_gap_s = max(self._longest_gap_s, now - self._last_acknowledged_at)
            self._last_acknowledged_at = now
            self._last_acknowledged_sent_at = max(self._last_acknowledged_sent_at, sent_at)
