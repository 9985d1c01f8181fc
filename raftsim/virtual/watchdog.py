"""Ends a run when a signal handler raises an exception, or when the event loop's thread blocks in real time.

pytest-timeout and Ctrl-C both raise from a signal handler, at any point in the program, where asyncio or the program
itself could swallow the exception. `threads.py` watches the program's other threads.
"""

import _thread
import signal
import sys
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from functools import partial
from types import FrameType
from typing import Final

from raftsim.virtual import locks, replacements, stand_ins, threads
from raftsim.virtual.call_stacks import is_at_breakpoint, thread_frames
from raftsim.virtual.cpython_internals import raise_in_thread
from raftsim.virtual.failure import Failure, SimulationStalled, Stop
from raftsim.virtual.isolation import simulated

CLEANUP_S: Final = 3.0  # real time for an interrupted program to clean up before it's interrupted again
_IDLE_CPU_S: Final = 0.001  # A thread that uses less CPU time than this between two checks isn't computing anything.
_INTERRUPTIONS: Final = ("SIGALRM", "SIGINT", "SIGTERM", "SIGPROF", "SIGVTALRM")
# An exception in these modules could land after `with lock` has acquired the lock, but before it's set to release it.
# The program stops at its next wait instead.
_LOCKING_MODULES: Final = (locks.__name__, replacements.__name__, stand_ins.__name__)

Handler = Callable[[int, FrameType | None], object]


def _is_main_thread() -> bool:
    return threading.current_thread() is threading.main_thread()


@contextmanager
def interruptions_recorded(failure: Failure) -> Iterator[None]:
    """Record any exception that a signal handler raises during the block."""

    def handle(handler: Handler, number: int, frame: FrameType | None) -> None:
        try:
            with simulated(yes=False):
                handler(number, frame)
        except BaseException as error:
            failure.record_interruption(error)
            if frame is None or frame.f_globals.get("__name__") not in _LOCKING_MODULES:
                raise

    with ExitStack() as undo:
        for name in _INTERRUPTIONS:
            number = getattr(signal, name, None)
            if number is not None and _is_main_thread() and callable(handler := signal.getsignal(number)):
                undo.callback(signal.signal, number, handler)
                signal.signal(number, partial(handle, handler))
        yield


class Watchdog:
    """Watches the thread that creates it. The run fails if it takes more than `limit_s` real seconds."""

    def __init__(self, failure: Failure, program_threads: threads.Threads, limit_s: float) -> None:
        self._failure = failure
        self._threads = program_threads
        self._limit_s = limit_s
        self._thread_id = threading.get_ident()
        self._receives_signals = _is_main_thread()
        self._is_finished = threading.Event()
        self._is_stop_requested = False

    @contextmanager
    def watching(self) -> Iterator[None]:
        with ExitStack() as undo:
            # Only a signal can interrupt a blocked call. SIGURG is rarely used, and it's ignored if it arrives late.
            if sys.platform != "win32" and self._receives_signals:
                previous = signal.signal(signal.SIGURG, self._stop_if_requested)
                undo.callback(signal.signal, signal.SIGURG, previous or signal.SIG_DFL)
            has_exited = threading.Event()
            # A `threading.Thread` would be visible to a program that counts or joins all threads.
            _thread.start_new_thread(self._watch, (has_exited,))
            undo.callback(has_exited.wait)
            undo.callback(self._is_finished.set)
            yield

    def _stop_if_requested(self, *_: object) -> None:
        if self._is_stop_requested and not self._is_finished.is_set():
            self._is_stop_requested = False
            raise Stop

    def _watch(self, has_exited: threading.Event) -> None:
        try:
            self._wait_for_interruption()
            while not self._is_finished.wait(CLEANUP_S):
                self._failure.must_stop = True
                if not self._threads.has_turn and not is_at_breakpoint(self._thread_id):
                    self._stop_program()
        finally:
            has_exited.set()

    def _wait_for_interruption(self) -> None:
        """Return once the run has finished or has been interrupted, whether by a signal, a stall, or the limit."""
        deadline = time.monotonic() + self._limit_s
        for blocked_s in self._blocked_durations():
            if blocked_s >= threads.MAX_STALL_S:
                message = threads.describe_stall("the event loop's thread", self._thread_id, threads.MAX_STALL_S)
            elif time.monotonic() > deadline:
                message = f"the program didn't finish within {self._limit_s:g} s of real time"
            else:
                continue
            self._failure.record_interruption(SimulationStalled(message))
            self._stop_program()
            return

    def _blocked_durations(self) -> Iterator[float]:
        """Periodically yield how long the thread has been blocked in one call. A long computation isn't blocked."""
        blocked_s, cpu_s, position = 0.0, 0.0, None
        while not self._is_finished.wait(threads.POLL_S) and not self._failure.is_interrupted:
            previous_cpu_s, cpu_s = cpu_s, self._cpu_time()
            blocked_s += threads.POLL_S
            is_blocked = cpu_s - previous_cpu_s < _IDLE_CPU_S and not self._threads.has_turn
            if is_blocked and blocked_s > threads.MAX_STALL_S / 2:
                previous_position, position = position, self._position()
                is_blocked = previous_position in (None, position) and not is_at_breakpoint(self._thread_id)
            if not is_blocked:
                blocked_s, position = 0.0, None
            yield blocked_s

    def _cpu_time(self) -> float:
        """Return the watched thread's CPU time. Where that isn't available, include every thread except this one."""
        if sys.platform == "linux":
            return time.clock_gettime(time.pthread_getcpuclockid(self._thread_id))
        else:
            return time.process_time() - time.thread_time()

    def _position(self) -> object:
        return self._threads.now(), [(frame.f_code, frame.f_lasti) for frame in thread_frames(self._thread_id)]

    def _stop_program(self) -> None:
        if sys.platform != "win32" and self._receives_signals:
            self._is_stop_requested = True
            signal.pthread_kill(self._thread_id, signal.SIGURG)
        else:
            raise_in_thread(self._thread_id, Stop)
