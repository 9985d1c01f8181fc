"""Buffer this process's log for streaming clients, each with its own level and format.

Lines can come from any thread and are queued until the client reads them. Each client's buffer has a size limit. Lines
that don't fit are counted and dropped.
"""

import logging
import threading
from collections.abc import Callable
from typing import Final

MAX_WAITING_BYTES: Final = 256 << 10  # per-client buffer size


class LogFollower:
    """One client's buffer. Any thread may call `put`, but only one thread may call `take` and `close`."""

    def __init__(self, level: int, layout: logging.Formatter, close: Callable[[LogFollower], None]) -> None:
        self.level = level
        self.layout = layout
        self._close = close
        self._lock = threading.Lock()
        self._lines: list[bytes] = []
        self._size = 0
        self._dropped = 0

    def put(self, line: bytes) -> None:
        with self._lock:
            # Once a line is dropped, keep dropping until the next `take` so that the log has only a single gap.
            if self._dropped or self._size + len(line) > MAX_WAITING_BYTES:
                self._dropped += 1
                return
            self._lines.append(line)
            self._size += len(line)

    def take(self) -> bytes:
        """Return the lines buffered since the last call, followed by a count of any dropped lines."""
        with self._lock:
            lines = self._lines
            dropped = self._dropped
            self._lines = []
            self._size = 0
            self._dropped = 0
        if dropped:
            lines.append(b"[WARN] Monitor dropped %d logs during monitor request\n" % dropped)
        return b"".join(lines)

    def close(self) -> None:
        """Stop following."""
        self._close(self)


class LogFollowers(logging.Handler):
    """A handler that passes each record to the clients whose level includes it.

    Calls `changed` whenever a client connects or disconnects.
    """

    def __init__(self, changed: Callable[[], None]) -> None:
        super().__init__()
        self._changed = changed
        self._followers: tuple[LogFollower, ...] = ()  # never modified in place, because other threads iterate over it

    def open(self, level: int, layout: logging.Formatter) -> LogFollower:
        follower = LogFollower(level, layout, self._remove)
        self._followers = (*self._followers, follower)
        self._changed()
        return follower

    def lowest(self, level: int) -> int:
        """Return the minimum of `level` and all clients' levels."""
        return min([level, *(follower.level for follower in self._followers)])

    def emit(self, record: logging.LogRecord) -> None:
        lines: dict[logging.Formatter, bytes] = {}
        try:
            for follower in self._followers:
                if record.levelno >= follower.level:
                    if follower.layout not in lines:
                        lines[follower.layout] = (
                            follower.layout.format(record).encode("utf-8", "backslashreplace") + b"\n"
                        )
                    follower.put(lines[follower.layout])
        except Exception:  # noqa: BLE001 - a malformed record must not raise where it is logged
            self.handleError(record)

    def _remove(self, follower: LogFollower) -> None:
        self._followers = tuple(other for other in self._followers if other is not follower)
        self._changed()
