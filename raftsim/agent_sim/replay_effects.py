"""Keeps a replay process from repeating the side effects of a user's module, which has already run in the test.

This prevents accidents, such as a module that empties its output directory when it's imported. It isn't a sandbox.
"""

from __future__ import annotations

import errno
import logging
import os
import sys
import tempfile
from contextlib import suppress
from functools import wraps
from typing import Any, Final

# Python's audit events, by what they do
_EVENTS: Final = {
    "change a file": "os.chmod os.chown os.link os.mkdir os.remove os.rename os.rmdir os.symlink os.truncate os.utime",
    "start a process": "os.exec os.fork os.forkpty os.posix_spawn os.spawn os.startfile os.system subprocess.Popen",
    "signal a process": "os.kill os.killpg",
    "use the network": "socket.bind socket.connect socket.sendmsg socket.sendto",
}
_EFFECTS: Final = {event: effect for effect, events in _EVENTS.items() for event in events.split()}
_WRITE_FLAGS: Final = os.O_WRONLY | os.O_RDWR | os.O_CREAT | os.O_TRUNC
_NULL_DEVICE: Final = (os.devnull, os.path.abspath(os.devnull))


class EffectGuard:
    """Makes each side effect raise PermissionError. `prevented` describes the latest one."""

    def __init__(self) -> None:
        self.prevented = ""

    def install(self) -> None:
        sys.dont_write_bytecode = True
        with suppress(OSError):
            tempfile.gettempdir()  # The first call writes a file, and libraries call it when they're imported.
        _discard_log_files()
        sys.addaudithook(self._audit)

    def _audit(self, event: str, arguments: tuple[Any, ...]) -> None:
        if effect := _effect_of(event, arguments):
            self.prevented = effect
            raise PermissionError(errno.EACCES, f"a replay may not {effect}")


def _discard_log_files() -> None:
    """Point every log file at the null device. Logging is too common to give up the replay for it."""
    initialize = logging.FileHandler.__init__

    @wraps(initialize)
    def with_null_device(self: logging.FileHandler, filename: object, *arguments: Any, **options: Any) -> None:  # noqa: ARG001
        initialize(self, os.devnull, *arguments, **options)

    logging.FileHandler.__init__ = with_null_device  # type: ignore[method-assign]


def _effect_of(event: str, arguments: tuple[Any, ...]) -> str:
    if event == "open":
        path, _, flags = arguments
        is_file = not isinstance(path, int) and path not in _NULL_DEVICE
        return "change a file" if flags & _WRITE_FLAGS and is_file else ""
    if event == "sqlite3.connect":
        return "" if arguments[0] == ":memory:" else "open a database"
    return _EFFECTS.get(event, "")
