"""Makes the objects that programs keep in sets hash by sequence number, so that set order is the same in every run.

By default, an object hashes by its address. The event loop numbers the futures and tasks that it creates itself.
"""

import asyncio
import concurrent.futures
import queue
import threading
import weakref
from collections.abc import Iterator
from functools import cache, partial
from types import ModuleType
from typing import Any, Final, Protocol, Self

from aiohttp import ClientSession
from aiohttp.web import StreamResponse

from raftsim.virtual.call_stacks import is_importing
from raftsim.virtual.cpython_internals import GATHERING_FUTURE, SELECTOR_TRANSPORT
from raftsim.virtual.stand_ins import Function, Method, Run, current_run

_NUMBERED_CLASSES: Final[tuple[type, ...]] = (
    threading.Thread,
    threading.Event,
    threading.Condition,
    threading.Semaphore,
    queue.Queue,
    concurrent.futures.Future,
    asyncio.Event,
    asyncio.Lock,
    asyncio.Condition,
    asyncio.Semaphore,
    asyncio.Queue,
    asyncio.StreamWriter,
    GATHERING_FUTURE,
    SELECTOR_TRANSPORT,
    ClientSession,
    StreamResponse,  # includes WebSocketResponse
)


# By object ID. An attribute would show up in `vars`, and be passed on to copies and pickles.
_hashes: Final[dict[int, tuple[weakref.ref[object], int]]] = {}


def _number(run: Run, kind: type, instance: object) -> None:
    """Give a new object its hash. Only the first run imports a module, so the objects of an import don't count."""
    if not is_importing():
        run.objects_created[kind] += 1
        _store_once(instance, run.objects_created[kind])


def _store_once(instance: object, value: int) -> int:
    """Return an object's hash, which becomes `value` if it has none yet. A hash must never change."""
    key = id(instance)
    entry = _hashes.get(key)
    if entry is None or entry[0]() is not instance:  # A finalizer's weak reference may never get its callback.
        entry = _hashes[key] = weakref.ref(instance, partial(_hashes.pop, key)), value
    return entry[1]


def _patch_hash(cls: type) -> None:
    declared = vars(cls).get("__hash__")

    def stable_hash(instance: Any) -> int:
        usual: int = declared(instance) if declared else super(cls, instance).__hash__()  # type: ignore[arg-type]
        # Another base class may compare by value, and equal objects need equal hashes.
        return _store_once(instance, usual) if type(instance).__eq__ is cls.__eq__ else usual

    cls.__hash__ = stable_hash  # type: ignore[method-assign, assignment]


@cache
def install_hashes() -> None:
    """Make the classes use their objects' numbers. This is permanent, because a set can outlive the run.

    An object that's created outside a run keeps its usual hash.
    """
    for cls in (*_NUMBERED_CLASSES, _Numbered):
        _patch_hash(cls)


def _init(kind: type, run: Run, real: Function, instance: object, /, *args: Any, **options: Any) -> None:
    _number(run, kind, instance)
    real(instance, *args, **options)


def numbering_methods() -> Iterator[Method]:
    return (Method(cls, "__init__", partial(_init, cls)) for cls in _NUMBERED_CLASSES)


class _Substitute(type(Protocol)):  # type: ignore[misc]
    """The type of a subclass that takes its base's name during a run, and so has to accept the base's instances.

    It extends the metaclass of protocols and abstract classes, so that a program can mix those in.
    """

    def __instancecheck__(cls, instance: object) -> bool:
        return type.__instancecheck__(_ORIGINALS.get(cls, cls), instance)

    def __subclasscheck__(cls, subclass: type) -> bool:
        return type.__subclasscheck__(_ORIGINALS.get(cls, cls), subclass)


class _Numbered:
    def __new__(cls, *_: object, **__: object) -> Self:
        instance = asyncio.futures.Future.__new__(cls)
        if run := current_run():
            _number(run, _Numbered, instance)
        return instance


class Future(_Numbered, asyncio.futures.Future[Any], metaclass=_Substitute):
    """Takes the place of `asyncio.Future`, which is built in, so its hash can't be patched."""


class Task(_Numbered, asyncio.tasks.Task[Any], metaclass=_Substitute):
    """Takes the place of `asyncio.Task`, likewise."""


_ORIGINALS: Final[dict[type, type]] = {Future: asyncio.futures.Future, Task: asyncio.tasks.Task}
_SUBSTITUTES: Final = {cls.__name__: cls for cls in _ORIGINALS}


class AsyncioInRun(ModuleType):
    """The class of the `asyncio` module during a run, which hands out the substitutes.

    A module that's being imported gets the original classes, because it would keep the substitutes after the run.
    """

    def __getattribute__(self, name: str) -> Any:  # CPython's optimized lookup in a module would skip a property.
        value = super().__getattribute__(name)
        substitute = _SUBSTITUTES.get(name)
        if substitute and value is _ORIGINALS[substitute] and current_run() and not is_importing():  # A mock stays.
            return substitute
        return value
