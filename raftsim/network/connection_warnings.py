"""Rate-limits warnings about connections, such as those that were closed because of an error.

Without a limit, anyone who can open connections could fill the disk with log lines.
"""

import logging
import time
from collections.abc import Callable
from typing import Final

MAX_LINES: Final = 10
WINDOW_S: Final = 10.0
REPEAT_S: Final = 300.0  # minimum interval between warnings about the same persistent problem
MAX_PERSISTENT: Final = 64  # maximum number of persistent problems to track


class ConnectionWarnings:
    """Logs at most MAX_LINES warnings every WINDOW_S. The next window starts by logging how many were suppressed."""

    def __init__(
        self, logger: logging.Logger, now: Callable[[], float] = time.monotonic, *, subject: str = "closed connections"
    ) -> None:
        self._subject = subject
        self._logger = logger
        self._now = now
        self._window_ends_s = 0.0
        self._lines = 0
        self._suppressed = 0
        self._last_logged_s: dict[str, float] = {}  # when each persistent problem was last logged, keyed by reason

    def warn(self, remote: str, reason: str) -> None:
        """Log that the connection with `remote` was closed, and why."""
        self._log(f"closed the connection with {remote}: {reason}")

    def warn_persistent(self, remote: str, reason: str) -> None:
        """Log a warning at most once every REPEAT_S per reason. Use this for problems that recur on every retry."""
        if self._is_due(reason):
            self.warn(remote, reason)

    def log_persistent(self, message: str) -> None:
        """Log `message` at most once every REPEAT_S."""
        if self._is_due(message):
            self._log(message)

    def _is_due(self, reason: str) -> bool:
        now_s = self._now()
        self._last_logged_s = {key: at_s for key, at_s in self._last_logged_s.items() if now_s - at_s < REPEAT_S}
        if reason in self._last_logged_s:
            return False
        if len(self._last_logged_s) < MAX_PERSISTENT:
            self._last_logged_s[reason] = now_s
        return True

    def _log(self, message: str) -> None:
        now_s = self._now()
        if now_s >= self._window_ends_s:
            if self._suppressed:
                noun = "warning" if self._suppressed == 1 else "warnings"
                self._logger.warning("suppressed %d more %s about %s", self._suppressed, noun, self._subject)
            self._window_ends_s = now_s + WINDOW_S
            self._lines = 0
            self._suppressed = 0
        if self._lines < MAX_LINES:
            self._lines += 1
            self._logger.warning("%s", message)
        else:
            self._suppressed += 1
