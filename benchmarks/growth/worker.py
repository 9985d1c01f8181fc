"""Repeat one workload's operation, and append each measurement to a file as a line of JSON.

The arguments are the workload as MODULE:FUNCTION, its size, and the file. The process stops itself once it's ready for
the first operation, and `measurement.py` then decides when it runs.
"""

import gc
import json
import os
import signal
import sys
import time
from contextlib import closing
from pathlib import Path
from pkgutil import resolve_name
from typing import Final

import psutil

from benchmarks.growth.workload import Operation, Workload
from benchmarks.processes import memory_mb, reset_peak_memory

WARM_UP_SIZE: Final = 2


def main() -> None:
    name, size, results = sys.argv[1:]
    workload: Workload = resolve_name(name)
    # The first operation imports modules and fills caches. That fixed cost would hide growth.
    with closing(workload(WARM_UP_SIZE)) as operations:
        next(operations)()
    gc.collect()
    reset_peak_memory(os.getpid())
    initial_mb, _ = memory_mb(os.getpid())
    with Path(results).open("a", buffering=1) as file:
        for number, operation in enumerate(workload(int(size))):
            if number == 0:
                signal.raise_signal(signal.SIGSTOP)
            cpu_s = cpu_time_s(operation)
            _, peak_mb = memory_mb(os.getpid())
            file.write(json.dumps({"cpu_s": cpu_s, "memory_mb": peak_mb - initial_mb}) + "\n")


def cpu_time_s(operation: Operation) -> float:
    """Run an operation, and return its CPU time in this process and its children, which replay a user's commands."""
    children_before_s = _children_cpu_s()
    started = time.process_time()
    operation()
    own_s = time.process_time() - started
    return own_s + _children_cpu_s() - children_before_s


def _children_cpu_s() -> float:
    exited = os.times()
    running = [child.cpu_times() for child in psutil.Process().children(recursive=True)]
    return exited.children_user + exited.children_system + sum(times.user + times.system for times in running)
