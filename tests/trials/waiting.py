"""Polling and parallel calls."""

from __future__ import annotations

import time
from collections.abc import Callable, Iterable
from concurrent.futures import ThreadPoolExecutor
from typing import TypeVar

T = TypeVar("T")
Result = TypeVar("Result")

_POLL_SECONDS = 0.25


class SetupError(Exception):
    """The trial couldn't be built. This says nothing about raftsim."""


def poll(probe: Callable[[], T | None], seconds: float) -> T | None:
    """Return the first true result of `probe`, or None after `seconds`."""
    deadline = time.monotonic() + seconds
    while not (result := probe()):
        if time.monotonic() > deadline:
            return None
        time.sleep(_POLL_SECONDS)
    return result


def wait_for(probe: Callable[[], T | None], description: str, seconds: float = 60) -> T:
    """Return the first true result of `probe`. Raises SetupError after `seconds`."""
    result = poll(probe, seconds)
    if result is None:
        raise SetupError(f"timed out waiting for {description}")
    return result


def in_parallel(function: Callable[[T], Result], items: Iterable[T]) -> list[Result]:
    """Call `function` on all items concurrently, and return the results in order."""
    with ThreadPoolExecutor(16) as pool:
        return list(pool.map(function, items))
