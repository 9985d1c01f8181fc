"""An executor for a Dask cluster, whose jobs fail when the cluster is lost.

Dask's own executor waits indefinitely if the last worker exits or the scheduler stops responding.
"""

import logging
import time
from collections.abc import Callable
from concurrent.futures import BrokenExecutor, Executor, Future, InvalidStateError
from contextlib import suppress
from functools import partial
from threading import Event, Lock, Thread
from typing import Any, Final

MAX_OUTAGE_S: Final = 30.0
POLL_S: Final = 1.0
_CLOSE_S: Final = 5.0
_SCHEDULER_LOST: Final = "lost the connection to the Dask scheduler"


class DaskExecutor(Executor):
    """Submits jobs to `client`, a connected Dask client. Shutting down closes the client, which cancels its jobs."""

    def __init__(self, client: Any) -> None:
        self._client = client
        self._executor: Executor = client.get_executor(pure=False)
        self._lock = Lock()
        self._pending: set[Future[Any]] = set()
        self._problem = ""
        self._had_workers = False
        self._closed = Event()
        Thread(target=self._watch, name="dask-watchdog", daemon=True).start()

    def submit(self, fn: Callable[..., Any], /, *args: Any, **kwargs: Any) -> Future[Any]:
        future: Future[Any] = Future()
        with self._lock:
            if self._problem:
                raise BrokenExecutor(self._problem)
            self._pending.add(future)
        self._executor.submit(fn, *args, **kwargs).add_done_callback(partial(self._finish, future))
        return future

    def shutdown(self, wait: bool = True, *, cancel_futures: bool = False) -> None:  # noqa: ARG002 - always cancels
        self._closed.set()
        logger = logging.getLogger("distributed.client")
        level = logger.level
        logger.setLevel(logging.CRITICAL)  # Dask logs tracebacks if it's closed while it's trying to reconnect.
        try:
            with suppress(OSError):  # includes the timeout
                self._client.close(timeout=_CLOSE_S)
        finally:
            logger.setLevel(level)

    def _finish(self, future: Future[Any], job: Future[Any]) -> None:
        with self._lock:
            self._pending.discard(future)
        with suppress(InvalidStateError):  # The caller or the watchdog has already ended the future.
            if job.cancelled():
                future.set_exception(BrokenExecutor(f"{_SCHEDULER_LOST}, or it canceled a job"))
            elif (error := job.exception()) is not None:
                future.set_exception(error)
            else:
                self._had_workers = True
                future.set_result(job.result())

    def _watch(self) -> None:
        healthy_at = time.monotonic()
        while not self._closed.is_set():
            problem = self._find_problem()
            if not problem:
                healthy_at = time.monotonic()
            elif time.monotonic() - healthy_at >= MAX_OUTAGE_S:
                self._fail(problem)
                return
            self._closed.wait(POLL_S)

    def _find_problem(self) -> str:
        try:
            workers = self._client.sync(self._client.scheduler.ncores, callback_timeout=MAX_OUTAGE_S)
        except Exception:  # noqa: BLE001 - Dask's errors have no common base class
            return _SCHEDULER_LOST
        if workers:
            self._had_workers = True
        elif self._had_workers:  # A cluster that scales on demand can take any time to start its first worker.
            return f"the Dask cluster has had no workers for {MAX_OUTAGE_S:g} s"
        return ""

    def _fail(self, problem: str) -> None:
        with self._lock:
            self._problem = problem
            pending = list(self._pending)
        for future in pending:
            with suppress(InvalidStateError):
                future.set_exception(BrokenExecutor(problem))
