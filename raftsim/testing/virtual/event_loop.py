"""asyncio's event loop in virtual time: its clock, its selector and its sockets are simulated."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from concurrent.futures import Executor, ProcessPoolExecutor
from contextvars import Context
from typing import Any, NoReturn, Protocol, Self, TypeVar

from raftsim.testing.virtual.isolation import OutsideSimulation
from raftsim.testing.virtual.socket_selectors import Ready, Selector
from raftsim.testing.virtual.sockets import Network

T = TypeVar("T")


class Simulation(Protocol):
    """The simulated world, as event loops use it."""

    @property
    def now(self) -> float: ...

    def advance(self, end: float, predicate: Callable[[], bool]) -> bool:
        """Run to the time `end`, or until `predicate()` holds after an event."""


class _Selector(Selector):
    """Waits by `wait`, until `awake` at most: then there are new callbacks, or a socket may be ready."""

    def __init__(self, network: Network, wait: Callable[[float | None], None]) -> None:
        super().__init__(network.open)
        self.awake = False
        self._wait = wait

    def notice(self, file: int) -> None:
        self.awake = True
        super().notice(file)

    def select(self, timeout: float | None = None) -> Ready:
        self.awake = False
        self._wait(0 if self.ready() else timeout)
        return self.ready()


class _Future(asyncio.Future[Any]):
    """Its hash is its number, not its address: sets of futures have the same order in every run."""

    def __init__(self, number: int, loop: asyncio.AbstractEventLoop) -> None:
        super().__init__(loop=loop)
        self._number = number

    def __hash__(self) -> int:
        return self._number


class _Task(asyncio.Task[Any]):
    """See `_Future`."""

    def __init__(self, number: int, *args: Any, **options: Any) -> None:
        self._number = number
        super().__init__(*args, **options)

    def __hash__(self) -> int:
        return self._number


class _Moment(float):
    """The time of a timer. Of equal ones the first that was set comes first, as in real time, where none are equal."""

    number: int

    def __new__(cls, time: float, number: int) -> Self:
        moment = super().__new__(cls, time)
        moment.number = number
        return moment

    def __lt__(self, other: float) -> bool:
        if isinstance(other, _Moment) and self == other:
            return self.number < other.number
        return super().__lt__(other)


class VirtualLoop(asyncio.SelectorEventLoop):
    """`wait` lets the time pass for so many seconds, or until the loop is `awake`."""

    def __init__(self, simulation: Simulation, network: Network, wait: Callable[[float | None], None]) -> None:
        self.alarm = _Selector(network, wait)
        self._simulation = simulation
        self._network = network
        self._made = 0  # futures, tasks and timers
        super().__init__(self.alarm)
        self.set_task_factory(self._make_task)

    def time(self) -> float:
        return self._simulation.now

    def call_soon(  # type: ignore[override]
        self, callback: Any, *args: Any, context: Context | None = None
    ) -> asyncio.Handle:
        self.alarm.awake = True
        return super().call_soon(callback, *args, context=context)

    def call_soon_threadsafe(  # type: ignore[override]
        self, callback: Any, *args: Any, context: Context | None = None
    ) -> asyncio.Handle:
        self.alarm.awake = True
        return super().call_soon_threadsafe(callback, *args, context=context)

    def call_at(  # type: ignore[override]
        self, when: float, callback: Any, *args: Any, context: Context | None = None
    ) -> asyncio.TimerHandle:
        self.alarm.awake = True
        self._made += 1
        return super().call_at(_Moment(when, self._made), callback, *args, context=context)

    def create_future(self) -> asyncio.Future[Any]:
        self._made += 1
        return _Future(self._made, self)

    def _make_task(self, _: asyncio.AbstractEventLoop, *args: Any, **options: Any) -> asyncio.Task[Any]:
        self._made += 1
        return _Task(self._made, *args, loop=self, **options)

    async def getaddrinfo(self, host: Any, port: Any, **_: Any) -> list[Any]:
        return self._network.getaddrinfo(host, port)

    async def getnameinfo(self, sockaddr: Any, flags: int = 0) -> tuple[str, str]:  # noqa: ARG002
        return str(sockaddr[0]), str(sockaddr[1])

    async def create_datagram_endpoint(self, *_: Any, **__: Any) -> NoReturn:
        raise OutsideSimulation("create_datagram_endpoint is refused in virtual time: the simulation has TCP only")

    def run_in_executor(  # type: ignore[override]
        self, executor: Executor | None, func: Callable[..., T], *args: Any
    ) -> asyncio.Future[T]:
        if isinstance(executor, ProcessPoolExecutor):
            raise OutsideSimulation("a ProcessPoolExecutor is refused in virtual time: use a thread")
        return super().run_in_executor(executor, func, *args)

    # signals of the real process

    def add_signal_handler(self, sig: int, callback: Any, *args: Any) -> None:  # type: ignore[override]
        """Does nothing: signals do not reach a simulated program."""

    def remove_signal_handler(self, sig: int) -> bool:  # noqa: ARG002
        return False
