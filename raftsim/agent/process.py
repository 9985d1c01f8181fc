"""Processes: identifies and signals one, and defers signals to this one."""

from __future__ import annotations

import signal
import threading
import time
from collections.abc import Callable
from dataclasses import dataclass
from types import FrameType, TracebackType
from typing import Any, Final, Self, TypeVar

from raftsim.base import system

# Identifies a process by its pid and start time: the kernel reuses pids, so a pid alone can come to mean another one.

RUNNING = "running"
PAUSED = "paused"
DEAD = "dead"
_POLL_S: Final = 0.005


@dataclass(frozen=True, slots=True)
class ProcessId:
    pid: int
    started: int  # see `system.ProcessInfo`

    @classmethod
    def of(cls, pid: int) -> ProcessId | None:
        """The process that has `pid` now."""
        info = system.process_info(pid)
        return cls(pid, info.started) if info else None

    @classmethod
    def parse(cls, text: str) -> ProcessId | None:
        """The inverse of `str(process)`."""
        words = text.split()
        if len(words) != 2 or not all(word.isascii() and word.isdigit() for word in words):
            return None
        return cls(int(words[0]), int(words[1]))

    def __str__(self) -> str:
        return f"{self.pid} {self.started}"

    def state(self) -> str:
        """RUNNING, PAUSED (by SIGSTOP) or DEAD: its last thread has ended, and its ports and locks are free."""
        info = system.process_info(self.pid)
        if info is None or info.started != self.started or info.has_ended:
            return DEAD
        return PAUSED if info.is_paused else RUNNING

    def signal(self, number: signal.Signals) -> bool:
        """Send a signal. False when the process has ended already."""
        try:
            return system.send_signal(self.pid, number, lambda: self.state() != DEAD)
        except ProcessLookupError:
            return False

    def wait(self, timeout_s: float) -> bool:
        """Wait until the process has ended. False when it has not within `timeout_s`."""
        return poll_until(lambda: self.state() == DEAD, timeout_s, _POLL_S)


def poll_until(condition: Callable[[], bool], timeout_s: float, every_s: float) -> bool:
    """Wait until `condition` holds. False when it does not within `timeout_s`."""
    deadline = time.monotonic() + timeout_s
    while not condition():
        if (left_s := deadline - time.monotonic()) <= 0:
            return False
        time.sleep(min(every_s, left_s))
    return True


# Defers SIGINT, SIGTERM and SIGHUP until everything that was started can be stopped cleanly.

T = TypeVar("T")


class _Interrupted(BaseException):
    """Raised to leave the function that `during` calls."""


class DeferredSignals:
    """A context manager that defers signals to the end of its block, except in `during`, which a signal leaves at once.

    At the end of the block the signal has its usual effect. Only the main thread receives signals; in other threads
    this does nothing.
    """

    def __init__(self) -> None:
        self._came: int | None = None
        self._heeded = False
        self._before: dict[int, Any] = {}

    def __enter__(self) -> Self:
        if threading.current_thread() is threading.main_thread():
            for number in system.ENDING_SIGNALS:
                if signal.getsignal(number) not in (signal.SIG_IGN, None):  # None: not installed by Python
                    self._before[number] = signal.signal(number, self._note)
        return self

    def __exit__(self, kind: type[BaseException] | None, error: BaseException | None, _: TracebackType | None) -> bool:
        for number, handler in self._before.items():
            signal.signal(number, handler)
        if self._came is not None:
            signal.raise_signal(self._came)
        return kind is _Interrupted

    def during(self, act: Callable[[], T]) -> T:
        """Call `act` and return its result; a signal interrupts it."""
        try:
            self._heeded = True
            if self._came is not None:
                raise _Interrupted
            return act()
        finally:
            self._heeded = False

    def _note(self, number: int, _: FrameType | None) -> None:
        self._came = self._came or number
        if self._heeded:
            self._heeded = False  # a second signal must not interrupt the cleanup
            raise _Interrupted
