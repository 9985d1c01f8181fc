"""Buffers this process's log for clients that follow it, each with its own level and layout.

Lines come from any thread and wait until the client takes them. Each client has a buffer limited in bytes; lines
beyond it are counted and dropped.
"""

from __future__ import annotations

import logging
import threading
from collections.abc import Callable
from typing import Final

MAX_WAITING_BYTES: Final = 256 << 10  # the buffer of one client


class LogFollower:
    """The buffer of one client. `take` and `close` are for one thread, `put` for all threads."""

    def __init__(self, level: int, layout: logging.Formatter, close: Callable[[LogFollower], None]) -> None:
        self.level = level
        self.layout = layout
        self._close = close
        self._lock = threading.Lock()
        self._waiting: list[bytes] = []
        self._size = 0
        self._dropped = 0

    def put(self, line: bytes) -> None:
        with self._lock:
            # After the first dropped line all lines are dropped until the next `take`, so that the gap is in one place.
            if self._dropped or self._size + len(line) > MAX_WAITING_BYTES:
                self._dropped += 1
                return
            self._waiting.append(line)
            self._size += len(line)

    def take(self) -> bytes:
        """The lines since the last call, and after them the number of dropped lines."""
        with self._lock:
            waiting = self._waiting
            dropped = self._dropped
            self._waiting = []
            self._size = 0
            self._dropped = 0
        if dropped:
            waiting.append(b"[WARN] Monitor dropped %d logs during monitor request\n" % dropped)
        return b"".join(waiting)

    def close(self) -> None:
        """Stop following."""
        self._close(self)


class LogFollowers(logging.Handler):
    """Passes every record to the clients that want its level. `changed` is called when a client comes or leaves."""

    def __init__(self, changed: Callable[[], None]) -> None:
        super().__init__()
        self._changed = changed
        self._open: tuple[LogFollower, ...] = ()  # never modified in place, because other threads iterate over it

    def open(self, level: int, layout: logging.Formatter) -> LogFollower:
        tap = LogFollower(level, layout, self._shut)
        self._open = (*self._open, tap)
        self._changed()
        return tap

    def lowest(self, level: int) -> int:
        """The lowest of `level` and the levels that the clients want."""
        return min([level, *(tap.level for tap in self._open)])

    def emit(self, record: logging.LogRecord) -> None:
        lines: dict[logging.Formatter, bytes] = {}
        try:
            for tap in self._open:
                if record.levelno >= tap.level:
                    if tap.layout not in lines:
                        lines[tap.layout] = tap.layout.format(record).encode("utf-8", "backslashreplace") + b"\n"
                    tap.put(lines[tap.layout])
        except Exception:  # noqa: BLE001 - a malformed record must not raise where it is logged
            self.handleError(record)

    def _shut(self, tap: LogFollower) -> None:
        self._open = tuple(other for other in self._open if other is not tap)
        self._changed()
