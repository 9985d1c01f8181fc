"""Runs seeds on an executor of `concurrent.futures`: processes, a cluster, or this very process."""

from __future__ import annotations

import gc
import os
import signal
from collections.abc import Callable, Iterable, Mapping
from concurrent.futures import FIRST_COMPLETED, Executor, Future, ProcessPoolExecutor, as_completed, wait
from itertools import islice
from multiprocessing import active_children, connection, parent_process
from threading import Thread
from types import TracebackType
from typing import Any, Final

from raftsim.base import system
from raftsim.bughunt.sweep.seed_result import Result
from raftsim.bughunt.sweep.subjects import Subject, run_seeds

BATCH: Final = 4  # seeds that a worker does at a time
AHEAD: Final = 4  # batches that wait for each worker: enough to keep it at work, few enough to stop soon


class Inline(Executor):
    """Runs each job in the process that submits it."""

    def submit(self, fn: Callable[..., Any], /, *args: Any, **kwargs: Any) -> Future[Any]:
        future: Future[Any] = Future()
        try:
            future.set_result(fn(*args, **kwargs))
        except Exception as error:  # noqa: BLE001 - the future raises it
            future.set_exception(error)
        return future


def spread(
    subject: Subject, seeds: Iterable[int], executor: Executor, workers: int, take: Callable[[Result], None]
) -> None:
    """Run all seeds and give each result to `take`, in the order in which results arrive.

    `workers`: how many the executor may have. If an exception ends this early, jobs that have not begun are cancelled.
    Raises the executor's exception when it fails.
    """
    rest = iter(seeds)
    most = 1 if isinstance(executor, Inline) else AHEAD * workers
    pending: set[Future[list[Result]]] = set()
    try:
        while True:
            while len(pending) < most and (batch := list(islice(rest, BATCH))):
                pending.add(executor.submit(run_seeds, subject, batch))
            if not pending:
                return
            done, pending = wait(pending, return_when=FIRST_COMPLETED)
            for future in done:
                for result in future.result():
                    take(result)
    finally:
        for future in pending:
            future.cancel()


class _Processes(ProcessPoolExecutor):
    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        if kind is not None and not issubclass(kind, Exception):  # Ctrl-C ends running jobs, too
            for child in active_children():
                child.kill()
        elif kind is not None:
            self.shutdown(cancel_futures=True)
        super().__exit__(kind, error, trace)


def processes(count: int) -> ProcessPoolExecutor:
    """That many processes, which leave Ctrl-C to this one and end with it, even if it is killed."""
    return _Processes(count, initializer=_serve)


def _serve() -> None:
    signal.signal(signal.SIGINT, signal.SIG_IGN)
    gc.freeze()  # the collector need not scan the modules, nor a run so often while it grows
    gc.set_threshold(10_000, 5, 2)
    owner = parent_process()
    assert owner is not None, "this is no worker"
    if not system.die_with_parent() or os.getppid() != owner.pid:
        # The start method `forkserver` makes workers that are children of another process, which they keep alive.
        Thread(target=_end_with, args=(owner.sentinel,), daemon=True).start()


def _end_with(sentinel: int) -> None:
    """End this process when the one behind the sentinel has ended."""
    connection.wait([sentinel])
    os._exit(1)


def run_tasks(jobs: int, tasks: Mapping[str, tuple[Any, ...]], on_progress: Callable[[int], None]) -> dict[str, Any]:
    """Run tasks in `jobs` processes, and return the results of those that end before Ctrl-C.

    A task is a function and its arguments. Calls `on_progress` with the number of finished tasks.
    """
    results: dict[str, Any] = {}
    with processes(jobs) as executor:
        futures = {executor.submit(*task): name for name, task in tasks.items()}
        try:
            for future in as_completed(futures):
                results[futures[future]] = future.result()
                on_progress(len(results))
        except KeyboardInterrupt:
            executor.shutdown(wait=False, cancel_futures=True)
    return results
