"""Runs seeds on a `concurrent.futures` executor: a process pool, a compute cluster, or the current process."""

from collections.abc import Callable, Iterable, Iterator, Mapping
from concurrent.futures import (
    FIRST_COMPLETED,
    BrokenExecutor,
    Executor,
    Future,
    as_completed,
    wait,
)
from contextlib import contextmanager
from itertools import islice
from typing import Any, Final

from raftsim.base.worker_pool import processes
from raftsim.bughunt.sweep.seed_result import Result
from raftsim.bughunt.sweep.subjects import Runnable, run_seeds

BATCH: Final = 4  # seeds per job
AHEAD: Final = 4  # batches queued per worker: enough to keep it busy, but few enough to stop quickly


class Inline(Executor):
    """Runs each job in the process that submits it."""

    def submit(self, fn: Callable[..., Any], /, *args: Any, **kwargs: Any) -> Future[Any]:
        future: Future[Any] = Future()
        try:
            future.set_result(fn(*args, **kwargs))
        except Exception as error:  # noqa: BLE001 - the future raises it
            future.set_exception(error)
        return future


def distribute_seeds(
    subject: Runnable,
    seeds: Iterable[int],
    executor: Executor,
    workers: int,
    on_result: Callable[[Result], None],
    batch_size: int = BATCH,
) -> None:
    """Run all seeds, and call `on_result` with each result as it arrives.

    `workers` is the executor's maximum number of workers. If an exception ends the loop early, jobs that haven't
    started are canceled. Raises BrokenExecutor if the executor fails, after reporting the results that have arrived.
    """
    remaining = iter(seeds)
    max_pending = 1 if isinstance(executor, Inline) else AHEAD * workers
    pending: set[Future[list[Result]]] = set()
    try:
        while True:
            while len(pending) < max_pending and (batch := list(islice(remaining, batch_size))):
                with _as_broken_executor():
                    pending.add(executor.submit(run_seeds, subject, batch))
            if not pending:
                return
            for future in wait(pending, return_when=FIRST_COMPLETED).done:
                pending.remove(future)
                with _as_broken_executor():
                    results = future.result()
                for result in results:
                    on_result(result)
    except BrokenExecutor:
        for future in pending:
            if future.done() and not future.cancelled() and future.exception() is None:
                for result in future.result():
                    on_result(result)
        raise
    finally:
        for future in pending:
            future.cancel()


@contextmanager
def _as_broken_executor() -> Iterator[None]:
    """Treat any exception as the executor's failure, since `run_seeds` turns a run's exceptions into results."""
    try:
        yield
    except BrokenExecutor:
        raise
    except Exception as error:
        raise BrokenExecutor(" ".join(f"{type(error).__name__}: {error}".split()).removesuffix(":")) from error


def run_tasks(jobs: int, tasks: Mapping[str, tuple[Any, ...]], on_progress: Callable[[int], None]) -> dict[str, Any]:
    """Run tasks in `jobs` processes, and return the results of those that finish before any Ctrl-C.

    Each task is a function followed by its arguments. Calls `on_progress` with the number of finished tasks.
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
