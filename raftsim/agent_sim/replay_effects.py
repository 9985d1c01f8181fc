"""Keeps a replay process from repeating the side effects of a user's module, which has already run in the test.

This prevents accidents, such as a module that empties its output directory when it's imported. It isn't a sandbox.
"""

from __future__ import annotations

import errno
import os
import sys
import tempfile
from contextlib import suppress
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


class EffectGuard:
    """Makes each side effect raise PermissionError. `prevented` describes the latest one."""

    def __init__(self) -> None:
        self.prevented = ""

    def install(self) -> None:
        sys.dont_write_bytecode = True
        with suppress(OSError):
            tempfile.gettempdir()  # The first call writes a file, and libraries call it when they're imported.
        sys.addaudithook(self._audit)

    def _audit(self, event: str, arguments: tuple[Any, ...]) -> None:
        if effect := _effect_of(event, arguments):
            self.prevented = effect
            raise PermissionError(errno.EACCES, f"a replay may not {effect}")


def _effect_of(event: str, arguments: tuple[Any, ...]) -> str:
    if event == "open":
        path, _, flags = arguments
        return "change a file" if flags & _WRITE_FLAGS and not isinstance(path, int) and path != os.devnull else ""
    if event == "sqlite3.connect":
        return "" if arguments[0] == ":memory:" else "open a database"
    return _EFFECTS.get(event, "")
