"""Executors whose workers run a Raft with a bug, for `-executor=tests.bughunt.sweep.faulty_executors:...`."""

from collections.abc import Callable
from concurrent.futures import Executor, ProcessPoolExecutor
from pkgutil import resolve_name
from typing import Any

from raftsim.bughunt.sweep.process_pool import Inline
from raftsim.raft.raft import Raft
from raftsim.scenario import runner

WORKERS = 2


def hasty() -> Executor:
    """Promises are sent before they are durable (B01)."""
    return ProcessPoolExecutor(
        WORKERS, initializer=_patch, initargs=("raftsim.raft.raft:Raft", "send_after_sync", Raft.send)
    )


def clumsy() -> Executor:
    """Every run of a scenario raises an exception."""
    return ProcessPoolExecutor(WORKERS, initializer=_patch, initargs=(runner.__name__, "run", _raise))


def dying() -> Executor:
    """The worker processes exit during their first task."""
    return ProcessPoolExecutor(WORKERS, initializer=_patch, initargs=(runner.__name__, "run", _die))


class _Interrupted(Inline):
    """Raises KeyboardInterrupt after a batch, as Ctrl-C does."""

    def __init__(self) -> None:
        self._left = 1

    def submit(self, fn: Callable[..., Any], /, *args: Any, **kwargs: Any) -> Any:
        if not self._left:
            raise KeyboardInterrupt
        self._left -= 1
        return super().submit(fn, *args, **kwargs)


def interrupted() -> Executor:
    return _Interrupted()


def failing() -> Executor:
    raise OSError("no workers\ntoday")


def nothing() -> object:
    return object()


def _patch(owner: str, name: str, what: object) -> None:
    where = resolve_name(owner)  # a worker that isn't forked can't receive a module
    assert hasattr(where, name), name
    setattr(where, name, what)


def _raise(*_: Any) -> None:
    raise RuntimeError("run 17 of n3 fell over")


def _die(*_: Any) -> None:
    import os

    os._exit(1)
