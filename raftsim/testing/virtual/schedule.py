"""Advances virtual time for the program and the simulated servers.

The program and the servers have separate event loops, so that the program only sees its own tasks. The simulation runs
while both loops are waiting, until something wakes one of them.
"""

from __future__ import annotations

import asyncio
import gc
import os
from collections.abc import Callable, Coroutine, Iterator
from contextlib import contextmanager, suppress
from math import inf
from typing import Any, Final, TypeVar

from raftsim.testing.virtual.event_loop import Simulation, VirtualLoop
from raftsim.testing.virtual.isolation import simulated
from raftsim.testing.virtual.sockets import Network
from raftsim.testing.virtual.threads import StandsStill, Threads, Wait, wait

T = TypeVar("T")

MAX_BUSY_TURNS: Final = 1_000_000  # maximum number of consecutive busy turns before the run fails
_FREE_TURNS: Final = 1000  # number of consecutive busy turns that take no virtual time
_TURN_S: Final = 0.00002  # virtual time consumed by each additional busy turn
_COLLECT_TURNS: Final = 5000  # turns between garbage collections
_LINGER_S: Final = 0.0001  # time for localhost peers to notice that the program closed its connections
_CLOSE_S: Final = 60.0  # time for canceled tasks to finish
_LOCATIONS_SHOWN: Final = 5  # number of code locations to report when a program doesn't finish


class Schedule:
    """Runs the `program` and `servers` event loops, and advances time while both are waiting.

    The program must finish within `limit_s` virtual seconds.
    """

    def __init__(self, simulation: Simulation, network: Network, limit_s: float) -> None:
        self.program = VirtualLoop(simulation, network, self._wait)
        self.servers = VirtualLoop(simulation, network, self._end_turn)
        self.threads = Threads(self.program.time, self._block)
        self.error: BaseException | None = None  # Setting this aborts the program.
        self._limit_s = limit_s
        self._simulation = simulation
        self._network = network
        self._due = 0.0  # when the servers' loop next needs to run
        self._turns = 0
        self._busy_since = 0.0
        self._busy_turns = 0
        self._is_advancing = False

    def run(self, program: Coroutine[Any, Any, T]) -> T:
        """Run the program to completion and return its result."""
        result = self.program.run_until_complete(program)
        self._raise_error()  # An error may have been set just as the program finished.
        return result

    def _raise_error(self) -> None:
        error, self.error = self.error, None
        if error is not None:
            raise error

    def _wait(self, timeout: float | None) -> None:
        """Block the program's event loop while virtual time advances."""
        self._turns += 1
        if self._turns % _COLLECT_TURNS == 0:
            gc.collect()
        self._raise_error()
        if self._is_busy():
            self._advance(_TURN_S, _never)
        wait(lambda: self.program.alarm.awake, timeout)

    def _block(self, pending: Wait) -> None:
        """Block the program's event loop thread, while its other threads and the servers keep running."""
        simulation = self._simulation
        threads = self.threads
        alarm = self.servers.alarm
        while True:
            has_run = threads.run()
            if alarm.awake or self._due <= simulation.now:
                self.run_servers()
                has_run = True
            if pending.is_over(simulation.now):
                return
            if not has_run:
                end = min(pending.deadline, self._due, threads.deadline)
                self._advance(
                    end - simulation.now, lambda: pending.is_over(simulation.now) or alarm.awake or threads.can_run()
                )

    def new_loop(self) -> VirtualLoop:
        """Create an event loop for another thread in the program. This replaces `asyncio.new_event_loop`."""

        def wait_here(timeout: float | None) -> None:
            wait(lambda: loop.alarm.awake, timeout)

        with simulated(yes=False):  # The constructor opens real file descriptors, although the loop never uses them.
            loop = VirtualLoop(self._simulation, self._network, wait_here)
        return loop

    def _advance(self, seconds: float, until: Callable[[], bool]) -> None:
        """Advance time by `seconds`, stopping early if `until()` returns true."""
        simulation = self._simulation
        if simulation.now >= self._limit_s:
            locations = "; ".join(_wait_locations(self.program)) or "a call that blocks the event loop"
            raise StandsStill(
                f"the program didn't finish within {self._limit_s:g} s of virtual time. It's waiting at {locations}"
            )
        self._is_advancing = True
        try:
            if simulation.advance(min(simulation.now + seconds, self._limit_s), until):
                # Data that arrives at the same instant can be read together.
                simulation.advance(simulation.now, _never)
        finally:
            self._is_advancing = False

    def clock(self) -> float:
        """Return the current time, as seen by the program."""
        if not self._is_advancing and self._is_busy():
            wait(_never, _TURN_S)
        return self._simulation.now

    def _is_busy(self) -> bool:
        """Return whether the program is busy-waiting, by repeatedly running its loop or reading the clock."""
        now = self._simulation.now
        if now > self._busy_since + _TURN_S * 1.5:
            self._busy_turns = 0
        self._busy_since = now
        self._busy_turns += 1
        if self._busy_turns > MAX_BUSY_TURNS:
            self._busy_turns = 0
            raise StandsStill("the program is stuck in a busy loop. Await something that takes time.")
        return self._busy_turns > _FREE_TURNS

    def close(self) -> None:
        """Cancel all remaining tasks, as `asyncio.run` does, and close both loops."""
        self.error = None
        self._limit_s = self._simulation.now + _CLOSE_S
        with suppress(StandsStill):
            self.program.run_until_complete(_cancel_all(self.program))
            self.program.run_until_complete(self.program.shutdown_asyncgens())
            self.program.run_until_complete(self.program.shutdown_default_executor())
        self.threads.end()
        for task in asyncio.all_tasks(self.servers):
            task.cancel()
        self.run_servers()
        self.program.close()
        self.servers.close()

    def run_servers(self) -> None:
        """Let the servers process everything they've received."""
        with _outside_running_loop():
            self.servers.run_forever()

    def _end_turn(self, timeout: float | None) -> None:
        """Stop the servers' loop when it goes idle, and record when it next needs to run."""
        if timeout != 0:
            self._due = inf if timeout is None else self._simulation.now + timeout
            self.servers.stop()


@contextmanager
def _outside_running_loop() -> Iterator[None]:
    """Suspend this thread's running event loop and current task, so that another loop can run.

    Since Python 3.14, asyncio tracks the current task per thread instead of per loop. The other loop can't run its
    tasks until we leave the current task.
    """
    loop = asyncio._get_running_loop()
    if loop is None:
        yield
        return
    task = asyncio.current_task(loop)
    if task is not None:
        asyncio._leave_task(loop, task)
    asyncio._set_running_loop(None)
    try:
        yield
    finally:
        asyncio._set_running_loop(loop)
        if task is not None:
            asyncio._enter_task(loop, task)


def _never() -> bool:
    return False


def _wait_locations(loop: VirtualLoop) -> list[str]:
    """Return the first few distinct locations where the program's tasks are waiting, starting with the main task."""
    tasks = sorted(asyncio.all_tasks(loop), key=hash)
    locations = dict.fromkeys(", ".join(_lines(task.get_coro())) for task in tasks)
    return list(filter(None, locations))[:_LOCATIONS_SHOWN]


def _lines(coroutine: Any) -> Iterator[str]:
    """Yield the source lines where a coroutine is suspended, from the outermost frame to the innermost."""
    while (frame := getattr(coroutine, "cr_frame", None)) is not None:
        if not frame.f_globals["__name__"].startswith("raftsim."):
            yield f"{os.path.basename(frame.f_code.co_filename)}:{frame.f_lineno}"
        coroutine = coroutine.cr_await


async def _cancel_all(loop: VirtualLoop) -> None:
    await asyncio.sleep(_LINGER_S)
    tasks = asyncio.all_tasks(loop) - {asyncio.current_task(loop)}
    for task in tasks:
        task.cancel()
    await asyncio.gather(*tasks, return_exceptions=True)
