"""Let request handlers await long-running calls, and limit how many calls can be pending."""

import asyncio
from collections.abc import Callable
from concurrent.futures import Future
from functools import partial
from io import IOBase
from threading import BoundedSemaphore, Thread
from typing import Any

from aiohttp import web


class PendingCalls:
    """Limits the number of calls that requests can be waiting on at the same time."""

    def __init__(self, limit: int) -> None:
        self._free = BoundedSemaphore(limit)  # released from other threads

    async def result[T](self, call: Callable[..., T | Future[T]], *args: Any) -> T:
        """Return the result of `call`, awaiting it if it's a future.

        Raises HTTPServiceUnavailable if too many calls are pending. Exceptions from the call or its future propagate.
        """
        if not self._free.acquire(blocking=False):
            raise web.HTTPServiceUnavailable(text="too many pending requests; try again later\n")
        try:
            outcome = call(*args)
        except BaseException:
            self._free.release()
            raise
        if not isinstance(outcome, Future):
            self._free.release()
            return outcome
        outcome.add_done_callback(lambda _: self._free.release())
        try:
            return await asyncio.wrap_future(outcome)
        except asyncio.CancelledError:
            outcome.add_done_callback(_close_file)
            raise


def in_thread[T](call: Callable[..., T], *args: Any) -> Future[T]:
    """Run `call` in a dedicated daemon thread.

    Calls can take minutes. The process can exit without waiting for a daemon thread, whereas it would wait for a thread
    started by `asyncio.to_thread`.
    """
    result: Future[T] = Future()
    result.set_running_or_notify_cancel()  # threads can't be canceled
    Thread(target=_work, args=(result, partial(call, *args)), daemon=True).start()
    return result


def _work[T](result: Future[T], call: Callable[[], T]) -> None:
    try:
        result.set_result(call())
    except BaseException as error:  # noqa: BLE001 - the coroutine raises it
        result.set_exception(error)


def _close_file(result: Future[Any]) -> None:
    """Close the file that a call returned after its request was abandoned."""
    if not result.cancelled() and result.exception() is None and isinstance(file := result.result(), IOBase):
        file.close()
