"""Repeat one workload's operation, and append each measurement to a file as a line of JSON.

The arguments are the workload as MODULE:FUNCTION, its size, and the file. The process stops itself once it's ready for
the first operation, and `measurement.py` then decides when it runs.
"""

from __future__ import annotations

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

from benchmarks.growth.workload import Workload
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
            started = time.process_time()
            operation()
            cpu_s = time.process_time() - started
            _, peak_mb = memory_mb(os.getpid())
            file.write(json.dumps({"cpu_s": cpu_s, "memory_mb": peak_mb - initial_mb}) + "\n")
