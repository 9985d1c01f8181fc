"""Everything that virtual time needs from CPython beyond its documented interfaces.

CI runs the virtual-time tests on each of `CHECKED_VERSIONS`. Before the first run, `check_interpreter` also probes each
assumption, so that an incompatible Python fails with an explanation. Importing this module relies on none of them.
"""

import asyncio
import concurrent.futures.thread
import datetime as dt
import gc
import platform
import queue
import socket
import sys
import sysconfig
import tempfile
import threading
import time
import uuid
from asyncio import events  # Looking a name up in `asyncio` itself is slow during a run (see stable_hashes.py).
from collections import deque
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing, contextmanager
from contextvars import Context
from functools import cache
from heapq import heappop, heappush
from itertools import count
from math import inf
from selectors import BaseSelector
from typing import Any, Final
from weakref import WeakKeyDictionary

from raftsim.virtual.ordered_set import OrderedSet

CHECKED_VERSIONS: Final = ("3.15",)

RLOCK_REACQUIRE: Final = "_acquire_restore"  # the RLock method that `Condition.wait` calls when it wakes up
BIND_TO_LOOP: Final = "_get_loop"  # the method that ties an asyncio lock or queue to the first loop that waits on it
_POOL_WORKERS: Final = ("_threads", "_work_queue", "_idle_semaphore")
TEMPORARY_NAMES: Final = "_get_candidate_names"  # the `tempfile` function that returns the names to try for one file
# A probe reports it if one of these classes is missing.
RANDOM_NAMES: Final[type] = getattr(tempfile, "_RandomNameSequence", object)
GATHERING_FUTURE: Final[type] = getattr(asyncio.tasks, "_GatheringFuture", object)
SELECTOR_TRANSPORT: Final[type] = getattr(asyncio.selector_events, "_SelectorTransport", object)
_UUID_STATE: Final = {
    # `uuid` never goes back in time, so it would ignore the virtual clock.
    **dict.fromkeys(("_last_timestamp", "_last_timestamp_v6", "_last_timestamp_v7")),
    "_generate_time_safe": None,  # the system's `uuid1`, which reads the real clock
    "_node": 0x02_00_00_00_00_01,  # a locally administered MAC address
}
_IMMUTABLE_TYPE: Final = 1 << 8  # Py_TPFLAGS_IMMUTABLETYPE


# Classes and references


def class_namespace(cls: type) -> dict[str, Any]:
    """Return the dictionary behind a class's read-only `__dict__`."""
    namespace: dict[str, Any] = gc.get_referents(type.__getattribute__(cls, "__dict__"))[0]
    return namespace


def set_class_attribute(cls: type, name: str, value: object) -> None:
    """Set an attribute without involving the metaclass, even if the class is built in.

    Substituting another class for `datetime` or a lock type wouldn't reach existing instances. The substitute would
    also stay in the subclasses and type registries of every module that's imported during a run.

    For a built-in class, this follows the C API's rule for changing a type by hand, which is to call `PyType_Modified`
    afterward. It doesn't depend on any memory layout. It does depend on the GIL, and it can't replace a method that
    CPython calls through a slot, such as `__new__`.
    """
    if not cls.__flags__ & _IMMUTABLE_TYPE:
        type.__setattr__(cls, name, value)
        return
    import ctypes  # noqa: PLC0415 - optional in CPython, so a probe reports its absence

    invalidate_caches = ctypes.pythonapi.PyType_Modified
    namespace = class_namespace(cls)
    previous = namespace[name]  # Attribute caches point to this object, so it must live until they're invalidated.
    try:
        namespace[name] = value
    finally:
        invalidate_caches(ctypes.py_object(cls))
    del previous


def reference_count(value: object) -> int:
    """Return a number that increases whenever something stores a reference to `value`."""
    return sys.getrefcount(value)


def objects_newer_than(marker: object) -> list[object] | None:
    """Return a short list that includes every container created after `marker`, or None if that's no longer possible.

    The garbage collector promotes objects in order of age. While `marker` is young, newer objects are too.
    """
    young_objects = gc.get_objects(generation=0) + gc.get_objects(generation=1)
    return young_objects if id(marker) in map(id, young_objects) else None


# asyncio


@contextmanager
def outside_running_loop() -> Iterator[None]:
    """Suspend this thread's running event loop and current task, so that another loop can run.

    asyncio tracks the current task per thread, so the other loop can't run its tasks until we leave that task.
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


@contextmanager
def as_running_loop(loop: asyncio.AbstractEventLoop) -> Iterator[None]:
    """Make `asyncio.get_running_loop` return `loop`, without running any of its callbacks."""
    previous = asyncio._get_running_loop()
    asyncio._set_running_loop(loop)
    try:
        yield
    finally:
        asyncio._set_running_loop(previous)


def all_transports(loop: Any) -> list[asyncio.Transport]:
    return list(loop._transports.values())


def open_transports(loop: Any) -> list[asyncio.Transport]:
    return [transport for transport in all_transports(loop) if not transport.is_closing()]


def pending_timers(loop: Any) -> list[tuple[Callable[..., object], tuple[object, ...]]]:
    """Return the callback and arguments of each timer that hasn't fired or been canceled, starting with the next."""
    return [(timer._callback, timer._args) for timer in sorted(loop._scheduled) if not timer.cancelled()]


@contextmanager
def loop_converted(loop: Any, cls: type, selector: BaseSelector, convert: Callable[[float], float]) -> Iterator[None]:
    """Give a running selector loop another class and selector. `convert` must keep the order of the timers' times."""
    old_class, old_selector = type(loop), loop._selector
    loop.__class__, loop._selector = cls, selector
    for timer in loop._scheduled:
        timer._when = convert(timer._when)
    try:
        yield
    finally:
        loop.__class__ = old_class
        if loop.is_closed():
            old_selector.close()
        else:
            loop._selector = old_selector


def close_generators_in_order(loop: Any) -> None:
    """Make a new loop's `shutdown_asyncgens` close the generators in the order that they started, not by address."""
    loop._asyncgens = OrderedSet(WeakKeyDictionary())


def unbind_from_closed_loop(primitive: Any) -> None:
    """Let another event loop use an asyncio lock or queue, if its own loop is closed."""
    if primitive._loop is not None and primitive._loop.is_closed():
        primitive._loop = None


class SteppedLoop(asyncio.SelectorEventLoop):
    """An event loop that its owner runs in short steps, which `run_forever` would make several times as expensive.

    It keeps asyncio's order: queued callbacks, then ready sockets, then due timers. Timers with the same deadline fire
    in the order that they were set. Other threads can't wake the loop, so it doesn't hold a real socket pair.
    """

    _ready: deque[asyncio.Handle]
    _stopping: bool
    _process_events: Callable[[Any], None]
    _asyncgen_finalizer_hook: Callable[[Any], None]

    def __init__(self, *args: Any) -> None:
        super().__init__(*args)
        self._timers: list[tuple[float, int, asyncio.TimerHandle]] = []  # a heap
        self._timer_numbers = count()

    def _make_self_pipe(self) -> None: ...
    def _close_self_pipe(self) -> None: ...
    def _write_to_self(self) -> None: ...

    def call_soon(  # type: ignore[override]
        self, callback: Any, *args: Any, context: Context | None = None
    ) -> asyncio.Handle:
        handle = events.Handle(callback, args, self, context)
        self._ready.append(handle)
        return handle

    def call_at(  # type: ignore[override]
        self, when: float, callback: Any, *args: Any, context: Context | None = None
    ) -> asyncio.TimerHandle:
        timer = events.TimerHandle(when, callback, args, self, context)
        heappush(self._timers, (when, next(self._timer_numbers), timer))
        return timer

    def step(self, now: float, ready_sockets: Callable[[], list[Any]], max_iterations: int) -> float:
        """Run until the loop would block or is stopped, and return when it has work again, which may be infinity.

        Call this inside `asyncgen_hooks_restored`.
        """
        ready, timers = self._ready, self._timers
        previous_loop = events._get_running_loop()
        events._set_running_loop(self)
        sys.set_asyncgen_hooks(finalizer=self._asyncgen_finalizer_hook)
        self._thread_id: int | None = threading.get_ident()
        try:
            for _ in range(max_iterations):
                if sockets := ready_sockets():
                    self._process_events(sockets)
                while timers and (timers[0][0] <= now or timers[0][2]._cancelled):
                    ready.append(heappop(timers)[2])
                if not ready:
                    return timers[0][0] if timers else inf
                for _ in range(len(ready)):
                    handle = ready.popleft()
                    if not handle._cancelled:
                        handle._run()
                if self._stopping:
                    break
            return now
        finally:
            self._stopping = False
            self._thread_id = None
            events._set_running_loop(previous_loop)

    def close(self) -> None:
        super().close()
        self._timers.clear()


@contextmanager
def asyncgen_hooks_restored() -> Iterator[None]:
    """Clear the hooks for asynchronous generators, and restore them after the block."""
    hooks = sys.get_asyncgen_hooks()
    sys.set_asyncgen_hooks(None, None)
    try:
        yield
    finally:
        sys.set_asyncgen_hooks(*hooks)


# Sockets


class SocketWithoutFile(socket.socket):
    """A `socket.socket` that has no operating system socket behind it."""

    def mark_open(self) -> None:
        """Set the attributes that `socket.socket.__init__` would set."""
        self._io_refs, self._closed = 0, False

    def release(self) -> None:
        """Release the socket, once it and all of its `makefile` objects are closed."""
        raise NotImplementedError

    def _real_close(self) -> None:
        self.release()


# Threads


def condition_lookups() -> dict[str, property]:
    """Return properties that make every Condition look up its lock's blocking methods, instead of using stored ones."""

    def lookup(name: str) -> property:
        default = vars(threading.Condition).get(name)

        def get(condition: Any) -> object:
            if default is None or hasattr(condition._lock, name):
                return getattr(condition._lock, name)
            return default.__get__(condition)

        return property(get, lambda condition, method: vars(condition).update({name: method}))

    return {name: lookup(name) for name in ("acquire", RLOCK_REACQUIRE)}


def start_as_daemon(thread: Any, start: Callable[[threading.Thread], None]) -> None:
    """Start a thread that Python won't wait for on exit, without changing what `thread.daemon` reports."""
    is_daemon, thread._daemonic = thread._daemonic, True
    try:
        start(thread)
    finally:
        thread._daemonic = is_daemon


def forget_pool_worker(thread: threading.Thread) -> None:
    """Keep `concurrent.futures` from waiting for a thread on exit, which it does even for daemon threads."""
    concurrent.futures.thread._threads_queues.pop(thread, None)  # type: ignore[attr-defined]


def detach_workers(pool: ThreadPoolExecutor) -> dict[str, object]:
    """Make a pool start new threads for new work, and return the attributes that restore its previous threads."""
    previous = {name: getattr(pool, name) for name in _POOL_WORKERS}
    is_custom_queue = isinstance(pool._work_queue, queue.Queue)
    pool._threads = set()
    pool._idle_semaphore = threading.Semaphore(0)
    if not is_custom_queue:  # Some subclasses install a bounded queue or a priority queue.
        pool._work_queue = queue.SimpleQueue()
    return previous


def raise_in_thread(thread_id: int, error: type[BaseException]) -> None:
    """Raise an exception in another thread, as soon as that thread runs Python code."""
    import ctypes  # noqa: PLC0415 - optional in CPython

    ctypes.pythonapi.PyThreadState_SetAsyncExc(ctypes.c_ulong(thread_id), ctypes.py_object(error))


# Names and IDs


@contextmanager
def fresh_names_and_ids() -> Iterator[None]:
    """Make UUIDs and the default names of threads independent of this machine and of earlier runs."""
    state: dict[object, dict[str, Any]] = {
        uuid: _UUID_STATE,
        threading: {"_counter": count(1).__next__},
        ThreadPoolExecutor: {"_counter": count().__next__},
    }
    with ExitStack() as undo:
        for owner, attributes in state.items():
            for name, value in attributes.items():
                undo.callback(setattr, owner, name, getattr(owner, name))
                setattr(owner, name, value)
        yield


# Probes


def _can_patch_builtin_classes() -> bool:
    original = vars(dt.date)["today"]

    def today(cls: type[dt.date]) -> Any:
        return original.__get__(None, cls)()

    cached = dt.date.today
    set_class_attribute(dt.date, "today", classmethod(today))
    try:
        return dt.date.today != cached
    finally:
        set_class_attribute(dt.date, "today", original)


def _can_patch_with_statements() -> bool:
    lock = threading.Lock()
    real_enter = vars(type(lock))["__enter__"]
    entered_locks = []

    def enter(instance: object) -> Any:
        entered_locks.append(instance)
        return real_enter(instance)

    set_class_attribute(type(lock), "__enter__", enter)
    try:
        with lock:
            return lock in entered_locks
    finally:
        set_class_attribute(type(lock), "__enter__", real_enter)


def _can_find_references() -> bool:
    before = reference_count(time.get_clock_info)
    holder = [time.get_clock_info]
    is_found = any(referrer is holder for referrer in gc.get_referrers(time.get_clock_info))
    return is_found and reference_count(time.get_clock_info) > before


def _can_nest_event_loops() -> bool:
    async def leave_task() -> bool:
        with outside_running_loop():
            return asyncio._get_running_loop() is None and asyncio.current_task(loop) is None

    with closing(asyncio.SelectorEventLoop()) as loop:
        return loop.run_until_complete(leave_task()) and not open_transports(loop)


def _can_list_timers() -> bool:
    with closing(asyncio.SelectorEventLoop()) as loop:
        loop.call_later(1, abs, 0)
        return pending_timers(loop) == [(abs, (0,))]


def _can_step_event_loops() -> bool:
    was_running: list[bool] = []
    with closing(SteppedLoop()) as loop, asyncgen_hooks_restored():
        loop.call_at(1, lambda: was_running.append(loop.is_running()))
        return loop.step(1, list, 2) == inf and was_running == [True] and _has(loop, "_process_events")


def _has(value: object, *names: str) -> bool:
    return all(hasattr(value, name) for name in names)


_PROBES: Final[dict[str, Callable[[], bool]]] = {
    # This comes first, because the next probes would be unsafe without the GIL.
    "rely on the global interpreter lock": lambda: not sysconfig.get_config_var("Py_GIL_DISABLED"),
    "patch built-in classes": _can_patch_builtin_classes,
    "patch locks": _can_patch_with_statements,
    "find references to clocks": _can_find_references,
    "nest event loops": _can_nest_event_loops,
    "list pending timers": _can_list_timers,
    "step event loops": _can_step_event_loops,
    "reuse asyncio locks": lambda: _has(asyncio.Lock(), BIND_TO_LOOP, "_loop"),
    "simulate sockets": lambda: _has(socket.socket, "_io_refs", "_closed", "_real_close"),
    "simulate locks": lambda: _has(threading.RLock(), RLOCK_REACQUIRE),
    "simulate conditions": lambda: _has(threading.Condition(), "_lock", RLOCK_REACQUIRE),
    "simulate threads": lambda: _has(threading.current_thread(), "_daemonic"),
    "repeat the order of sets": lambda: object not in (GATHERING_FUTURE, SELECTOR_TRANSPORT),
    "repeat names and IDs": lambda: (
        _has(uuid, *_UUID_STATE)
        and _has(tempfile, TEMPORARY_NAMES, "_RandomNameSequence")
        and _has(threading, "_counter")
        and _has(ThreadPoolExecutor, "_counter")
    ),
    "simulate thread pools": lambda: (
        _has(ThreadPoolExecutor(1, "probe"), *_POOL_WORKERS) and _has(concurrent.futures.thread, "_threads_queues")
    ),
}


@cache
def check_interpreter() -> None:
    """Raise RuntimeError if this Python lacks something that virtual time relies on."""
    for ability, probe in _PROBES.items():
        unsupported = RuntimeError(
            f"virtual time doesn't support {platform.python_implementation()} {platform.python_version()}, because "
            f"raftsim can't {ability} there. Upgrade raftsim, or use a standard build of CPython "
            f"{' or '.join(CHECKED_VERSIONS)}."
        )
        try:
            with outside_running_loop():  # A property test can enter virtual time from a coroutine.
                is_able = probe()
        except Exception as error:
            raise unsupported from error
        if not is_able:
            raise unsupported
