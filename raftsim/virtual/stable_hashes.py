"""Makes the objects that programs keep in sets hash by sequence number, so that set order is the same in every run.

By default, an object hashes by its address. The event loop numbers the futures and tasks that it creates itself.
"""

import asyncio
import concurrent.futures
import queue
import threading
from abc import ABCMeta
from collections.abc import Iterator
from functools import cache, partial
from typing import Any, Final, Self

from aiohttp import ClientSession
from aiohttp.web import StreamResponse

from raftsim.virtual.call_stacks import is_importing
from raftsim.virtual.cpython_internals import GATHERING_FUTURE, SELECTOR_TRANSPORT
from raftsim.virtual.stand_ins import Function, Method, Run, current_run

_HASH: Final = "_raftsim_hash"  # the attribute that holds an object's hash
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


def _number(run: Run, kind: type, instance: object) -> None:
    """Give a new object its hash. Only the first run imports a module, so the objects of an import don't count."""
    if not is_importing():
        run.objects_created[kind] += 1
        _store_once(instance, run.objects_created[kind])


def _stored_hash(instance: object) -> int:
    return _store_once(instance, object.__hash__(instance))


def _store_once(instance: object, value: int) -> int:
    """Return an object's hash, which becomes `value` if it has none yet. A hash must never change."""
    try:
        return int(object.__getattribute__(instance, _HASH))
    except AttributeError:
        object.__setattr__(instance, _HASH, value)
        return value


@cache
def install_hashes() -> None:
    """Make the classes use their objects' numbers. This is permanent, because a set can outlive the run.

    An object that's created outside a run still hashes by address.
    """
    for cls in _NUMBERED_CLASSES:
        cls.__hash__ = _stored_hash  # type: ignore[method-assign, assignment]


def _init(kind: type, run: Run, real: Function, instance: object, /, *args: Any, **options: Any) -> None:
    _number(run, kind, instance)
    real(instance, *args, **options)


def numbering_methods() -> Iterator[Method]:
    return (Method(cls, "__init__", partial(_init, cls)) for cls in _NUMBERED_CLASSES)


class _Substitute(ABCMeta):
    """The type of a subclass that takes its base's name during a run, and so has to accept the base's instances."""

    def __instancecheck__(cls, instance: object) -> bool:
        return type.__instancecheck__(ORIGINALS.get(cls, cls), instance)

    def __subclasscheck__(cls, subclass: type) -> bool:
        return type.__subclasscheck__(ORIGINALS.get(cls, cls), subclass)


class _Numbered:
    def __new__(cls, *_: object, **__: object) -> Self:
        instance = asyncio.futures.Future.__new__(cls)
        if run := current_run():
            _number(run, _Numbered, instance)
        return instance

    __hash__ = _stored_hash


class Future[T](_Numbered, asyncio.futures.Future[T], metaclass=_Substitute):
    """Takes the place of `asyncio.Future`, which is built in, so its hash can't be patched."""


class Task[T](_Numbered, asyncio.tasks.Task[T], metaclass=_Substitute):
    """Takes the place of `asyncio.Task`, likewise."""


ORIGINALS: Final[dict[type, type]] = {Future: asyncio.futures.Future, Task: asyncio.tasks.Task}
