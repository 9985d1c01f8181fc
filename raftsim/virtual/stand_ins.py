"""Stand-ins for functions and methods. Each calls its replacement on simulation threads, and the original elsewhere.

A program can keep a stand-in indefinitely, for example by importing a module during a run. So a stand-in doesn't belong
to any one run, and looks up the active run on every call.
"""

import asyncio
import gc
import threading
from collections import Counter
from collections.abc import Callable, Iterator, MutableMapping
from contextlib import contextmanager
from dataclasses import dataclass, field
from functools import wraps
from pkgutil import resolve_name
from random import Random
from types import BuiltinFunctionType, ClassMethodDescriptorType, ModuleType
from typing import Any, Protocol

from raftsim.virtual.aiohttp_sessions import Sessions
from raftsim.virtual.isolation import is_simulated
from raftsim.virtual.locks import Locks
from raftsim.virtual.sockets import Network
from raftsim.virtual.stale_timestamps import StaleTimestamps
from raftsim.virtual.threads import Threads
from raftsim.virtual.timeline import Timeline

Function = Callable[..., Any]


class Scheduler(Protocol):
    """What runs the program. See `Schedule`. `timeline` is None if the program's timestamps never outlive the run."""

    @property
    def timeline(self) -> Timeline | None: ...
    @property
    def threads(self) -> Threads: ...
    @property
    def bound_primitives(self) -> MutableMapping[int, Any]: ...
    def clock(self) -> float: ...
    def new_loop(self) -> asyncio.AbstractEventLoop: ...


@dataclass(frozen=True)
class Run:
    """The state that replacements use."""

    schedule: Scheduler
    network: Network
    epoch_ns: int  # the wall-clock time at which the simulation starts
    rng: Random
    import_rng: Random
    stale_timestamps: StaleTimestamps | None = None
    thread_id: int = field(default_factory=threading.get_ident)  # the thread that runs the test
    locks: Locks = field(default_factory=Locks)
    sessions: Sessions = field(default_factory=Sessions)
    objects_created: Counter[type] = field(default_factory=Counter)


class _Active:
    run: Run | None = None


_active = _Active()


@contextmanager
def activated(run: Run) -> Iterator[None]:
    _active.run = run
    try:
        yield
    finally:
        _active.run = None
        run.sessions.restore()
        if run.stale_timestamps is not None:
            run.stale_timestamps.finish()


def current_run() -> Run | None:
    """Return the run that this thread belongs to, if any."""
    return _active.run if _active.run is not None and is_simulated() else None


def switch_to(run: Run | None) -> Run | None:
    """Activate `run`, and return the run that was active. Each simulated process has a separate one."""
    previous, _active.run = _active.run, run
    return previous


class StandIn:
    """A stand-in for a module's function. `replacement` receives the run, followed by the call's arguments.

    Like a built-in function, and unlike a Python function, it doesn't turn into a method when a class stores it.
    """

    __slots__ = ("__weakref__", "module", "name", "real", "replacement")

    def __init__(self, module: ModuleType, name: str, replacement: Function) -> None:
        self.module = module
        self.name = name
        self.real = _original(module, name)
        self.replacement = replacement

    def __call__(self, *args: Any, **options: Any) -> Any:
        run = _active.run
        if run is not None and is_simulated():
            return self.replacement(run, *args, **options)
        return self.real(*args, **options)

    def __getattr__(self, name: str) -> Any:
        return self.real if name == "__wrapped__" else getattr(self.real, name)

    def __eq__(self, other: object) -> bool:
        return other is self or other is self.real

    def __hash__(self) -> int:
        return hash(self.real)

    def __reduce__(self) -> tuple[Function, tuple[str]]:
        return resolve_name, (f"{self.module.__name__}:{self.name}",)

    def __repr__(self) -> str:
        return f"<raftsim's stand-in for {self.module.__name__}.{self.name}>"


def _original(module: ModuleType, name: str) -> Function:
    """Return a module's function. A clock is found even if a test has mocked it by the time raftsim is imported."""
    current: Function = getattr(module, name)
    if module.__name__ != "time" or type(current) is BuiltinFunctionType:
        return current
    builtins = (value for value in gc.get_referrers(module) if type(value) is BuiltinFunctionType)
    return next((function for function in builtins if function.__name__ == name), current)


@dataclass(frozen=True)
class Method:
    """A method to patch. `replacement` receives the run and the real method, followed by the call's arguments."""

    owner: type
    name: str
    replacement: Function
    on_outside_call: Callable[[Run, Any], None] | None = None  # receives the run and `self`

    def stand_in(self) -> object:
        """Return a stand-in for the method that the class currently has, which another library may have wrapped."""
        declared = vars(self.owner).get(self.name)
        is_class_method = isinstance(declared, ClassMethodDescriptorType)
        real: Any = declared if is_class_method else getattr(self.owner, self.name)

        @wraps(real)
        def method(instance: Any, /, *args: Any, **options: Any) -> Any:
            run = _active.run
            if run is not None and is_simulated():
                return self.replacement(run, real, instance, *args, **options)
            if run is not None and self.on_outside_call is not None:
                self.on_outside_call(run, instance)
            return real(instance, *args, **options)

        return classmethod(method) if is_class_method else method
