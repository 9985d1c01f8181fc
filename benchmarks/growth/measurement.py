"""Measure a workload at two sizes, each in its own process.

The processes alternate in short time slices until both have been measured for long enough. That way, background load on
the machine slows both equally, even if one operation takes ten times as long as the other.
"""

import json
import os
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from math import inf
from pathlib import Path
from statistics import mean
from typing import Final

from benchmarks.growth.cases import Case
from benchmarks.growth.workload import Workload
from benchmarks.systems import ROOT, BenchmarkError

SLICE_S: Final = 0.05
TIMEOUT_S: Final = 1800.0

# Every checkout has both packages. The worker needs the other checkout's raftsim, but this one's workloads.
_START_WORKER: Final = f"""
import sys, raftsim
sys.path.insert(0, {str(ROOT.absolute())!r})
from benchmarks.growth.worker import main
main()
"""


@dataclass(frozen=True, slots=True)
class Cost:
    """An operation's mean CPU time, and how far its setup and first cycle raised the process's peak memory."""

    cpu_s: float
    memory_mb: float


def measure(checkout: Path, case: Case, seconds: float, max_cycle_s: float = inf) -> list[Cost]:
    """Return the cost at each size, from operations that add up to at least `seconds`.

    A cycle of operations is cut short once it has taken `max_cycle_s`. Raises BenchmarkError.
    """

    def has_enough(worker: _Worker) -> bool:
        runs = worker.runs()
        measured_s = sum(run.cpu_s for run in runs)
        return measured_s >= seconds and (len(runs) >= case.cycle or measured_s >= max_cycle_s)

    deadline = time.monotonic() + TIMEOUT_S
    with ExitStack() as stack:
        workers = [stack.enter_context(_started(checkout, case.workload, size)) for size in case.sizes]
        for worker in workers:
            worker.wait_until_stopped()
        while not all(map(has_enough, workers)):
            if time.monotonic() > deadline:
                raise BenchmarkError(f"{case.name} didn't finish within {TIMEOUT_S:.0f} s in {checkout}")
            for worker in workers:
                worker.run_slice()
        return [worker.cost(case.cycle) for worker in workers]


@dataclass(frozen=True, slots=True)
class _Worker:
    description: str
    process: subprocess.Popen[bytes]
    results: Path
    log: Path

    def run_slice(self) -> None:
        os.kill(self.process.pid, signal.SIGCONT)
        time.sleep(SLICE_S)
        os.kill(self.process.pid, signal.SIGSTOP)
        self.wait_until_stopped()

    def wait_until_stopped(self) -> None:
        if os.waitid(os.P_PID, self.process.pid, os.WSTOPPED | os.WEXITED | os.WNOWAIT).si_code != os.CLD_STOPPED:
            raise BenchmarkError(f"{self.description} failed:\n{self.log.read_text()[-2000:].rstrip()}")

    def cost(self, cycle: int) -> Cost:
        runs = self.runs()
        if len(runs) > cycle:
            del runs[len(runs) - len(runs) % cycle :]
        return Cost(mean(run.cpu_s for run in runs), runs[:cycle][-1].memory_mb)

    def runs(self) -> list[Cost]:
        *complete_lines, _ = self.results.read_text().split("\n")
        return [Cost(**json.loads(line)) for line in complete_lines]


@contextmanager
def _started(checkout: Path, workload: Workload, size: int) -> Iterator[_Worker]:
    with tempfile.TemporaryDirectory(prefix="raftsim-benchmark-") as directory:
        results, log = Path(directory, "results.jsonl"), Path(directory, "worker.log")
        name = f"{workload.__module__}:{workload.__name__}"
        # The state directory has no compiled build, so every checkout runs as pure Python.
        variables = {"PYTHONPATH": str(checkout), "RAFTSIM_HOME": directory, "TMPDIR": directory}
        variables["PYTHONOPTIMIZE"] = ""  # The workloads' assertions must run, and some of them send the requests.
        with log.open("wb") as output:
            process = subprocess.Popen(
                [sys.executable, "-c", _START_WORKER, name, str(size), results],
                cwd=directory,
                env=os.environ | variables,
                stdin=subprocess.DEVNULL,
                stdout=output,
                stderr=output,
            )
        try:
            yield _Worker(f"{workload.__name__}({size}) in {checkout}", process, results, log)
        finally:
            process.kill()
            process.wait()
