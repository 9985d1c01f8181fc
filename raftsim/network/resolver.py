"""Resolves hostnames, and keeps working while DNS is slow or down."""

import asyncio
import logging
import socket
import threading
from collections.abc import Awaitable, Callable, Sequence
from concurrent.futures import Future
from dataclasses import dataclass
from typing import Final

from raftsim.base.host_addresses import system_addresses
from raftsim.network.addresses import has_name, join_address
from raftsim.network.connection_warnings import ConnectionWarnings
from raftsim.server.status_types import LookupProblem

LOOKUP_WAIT_S: Final = 30.0  # long enough for the system's resolver to skip two dead nameservers
REFRESH_WAIT_S: Final = 0.1  # how long a lookup can delay a connection to a name that has resolved before
SLOW_S: Final = 1.0
REPORT_S: Final = 300.0  # how long a problem is reported if the name isn't looked up again
MAX_LOOKUPS: Final = 64
MAX_NAMES: Final = 512  # hostnames to remember; the least recently used one is forgotten

# Returns a hostname's IP addresses in order of preference, or raises OSError.
Lookup = Callable[[str], Awaitable[Sequence[str]]]

_logger: Final = logging.getLogger("raftsim.rpc")


async def system_lookup(host: str) -> Sequence[str]:
    """Query the system's resolver on a dedicated daemon thread.

    A lookup can't be interrupted. In a thread pool, it would delay other work and keep the process from exiting.
    """
    result: Future[Sequence[str]] = Future()

    def run() -> None:
        if result.set_running_or_notify_cancel():
            try:
                result.set_result(system_addresses(host))
            except Exception as error:  # noqa: BLE001 - raised by the awaiting task
                result.set_exception(error)

    try:
        threading.Thread(target=run, name=f"lookup of {host}", daemon=True).start()
    except RuntimeError as error:  # the process has too many threads
        raise socket.gaierror(socket.EAI_AGAIN, str(error)) from error
    return await asyncio.wrap_future(result)


@dataclass(slots=True)
class _Name:
    """The state of one hostname. `error`, `duration_s`, and `finished_s` describe its last completed lookup."""

    addresses: tuple[str, ...] = ()  # from the last successful lookup
    error: OSError | None = None
    duration_s: float = 0.0
    finished_s: float = 0.0
    started_s: float = 0.0  # when the latest lookup started
    task: asyncio.Task[None] | None = None

    @property
    def pending(self) -> asyncio.Task[None] | None:
        return None if self.task is None or self.task.done() else self.task


class Resolver:
    """Runs at most one lookup per hostname, and remembers each name's last good addresses.

    A caller waits at most `wait_s`. The lookup then continues, so a later call can use its result. Slow and failed
    lookups are logged unless `quiet` is set.
    """

    def __init__(self, lookup: Lookup = system_lookup, *, wait_s: float = LOOKUP_WAIT_S, quiet: bool = False) -> None:
        self._lookup = lookup
        self._wait_s = wait_s
        self._warnings = None if quiet else ConnectionWarnings(_logger, _now, subject="DNS lookups")
        self._names: dict[str, _Name] = {}  # least recently used first

    async def resolve(self, host: str, *, fresh: bool = False) -> tuple[str, ...]:
        """Return the IP addresses of `host`, or its last good addresses if the lookup is slow or fails.

        Set `fresh` to search for unknown servers, because an old address may belong to another cluster by now. The call
        then waits for a slow lookup, and fails if the name no longer exists. Raises socket.gaierror.
        """
        if not has_name(join_address(host, 0)):
            return (host,)
        name = self._use(host)
        task = name.pending or self._start(host, name)
        if task is not None:
            can_fall_back = name.addresses and not fresh
            wait_s = name.started_s + REFRESH_WAIT_S - _now() if can_fall_back else self._wait_s
            await asyncio.wait([task], timeout=max(wait_s, 0))
            if task.done() and not task.cancelled():
                task.result()  # propagates unexpected errors
        is_deleted = name.error is not None and name.error.errno == socket.EAI_NONAME
        if name.addresses and not (fresh and is_deleted):
            return name.addresses
        if name.error is not None:
            raise socket.gaierror(name.error.errno, _reason(name.error))
        raise socket.gaierror(socket.EAI_AGAIN, "timed out waiting for the DNS lookup")

    def problems(self) -> list[LookupProblem]:
        """Return the hostnames whose current or most recent lookup is slow or failed, sorted by name."""
        problems: list[LookupProblem] = []
        for host, name in sorted(self._names.items()):
            duration_s = max(name.duration_s, _now() - name.started_s) if name.pending else name.duration_s
            is_recent = name.pending or _now() - name.finished_s < REPORT_S
            if is_recent and (name.error or duration_s >= SLOW_S):
                problems.append(
                    {
                        "host": host,
                        "slow": duration_s >= SLOW_S,
                        "duration_s": round(duration_s, 3),
                        "error": _reason(name.error) if name.error else None,
                        "addresses": list(name.addresses),
                    }
                )
        return problems

    async def close(self) -> None:
        """Abandon the pending lookups."""
        if tasks := self._pending():
            for task in tasks:
                task.cancel()
            await asyncio.wait(tasks)

    def _pending(self) -> list[asyncio.Task[None]]:
        return [name.pending for name in self._names.values() if name.pending]

    def _use(self, host: str) -> _Name:
        name = self._names.pop(host, None) or _Name()
        if len(self._names) >= MAX_NAMES:
            oldest = next(other for other, state in self._names.items() if not state.pending)
            del self._names[oldest]
        self._names[host] = name
        return name

    def _start(self, host: str, name: _Name) -> asyncio.Task[None] | None:
        """Start a lookup, or record a failure and return None if too many are pending."""
        name.started_s = _now()
        if len(self._pending()) >= MAX_LOOKUPS:
            reason = f"too many pending lookups (the limit is {MAX_LOOKUPS})"
            self._finish(host, name, socket.gaierror(socket.EAI_AGAIN, reason))
            return None
        name.task = asyncio.create_task(self._refresh(host, name), name=f"lookup of {host}")
        return name.task

    async def _refresh(self, host: str, name: _Name) -> None:
        slow_warning = asyncio.get_running_loop().call_later(
            SLOW_S, self._warn, f"DNS lookup of {host} is slow: no response within {SLOW_S:g} s"
        )
        try:
            name.addresses = tuple(dict.fromkeys(await self._lookup(host)))
        except OSError as error:
            self._finish(host, name, error)
        else:
            self._finish(host, name, None)
        finally:
            slow_warning.cancel()

    def _finish(self, host: str, name: _Name, error: OSError | None) -> None:
        name.error = error
        name.finished_s = _now()
        name.duration_s = name.finished_s - name.started_s
        if error is not None:
            self._warn(f"DNS lookup of {host} failed: {_reason(error)}")

    def _warn(self, message: str) -> None:
        if self._warnings is not None:
            self._warnings.log_persistent(message)


def _now() -> float:
    return asyncio.get_running_loop().time()


def _reason(error: OSError) -> str:
    return error.strerror or str(error)
