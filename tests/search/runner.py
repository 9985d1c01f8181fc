"""Share a time budget between searches, and run their seeds in a pool of processes."""

import faulthandler
import sys
import time
from collections.abc import Callable, Collection, Iterable
from concurrent.futures import FIRST_COMPLETED, wait
from dataclasses import dataclass

from raftsim.base.worker_pool import processes

MAX_FAILURES = 10  # After this many, a search leaves its share to the others.
SEED_TIMEOUT_S = 600


@dataclass(frozen=True)
class Search:
    """`check` may return the names of the situations that a seed reached. `share` is a relative amount of time."""

    check: Callable[[int], Iterable[str] | None]
    share: int = 1
    must_reach: Collection[str] = ()


def run(searches, state, budget_s, jobs, on_progress, clock=time.monotonic):
    """Add results to `state` until no time is left. Raises BrokenExecutor if a seed hangs or kills its worker."""
    started = clock() - state.elapsed_s
    retries = [(name, seed) for name, record in state.records.items() for seed in record.unfinished]
    running = {}

    def next_job():
        if retries:
            return retries.pop()
        return _take_seed(searches, state.records, state.with_time_left(searches, budget_s))

    with processes(jobs) as pool:
        while True:
            while len(running) < jobs and (job := next_job()):
                name, seed = job
                running[pool.submit(_check, searches[name].check, seed)] = job
            on_progress()
            if not running:
                return
            for future in wait(running, return_when=FIRST_COMPLETED).done:
                name, seed = running.pop(future)
                _record(state.records[name], seed, *future.result())
            state.elapsed_s = clock() - started


def _take_seed(searches, records, names):
    """Start the next seed of the search that has used the least of its share."""
    names = [name for name in names if len(records[name].failures) < MAX_FAILURES]
    if not names:
        return None
    name = min(names, key=lambda name: (records[name].work_s / searches[name].share, len(records[name].unfinished)))
    record = records[name]
    seed = record.next_seed
    record.unfinished.append(seed)
    record.next_seed += 1
    return name, seed


def _check(check, seed):
    started = time.monotonic()
    faulthandler.dump_traceback_later(SEED_TIMEOUT_S, exit=True, file=sys.__stderr__)
    try:
        reached, failure = set(check(seed) or ()), None
    except BaseException as error:  # noqa: BLE001 - pytest.fail and cancellation also fail a seed
        reached, failure = set(), f"{type(error).__name__}: {error}"
    faulthandler.cancel_dump_traceback_later()
    return reached, failure, time.monotonic() - started


def _record(record, seed, reached, failure, work_s):
    if failure is None:
        record.passed += 1
    else:
        record.failures.append((seed, failure))
    record.reached.update(reached)
    record.work_s += work_s
    record.unfinished.remove(seed)
