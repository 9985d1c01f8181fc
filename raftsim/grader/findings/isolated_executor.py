"""Run each job of an external executor, such as Dask's, in a separate process.

Such executors run jobs in the threads of long-lived workers. But a run needs the main thread's signals to interrupt a
call, redirects the process's stdout, and depends on the hash seed. A worker would also keep an old version of the
implementation loaded from one sweep to the next.
"""

import os
import pickle
import subprocess
import sys
from collections.abc import Callable
from concurrent.futures import BrokenExecutor, Executor, Future
from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any, Final

from raftsim.base import system

BATCH: Final = 32  # seeds per job, which is enough to make up for starting a process


class IsolatedExecutor(Executor):
    """Submits jobs to `executor`. They run in this process's working directory, if the worker's machine has it."""

    def __init__(self, executor: Executor) -> None:
        self._executor = executor

    def submit(self, fn: Callable[..., Any], /, *args: Any, **kwargs: Any) -> Future[Any]:
        job = pickle.dumps(partial(fn, *args, **kwargs))
        return self._executor.submit(_run_in_process, job, os.getcwd(), os.environ.get("PYTHONHASHSEED", "0"))


def _run_in_process(job: bytes, directory: str, hash_seed: str) -> Any:
    with TemporaryDirectory(prefix="raftsim-job-") as temporary:
        file = Path(temporary, "job")  # not a pipe, because the implementation can print anything
        file.write_bytes(job)
        process = subprocess.run(
            [*system.RUN_MODULE, __name__, str(file)],
            cwd=directory if os.path.isdir(directory) else None,
            env={**os.environ, "PYTHONHASHSEED": hash_seed},
            stdin=subprocess.DEVNULL,
            stdout=subprocess.DEVNULL,
            stderr=subprocess.PIPE,
            check=False,
        )
        if process.returncode:
            last_line = process.stderr.decode(errors="replace").strip().rpartition("\n")[2]
            raise BrokenExecutor(last_line or f"a job exited with code {process.returncode}")
        return pickle.loads(file.read_bytes())


if __name__ == "__main__":
    job_file = Path(sys.argv[1])
    job_file.write_bytes(pickle.dumps(pickle.loads(job_file.read_bytes())()))
