"""A process pool whose workers never outlive the command that started them."""

import gc
import os
import signal
from concurrent.futures import (
    ProcessPoolExecutor,
)
from multiprocessing import active_children, connection, get_context, parent_process
from threading import Thread
from types import TracebackType
from typing import Final

from raftsim.base import system

_WINDOWS_WORKERS: Final = 61  # the most that ProcessPoolExecutor accepts on Windows


class WorkerPool(ProcessPoolExecutor):
    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        if kind is not None and not issubclass(kind, Exception):  # on Ctrl-C, also kill the running jobs
            for child in active_children():
                child.kill()
        elif kind is not None:
            self.shutdown(cancel_futures=True)
        super().__exit__(kind, error, trace)


def processes(count: int) -> ProcessPoolExecutor:
    """Return a pool of `count` workers that ignore Ctrl-C and exit with this process, even if it's killed."""
    workers = min(count, _WINDOWS_WORKERS) if system.IS_WINDOWS else count
    # Python's default, the fork server, needs a socket in TMPDIR, and fails if that makes the socket's path too long.
    return WorkerPool(workers, mp_context=get_context("spawn"), initializer=_init_worker)


def _init_worker() -> None:
    signal.signal(signal.SIGINT, signal.SIG_IGN)
    gc.set_threshold(10_000)  # halves the time that swarm runs spend in the collector, from about 2% to 1%
    owner = parent_process()
    assert owner is not None, "not running in a worker process"
    if not system.die_with_parent() or os.getppid() != owner.pid:
        # The system can't end this process with its parent, or the parent has already exited.
        Thread(target=_exit_with, args=(owner.sentinel,), daemon=True).start()


def _exit_with(sentinel: int) -> None:
    """Exit as soon as the sentinel's process exits."""
    connection.wait([sentinel])
    os._exit(1)
