"""Test records against filters in a child process of a server.

Each line of standard input is a JSON array of an expression, its fields, records, and the request's remaining CPU time.
Each line of standard output has the results for the first records or an error message, and the CPU time that was used.
"""

from __future__ import annotations

import json
import os
import signal
import sys
import time
from contextlib import suppress
from functools import lru_cache
from pathlib import Path
from typing import Final

from raftsim.http.filters.expressions import Fields, Record, parse_filter

if sys.platform != "win32":
    import resource

MAX_CPU_S: Final = 60.0  # for one record
MAX_MEMORY_BYTES: Final = 1 << 30
_TURN_S: Final = 0.05  # After this much CPU time, the remaining records wait behind other requests.
_CHECK_INTERVAL_S: Final = 0.1
_NICENESS: Final = 5
_CACHED_FILTERS: Final = 8  # Requests take turns, and shouldn't spend their budgets on compiling a filter again.
_OVER_BUDGET: Final = "the filter is too slow for a request without a token: send a token, or simplify the filter"


def main(server_pid: int, max_cpu_s: float) -> None:
    """Respond to batches until the server exits."""
    worker = _Worker(server_pid, max_cpu_s)
    if sys.platform != "win32":
        _close_inherited_files()
        os.nice(_NICENESS)
        with suppress(ValueError, OSError):  # The limit may already be lower.
            resource.setrlimit(resource.RLIMIT_AS, (MAX_MEMORY_BYTES, MAX_MEMORY_BYTES))
        signal.signal(signal.SIGPROF, worker.check_limits)  # `re` runs signal handlers during a search.
        signal.setitimer(signal.ITIMER_PROF, _CHECK_INTERVAL_S, _CHECK_INTERVAL_S)
    for line in sys.stdin:
        expression, (texts, numbers, booleans, prefix), records, budget_s = json.loads(line)
        fields = Fields(tuple(texts), tuple(numbers), tuple(booleans), prefix)
        started_s = time.process_time()
        response = worker.respond(expression, fields, records, budget_s)
        sys.stdout.write(json.dumps([response, time.process_time() - started_s]) + "\n")
        sys.stdout.flush()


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
        self._deadline_s: float | None = None
        self._parse = lru_cache(_CACHED_FILTERS)(parse_filter)

    def respond(self, expression: str, fields: Fields, records: list[Record], budget_s: float) -> list[bool] | str:
        if budget_s <= 0:
            return _OVER_BUDGET
        self._deadline_s = time.process_time() + min(self._max_cpu_s, budget_s)
        try:
            return self._test(expression, fields, records)
        except ValueError as error:
            return str(error)
        except TimeoutError:
            if budget_s < self._max_cpu_s:
                return _OVER_BUDGET
            return f"the filter needs more than {self._max_cpu_s:g} s of CPU time for one record"
        except MemoryError:
            return f"the filter needs more than {MAX_MEMORY_BYTES >> 20} MiB of memory"
        finally:
            self._deadline_s = None

    def check_limits(self, *_: object) -> None:
        if os.getppid() != self._server_pid:
            sys.exit()
        if self._deadline_s is None:
            return
        if time.process_time() > self._deadline_s:
            raise TimeoutError
        # macOS doesn't enforce RLIMIT_AS.
        if sys.platform == "darwin" and resource.getrusage(resource.RUSAGE_SELF).ru_maxrss > MAX_MEMORY_BYTES:
            raise MemoryError

    def _test(self, expression: str, fields: Fields, records: list[Record]) -> list[bool]:
        matches = self._parse(expression, fields)
        turn_end_s = time.process_time() + _TURN_S
        results = []
        for record in records:
            results.append(matches(record))
            if time.process_time() > turn_end_s:
                break
        return results
