"""Defer SIGINT, SIGTERM, and SIGHUP until it's safe to shut down cleanly."""

import signal
import threading
from collections.abc import Callable
from types import FrameType, TracebackType
from typing import Any, Self

from raftsim.base import system


class Interrupted(BaseException):
    """Raised to leave a `DeferredSignals` block after a signal has arrived."""


class DeferredSignals:
    """A context manager that defers signals until its block exits, and then delivers them normally.

    An exception from a signal handler isn't safe at every point. Python discards it inside a finalizer or a weakref
    callback, and it can leave a lock held during an import or while a thread is starting.

    Signals aren't deferred while `during` is running a function, so they interrupt that function immediately. Only the
    main thread receives signals, so this class does nothing in other threads.
    """

    def __init__(self) -> None:
        self._pending: int | None = None
        self._interruptible = False
        self._old_handlers: dict[int, Any] = {}

    def __enter__(self) -> Self:
        if threading.current_thread() is threading.main_thread():
            for number in system.TERMINATION_SIGNALS:
                # None means the handler wasn't installed from Python.
                if signal.getsignal(number) not in (signal.SIG_IGN, None):
                    self._old_handlers[number] = signal.signal(number, self._handle)
        return self

    def __exit__(self, kind: type[BaseException] | None, error: BaseException | None, _: TracebackType | None) -> bool:
        for number, handler in self._old_handlers.items():
            signal.signal(number, handler)
        if self._pending is not None:
            signal.raise_signal(self._pending)
        return kind is Interrupted

    def check(self) -> None:
        """Raise Interrupted if a signal has arrived."""
        if self._pending is not None:
            raise Interrupted

    def during[T](self, function: Callable[[], T]) -> T:
        """Call `function` and return its result, allowing a signal to interrupt it.

        Python may discard the interruption, so a function that runs indefinitely must also call `check` periodically.
        """
        try:
            self._interruptible = True
            self.check()
            return function()
        finally:
            self._interruptible = False

    def _handle(self, number: int, _: FrameType | None) -> None:
        self._pending = self._pending or number
        if self._interruptible:
            self._interruptible = False  # a second signal must not interrupt the cleanup
            raise Interrupted
