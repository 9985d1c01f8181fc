"""Interrupt a call into the user's code that doesn't return, for example because of an infinite loop or a deadlock."""

import signal
import sys
from _thread import interrupt_main
from collections.abc import Callable
from pathlib import Path
from threading import Event, Thread
from time import process_time
from types import CodeType
from typing import Final, Protocol, Self

from raftsim.base import system

CALL_S: Final = 5
# CPU time limit per call, which is far more than any call needs but still catches infinite loops quickly.
CPU_LIMIT_S: Final = 1.0
_TICK_S: Final = 0.25
_RETRY_S: Final = 0.05
_JUMPS_PER_CHECK: Final = 1_000  # number of jumps in the user's loops between clock checks
_TOOL: Final = sys.monitoring.DEBUGGER_ID
# raftsim's directory, as it appears in tracebacks.
PACKAGE: Final = str(Path((lambda: None).__code__.co_filename).parents[2])


class CallTooLong(BaseException):
    """Raised when a call runs for too long. It isn't caught by `except Exception` in the user's code."""


class CallLimit:
    """Raise CallTooLong inside any call that takes more than `limit_s` seconds. A limit of 0 disables the check.

    Wrap each call in `begin` and `end`. A call that's computing rather than waiting is interrupted sooner, after
    CPU_LIMIT_S of CPU time.

    Calls are timed with a periodic alarm, because setting a new alarm for each call would take longer than most calls
    do. Counting alarms also excludes any time that the process spent suspended by Ctrl-Z.
    """

    def __init__(self, limit_s: int = CALL_S) -> None:
        self._limit_s = limit_s
        self._elapsed_s = 0.0
        self._cpu_start_s = 0.0  # the process's CPU time when the first alarm fired during this call
        self._in_call = False
        self._alarms = _platform_alarms()

    def __enter__(self) -> Self:
        if self._limit_s:
            self._alarms.start(self._tick)
        return self

    def __exit__(self, *_: object) -> None:
        if self._limit_s:
            self._alarms.stop()

    def begin(self) -> None:
        self._elapsed_s = 0.0
        self._in_call = True

    def end(self) -> None:
        self._in_call = False

    def _tick(self) -> None:
        if not self._in_call:
            return
        if not self._elapsed_s:
            self._cpu_start_s = process_time()
        self._elapsed_s += _TICK_S
        exceeded_cpu_limit = process_time() - self._cpu_start_s > CPU_LIMIT_S
        if exceeded_cpu_limit or self._elapsed_s > self._limit_s:
            self._alarms.fire_soon()  # a bare `except` in the user's loop may swallow the exception
            limit = f"{CPU_LIMIT_S:g} s of CPU time" if exceeded_cpu_limit else f"{self._limit_s} s"
            raise CallTooLong(f"the call didn't return within {limit}")


def _platform_alarms() -> _Alarms:
    if hasattr(signal, "setitimer"):
        return _TimerAlarms()
    return _ThreadAlarms() if system.IS_WINDOWS else _LoopAlarms()


class _Alarms(Protocol):
    """A periodic alarm that interrupts the running code every _TICK_S to call a function."""

    def start(self, callback: Callable[[], None]) -> None: ...
    def stop(self) -> None: ...
    def fire_soon(self) -> None:
        """Fire the alarm again soon.

        Implementations without a timer do nothing here, because their next tick or jump comes soon enough.
        """
        return


class _TimerAlarms:
    """An alarm based on the main thread's interval timer. `stop` restores the previous timer and signal handler."""

    def start(self, callback: Callable[[], None]) -> None:
        self._previous_timer = system.setitimer(system.ITIMER_REAL, 0)
        self._handler = signal.signal(system.SIGALRM, lambda _, __: callback())
        system.setitimer(system.ITIMER_REAL, _TICK_S, _TICK_S)

    def stop(self) -> None:
        system.setitimer(system.ITIMER_REAL, 0)
        signal.signal(system.SIGALRM, self._handler)
        system.setitimer(system.ITIMER_REAL, *self._previous_timer)

    def fire_soon(self) -> None:
        system.setitimer(system.ITIMER_REAL, _RETRY_S, _TICK_S)


class _ThreadAlarms(_Alarms):
    """An alarm for Windows, which has no SIGALRM.

    A thread simulates SIGTERM, which Windows itself never sends. This can't interrupt a blocking wait.
    """

    def start(self, callback: Callable[[], None]) -> None:
        self._handler = signal.signal(signal.SIGTERM, lambda _, __: callback())
        self._stopped = Event()
        self._thread = Thread(target=self._interrupt, daemon=True)
        self._thread.start()

    def stop(self) -> None:
        self._stopped.set()
        self._thread.join()
        signal.signal(signal.SIGTERM, self._handler)

    def _interrupt(self) -> None:
        while not self._stopped.wait(_TICK_S):
            interrupt_main(signal.SIGTERM)


class _LoopAlarms(_Alarms):
    """An alarm for Python in a browser, which has no SIGALRM. It checks the clock from loops in non-raftsim code."""

    def start(self, callback: Callable[[], None]) -> None:
        self._callback = callback
        self._jumps_left = _JUMPS_PER_CHECK
        self._due = process_time() + _TICK_S
        sys.monitoring.use_tool_id(_TOOL, __name__)
        sys.monitoring.register_callback(_TOOL, sys.monitoring.events.JUMP, self._jump)
        sys.monitoring.set_events(_TOOL, sys.monitoring.events.JUMP)

    def stop(self) -> None:
        sys.monitoring.free_tool_id(_TOOL)

    def _jump(self, code: CodeType, _: int, __: int) -> object:
        if code.co_filename.startswith(PACKAGE):
            return sys.monitoring.DISABLE  # stop reporting this jump
        self._jumps_left -= 1
        if self._jumps_left <= 0:
            if process_time() >= self._due:
                self._callback()
                self._due = process_time() + _TICK_S
            self._jumps_left = _JUMPS_PER_CHECK
        return None
