"""Defers SIGINT, SIGTERM, and SIGHUP until everything that was started can be stopped cleanly."""

from __future__ import annotations

import signal
import threading
from collections.abc import Callable
from types import FrameType, TracebackType
from typing import Any, Self, TypeVar

from raftsim.base import system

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
