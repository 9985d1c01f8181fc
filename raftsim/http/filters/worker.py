"""Test records against filters in a child process of a server.

Each request is a line with a JSON array of an expression, its fields, and records. Each response is a line with either
an array of results for the first records, or an error message.
"""

import json
import os
import signal
import sys
import time
from contextlib import suppress
from pathlib import Path
from typing import BinaryIO, Final

from raftsim.http.filters.expressions import Fields, Predicate, Record, parse_filter

MAX_CPU_S: Final = 60.0  # for one record
# For a batch without records. Even a client that may not list anything can cause one.
MAX_VALIDATION_CPU_S: Final = 0.25
_TURN_S: Final = 0.05  # After this much CPU time, the remaining records wait behind other requests.
_CHECK_INTERVAL_S: Final = 0.1
_NICENESS: Final = 5


def main(requests: BinaryIO, responses: BinaryIO, server_pid: int, max_cpu_s: float) -> None:
    """Respond to batches until the server exits."""
    worker = _Worker(server_pid, max_cpu_s)
    if sys.platform != "win32":
        _close_inherited_files()
        os.nice(_NICENESS)
        signal.signal(signal.SIGVTALRM, signal.SIG_DFL)
        signal.signal(signal.SIGPROF, worker.exit_if_orphaned)  # One record can need many searches.
        signal.setitimer(signal.ITIMER_PROF, _CHECK_INTERVAL_S, _CHECK_INTERVAL_S)
    for line in requests:
        expression, fields, records = json.loads(line)
        responses.write(json.dumps(worker.respond(expression, Fields(*fields), records)).encode() + b"\n")
        responses.flush()


def ran_out_of_time(exit_code: int) -> bool:
    """Return whether a worker exited because it reached a limit on CPU time."""
    return sys.platform != "win32" and exit_code == -signal.SIGVTALRM


def _exit_after(cpu_s: float) -> None:
    """Have the kernel end this process, because a signal handler can't interrupt RE2. Pass 0 to cancel."""
    if sys.platform != "win32":
        signal.setitimer(signal.ITIMER_VIRTUAL, cpu_s)


def _close_inherited_files() -> None:
    """Release the sockets and locks of the server's process. Unlike asyncio, uvloop passes inheritable files on."""
    for path in list(Path("/dev/fd").glob("*")):
        fd = int(path.name)
        with suppress(OSError):  # The list includes the descriptor that was used to read it.
            if fd > sys.stderr.fileno() and os.get_inheritable(fd):
                os.close(fd)


class _Worker:
    def __init__(self, server_pid: int, max_cpu_s: float) -> None:
        self._server_pid = server_pid
        self._max_cpu_s = max_cpu_s
        self._source: tuple[str, Fields] | None = None  # what `_matches` was compiled from
        self._matches: Predicate = bool

    def respond(self, expression: str, fields: Fields, records: list[Record]) -> list[bool] | str:
        _exit_after(self._max_cpu_s if records else MAX_VALIDATION_CPU_S)
        try:
            return self._test(expression, fields, records)
        except ValueError as error:
            return str(error)
        finally:
            _exit_after(0)

    def exit_if_orphaned(self, *_: object) -> None:
        if os.getppid() != self._server_pid:
            os._exit(0)  # A normal exit removes the signal's handler, and the next signal would kill the process.

    def _test(self, expression: str, fields: Fields, records: list[Record]) -> list[bool]:
        if self._source != (expression, fields):
            self._matches = parse_filter(expression, fields)
            self._source = (expression, fields)
        turn_end_s = time.process_time() + _TURN_S
        results = []
        for record in records:
            results.append(self._matches(record))
            if time.process_time() > turn_end_s:
                break
        return results
