"""An asyncio event loop that runs in virtual time, with a simulated clock, selector, and sockets."""

import asyncio
import threading
from collections.abc import Callable, Coroutine, Iterator
from concurrent.futures import Executor, ProcessPoolExecutor
from contextlib import contextmanager
from contextvars import Context
from math import ceil
from typing import Any, Final, NoReturn, Protocol, Self

from raftsim.virtual.actions import watch_timer
from raftsim.virtual.call_stacks import is_asyncio_calling
from raftsim.virtual.cpython_internals import close_generators_in_order, loop_converted
from raftsim.virtual.failure import Failure, Stop
from raftsim.virtual.isolation import is_simulated, note_outside_thread, outside_simulation, refusal, simulated
from raftsim.virtual.socket_selectors import Ready, Selector
from raftsim.virtual.sockets import Network
from raftsim.virtual.timeline import Seconds, Timeline

_LONGEST_TIMER_S: Final = 1e9  # A timer may be infinite.


class TimeSource(Protocol):
    @property
    def now(self) -> float: ...


class Simulation(TimeSource, Protocol):
    """The part of the simulation that a `Schedule` uses."""

    def advance(self, end: float, predicate: Callable[[], bool]) -> bool:
        """Run until the time `end`, or until `predicate()` returns true after an event."""


class _Selector(Selector):
    """A selector that blocks by calling `wait`.

    The wait ends early if `awake` is set, which means that there are new callbacks or a socket may be ready.
    """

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
    """A future that hashes by sequence number instead of by address, so that set order is the same in every run."""

    def __init__(self, number: int, loop: asyncio.AbstractEventLoop) -> None:
        super().__init__(loop=loop)
        self._number = number

    def __hash__(self) -> int:
        return self._number


class _Task(asyncio.Task[Any]):
    """A task that hashes by sequence number, like `_Future`."""

    def __init__(self, number: int, *args: Any, **options: Any) -> None:
        self._number = number
        super().__init__(*args, **options)

    def __hash__(self) -> int:
        return self._number


class _Deadline(float):
    """A timer's deadline, with ties broken by the order in which the timers were set.

    This matches real time, where deadlines never tie because the clock advances between calls.
    """

    number: int

    def __new__(cls, time: float, number: int) -> Self:
        deadline = super().__new__(cls, time)
        deadline.number = number
        return deadline

    def __lt__(self, other: float) -> bool:
        if isinstance(other, _Deadline) and self == other:
            return self.number < other.number
        return super().__lt__(other)


class VirtualLoop(asyncio.SelectorEventLoop):
    """An event loop that runs in virtual time.

    `wait` advances time by the given number of seconds, or until the loop is woken. The servers' loop has no
    `timeline`, because its timestamps never outlive the run. `program_clock` lets time pass during a busy wait.
    """

    def __init__(
        self,
        simulation: TimeSource,
        network: Network,
        failure: Failure,
        wait: Callable[[float | None], None],
        timeline: Timeline | None = None,
        program_clock: Callable[[], float] | None = None,
    ) -> None:
        self._join(simulation, network, failure, wait, timeline, program_clock)
        super().__init__(self.alarm)
        close_generators_in_order(self)

    @classmethod
    @contextmanager
    def adopting(cls, loop: Any, real_now_s: float, *arguments: Any) -> Iterator[None]:
        """Turn a running standard loop into a virtual one during the block. `arguments` are the constructor's.

        The pending timers are rounded up to whole seconds from `real_now_s`, because real time varies between runs.
        """
        is_standard = type(loop) is asyncio.SelectorEventLoop
        if not is_standard:
            raise refusal("this event loop", "it would run in real time. Use asyncio's selector event loop instead.")
        cls._join(loop, *arguments)
        now = loop._simulation.now
        with loop_converted(loop, cls, loop.alarm, lambda when: now + ceil(min(when - real_now_s, _LONGEST_TIMER_S))):
            yield

    def _join(
        self,
        simulation: TimeSource,
        network: Network,
        failure: Failure,
        wait: Callable[[float | None], None],
        timeline: Timeline | None,
        program_clock: Callable[[], float] | None,
    ) -> None:
        self._timeline = timeline
        self._program_clock = program_clock
        self._failure = failure
        self.alarm = _Selector(network, wait)
        self._simulation = simulation
        self._network = network
        self._sequence = 0  # counts futures, tasks, and timers
        self._unnamed_tasks = 0

    def is_in_same_run(self, other: asyncio.AbstractEventLoop) -> bool:
        return isinstance(other, VirtualLoop) and other._simulation is self._simulation

    def time(self) -> float:
        now = self._simulation.now
        if self._program_clock is not None and not is_asyncio_calling() and is_simulated():
            now = self._program_clock()
        return now if self._timeline is None else self._timeline.reading(Seconds, now)

    def call_soon(  # type: ignore[override]
        self, callback: Any, *args: Any, context: Context | None = None
    ) -> asyncio.Handle:
        self.alarm.awake = True
        return super().call_soon(callback, *args, context=context)

    def call_soon_threadsafe(  # type: ignore[override]
        self, callback: Any, *args: Any, context: Context | None = None
    ) -> asyncio.Handle:
        self.alarm.awake = True
        if not is_simulated() and self.is_running():
            note_outside_thread(threading.current_thread(), "woke the event loop")
        with simulated(yes=False):  # asyncio writes to a real socket to wake the loop.
            return super().call_soon_threadsafe(callback, *args, context=context)

    def call_exception_handler(self, context: dict[str, Any]) -> None:
        if self._failure.error is not None and self.is_closed():
            return  # A failed run's traceback keeps its tasks alive, so they'd be reported during some later test.
        error = context.get("exception")
        is_reported = isinstance(error, Stop) or (error is not None and error is self._failure.error)
        if not is_reported and not self._failure.record_uncaught(error):
            super().call_exception_handler(context)

    def call_at(  # type: ignore[override]
        self, when: float, callback: Any, *args: Any, context: Context | None = None
    ) -> asyncio.TimerHandle:
        self.alarm.awake = True
        self._sequence += 1
        if self._timeline is not None:
            if self._timeline.converts:
                when = Seconds.on(self._timeline, 0).convert(when)
            callback = watch_timer(callback, when, lambda: self._simulation.now)
        return super().call_at(_Deadline(when, self._sequence), callback, *args, context=context)

    def create_future(self) -> asyncio.Future[Any]:
        self._sequence += 1
        return _Future(self._sequence, self)

    def create_task[T](self, coro: Coroutine[Any, Any, T], **options: Any) -> asyncio.Task[T]:
        factory = self.get_task_factory()
        if self.is_closed() or factory not in (None, asyncio.eager_task_factory):
            return super().create_task(coro, **options)
        self._sequence += 1
        if factory is not None:
            options.setdefault("eager_start", True)
        if options.get("name") is None:  # asyncio's own counter continues from run to run.
            self._unnamed_tasks += 1
            options["name"] = f"Task-{self._unnamed_tasks}"
        return _Task(self._sequence, coro, loop=self, **options)

    async def getaddrinfo(self, host: Any, port: Any, **_: Any) -> list[Any]:
        return self._network.getaddrinfo(host, port)

    async def getnameinfo(self, sockaddr: Any, flags: int = 0) -> tuple[str, str]:  # noqa: ARG002
        return str(sockaddr[0]), str(sockaddr[1])

    async def create_datagram_endpoint(self, *_: Any, **__: Any) -> NoReturn:
        raise outside_simulation("create_datagram_endpoint isn't allowed in virtual time: only TCP is simulated")

    def run_in_executor[T](  # type: ignore[override]
        self, executor: Executor | None, func: Callable[..., T], *args: Any
    ) -> asyncio.Future[T]:
        if isinstance(executor, ProcessPoolExecutor):
            raise outside_simulation("ProcessPoolExecutor isn't allowed in virtual time: use a thread instead")
        return super().run_in_executor(executor, func, *args)

    # Signals sent to the real process

    def add_signal_handler(self, sig: int, callback: Any, *args: Any) -> None:  # type: ignore[override]
        """Do nothing, because a simulated program never receives signals."""

    def remove_signal_handler(self, sig: int) -> bool:  # noqa: ARG002
        return False
