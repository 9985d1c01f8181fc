"""Import PySyncObj, and redirect everything that it takes from the outside world to the running server."""

import logging
import sys
from dataclasses import dataclass
from functools import cache
from importlib import import_module
from random import Random
from types import SimpleNamespace
from typing import Any, ClassVar

from raftsim.grader.libraries.pysyncobj_adapter.memory_files import MemoryFiles


@dataclass(slots=True)
class Machine:
    """One server's view of the outside world. The library uses the `running` one."""

    running: ClassVar[Machine]

    files: MemoryFiles
    random: Random
    now: float = 0.0

    def enter(self, now: float) -> None:
        """Make this the running machine. Its clock may be ahead of `now`, because sending takes time."""
        self.now = max(self.now, now)
        Machine.running = self


@cache
def load_library() -> Any:
    """Return the `pysyncobj` package from the import path. It can no longer reach a real clock, file, or socket."""
    library = import_module("pysyncobj")
    logger = logging.Logger(library.__name__)  # noqa: LOG001 - not shared with the process's other loggers
    logger.addHandler(_PrintHandler())
    replacements = {
        "monotonicTime": lambda: Machine.running.now,
        "random": SimpleNamespace(random=_random),
        "createPoller": lambda _: SimpleNamespace(poll=lambda _: None),
        "PIPE_NOTIFIER_ENABLED": False,
        "open": _open,
        "os": SimpleNamespace(path=SimpleNamespace(exists=_exists, isfile=_exists), fsync=lambda _: None),
        "mmap": SimpleNamespace(mmap=lambda file, _: file),
        "shutil": SimpleNamespace(move=_rename),
        "atomicReplace": _rename,
        "logger": logger,
        "logging": logger,  # older releases call `logging.warning` and its siblings
    }
    for module in (library.syncobj, library.journal, library.serializer):
        vars(module).update(replacements)
    return library


def _random() -> float:
    return Machine.running.random.uniform(0, 1)  # for election timeouts, so it uses the keyed draws


def _open(path: str, mode: str) -> Any:
    return Machine.running.files.open(path, mode)


def _exists(path: str) -> bool:
    return Machine.running.files.exists(path)


def _rename(source: str, target: str) -> None:
    Machine.running.files.rename(source, target)


class _PrintHandler(logging.Handler):
    """Prints log lines, so that raftsim can show them with the time and the server name."""

    def emit(self, record: logging.LogRecord) -> None:
        cause = f": {record.exc_info[1]!r}" if record.exc_info else ""
        sys.stdout.write(f"[{record.levelname}] {record.getMessage()}{cause}\n")
