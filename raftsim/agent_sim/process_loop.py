"""The event loop of a simulated process, which returns to the simulator whenever it would block."""

import asyncio
from collections.abc import Callable
from concurrent.futures import Executor
from contextvars import Context
from typing import Any, Final

from raftsim.agent_sim.process_sockets import ProcessSockets, TcpOption, is_hostname
from raftsim.network.resolver import Lookup
from raftsim.sim.server_clock import SimClock
from raftsim.virtual.cpython_internals import SteppedLoop
from raftsim.virtual.event_loop import VirtualLoop
from raftsim.virtual.failure import Failure

_ITERATIONS_PER_TURN: Final = 50  # so that a busy process can't stop time
_EXECUTOR_S: Final = 0.0002


class ProcessLoop(SteppedLoop, VirtualLoop):
    """A loop with simulated signals, DNS, and executor. The executor has no threads, which would survive a kill."""

    tcp_options = TcpOption  # See `set_tcp_options`.

    def __init__(self, clock: SimClock, sockets: ProcessSockets, lookup: Lookup) -> None:
        super().__init__(sockets.timeline, sockets, Failure(), lambda _: None)
        self.set_debug(False)  # Debug mode follows the environment, and it logs warnings that would change the digest.
        self._now = clock.now
        self._wake = sockets.wake
        self._lookup = lookup
        self._handlers: dict[int, tuple[Any, ...]] = {}

    def time(self) -> float:
        return self._now()

    def run_turn(self) -> float:
        """Run the ready callbacks, and return when the next one is due, or infinity if there's no timer."""
        return self.step(self._now(), self.alarm.ready, _ITERATIONS_PER_TURN)

    def call_soon_threadsafe(  # type: ignore[override]
        self, callback: Any, *args: Any, context: Context | None = None
    ) -> asyncio.Handle:
        self._wake()
        return self.call_soon(callback, *args, context=context)

    def run_in_executor[T](  # type: ignore[override]
        self, _executor: Executor | None, func: Callable[..., T], *args: Any
    ) -> asyncio.Future[T]:
        async def run_later() -> T:
            await asyncio.sleep(_EXECUTOR_S)
            return func(*args)

        return self.create_task(run_later())

    async def getaddrinfo(self, host: Any, port: Any, **_: Any) -> list[Any]:
        ips = await self._lookup(host) if host and is_hostname(host) else [host]
        return [record for ip in ips for record in self._network.getaddrinfo(ip, port)]

    def add_signal_handler(self, sig: int, callback: Any, *args: Any) -> None:  # type: ignore[override]
        self._handlers[sig] = callback, *args

    def remove_signal_handler(self, sig: int) -> bool:
        return self._handlers.pop(sig, None) is not None

    def handle_signal(self, number: int) -> bool:
        """Schedule a signal's handler, and return whether it has one."""
        if number in self._handlers:
            self.call_soon_threadsafe(*self._handlers[number])
        return number in self._handlers
