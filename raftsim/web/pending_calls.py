"""Lets request handlers await long-running calls, and limits how many calls are pending."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from concurrent.futures import Future
from functools import partial
from io import IOBase
from threading import BoundedSemaphore, Thread
from typing import Any, TypeVar

from aiohttp import web

T = TypeVar("T")


class PendingCalls:
    """Requests wait for at most `most` results at once."""

    def __init__(self, most: int) -> None:
        self._free = BoundedSemaphore(most)  # threads release it

    async def result(self, call: Callable[..., T | Future[T]], *args: Any) -> T:
        """What the call returns, or its future. Raises HTTPServiceUnavailable, and the exceptions of both."""
        if not self._free.acquire(blocking=False):
            raise web.HTTPServiceUnavailable(text="too much is asked at once\n")
        try:
            begun = call(*args)
        except BaseException:
            self._free.release()
            raise
        if not isinstance(begun, Future):
            self._free.release()
            return begun
        begun.add_done_callback(lambda _: self._free.release())
        try:
            return await asyncio.wrap_future(begun)
        except asyncio.CancelledError:
            begun.add_done_callback(_close_file)
            raise


def in_thread(call: Callable[..., T], *args: Any) -> Future[T]:
    """Run the call in a daemon thread of its own.

    The process ends without waiting for it. It would wait for a thread of `asyncio.to_thread`, and a call can take
    minutes.
    """
    result: Future[T] = Future()
    result.set_running_or_notify_cancel()  # a thread cannot be cancelled
    Thread(target=_work, args=(result, partial(call, *args)), daemon=True).start()
    return result


def _work(result: Future[T], call: Callable[[], T]) -> None:
    try:
        result.set_result(call())
    except BaseException as error:  # noqa: BLE001 - the coroutine raises it
        result.set_exception(error)


def _close_file(result: Future[Any]) -> None:
    """Close a file that a call returns after its request was given up."""
    if not result.cancelled() and result.exception() is None and isinstance(file := result.result(), IOBase):
        file.close()
