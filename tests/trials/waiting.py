"""Polling and parallel calls."""

from collections.abc import Callable, Iterable
from concurrent.futures import ThreadPoolExecutor

from tests.polling import TimedOut, wait_until

_POLL_SECONDS = 0.25


class SetupError(Exception):
    """The trial couldn't be built. This says nothing about raftsim."""


def poll[T](probe: Callable[[], T | None], seconds: float) -> T | None:
    """Return the first true result of `probe`, or None after `seconds`."""
    try:
        return wait_until(probe, within_s=seconds, interval_s=_POLL_SECONDS)
    except TimedOut:
        return None


def wait_for[T](probe: Callable[[], T | None], description: str, seconds: float = 60) -> T:
    """Return the first true result of `probe`. Raises SetupError after `seconds`."""
    try:
        return wait_until(probe, description, within_s=seconds, interval_s=_POLL_SECONDS)
    except TimedOut as error:
        raise SetupError(str(error)) from None


def in_parallel[T, Result](function: Callable[[T], Result], items: Iterable[T]) -> list[Result]:
    """Call `function` on all items concurrently, and return the results in order."""
    with ThreadPoolExecutor(16) as pool:
        return list(pool.map(function, items))
