"""Threads that run in virtual time.

Only one thread runs at a time, until it blocks or exits, so the same seed always produces the same interleaving. The
event loop's thread acts as the scheduler. Threads only ever block in `wait`.
"""

import logging
import sys
import threading
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from functools import partial
from math import inf
from queue import Empty, SimpleQueue
from typing import Final
from weakref import WeakKeyDictionary, WeakSet

from raftsim.virtual.call_stacks import call_program, is_at_breakpoint, thread_location
from raftsim.virtual.cpython_internals import (
    detach_workers,
    forget_pool_worker,
    raise_in_thread,
    start_as_daemon,
)
from raftsim.virtual.failure import Failure, SimulationStalled, Stop
from raftsim.virtual.isolation import note_outside_thread, refusal, simulated, warn

MAX_STALL_S: Final = 10.0  # real time that one thread can keep the simulation from running
POLL_S: Final = 0.1  # real time between checks for a stall
_EXIT_S: Final = 1.0  # real time for an interrupted thread to exit
_REAL_GET: Final = SimpleQueue.get

# `threads` holds the simulation's threads. `block` lets the other threads run while this one waits.
_here = threading.local()
_stopped_by_earlier_runs: WeakSet[threading.Thread] = WeakSet()


@dataclass(frozen=True, slots=True)
class Wait:
    """A thread's wait for `condition()` or `deadline`, whichever comes first."""

    condition: Callable[[], bool]
    deadline: float

    def is_over(self, now: float) -> bool:
        return now >= self.deadline or self.condition()


class _Thread:
    """The scheduling state of one thread."""

    def __init__(self, thread: threading.Thread, failure: Failure) -> None:
        self.thread = thread
        self.waits = Wait(lambda: True, inf)
        self.has_exited = False
        self.must_exit = False
        self._is_abandoned = False
        self._failure = failure
        # The scheduler and the thread signal each other through these queues.
        self._may_run: SimpleQueue[None] = SimpleQueue()
        self._has_run: SimpleQueue[None] = SimpleQueue()

    @property
    def id(self) -> int:
        return self.thread.ident or 0

    def take_turn(self, limit_s: float) -> bool:
        """Let this thread run until it blocks or exits, and return whether it did so within `limit_s` real seconds."""
        self._may_run.put(None)
        elapsed_s = 0.0
        while elapsed_s < limit_s:
            with suppress(Empty):
                _REAL_GET(self._has_run, timeout=POLL_S)
                return True
            elapsed_s += POLL_S
            if elapsed_s > limit_s / 2 and is_at_breakpoint(self.id):
                elapsed_s = 0.0
        return False

    def interrupt(self) -> None:
        """Force the thread to exit in the middle of its turn, or abandon it if that fails."""
        self.must_exit = True
        forget_pool_worker(self.thread)
        self._may_run.put(None)
        self.join(_EXIT_S)
        if not self.has_exited:  # This comes last because an exception at a random point can leave a lock held.
            raise_in_thread(self.id, Stop)
            self.join(_EXIT_S)
        self._is_abandoned = True

    def join(self, timeout: float) -> None:
        with simulated(yes=False):
            threading.Thread.join(self.thread, timeout)

    def _block(self, pending: Wait) -> None:
        while self._is_abandoned:  # The thread ignores Stop, so it would otherwise spin during later tests.
            _REAL_GET(self._may_run)
        if not self.must_exit:
            self.waits = pending
            self._has_run.put(None)
            _REAL_GET(self._may_run)
        if self.must_exit:
            raise Stop

    def run_body(self, threads: Threads, run: Callable[[], None]) -> None:
        """Run the thread's body under the scheduler's control."""
        del self.thread.run
        _here.threads, _here.block = threads, self._block
        try:
            _REAL_GET(self._may_run)
            with simulated():
                call_program(run)
        except Stop:
            pass
        except BaseException as error:  # noqa: BLE001 - report it, as a regular thread would
            if not self.must_exit and not self._failure.record_uncaught(error):
                threading.excepthook(threading.ExceptHookArgs([*sys.exc_info(), self.thread]))
        finally:
            self.has_exited = True
            self._has_run.put(None)


class Threads:
    """All of the threads that the program has started, in the order that they started waiting."""

    def __init__(self, now: Callable[[], float], failure: Failure) -> None:
        self.now = now
        self.has_turn = False  # One of these threads is running, so the event loop's thread is waiting for it.
        self._failure = failure
        self._threads: dict[threading.Thread, _Thread] = {}
        self._pools: WeakKeyDictionary[ThreadPoolExecutor, dict[str, object]] = WeakKeyDictionary()

    @contextmanager
    def scheduled_by(self, block: Callable[[Wait], None]) -> Iterator[None]:
        """Make the current thread the scheduler, which calls `block` to wait."""
        _here.threads, _here.block = self, block
        try:
            yield
        finally:
            del _here.threads, _here.block

    def start(self, real: Callable[[threading.Thread], None], thread: threading.Thread) -> None:
        """Replace `Thread.start`. The new thread doesn't run until the current thread blocks."""
        with simulated(yes=False):
            scheduled = _Thread(thread, self._failure)
            thread.run = partial(scheduled.run_body, self, thread.run)  # type: ignore[method-assign]
            start_as_daemon(thread, real)  # A stuck thread must not keep the test runner from exiting.
        self._threads[thread] = scheduled

    def join(self, real: Callable[..., None], thread: threading.Thread, timeout: float | None = None) -> None:
        """Replace `Thread.join`."""
        if thread in self._threads and thread is not threading.current_thread():
            wait(lambda: thread not in self._threads, timeout)
        else:
            with simulated(yes=False):
                if thread.is_alive() and thread is not threading.current_thread():
                    note_outside_thread(thread, "kept the program waiting")
                real(thread, timeout)

    def adopt(self, pool: ThreadPoolExecutor) -> None:
        """Give a pool separate workers for this run, because the pool may exist before and after it."""
        if pool not in self._pools:
            self._pools[pool] = detach_workers(pool)

    @property
    def deadline(self) -> float:
        """The earliest time at which a thread's wait times out."""
        return min((scheduled.waits.deadline for scheduled in self._threads.values()), default=inf)

    def locations(self) -> list[str]:
        """Return where each thread is waiting."""
        return [thread_location(scheduled.id) for scheduled in self._threads.values()]

    def outsiders(self) -> list[str]:
        """Return the names of the threads that started before this run, including those that earlier runs stopped."""
        known = {*threading.enumerate(), *_stopped_by_earlier_runs}
        return sorted({thread.name for thread in known - {threading.current_thread(), *self._threads}})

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
            is_still_ready = scheduled.waits.is_over(self.now())  # An earlier thread may have taken the same lock.
            if is_still_ready and (stall := self._run(scheduled)):
                self._failure.record_interruption(SimulationStalled(stall))
                raise Stop
        return bool(ready)

    def _run(self, scheduled: _Thread) -> str | None:
        """Give a thread one turn. If it stalls, interrupt it and return a description of the stall."""
        limit_s = _EXIT_S if self._failure.is_interrupted else MAX_STALL_S
        has_yielded = False
        try:
            self.has_turn = True
            has_yielded = scheduled.take_turn(limit_s)
            return None if has_yielded else describe_stall(scheduled.thread.name, scheduled.id, limit_s)
        finally:
            del self._threads[scheduled.thread]
            if not has_yielded:
                scheduled.interrupt()
            elif scheduled.has_exited:
                scheduled.join(limit_s)
            else:
                self._threads[scheduled.thread] = scheduled
            self.has_turn = False

    def end(self) -> None:
        """Terminate the remaining threads by making every wait raise Stop."""
        pool_logger = logging.getLogger("concurrent.futures")
        pool_logger.addFilter(_drop_record)  # Thread pools would log the termination of their threads as an error.
        try:
            while self._threads:
                scheduled = next(iter(self._threads.values()))
                scheduled.must_exit = True
                _stopped_by_earlier_runs.add(scheduled.thread)
                if stall := self._run(scheduled):
                    warn(f"a thread didn't stop at the end of the run: {stall}")
        finally:
            for scheduled in self._threads.values():  # Threads only remain if a timeout has interrupted the loop.
                scheduled.interrupt()
            pool_logger.removeFilter(_drop_record)
            for pool, workers in self._pools.items():
                vars(pool).update(workers)


def _drop_record(_: logging.LogRecord) -> bool:
    return False


def describe_stall(name: str, thread_id: int, seconds: float) -> str:
    return (
        f"{name} has blocked the simulation for {seconds:g} s of real time at {thread_location(thread_id)}. It may be "
        "in an infinite loop, or waiting for something that isn't simulated, such as a pipe or a lock in C code."
    )


def can_wait() -> bool:
    """Return whether this is a simulation thread. A simulated process has none, and only waits in its event loop."""
    return hasattr(_here, "block")


def wait(condition: Callable[[], bool], timeout: float | None = None) -> bool:
    """Block this simulation thread until `condition()` returns true or `timeout` expires.

    Returns whether the condition was met. The condition is evaluated often, so it must not have side effects.
    """
    if not can_wait():
        raise refusal("a blocking call", "a simulated process can only wait in its event loop")
    _here.block(Wait(condition, inf if timeout is None else _here.threads.now() + float(timeout)))
    return condition()


def sleep(seconds: float) -> None:
    """Sleep in virtual time. This replaces `time.sleep`."""
    if seconds < 0:
        raise ValueError("sleep length must be non-negative")
    wait(lambda: False, seconds)
