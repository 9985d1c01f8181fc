"""Lets virtual time pass for the program and for the simulated servers.

Each has an event loop of its own, so that the program finds only its own tasks. The simulation runs while both loops
wait, until something wakes one of them.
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

IDLE_TURNS: Final = 1_000_000  # of a program that is busy all the time, before the run fails
_FREE_TURNS: Final = 1000  # of them take no time,
_TURN_S: Final = 0.00002  # and each of the others this long
_COLLECT_TURNS: Final = 5000  # between two garbage collections
_LAST_S: Final = 0.0001  # in which connections on localhost learn that the program has closed them
_CLOSE_S: Final = 60.0  # for cancelled tasks
_SHOWN_PLACES: Final = 5  # of a program that does not end


class Schedule:
    """Runs the loop of the `program` and that of the `servers`, and lets time pass while both wait.

    The program must end before `limit_s`.
    """

    def __init__(self, simulation: Simulation, network: Network, limit_s: float) -> None:
        self.program = VirtualLoop(simulation, network, self._wait)
        self.servers = VirtualLoop(simulation, network, self._end_turn)
        self.threads = Threads(self.program.time, self._block)
        self.error: BaseException | None = None  # ends the program
        self._limit_s = limit_s
        self._simulation = simulation
        self._network = network
        self._due = 0.0  # the time at which the servers' loop has to run
        self._turns = 0
        self._busy_since = 0.0
        self._busy_turns = 0
        self._is_passing = False

    def run(self, program: Coroutine[Any, Any, T]) -> T:
        """Run the program to its end, and return its result."""
        result = self.program.run_until_complete(program)
        self._raise_error()  # that came with the end
        return result

    def _raise_error(self) -> None:
        error, self.error = self.error, None
        if error is not None:
            raise error

    def _wait(self, timeout: float | None) -> None:
        """Wait in the program's loop."""
        self._turns += 1
        if self._turns % _COLLECT_TURNS == 0:
            gc.collect()
        self._raise_error()
        if self._is_busy():
            self._pass(_TURN_S, _never)
        wait(lambda: self.program.alarm.awake, timeout)

    def _block(self, waits: Wait) -> None:
        """Block the thread of the program's loop. Its other threads and the servers go on."""
        simulation = self._simulation
        threads = self.threads
        alarm = self.servers.alarm
        while True:
            has_run = threads.run()
            if alarm.awake or self._due <= simulation.now:
                self.run_servers()
                has_run = True
            if waits.is_over(simulation.now):
                return
            if not has_run:
                end = min(waits.deadline, self._due, threads.deadline)
                self._pass(
                    end - simulation.now, lambda: waits.is_over(simulation.now) or alarm.awake or threads.can_run()
                )

    def new_loop(self) -> VirtualLoop:
        """`asyncio.new_event_loop`: a loop for another thread of the program."""

        def wait_here(timeout: float | None) -> None:
            wait(lambda: loop.alarm.awake, timeout)

        with simulated(yes=False):  # it opens real files, which it does not use
            loop = VirtualLoop(self._simulation, self._network, wait_here)
        return loop

    def _pass(self, seconds: float, until: Callable[[], bool]) -> None:
        """Let so much time pass, or less if `until()` holds."""
        simulation = self._simulation
        if simulation.now >= self._limit_s:
            places = "; ".join(_places(self.program)) or "a call that blocks its event loop"
            raise StandsStill(
                f"the program has not ended after {self._limit_s:g} s of virtual time. It waits in {places}"
            )
        self._is_passing = True
        try:
            if simulation.advance(min(simulation.now + seconds, self._limit_s), until):
                simulation.advance(simulation.now, _never)  # what arrives at once can be read at once
        finally:
            self._is_passing = False

    def clock(self) -> float:
        """The time, as the program reads it."""
        if not self._is_passing and self._is_busy():
            wait(_never, _TURN_S)
        return self._simulation.now

    def _is_busy(self) -> bool:
        """Whether the program takes turns or reads the clock again and again: then it waits for time to pass."""
        now = self._simulation.now
        if now > self._busy_since + _TURN_S * 1.5:
            self._busy_turns = 0
        self._busy_since = now
        self._busy_turns += 1
        if self._busy_turns > IDLE_TURNS:
            self._busy_turns = 0
            raise StandsStill("the program is busy without end: await something that takes time")
        return self._busy_turns > _FREE_TURNS

    def close(self) -> None:
        """Cancel everything that is left, as `asyncio.run` does, and close both loops."""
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
        """Let the servers handle everything that has arrived."""
        with _outside_running_loop():
            self.servers.run_forever()

    def _end_turn(self, timeout: float | None) -> None:
        """The servers' loop has nothing more to do for so long."""
        if timeout != 0:
            self._due = inf if timeout is None else self._simulation.now + timeout
            self.servers.stop()


@contextmanager
def _outside_running_loop() -> Iterator[None]:
    """Suspend this thread's running event loop and current task, so that another loop can run.

    Since Python 3.14, asyncio tracks the current task per thread instead of per loop. The other loop can't run its
    tasks until the current one has been left.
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


def _places(loop: VirtualLoop) -> list[str]:
    """The first places in which tasks of the program wait, each once. That of the main task is the first one."""
    tasks = sorted(asyncio.all_tasks(loop), key=hash)
    places = dict.fromkeys(", ".join(_lines(task.get_coro())) for task in tasks)
    return list(filter(None, places))[:_SHOWN_PLACES]


def _lines(waiting: Any) -> Iterator[str]:
    """The lines in which a coroutine waits, from its beginning inwards."""
    while (frame := getattr(waiting, "cr_frame", None)) is not None:
        if not frame.f_globals["__name__"].startswith("raftsim."):
            yield f"{os.path.basename(frame.f_code.co_filename)}:{frame.f_lineno}"
        waiting = waiting.cr_await


async def _cancel_all(loop: VirtualLoop) -> None:
    await asyncio.sleep(_LAST_S)
    tasks = asyncio.all_tasks(loop) - {asyncio.current_task(loop)}
    for task in tasks:
        task.cancel()
    await asyncio.gather(*tasks, return_exceptions=True)
