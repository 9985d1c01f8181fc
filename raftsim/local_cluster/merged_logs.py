"""Merge the logs of a local cluster's servers by time, and follow them as they grow."""

import heapq
import os
import re
import time
from collections.abc import Collection, Iterator, Sequence
from contextlib import ExitStack, closing, suppress
from datetime import datetime
from itertools import batched
from operator import attrgetter
from pathlib import Path
from typing import BinaryIO, Final, NamedTuple

from raftsim.base.log_markers import STARTING
from raftsim.local_cluster.cluster_spec import has_plan, load_plan
from raftsim.local_cluster.local_node import LOG

_POLL_S: Final = 0.1
# A line starts with its time, except in a JSON log, where the time is one of the first fields.
_TIME: Final = re.compile(r'(?: *|\{.*?"(?:ts|@timestamp)":")(\d{4}-\d\d-\d\d[T ][\d:.]+(?:Z|[+-][\d:]+)?)')
_BANNER_LINES: Final = 100  # the most lines that wait for the time of a later one
_BATCH_LINES: Final = 500  # Printing each line on its own would take longer than reading it.


class LogLine(NamedTuple):
    time: float  # Unix timestamp
    server: str
    text: str  # without the newline


def merged_logs(directory: Path, names: Collection[str] = (), *, follow: bool = False) -> Iterator[Sequence[LogLine]]:
    """Yield batches of lines from these servers' logs, or from every server's. Raises ClusterError or OSError.

    With `follow`, it yields an empty batch whenever it has caught up, and only ends when the cluster is destroyed.
    """
    logs: dict[str, _Log] = {}
    with ExitStack() as files:
        while has_plan(directory):
            for name in names or [node.name for node in load_plan(directory).nodes]:
                if name not in logs:
                    logs[name] = files.enter_context(closing(_Log(name, directory / name / LOG)))
            lines = heapq.merge(*(log.new_lines(is_last=not follow) for log in logs.values()), key=attrgetter("time"))
            yield from batched(lines, _BATCH_LINES, strict=False)
            if not follow:
                return
            yield ()
            time.sleep(_POLL_S)


class _Log:
    """Reads one server's log, which may not exist yet, and may be rotated."""

    def __init__(self, server: str, path: Path) -> None:
        self._server = server
        self._path = path
        self._file: BinaryIO | None = None
        self._time = 0.0

    def close(self) -> None:
        if self._file is not None:
            self._file.close()
            self._file = None

    def new_lines(self, *, is_last: bool) -> Iterator[LogLine]:
        """Yield the unread lines. One without a time, as in a traceback, stays with the line before it.

        The exception is the banner of a start, which stays with the line after it.
        """
        banner: list[str] = []
        for text in self._read(is_last=is_last):
            logged_at = _time_of(text)
            self._time = logged_at or self._time
            is_banner = not logged_at and (banner or not self._time or text.startswith(STARTING))
            banner.append(text)
            if not is_banner or len(banner) >= _BANNER_LINES:
                for line in banner:
                    yield LogLine(self._time, self._server, line)
                banner.clear()
        if banner and self._file is not None:  # The server hasn't logged anything since, or it failed to start.
            self._time = os.fstat(self._file.fileno()).st_mtime
        yield from (LogLine(self._time, self._server, line) for line in banner)

    def _read(self, *, is_last: bool) -> Iterator[str]:
        if self._file is not None and self._is_replaced(self._file):
            yield from _lines(self._file, is_last=True)
            self.close()
        if self._file is None:
            with suppress(FileNotFoundError):
                self._file = self._path.open("rb")
        if self._file is not None:
            yield from _lines(self._file, is_last=is_last)

    def _is_replaced(self, file: BinaryIO) -> bool:
        """Return whether the log has been rotated, deleted, or truncated."""
        try:
            current = self._path.stat()
            return not os.path.samestat(os.fstat(file.fileno()), current) or current.st_size < file.tell()
        except FileNotFoundError:
            return True


def _lines(file: BinaryIO, *, is_last: bool) -> Iterator[str]:
    """Yield the rest of a file. A partial line is left for the next call, unless this is the last one."""
    for line in file:
        if not (is_last or line.endswith(b"\n")):
            file.seek(-len(line), os.SEEK_CUR)
            return
        yield line.decode(errors="replace").removesuffix("\n")


def _time_of(text: str) -> float | None:
    match = _TIME.match(text)
    try:
        return datetime.fromisoformat(match[1]).timestamp() if match else None
    except ValueError:
        return None
