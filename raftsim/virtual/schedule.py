"""Advances virtual time for the program and the simulated servers.

The program and the servers have separate event loops, so that the program only sees its own tasks. The simulation runs
while both loops are waiting, until something wakes one of them.
"""

import asyncio
import gc
import threading
from collections.abc import Callable, Coroutine, Iterator
from contextlib import AbstractContextManager, contextmanager, nullcontext
from functools import partial
from math import inf
from typing import Any, Final, NoReturn
from weakref import WeakSet, WeakValueDictionary

from raftsim.virtual.actions import Actions
from raftsim.virtual.cache_timers import expire_cache_entries
from raftsim.virtual.call_stacks import coroutine_location, thread_location
from raftsim.virtual.cpython_internals import open_transports, outside_running_loop, unbind_from_closed_loop
from raftsim.virtual.event_loop import Simulation, VirtualLoop
from raftsim.virtual.failure import Failure, SimulationStalled, Stop
from raftsim.virtual.forced_unwinding import ForcedUnwinding
from raftsim.virtual.isolation import simulated
from raftsim.virtual.sockets import Network
from raftsim.virtual.threads import Threads, Wait, wait
from raftsim.virtual.timeline import Timeline

MAX_BUSY_TURNS: Final = 1_000_000  # maximum number of consecutive busy turns before the run fails
_FREE_TURNS: Final = 1000  # number of consecutive busy turns that take no virtual time
_TURN_S: Final = 0.00002  # virtual time consumed by each additional busy turn
_COLLECT_TURNS: Final = 5000  # turns between garbage collections
_LINGER_S: Final = 0.0001  # time for localhost peers to notice that the program closed its connections
_CLOSE_S: Final = 60.0  # time for canceled tasks to finish
_LOCATIONS_SHOWN: Final = 5  # number of code locations to report when a program doesn't finish


class _BusyTurns:
    """Counts consecutive turns between which the program let no time pass."""

    def __init__(self) -> None:
        self.count = 0
        self._last_turn_s = 0.0

    def add(self, now: float) -> None:
        is_consecutive = now <= self._last_turn_s + _TURN_S * 1.5
        self.count = self.count + 1 if is_consecutive else 1
        self._last_turn_s = now


class Schedule:
    """Runs the `program` and `servers` event loops, and advances time while both are waiting.

    The program must finish within `limit_s` virtual seconds.
    """

    def __init__(
        self, simulation: Simulation, network: Network, failure: Failure, timeline: Timeline, limit_s: float
    ) -> None:
        self.timeline = timeline
        self.program = VirtualLoop(simulation, network, failure, self._wait, self.timeline, self.clock)
        self.servers = VirtualLoop(simulation, network, failure, self._end_turn)
        self.threads = Threads(lambda: simulation.now, failure)
        self.actions = Actions(self.program, lambda: simulation.now, failure)
        self.bound_primitives: WeakValueDictionary[int, Any] = WeakValueDictionary()  # asyncio locks and queues in use
        self._failure = failure
        self._unwinding = ForcedUnwinding()
        self._limit_s = limit_s
        self._end_s = simulation.now + limit_s
        self._simulation = simulation
        self._network = network
        self._other_loops: WeakSet[VirtualLoop] = WeakSet()
        self._due = 0.0  # when the servers' loop next needs to run
        self._turns = 0
        self._loop_turns = _BusyTurns()  # also counts clock readings
        self._thread_turns = _BusyTurns()
        self._is_advancing = False
        self._is_closing = False

    def run[T](self, program: Coroutine[Any, Any, T], close_ports: Callable[[], None], check: Callable[[], None]) -> T:
        """Run the program, clean up, call `check` if it succeeded, and return its result or raise the first error."""

        async def main() -> T:
            result = await program
            self.actions.finish()
            return result

        task = self.program.create_task(main())
        with self.threads.scheduled_by(self._block):
            self._attempt(partial(self._complete, task))
            self._close(close_ports, check)
        if self._failure.error is not None:
            raise self._failure.error
        return task.result()

    @contextmanager
    def thread_adopted(self, close_ports: Callable[[], None]) -> Iterator[None]:
        """Run the block as the program, and then clean up. This replaces `run`, but doesn't raise the run's error."""
        with self.threads.scheduled_by(self._block):
            try:
                yield
            finally:
                self._close(close_ports, lambda: None)

    def running_loop_adopted(self, real_now_s: float) -> AbstractContextManager[None]:
        """Put the event loop that's running on this thread, if there is one, in virtual time during the block."""
        try:
            loop: Any = asyncio.get_running_loop()
        except RuntimeError:
            return nullcontext()

        def wait_here(timeout: float | None) -> None:
            wait(lambda: loop.alarm.awake, timeout)

        arguments = self._simulation, self._network, self._failure, wait_here, self.timeline, self.clock
        return VirtualLoop.adopting(loop, real_now_s, *arguments)

    def complete[T](self, coroutine: Coroutine[Any, Any, T]) -> T:
        """Run a coroutine on the program's loop, inside `thread_adopted`."""
        task = self.program.create_task(coroutine)
        self._complete(task)
        return task.result()

    def extend_limit(self, seconds: float) -> None:
        """Restart the time limit after `seconds`, because the test itself has asked to wait that long."""
        if not self._is_closing:
            self._end_s = max(self._end_s, self._simulation.now + seconds + self._limit_s)

    def _close(self, close_ports: Callable[[], None], check: Callable[[], None]) -> None:
        self.actions.finish()
        self._is_closing = True
        self._end_s = self._simulation.now + _CLOSE_S
        for step in (close_ports, self._stop_tasks, self.threads.end):
            self._attempt(step)
        if self._failure.error is None:
            self._attempt(check)
        for step in (self._stop_servers, self._release):
            self._attempt(step)

    def _attempt(self, step: Callable[[], None]) -> None:
        """Run one step. A failure, even a timeout, must not skip the later steps, or it would affect later tests."""
        self._failure.must_stop = False
        try:
            self._unwinding.run(step)
        except Stop:
            pass
        except BaseException as error:  # noqa: BLE001 - raised by `run`
            self._failure.record(error)

    def _complete(self, task: asyncio.Task[Any]) -> None:
        """Run the program's loop until `task` is done.

        Unlike `run_until_complete`, an interrupted call leaves nothing behind that would stop the next call early.
        """
        is_waiting = True

        def stop_loop(_: object) -> None:
            if is_waiting:
                self.program.stop()

        task.add_done_callback(stop_loop)
        try:
            self.program.run_forever()
        finally:
            is_waiting = False
        if not task.done():
            raise RuntimeError("the program stopped the event loop before it finished")
        task.result()

    def _wait(self, timeout: float | None) -> None:
        """Block the program's event loop while virtual time advances."""
        self._turns += 1
        if self._turns % _COLLECT_TURNS == 0:
            gc.collect()
        self._spend_turn(self._loop_turns)
        deadline = inf if timeout is None else self._simulation.now + timeout
        self._run_until(Wait(lambda: self.program.alarm.awake, deadline))

    def _block(self, pending: Wait) -> None:
        """Handle a blocking call on the event loop's thread."""
        try:
            self._spend_turn(self._thread_turns)
            self._run_until(pending)
        except Stop:
            self._unwinding.note_stop()
            raise

    def _run_until(self, pending: Wait) -> None:
        """Run the actions, the program's other threads, and the servers until the wait is over."""
        simulation = self._simulation
        threads = self.threads
        alarm = self.servers.alarm
        while True:
            self._failure.check()
            has_run = threads.run()
            if has_run or self.actions.deadline <= simulation.now:
                self._spend_turn(self._thread_turns)
                self.actions.run()
                has_run = True
            # The servers' loop is already running if one of their log messages is waiting for a handler's lock.
            can_serve = not self.servers.is_running()
            if can_serve and (alarm.awake or self._due <= simulation.now):
                self._run_servers()
                has_run = True
            if pending.is_over(simulation.now):
                return
            if not has_run:
                end = min(pending.deadline, self._due if can_serve else inf, threads.deadline, self.actions.deadline)
                self._advance(
                    end - simulation.now, lambda: pending.is_over(simulation.now) or alarm.awake or threads.can_run()
                )

    def new_loop(self) -> VirtualLoop:
        """Create an event loop for another thread in the program. This replaces `asyncio.new_event_loop`."""

        def wait_here(timeout: float | None) -> None:
            wait(lambda: loop.alarm.awake, timeout)

        with simulated(yes=False):  # The constructor opens real file descriptors, although the loop never uses them.
            loop = VirtualLoop(self._simulation, self._network, self._failure, wait_here, self.timeline, self.clock)
        self._other_loops.add(loop)
        return loop

    def _advance(self, seconds: float, until: Callable[[], bool]) -> None:
        """Advance time by `seconds`, stopping early if `until()` returns true."""
        simulation = self._simulation
        if simulation.now >= self._end_s:
            self._give_up(self._limit_error())
        self._is_advancing = True
        try:
            if simulation.advance(min(simulation.now + seconds, self._end_s), until):
                # Data that arrives at the same instant can be read together.
                simulation.advance(simulation.now, _never)
        finally:
            self._is_advancing = False

    def clock(self) -> float:
        """Return the current time, as seen by the program."""
        if not self._is_advancing and self._is_busy(self._loop_turns) and not self.servers.is_running():
            wait(_never, _TURN_S)
        return self._simulation.now

    def _spend_turn(self, turns: _BusyTurns) -> None:
        """Advance time a little if the program is busy-waiting, so that whatever it's waiting for can happen."""
        if self._is_busy(turns):
            self._advance(_TURN_S, _never)

    def _is_busy(self, turns: _BusyTurns) -> bool:
        turns.add(self._simulation.now)
        if turns.count > MAX_BUSY_TURNS:
            turns.count = 0
            self._give_up(SimulationStalled("the program is stuck in a busy loop. Await something that takes time."))
        return turns.count > _FREE_TURNS

    def _give_up(self, error: SimulationStalled) -> NoReturn:
        if not self._is_closing:  # A task that ignores its cancellation doesn't fail the run.
            self._failure.record(error)
        self._failure.must_stop = True
        raise Stop

    def _limit_error(self) -> SimulationStalled:
        if blocking_call := thread_location(threading.get_ident()):
            loop_locations = [f"{blocking_call}, in a call that blocks the event loop"]
        else:
            tasks = sorted(asyncio.all_tasks(self.program), key=hash)  # The main task comes first.
            loop_locations = [coroutine_location(task.get_coro()) for task in tasks]
        locations = "; ".join([*_first_distinct(loop_locations), *_first_distinct(self.threads.locations())])
        error = SimulationStalled(
            f"the program didn't finish within {self._limit_s:g} s of virtual time. It's waiting at {locations}"
        )
        if outsiders := _first_distinct(self.threads.outsiders()):
            error.add_note(
                f"These threads started before this run, so they aren't part of it: {', '.join(outsiders)}. "
                "If the program needs one of them, start it inside the test."
            )
        return error

    def _run_servers(self) -> None:
        """Let the servers process everything they've received."""
        with outside_running_loop():
            self.servers.run_forever()

    def _end_turn(self, timeout: float | None) -> None:
        """Stop the servers' loop when it goes idle, and record when it next needs to run."""
        if timeout != 0:
            self._due = inf if timeout is None else self._simulation.now + timeout
            self.servers.stop()

    def _stop_tasks(self) -> None:
        self._complete(self.program.create_task(_shut_down(self.program)))
        if not self._failure.is_interrupted:  # A thread in a retry loop could take minutes to reach the time limit.
            self._complete(self.program.create_task(self.program.shutdown_default_executor()))

    def _stop_servers(self) -> None:
        for task in asyncio.all_tasks(self.servers):
            task.cancel()
        self._run_servers()

    def _release(self) -> None:
        """Detach everything that may outlive the run, such as a global connection pool or asyncio lock."""
        self.timeline.finish(self._simulation.now)
        for loop in (self.program, self.servers, *self._other_loops):
            if not loop.is_running():  # An abandoned thread may still be inside its loop.
                expire_cache_entries(loop)
                loop.close()
        self._network.close()
        for primitive in self.bound_primitives.values():
            unbind_from_closed_loop(primitive)


def _never() -> bool:
    return False


def _first_distinct(texts: list[str]) -> list[str]:
    return list(filter(None, dict.fromkeys(texts)))[:_LOCATIONS_SHOWN]


async def _shut_down(loop: VirtualLoop) -> None:
    """Clean up as `asyncio.run` does. Also close any pooled connections, which can't be closed without their loop."""
    await asyncio.sleep(_LINGER_S)
    await _cancel_other_tasks(loop)
    await loop.shutdown_asyncgens()
    for transport in open_transports(loop):
        transport.abort()
    await asyncio.sleep(0)
    await _cancel_other_tasks(loop)  # Losing a connection can start a task that reconnects.


async def _cancel_other_tasks(loop: VirtualLoop) -> None:
    tasks = asyncio.all_tasks(loop) - {asyncio.current_task(loop)}
    for task in tasks:
        task.cancel()
    await asyncio.gather(*tasks, return_exceptions=True)
