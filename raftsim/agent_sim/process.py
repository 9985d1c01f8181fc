"""A simulated process: an event loop with its own sockets, entropy, and logger.

Pausing or killing a process means not running its loop. Canceling its tasks would run cleanup that SIGKILL doesn't, and
so would collecting them as garbage. A dead process therefore stays in memory until `dispose` unwinds it.
"""

import asyncio
import logging
from collections.abc import Awaitable, Callable
from contextlib import suppress
from contextvars import Context
from random import Random
from typing import Any, Final, NoReturn, Protocol
from weakref import WeakValueDictionary

from raftsim.agent_sim.log_routing import LogRouter
from raftsim.agent_sim.process_loop import ProcessLoop
from raftsim.agent_sim.process_sockets import ProcessSockets
from raftsim.agent_sim.tcp import Interface
from raftsim.network.resolver import Lookup
from raftsim.sim.server_clock import EPOCH_NS, SimClock
from raftsim.virtual.call_stacks import call_program
from raftsim.virtual.cpython_internals import all_transports
from raftsim.virtual.isolation import refusal, set_simulated
from raftsim.virtual.stand_ins import Run, switch_to

WAKE_S: Final = 0.00002  # the time that the kernel takes to schedule a process
_UNWIND_TURNS: Final = 100


class ProcessHost(Protocol):
    """The host that a process runs on. Its `clock` calls the process's `turn`."""

    interface: Interface
    clock: SimClock
    lookup: Lookup

    def report_error(self, error: BaseException | str) -> None: ...
    def on_exit(self) -> None: ...


class _Scheduler:
    """Implements `virtual.stand_ins.Scheduler`."""

    timeline = None

    def __init__(self, clock: SimClock) -> None:
        self.clock = clock.now
        self.bound_primitives: WeakValueDictionary[int, Any] = WeakValueDictionary()

    @property
    def threads(self) -> NoReturn:
        raise refusal("a thread", "it would survive when its simulated process is killed")

    def new_loop(self) -> NoReturn:
        raise refusal("another event loop", "a simulated process has only one")


class Process:
    """Runs `await main(process)`, and then exits. `seed` determines its entropy.

    `exit_code` is None while the process is alive, and a negated signal number if a signal killed it. `delayed_turns`
    counts the turns that pauses have delayed.
    """

    def __init__(
        self, host: ProcessHost, seed: str, logs: LogRouter, main: Callable[[Process], Awaitable[Any]]
    ) -> None:
        self.is_alive = True
        self.exit_code: int | None = None
        self.is_paused = False
        self.delayed_turns = 0
        self.logger = logging.Logger("raftsim")  # noqa: LOG001 - not shared with the other processes
        self._host = host
        self._logs = logs
        self._timeline = host.interface.subnet.timeline
        self._is_running = False
        self._is_waking = False
        self._blocked_until = 0.0
        self._abandoned: list[object] = []  # what the loop only has weak references to
        self.sockets = ProcessSockets(host.interface, Random(f"{seed}/reads"), self.wake)
        scheduler = _Scheduler(host.clock)
        self._run = Run(scheduler, self.sockets, EPOCH_NS, Random(f"{seed}/entropy"), Random(f"{seed}/imports"))
        self.loop = ProcessLoop(host.clock, self.sockets, host.lookup)
        self.loop.set_exception_handler(self._on_loop_error)
        self.task = self.loop.create_task(self._main(main), context=Context())
        self.wake()

    async def _main(self, main: Callable[[Process], Awaitable[Any]]) -> Any:
        return await main(self)

    # Scheduling

    def call[T](self, function: Callable[[], T]) -> T:
        """Call `function` with this process's clock, entropy, sockets, and logger."""
        was_alive = self.is_alive
        previous_run = switch_to(self._run)
        previous_process, self._logs.running.process = self._logs.running.process, self
        self._is_running = True
        was_simulated = set_simulated(yes=True)
        try:
            return call_program(function)
        finally:
            set_simulated(yes=was_simulated)
            self._is_running = False
            self._logs.running.process = previous_process
            switch_to(previous_run)
            if was_alive and not self.is_alive:
                self._release()

    def wake(self) -> None:
        if not self._is_waking:
            self._is_waking = True
            self._timeline.at(max(self._timeline.now + WAKE_S, self._blocked_until), self._on_wake, None)

    def _on_wake(self, _: None) -> None:
        self._is_waking = False
        self.turn()

    def turn(self) -> None:
        if not self.is_alive:
            return
        if self.is_paused:
            self.delayed_turns += 1
        elif self.is_blocked:
            self.wake()
        else:
            self.call(self._run_loop)

    def _run_loop(self) -> None:
        try:
            due = self.loop.run_turn()
        except SystemExit as error:
            self.end(error.code if isinstance(error.code, int) else int(error.code is not None))
            return
        if self.task.done():
            failure = "its main task was canceled" if self.task.cancelled() else self.task.exception()
            if failure is not None:
                self.report_error(failure)
            self.end(int(failure is not None))
        else:
            self._host.clock.wake_at(due + WAKE_S)

    def block(self, for_s: float) -> None:
        """Delay the next turn, as if the current one took `for_s` seconds longer."""
        self._blocked_until = max(self._blocked_until, self._timeline.now) + for_s

    @property
    def is_blocked(self) -> bool:
        return self._timeline.now < self._blocked_until

    # Signals and exit

    def resume(self) -> None:
        self.is_paused = False
        self.wake()

    def signal(self, number: int) -> None:
        """Run the signal's handler once the process isn't paused, or end the process if there's no handler."""
        if self.is_alive and not self.loop.handle_signal(number):
            self.end(-number)

    def exit(self, code: int) -> NoReturn:
        """Exit from inside the process without any cleanup, like `os._exit`."""
        self.end(code)
        raise SystemExit(code)

    def end(self, code: int) -> None:
        """End the process. If it's running, its host must ignore whatever it does until the loop returns."""
        if not self.is_alive:
            return
        self.is_alive = False
        self.exit_code = code
        self.is_paused = False
        if self.loop.is_running():
            self.loop.stop()
        if not self._is_running:
            self._release()

    def _release(self) -> None:
        self._abandoned = [*asyncio.all_tasks(self.loop), *all_transports(self.loop)]
        self.sockets.close()
        self._host.on_exit()

    def report_error(self, error: BaseException | str) -> None:
        if self.is_alive:
            self._host.report_error(error)

    def _on_loop_error(self, _: asyncio.AbstractEventLoop, context: dict[str, Any]) -> None:
        self.report_error(context.get("exception") or context["message"])

    def dispose(self) -> None:
        """Unwind a dead process, so that Python can free it without warnings. Its host must have no power."""
        self.call(self._unwind)
        self.loop.close()

    def _unwind(self) -> None:
        for _ in range(_UNWIND_TURNS):
            for task in asyncio.all_tasks(self.loop):
                task.cancel()
            for transport in all_transports(self.loop):
                if not transport.is_closing() or transport.get_write_buffer_size():
                    transport.abort()
            with suppress(SystemExit):
                if self.loop.run_turn() > self.loop.time() and not asyncio.all_tasks(self.loop):
                    return
