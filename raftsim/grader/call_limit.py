"""Interrupts a call into the user's code that doesn't return, such as an infinite loop or a deadlock."""

from __future__ import annotations

import signal
import sys
from _thread import interrupt_main
from collections.abc import Callable
from pathlib import Path
from threading import Event, Thread
from time import process_time
from types import CodeType
from typing import Any, Final, Protocol, Self

from raftsim.base import system

CALL_S: Final = 5
COMPUTING_S: Final = 1.0  # of processor time, which no call needs: an endless loop is noticed soon
_STEP_S: Final = 0.25
_AGAIN_S: Final = 0.05
_JUMPS: Final = 1_000  # in loops of the user, between two looks at the clock
PACKAGE: Final = str(Path((lambda: None).__code__.co_filename).parents[1])  # raftsim, as tracebacks name it


class CallTooLong(BaseException):
    """A call ran for too long. `except Exception` in the user's code does not catch it."""


class CallLimit:
    """Raises CallTooLong inside a call after `limit_s` seconds (0: never): call `begin` before it and `end` after it.

    A call that does not wait but compute is ended after COMPUTING_S.

    Regular alarms measure the present call: to set one for each call would take longer than most calls. They also do
    not count the time in which the process was stopped (Ctrl-Z).
    """

    def __init__(self, limit_s: int = CALL_S) -> None:
        self._limit_s = limit_s
        self._passed_s = 0.0
        self._computed_s = 0.0  # by this process, at the first alarm in the call
        self._calling = False
        self._alarms = _platform_alarms()

    def __enter__(self) -> Self:
        if self._limit_s:
            self._alarms.start(self._step)
        return self

    def __exit__(self, *_: object) -> None:
        if self._limit_s:
            self._alarms.stop()

    def begin(self) -> None:
        self._passed_s = 0.0
        self._calling = True

    def end(self) -> None:
        self._calling = False

    def _step(self) -> None:
        if not self._calling:
            return
        if not self._passed_s:
            self._computed_s = process_time()
        self._passed_s += _STEP_S
        computes = process_time() - self._computed_s > COMPUTING_S
        if computes or self._passed_s > self._limit_s:
            self._alarms.hurry()  # a bare `except` in the loop may catch it
            limit = f"{COMPUTING_S:g} s of computing" if computes else f"{self._limit_s} s"
            raise CallTooLong(f"the call did not return within {limit}")


def _platform_alarms() -> _Alarms:
    if hasattr(signal, "setitimer"):
        return _TimerAlarms()
    return _ThreadAlarms() if system.IS_WINDOWS else _LoopAlarms()


class _Alarms(Protocol):
    """Calls a function every _STEP_S, inside the code that is running."""

    def start(self, ring: Callable[[], None]) -> None: ...
    def stop(self) -> None: ...
    def hurry(self) -> None:
        """Call it again soon. Without a timer this does nothing: the next step or jump comes soon enough."""
        return


class _TimerAlarms:
    """Uses the alarm of the main thread, which gets its former use back at the end."""

    def start(self, ring: Callable[[], None]) -> None:
        self._former = system.setitimer(system.ITIMER_REAL, 0)
        self._handler = signal.signal(system.SIGALRM, lambda _, __: ring())
        system.setitimer(system.ITIMER_REAL, _STEP_S, _STEP_S)

    def stop(self) -> None:
        system.setitimer(system.ITIMER_REAL, 0)
        signal.signal(system.SIGALRM, self._handler)
        system.setitimer(system.ITIMER_REAL, *self._former)

    def hurry(self) -> None:
        system.setitimer(system.ITIMER_REAL, _AGAIN_S, _STEP_S)


class _ThreadAlarms(_Alarms):
    """For Windows, which has no alarm: a thread simulates SIGTERM, which Windows never sends. It ends no wait."""

    def start(self, ring: Callable[[], None]) -> None:
        self._handler = signal.signal(signal.SIGTERM, lambda _, __: ring())
        self._stopped = Event()
        self._thread = Thread(target=self._interrupt, daemon=True)
        self._thread.start()

    def stop(self) -> None:
        self._stopped.set()
        self._thread.join()
        signal.signal(signal.SIGTERM, self._handler)

    def _interrupt(self) -> None:
        while not self._stopped.wait(_STEP_S):
            interrupt_main(signal.SIGTERM)


class _LoopAlarms(_Alarms):
    """For Python in a browser, which has no alarm: looks at the clock in the loops of all code but raftsim's."""

    def start(self, ring: Callable[[], None]) -> None:
        self._ring = ring
        self._left = _JUMPS
        self._due = process_time() + _STEP_S
        self._monitoring: Any = sys.monitoring  # type: ignore[attr-defined,unused-ignore]  # from Python 3.12 on
        self._tool = self._monitoring.DEBUGGER_ID
        self._monitoring.use_tool_id(self._tool, __name__)
        self._monitoring.register_callback(self._tool, self._monitoring.events.JUMP, self._jump)
        self._monitoring.set_events(self._tool, self._monitoring.events.JUMP)

    def stop(self) -> None:
        self._monitoring.free_tool_id(self._tool)

    def _jump(self, code: CodeType, _: int, __: int) -> object:
        if code.co_filename.startswith(PACKAGE):
            return self._monitoring.DISABLE  # this jump is not reported again
        self._left -= 1
        if self._left <= 0:
            if process_time() >= self._due:
                self._ring()
                self._due = process_time() + _STEP_S
            self._left = _JUMPS
        return None
