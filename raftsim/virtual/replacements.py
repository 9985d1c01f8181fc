"""What the standard library's clocks, random numbers, sockets, and threads do in virtual time."""

import _thread
import asyncio
import datetime as dt
import inspect
import os
import queue
import random
import select
import selectors
import socket
import ssl
import sys
import tempfile
import threading
import time
from collections.abc import Awaitable, Coroutine, Iterable, Iterator
from concurrent import interpreters
from concurrent.futures import InterpreterPoolExecutor, ThreadPoolExecutor
from functools import partial
from types import ModuleType
from typing import Any, Final, NoReturn

import aiohttp

from raftsim.virtual.aiohttp_sessions import START_REQUEST, close_connections_in_order
from raftsim.virtual.call_stacks import is_importing
from raftsim.virtual.cpython_internals import BIND_TO_LOOP, RANDOM_NAMES, RLOCK_REACQUIRE, TEMPORARY_NAMES
from raftsim.virtual.event_loop import VirtualLoop
from raftsim.virtual.isolation import note_leak, refusal, simulated
from raftsim.virtual.locks import get_item
from raftsim.virtual.socket_selectors import Poll, Selector, make_select
from raftsim.virtual.sockets import TcpSocket
from raftsim.virtual.stable_hashes import numbering_methods
from raftsim.virtual.stand_ins import Function, Method, Run, StandIn
from raftsim.virtual.temporary_names import candidate_names
from raftsim.virtual.threads import sleep
from raftsim.virtual.timeline import Nanoseconds, Seconds

_PROCESSORS: Final = 28  # enough for `asyncio.to_thread` to get Python's maximum of 32 threads
_SOCKET_IO: Final = ("accept", "recv", "recv_into", "recvfrom", "recvfrom_into", "send", "sendall", "sendfile")
_SIMULATED_SELECTOR: Final = "_raftsim_selector"  # the attribute that holds a standard selector's replacement
_REAL_LOOP: Final = "it would run in real time. Use asyncio's event loop instead, and create it inside the test."
_REAL_INTERPRETER: Final = "another interpreter would run in real time. Use a thread instead."

# These are the built-in classes even while freezegun has replaced the names in `datetime` with subclasses.
DATETIME: Final[type] = next(cls for cls in dt.datetime.__mro__ if cls.__name__ == "datetime")
DATE: Final[type] = DATETIME.__mro__[1]


def _rejecting(call: str, reason: str) -> Function:
    def reject(*_: object, **__: object) -> NoReturn:
        raise refusal(call, reason)

    return reject


# Clocks


def _monotonic(run: Run) -> float:
    timeline, now = run.schedule.timeline, run.schedule.clock()
    return now if timeline is None else timeline.reading(Seconds, now)


def _monotonic_ns(run: Run) -> int:
    timeline, now = run.schedule.timeline, round(run.schedule.clock() * 1e9)
    return now if timeline is None else timeline.reading(Nanoseconds, now)


def _time(run: Run) -> float:
    if run.stale_timestamps is not None:
        run.stale_timestamps.check_caller()
    return run.epoch_ns / 1e9 + run.schedule.clock()


def _time_ns(run: Run) -> int:
    if run.stale_timestamps is not None:
        run.stale_timestamps.check_caller()
    return run.epoch_ns + round(run.schedule.clock() * 1e9)


def _by_clock_id(wall_clock: Function, monotonic: Function) -> Function:
    wall_clock_ids = {getattr(time, name, None) for name in ("CLOCK_REALTIME", "CLOCK_TAI")}
    return lambda run, clock_id: wall_clock(run) if clock_id in wall_clock_ids else monotonic(run)


def _converting_now(name: str) -> Function:
    """Return the replacement for a function whose argument defaults to the current time in seconds."""

    def convert(run: Run, seconds: float | None = None) -> Any:
        return real_function(time, name)(_time(run) if seconds is None else seconds)

    return convert


def _process_times(run: Run) -> os.times_result:
    *cpu_times, _ = real_function(os, "times")()
    return os.times_result((*cpu_times, run.schedule.clock()))


def _asctime(_: Run, fields: time.struct_time | None = None) -> Any:
    return real_function(time, "asctime")(time.localtime() if fields is None else fields)


def _strftime(_: Run, template: str, fields: time.struct_time | None = None) -> Any:
    return real_function(time, "strftime")(template, time.localtime() if fields is None else fields)


def _now(_: Run, __: Function, cls: type[dt.datetime], tz: dt.tzinfo | None = None) -> Any:
    # A subclass may override `fromtimestamp`, but the real `now` doesn't call the override.
    return vars(DATETIME)["fromtimestamp"](cls, time.time(), tz)


def _utcnow(run: Run, real: Function, cls: type[dt.datetime]) -> Any:
    return _now(run, real, cls, dt.UTC).replace(tzinfo=None)


def _today(_: Run, __: Function, cls: type[dt.date]) -> dt.date:
    return cls.fromtimestamp(time.time())


# Random numbers


def _entropy(run: Run) -> random.Random:
    """Return the source of random bits. Only the first run imports a module, so imports have a separate source."""
    return run.import_rng if is_importing() else run.rng


def _random_bytes(run: Run, size: int, flags: int = 0) -> bytes:  # noqa: ARG001
    return _entropy(run).randbytes(size)


def _seed(run: Run, real: Function, generator: random.Random, a: Any = None, version: int = 2) -> None:
    real(generator, _entropy(run).getrandbits(64) if a is None else a, version)


def _seed_global(run: Run, a: Any = None, version: int = 2) -> None:
    real_function(random, "seed")(_entropy(run).getrandbits(64) if a is None else a, version)


def _temporary_names(run: Run) -> Iterator[str]:
    return candidate_names(_entropy(run).randbytes(16), real_function(tempfile, TEMPORARY_NAMES)())


def _next_random_name(_: Run, real: Function, names: Iterator[str]) -> Any:
    """Keep the seed out of `tempfile`'s own generator, which the process goes on using after the run."""
    with simulated(yes=False):
        return real(names)


# Sockets and event loops


def _new_socket(run: Run, real: Function, cls: Any, *args: Any, **options: Any) -> Any:
    return run.network.new_socket() if cls is socket.socket and _is_new_tcp_socket(*args, **options) else real(cls)


def _is_new_tcp_socket(family: int = -1, type: int = -1, proto: int = -1, fileno: Any = None) -> bool:  # noqa: ARG001
    return family in (-1, socket.AF_INET, socket.AF_INET6) and type in (-1, socket.SOCK_STREAM) and fileno is None


def _reject_real_socket(_: Run, real: Function, sock: socket.socket, *args: Any, **options: Any) -> Any:
    """Reject I/O on a real network socket, which has no audit event."""
    if sock.family not in (socket.AF_INET, socket.AF_INET6):
        if sock.getblocking():  # Non-blocking socket pairs are a common and harmless way to wake an event loop.
            note_leak("the program used a Unix socket or a socket pair, which waits in real time. Use TCP instead.")
    elif not isinstance(sock, TcpSocket):
        raise refusal(
            f"socket.{real.__name__}",
            f"{sock} isn't simulated, so it would reach the real network. Open TCP connections inside the test.",
        )
    return real(sock, *args, **options)


def _init_selector(run: Run, real: Function, selector: selectors.BaseSelector) -> None:
    with simulated(yes=False):
        real(selector)
    vars(selector)[_SIMULATED_SELECTOR] = Selector(run.network.open)


def _forward_to_simulated_selector(_: Run, real: Function, selector: object, *args: Any, **options: Any) -> Any:
    """Handle a standard selector's method. Keeping the standard class lets a program subclass it or store it early."""
    if (delegate := vars(selector).get(_SIMULATED_SELECTOR)) is not None:
        return getattr(delegate, real.__name__)(*args, **options)
    if real.__name__ in ("register", "select"):
        raise refusal("an event loop or selector from before the run", _REAL_LOOP)
    return real(selector, *args, **options)


def _run_on_virtual_loop(
    _: Run, real: Function, runner: asyncio.Runner, program: Coroutine[Any, Any, Any], **options: Any
) -> Any:
    """Reject third-party event loops. Both `asyncio.run` and `uvloop.run` call `Runner.run`."""
    if not isinstance(runner.get_loop(), VirtualLoop):
        program.close()  # Otherwise, Python warns that it was never awaited.
        raise refusal("this event loop", _REAL_LOOP)
    return real(runner, program, **options)


def _set_event_loop(run: Run, loop: asyncio.AbstractEventLoop | None) -> None:
    """Ignore the call on the test's own thread, where it would leave a closed loop for later tests."""
    if threading.get_ident() != run.thread_id:
        real_function(asyncio, "set_event_loop")(loop)


def _as_completed(_: Run, fs: Iterable[Awaitable[Any]], *, timeout: float | None = None) -> Any:
    """Start coroutines in the given order. asyncio puts them in a set first, which orders them by address."""
    if not inspect.isawaitable(fs):  # Otherwise, let asyncio report the mistake.
        fs = [asyncio.ensure_future(awaitable) for awaitable in dict.fromkeys(fs)]
    return real_function(asyncio, "as_completed")(fs, timeout=timeout)


def _bind_to_loop(run: Run, real: Function, primitive: object) -> Any:
    run.schedule.bound_primitives[id(primitive)] = primitive
    return real(primitive)


def _start_request(run: Run, real: Function, session: aiohttp.ClientSession, /, *args: Any, **options: Any) -> Any:
    run.sessions.adopt(session)
    return real(session, *args, **options)


def _init_connector(_: Run, real: Function, connector: aiohttp.BaseConnector, /, **options: Any) -> None:
    real(connector, **options)
    close_connections_in_order(connector)


# Threads


def _acquire(run: Run, _: Function, *args: Any, **options: Any) -> bool:
    return run.locks.acquire(*args, **options)


def _note_outside_use(run: Run, lock: object) -> None:
    run.locks.note_outside_use(lock)


def _wait_for_notification(run: Run, real: Function, condition: Any, timeout: float | None = None) -> bool:
    return run.locks.wait_for_notification(condition, partial(real, condition, timeout))


def _note_outside_notification(run: Run, condition: threading.Condition) -> None:
    run.locks.note_outside_notification(condition)


def _call_real(_: Run, real: Function, *args: Any, **options: Any) -> Any:
    return real(*args, **options)


def _submit(run: Run, real: Function, pool: ThreadPoolExecutor, /, *args: Any, **options: Any) -> Any:
    if isinstance(pool, InterpreterPoolExecutor):
        raise refusal("InterpreterPoolExecutor", _REAL_INTERPRETER)
    run.schedule.threads.adopt(pool)
    return real(pool, *args, **options)


_reject_thread: Final = _rejecting("_thread", "the thread would run in real time. Use threading.Thread instead.")
_reject_interpreter: Final = _rejecting("concurrent.interpreters", _REAL_INTERPRETER)
_reject_epoll: Final = _rejecting("select.epoll", "use selectors.DefaultSelector, poll, or select instead")

_FUNCTIONS: Final[dict[ModuleType, dict[str, Function]]] = {
    time: {
        "time": _time,
        "time_ns": _time_ns,
        "monotonic": _monotonic,
        "monotonic_ns": _monotonic_ns,
        "perf_counter": _monotonic,
        "perf_counter_ns": _monotonic_ns,
        "clock_gettime": _by_clock_id(_time, _monotonic),
        "clock_gettime_ns": _by_clock_id(_time_ns, _monotonic_ns),
        "gmtime": _converting_now("gmtime"),
        "localtime": _converting_now("localtime"),
        "ctime": _converting_now("ctime"),
        "asctime": _asctime,
        "strftime": _strftime,
        "sleep": lambda _, seconds: sleep(seconds),
    },
    os: {
        "times": _process_times,
        "urandom": _random_bytes,
        "getrandom": _random_bytes,
        "cpu_count": lambda _: _PROCESSORS,
        "process_cpu_count": lambda _: _PROCESSORS,
    },
    random: {"seed": _seed_global},
    tempfile: {TEMPORARY_NAMES: _temporary_names},
    asyncio: {
        "new_event_loop": lambda run: run.schedule.new_loop(),
        "set_event_loop": _set_event_loop,
        "as_completed": _as_completed,
    },
    socket: {
        "getaddrinfo": lambda run, *args, **options: run.network.getaddrinfo(*args, **options),
        "gethostbyname": lambda run, host: run.network.resolve(host),
        "gethostbyaddr": lambda run, host: (host, [], [run.network.resolve(host)]),
    },
    select: {
        "select": lambda run, *args: make_select(run.network.open)(*args),
        "poll": lambda run: Poll(run.network.open),
        "epoll": _reject_epoll,
    },
    _thread: {"start_new_thread": _reject_thread, "start_joinable_thread": _reject_thread},
    interpreters: {"create": _reject_interpreter},
}

# Some functions only exist on some systems.
STAND_INS: Final = {
    (module, name): StandIn(module, name, replacement)
    for module, replacements in _FUNCTIONS.items()
    for name, replacement in replacements.items()
    if hasattr(module, name)
}


def real_function(module: ModuleType, name: str) -> Function:
    return STAND_INS[module, name].real


CLOCK_METHODS: Final = (
    Method(DATETIME, "now", _now),
    Method(DATETIME, "utcnow", _utcnow),
    Method(DATE, "today", _today),
)


def _io_methods() -> Iterator[Method]:
    yield Method(socket.socket, "__new__", _new_socket)
    for name in _SOCKET_IO:
        yield Method(socket.socket, name, _reject_real_socket)
    for name in ("read", "write", "send"):
        yield Method(ssl.SSLSocket, name, _reject_real_socket)
    yield Method(asyncio.Runner, "run", _run_on_virtual_loop)
    yield Method(aiohttp.ClientSession, START_REQUEST, _start_request)
    yield Method(aiohttp.BaseConnector, "__init__", _init_connector)
    for primitive in (asyncio.Lock, asyncio.Event, asyncio.Condition, asyncio.Semaphore, asyncio.Queue):
        yield Method(primitive, BIND_TO_LOOP, _bind_to_loop)
    if sys.platform != "win32":  # On Windows, the default selector just calls `select.select`.
        for selector in dict.fromkeys([selectors.DefaultSelector, selectors.PollSelector]):
            yield Method(selector, "__init__", _init_selector)
            for name in ("register", "unregister", "modify", "select", "get_map"):
                yield Method(selector, name, _forward_to_simulated_selector)
    if sys.platform == "linux":
        yield Method(select.epoll, "poll", _reject_epoll)


def _thread_methods() -> Iterator[Method]:
    yield Method(threading.Thread, "start", lambda run, *args: run.schedule.threads.start(*args))
    yield Method(threading.Thread, "join", lambda run, *args, **options: run.schedule.threads.join(*args, **options))
    yield Method(ThreadPoolExecutor, "submit", _submit)
    yield Method(queue.SimpleQueue, "get", lambda _, __, *args, **options: get_item(*args, **options))
    yield Method(threading.Condition, "wait", _wait_for_notification)
    yield Method(threading.Condition, "notify", _call_real, _note_outside_notification)
    for lock_type in (_thread.LockType, _thread.RLock):
        yield Method(lock_type, "acquire", _acquire, _note_outside_use)
        yield Method(lock_type, "__enter__", _acquire, _note_outside_use)
    yield Method(_thread.RLock, RLOCK_REACQUIRE, lambda run, *args: run.locks.reacquire(*args))
    for name in ("exec", "call", "call_in_thread"):
        yield Method(interpreters.Interpreter, name, _reject_interpreter)


METHODS: Final = (
    *CLOCK_METHODS,
    Method(random.Random, "seed", _seed),
    Method(RANDOM_NAMES, "__next__", _next_random_name),
    *_io_methods(),
    *_thread_methods(),
    *numbering_methods(),
)
