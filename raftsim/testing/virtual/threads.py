"""Threads that run in virtual time.

Only one thread runs at a time, until it blocks or exits, so the same seed always produces the same interleaving. The
event loop's thread acts as the scheduler. Threads only ever block in `wait`. `Lock` calls `wait`, and therefore so does
everything that Python builds on locks: events, conditions, queues, futures, and thread pools.
"""

from __future__ import annotations

import logging
import sys
import threading
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from math import inf
from typing import Final

from raftsim.testing.virtual.isolation import is_simulated, simulated

TURN_TIMEOUT_S: Final = 10.0  # maximum real time that a thread can run without blocking or exiting

# `threads` holds the simulation's threads. `block` lets the other threads run while this one waits.
_here = threading.local()


class StandsStill(RuntimeError):
    """Raised when a program in virtual time doesn't finish."""


class Wait:
    """A thread's wait for `condition()` or `deadline`, whichever comes first.

    `holds` records whether the condition was met.
    """

    def __init__(self, condition: Callable[[], bool], deadline: float) -> None:
        self.deadline = deadline
        self.holds = False
        self._condition = condition

    def is_over(self, now: float) -> bool:
        # Evaluating the condition can acquire a lock, so don't evaluate it again once it has returned true.
        self.holds = self.holds or self._condition()
        return self.holds or now >= self.deadline


class _Thread:
    """The scheduling state of one thread."""

    def __init__(self, thread: threading.Thread) -> None:
        self.thread = thread
        self.waits = Wait(lambda: True, inf)
        self.has_exited = False
        self.must_exit = False
        # The scheduler and the thread signal each other by releasing these locks.
        self._may_run, self._has_run = threading.Lock(), threading.Lock()
        self._may_run.acquire()
        self._has_run.acquire()

    def take_turn(self) -> None:
        """Let this thread run until it blocks or exits. Called from the event loop's thread."""
        self._may_run.release()
        if not self._has_run.acquire(timeout=TURN_TIMEOUT_S):
            self.must_exit = True  # Make the thread exit at the first opportunity.
            raise StandsStill(
                f"{self.thread.name} has run for {TURN_TIMEOUT_S:g} s without yielding. It may be waiting for a lock "
                "that was created before the simulation started and is held by another thread."
            )

    def _block(self, pending: Wait) -> None:
        if not self.must_exit:
            self.waits = pending
            self._has_run.release()
            self._may_run.acquire()
        if self.must_exit:
            raise SystemExit

    def run_body(self, threads: Threads, run: Callable[[], None]) -> None:
        """Run the thread's body under the scheduler's control."""
        del self.thread.run
        _here.threads, _here.block = threads, self._block
        self._may_run.acquire()
        try:
            with simulated():
                run()
        except BaseException:  # noqa: BLE001 - report it, as a regular thread would
            if not self.must_exit:
                threading.excepthook(threading.ExceptHookArgs([*sys.exc_info(), self.thread]))
        self.has_exited = True
        self._has_run.release()


class Threads:
    """All of the threads that the program has started, in the order that they started waiting.

    `block` runs them while the current thread, which is the event loop's thread, is waiting.
    """

    def __init__(self, now: Callable[[], float], block: Callable[[Wait], None]) -> None:
        self.now = now
        _here.threads, _here.block = self, block
        self._threads: dict[threading.Thread, _Thread] = {}
        self._start, self._join = threading.Thread.start, threading.Thread.join

    def start(self, thread: threading.Thread) -> None:
        """Replace `Thread.start`. The new thread doesn't run until the current thread blocks."""
        with simulated(yes=False):
            scheduled = _Thread(thread)
            thread.run = partial(scheduled.run_body, self, thread.run)  # type: ignore[method-assign]
            self._start(thread)
        self._threads[thread] = scheduled

    def join(self, thread: threading.Thread, timeout: float | None = None) -> None:
        """Replace `Thread.join`."""
        if thread in self._threads:
            wait(lambda: thread not in self._threads, timeout)
        else:
            self._join(thread, timeout)

    @property
    def deadline(self) -> float:
        """The earliest time at which a thread's wait times out."""
        return min((scheduled.waits.deadline for scheduled in self._threads.values()), default=inf)

    def can_run(self) -> bool:
        return bool(self._threads) and bool(self._ready())

    def _ready(self) -> list[_Thread]:
        now = self.now()
        return [scheduled for scheduled in self._threads.values() if scheduled.waits.is_over(now)]

    def run(self) -> bool:
        """Give each runnable thread one turn, and return whether any ran."""
        if not self._threads:
            return False
        ready = self._ready()
        for scheduled in ready:
            self._run(scheduled)
        return bool(ready)

    def _run(self, scheduled: _Thread) -> None:
        del self._threads[scheduled.thread]
        scheduled.take_turn()
        if scheduled.has_exited:
            with simulated(yes=False):
                self._join(scheduled.thread)
        else:
            self._threads[scheduled.thread] = scheduled

    def end(self) -> None:
        """Terminate the remaining threads by making every wait raise SystemExit."""
        pools = logging.getLogger("concurrent.futures")
        pools.addFilter(_drop_record)  # Thread pools would log the termination of their threads as an error.
        try:
            while self._threads:
                scheduled = next(iter(self._threads.values()))
                scheduled.must_exit = True
                with suppress(StandsStill):
                    self._run(scheduled)
        finally:
            del _here.threads, _here.block
            pools.removeFilter(_drop_record)


def _drop_record(_: logging.LogRecord) -> bool:
    return False


def wait(condition: Callable[[], bool], timeout: float | None = None) -> bool:
    """Block this simulation thread until `condition()` returns true or `timeout` expires.

    Returns whether the condition was met.
    """
    pending = Wait(condition, inf if timeout is None else _here.threads.now() + timeout)
    _here.block(pending)
    return pending.holds


def sleep(seconds: float) -> None:
    """Sleep in virtual time. This replaces `time.sleep`."""
    if seconds < 0:
        raise ValueError("sleep length must be non-negative")
    wait(lambda: False, seconds)


class Lock:
    """A replacement for `threading.Lock` that also works on threads outside the simulation."""

    def __init__(self) -> None:
        with simulated(yes=False):
            self._lock = threading.Lock()
        self.release = self._lock.release
        self.locked = self._lock.locked

    def acquire(self, blocking: bool = True, timeout: float = -1) -> bool:
        if not (blocking and is_simulated()):
            return self._lock.acquire(blocking, timeout)
        try_acquire = partial(self._lock.acquire, blocking=False)
        return try_acquire() or wait(try_acquire, None if timeout < 0 else timeout)

    __enter__ = acquire

    def __exit__(self, *_: object) -> None:
        self.release()
