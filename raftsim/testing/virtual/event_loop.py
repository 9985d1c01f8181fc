"""asyncio's event loop in virtual time: its clock, its selector and its sockets are simulated."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Iterable
from concurrent.futures import Executor, ProcessPoolExecutor
from contextvars import Context
from selectors import EVENT_READ, EVENT_WRITE, SelectorKey, SelectSelector
from typing import Any, NoReturn, Protocol, Self, TypeVar
from weakref import WeakValueDictionary

from raftsim.base.system import POLLERR, POLLIN, POLLOUT
from raftsim.testing.virtual.sockets import Network, TcpSocket
from raftsim.testing.virtual.threads import OutsideSimulation, is_simulated, refusal, wait

# The simulated sockets that are ready: for event loops, and for programs with `select`, `poll` and `selectors`.

Ready = list[tuple[SelectorKey, int]]


class Selector(SelectSelector):
    """`sockets`: those of the simulation, by the number of their file."""

    def __init__(self, sockets: WeakValueDictionary[int, TcpSocket]) -> None:
        super().__init__()
        self._sockets = sockets
        self._changed: dict[int, None] = {}  # files that may be ready, in this order

    def register(self, fileobj: Any, events: int, data: Any = None) -> SelectorKey:
        key = super().register(fileobj, events, data)
        sock = self._sockets.get(key.fd)
        if sock is not None:
            sock.watchers.append(self.notice)
            self.notice(key.fd)
        elif is_simulated():
            self.unregister(fileobj)
            raise refusal(f"waiting for the file {fileobj}", "only TCP sockets are simulated, no pipes or socket pairs")
        return key

    def unregister(self, fileobj: Any) -> SelectorKey:
        key = super().unregister(fileobj)
        if (sock := self._sockets.get(key.fd)) is not None:
            sock.watchers.remove(self.notice)
        return key

    def notice(self, file: int) -> None:
        """This socket may be ready."""
        self._changed[file] = None

    def ready(self) -> Ready:
        """The sockets that are ready now, and for which events."""
        found: Ready = []
        if not self._changed:
            return found
        for file in list(self._changed):
            key, sock = self.get_map().get(file), self._sockets.get(file)
            events = key.events & _events(sock) if key is not None and sock is not None else 0
            if key is not None and events:
                found.append((key, events))
            else:
                del self._changed[file]
        return found

    def select(self, timeout: float | None = None) -> Ready:
        wait(lambda: bool(self.ready()), timeout)
        return self.ready()


def _events(sock: TcpSocket) -> int:
    return EVENT_READ * sock.is_readable | EVENT_WRITE * sock.is_writable


class Poll:
    """`select.poll()`."""

    def __init__(self, sockets: WeakValueDictionary[int, TcpSocket]) -> None:
        self._sockets = sockets
        self._selector = Selector(sockets)
        self.unregister = self._selector.unregister

    def register(self, file: Any, mask: int = POLLIN | POLLOUT) -> None:
        events = EVENT_READ * bool(mask & POLLIN) | EVENT_WRITE * bool(mask & POLLOUT)
        if file in self._selector.get_map():
            self.unregister(file)
        self._selector.register(file, events)

    modify = register

    def poll(self, milliseconds: float | None = None) -> list[tuple[int, int]]:
        timeout = None if milliseconds is None or milliseconds < 0 else milliseconds / 1000
        return [(key.fd, self._mask(key.fd, events)) for key, events in self._selector.select(timeout)]

    def _mask(self, file: int, events: int) -> int:
        failed = POLLERR * self._sockets[file].has_error
        return POLLIN * bool(events & EVENT_READ) | POLLOUT * bool(events & EVENT_WRITE) | failed


def select_among(sockets: WeakValueDictionary[int, TcpSocket]) -> Callable[..., tuple[list[Any], list[Any], list[Any]]]:
    """`select.select` for these sockets."""

    def function(
        readers: Iterable[Any], writers: Iterable[Any], _: Iterable[Any], timeout: float | None = None
    ) -> tuple[list[Any], list[Any], list[Any]]:
        with Selector(sockets) as selector:
            wanted: dict[Any, int] = dict.fromkeys(readers, EVENT_READ)
            for file in writers:
                wanted[file] = wanted.get(file, 0) | EVENT_WRITE
            for file, events in wanted.items():
                selector.register(file, events)
            ready = selector.select(timeout)
            return (
                [key.fileobj for key, events in ready if events & EVENT_READ],
                [key.fileobj for key, events in ready if events & EVENT_WRITE],
                [],
            )

    return function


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
