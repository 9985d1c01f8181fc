"""Keeps a replay process from repeating the side effects of a user's module, which has already run in the test.

This prevents accidents, such as a module that empties its output directory when it's imported. It isn't a sandbox.
A file that's only opened for writing is usually a log, so the replay continues with the null device instead.
"""

import builtins
import errno
import io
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
        self._discarded: set[str] = set()  # the files whose writes went to the null device

    def install(self) -> None:
        sys.dont_write_bytecode = True
        with suppress(OSError):
            tempfile.gettempdir()  # The first call writes a file, and libraries call it when they're imported.
        _discard_log_files()
        self._discard_writes()
        sys.addaudithook(self._audit)

    def _discard_writes(self) -> None:
        open_file, open_descriptor = io.open, os.open

        @wraps(open_file)
        def open_with_null_device(file: Any, mode: str = "r", *arguments: Any, **options: Any) -> Any:
            is_write_only = mode.strip("bt") in ("a", "w") and not isinstance(file, int)
            return open_file(self._discard(file) if is_write_only else file, mode, *arguments, **options)

        @wraps(open_descriptor)
        def open_descriptor_with_null_device(path: Any, flags: int, *arguments: Any, **options: Any) -> int:
            is_write_only = flags & os.O_WRONLY and not flags & os.O_EXCL
            return open_descriptor(self._discard(path) if is_write_only else path, flags, *arguments, **options)

        builtins.open = io.open = open_with_null_device
        os.open = open_descriptor_with_null_device
        os.fsync = lambda _: None  # type: ignore[assignment]  # It fails for the null device.

    def _discard(self, path: Any) -> str:
        if (file := _file_name(path)) not in _NULL_DEVICE:
            self._discarded.add(file)
        return os.devnull

    def _audit(self, event: str, arguments: tuple[Any, ...]) -> None:
        effect = _effect_of(event, arguments)
        if event == "open" and not isinstance(arguments[0], int) and _file_name(arguments[0]) in self._discarded:
            effect = effect or "read a file after writing it"  # Both processes would see the test's data instead.
        if effect:
            self.prevented = effect
            raise PermissionError(errno.EACCES, f"a replay may not {effect}")


def _file_name(path: Any) -> str:
    return os.path.abspath(os.fsdecode(path))


def _discard_log_files() -> None:
    """Give every `logging` handler the null device's name, so that it doesn't try to rotate its file."""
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
