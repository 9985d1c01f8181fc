"""The wall clock of a replay process.

Simulated servers apply a command within milliseconds of each other, so they agree on `date.today()`. A live server may
apply it days later, when it restarts.
"""

import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from datetime import UTC, date, datetime, tzinfo
from typing import Final

from raftsim.virtual.cpython_internals import set_class_attribute

_TICK_NS: Final = 1_000_000  # per reading, so that a busy wait ends
_SHARED_NS: Final = 1_700_000_000 * 10**9


class ReplayClock:
    def __init__(self, unix_time: int) -> None:
        self._start_ns = self._now_ns = unix_time * 10**9

    def reset(self) -> None:
        self._now_ns = self._start_ns

    @contextmanager
    def shared(self) -> Iterator[None]:
        """Show the same time as the other replay processes during the block."""
        own_ns, self._now_ns = self._now_ns, _SHARED_NS
        try:
            yield
        finally:
            self._now_ns = own_ns

    def install(self) -> None:
        """Replace this process's clock for good. Call this before importing the user's code."""
        gmtime, localtime, strftime = time.gmtime, time.localtime, time.strftime
        vars(time).update(
            time=self._time,
            time_ns=self._time_ns,
            gmtime=lambda seconds=None: gmtime(self._time() if seconds is None else seconds),
            localtime=lambda seconds=None: localtime(self._time() if seconds is None else seconds),
            strftime=lambda pattern, moment=None: strftime(pattern, moment or time.localtime()),
        )
        with suppress(ImportError):  # Without ctypes, the hash seed can still be checked.
            set_class_attribute(datetime, "now", classmethod(_now))
            set_class_attribute(datetime, "utcnow", classmethod(_utcnow))
            set_class_attribute(date, "today", classmethod(_today))

    def _time_ns(self) -> int:
        self._now_ns += _TICK_NS
        return self._now_ns

    def _time(self) -> float:
        return self._time_ns() / 1e9


def _now(cls: type[datetime], tz: tzinfo | None = None) -> datetime:
    return cls.fromtimestamp(time.time(), tz)


def _utcnow(cls: type[datetime]) -> datetime:
    return _now(cls, UTC).replace(tzinfo=None)


def _today(cls: type[date]) -> date:
    return cls.fromtimestamp(time.time())
