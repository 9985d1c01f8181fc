"""A sweep on any executor gives the same result as running the seeds sequentially."""

import gc
import os
import signal
import subprocess
import sys
import time
from concurrent.futures import Executor, Future
from concurrent.futures.process import BrokenProcessPool
from pathlib import Path
from tempfile import TemporaryDirectory

import pytest

from raftsim.agent.process import ProcessId
from raftsim.base import worker_pool
from raftsim.base.worker_pool import processes
from raftsim.bughunt.sweep.named_executors import create_executor
from raftsim.bughunt.sweep.process_pool import Inline, distribute_seeds
from raftsim.bughunt.sweep.seed_result import FAILED
from raftsim.bughunt.sweep.subjects import ScenarioSubject, Subject, Swarm
from raftsim.bughunt.sweep.sweep_job import open_executor
from raftsim.bughunt.sweep.tally import Tally
from tests.bughunt.sweep import faulty_executors
from tests.dask_cluster import call_with_dask

SCENARIOS = Path(__file__).parents[3] / "scenarios"
CRASH = ScenarioSubject("leader-crash.yaml", (SCENARIOS / "leader-crash.yaml").read_text())
SHORT = Swarm(4.0)


def tally_of(subject: Subject, seeds: range, executor: Executor, workers: int = 2) -> Tally:
    tally = Tally()
    with executor:
        distribute_seeds(subject, seeds, executor, workers, tally.add)
    tally.work_s = 0.0  # differs between any two runs
    return tally


@pytest.mark.parametrize("subject", [SHORT, CRASH], ids=["swarm", "scenario"])
def test_process_pool_matches_a_single_process(subject: Subject) -> None:
    seeds = range(5, 9)
    alone, together = tally_of(subject, seeds, Inline()), tally_of(subject, seeds, processes(2))
    assert together.done == alone.done == set(seeds)
    assert _plain(together) == _plain(alone)
    assert alone.passed == len(seeds)


def tally_on(executor_name):
    with create_executor(executor_name) as executor:
        return _plain(tally_of(CRASH, range(6), executor))


@pytest.mark.integration
def test_dask_cluster_matches_a_single_process() -> None:
    assert call_with_dask(tally_on) == _plain(tally_of(CRASH, range(6), Inline()))


@pytest.mark.integration
def test_injected_bug_is_reported_once() -> None:
    tally = tally_of(Swarm(10.0), range(12), faulty_executors.hasty())
    assert tally.count(FAILED) > 4
    failed_checks = {group.failed_check for _, group in tally.ordered()}
    assert "durable before send" in {failed_check.replace("-", " ") for failed_check in failed_checks}
    name, group = tally.ordered()[0]
    assert len(group.seeds) > 1
    assert name.startswith(f"{group.failed_check}: ")
    assert not any(char.isdigit() for char in name)


def test_run_that_raises_is_a_finding() -> None:
    tally = tally_of(CRASH, range(5), faulty_executors.clumsy())
    ((name, group),) = tally.ordered()
    assert name == "exception: RuntimeError: run # of # fell over (_raise, line #)"
    assert sorted(group.seeds) == list(range(5))


def test_interruption_cancels_waiting_jobs() -> None:
    tally = Tally()
    with pytest.raises(KeyboardInterrupt):
        distribute_seeds(CRASH, range(1_000_000), faulty_executors.interrupted(), 2, tally.add)
    assert tally.done == set(range(4))


def _plain(tally: Tally) -> object:
    """Return a tally's results in a form that doesn't depend on their order."""
    plain = tally.plain()
    plain["groups"] = {name: [*rest, sorted(seeds)] for name, (*rest, seeds) in sorted(plain["groups"].items())}
    plain["seen"] = dict(sorted((fact, tuple(seen)) for fact, seen in plain["seen"].items()))
    plain["virtual_s"] = round(plain["virtual_s"], 3)
    return plain


@pytest.mark.integration
def test_workers_exit_when_the_sweep_is_killed() -> None:
    code = (
        "import os, time; from raftsim.base.worker_pool import processes\n"
        "with processes(1) as pool:\n    print(pool.submit(os.getpid).result(), flush=True)\n    time.sleep(600)\n"
    )
    with subprocess.Popen([sys.executable, "-c", code], stdout=subprocess.PIPE, text=True) as sweep:
        assert sweep.stdout is not None
        worker = ProcessId.of(int(sweep.stdout.readline()))
        sweep.kill()
    assert worker is None or worker.wait(60)


def test_workers_start_if_the_temporary_directory_has_a_long_path() -> None:
    """With a path of 78 characters, Python wrongly expects that a socket's name still fits."""
    code = "from raftsim.base.worker_pool import processes\nwith processes(1) as pool: print(pool.submit(int).result())"
    with TemporaryDirectory(dir="/tmp") as parent:
        directory = f"{parent}/".ljust(78, "x")
        os.mkdir(directory)
        assert subprocess.check_output([sys.executable, "-c", code], env=os.environ | {"TMPDIR": directory}) == b"0\n"


def test_ctrl_c_kills_running_jobs() -> None:
    """This must work even if the workers inherited a SIGTERM handler."""

    def interrupted() -> None:
        with processes(1) as pool:
            pool.submit(os.getpid).result()  # wait for the worker to start
            jobs.append(pool.submit(time.sleep, 60))
            raise KeyboardInterrupt

    jobs: list[Future[None]] = []
    before = signal.signal(signal.SIGTERM, lambda *_: None)
    try:
        with pytest.raises(KeyboardInterrupt):
            interrupted()
    finally:
        signal.signal(signal.SIGTERM, before)
    assert isinstance(jobs[0].exception(), BrokenProcessPool)


def test_windows_gets_no_more_workers_than_it_supports(monkeypatch: pytest.MonkeyPatch) -> None:
    counts = []
    monkeypatch.setattr("raftsim.base.system.IS_WINDOWS", True)
    monkeypatch.setattr(worker_pool, "WorkerPool", lambda count, **_: counts.append(count))
    processes(128)
    assert counts == [61]


def test_single_worker_leaves_the_callers_collector_alone() -> None:
    before = gc.get_threshold()
    with open_executor("", 1) as executor:
        assert executor.submit(gc.get_threshold).result() == before
