"""The process that runs a locked job, and stops it when the lease runs out or `var lock` exits.

The supervisor has its own session and never uses the network or the terminal. So it keeps the deadline even if
`var lock` is killed, paused, or blocked.
"""

import os
import signal
import subprocess
import time
from contextlib import suppress
from multiprocessing.connection import Connection
from typing import Final

from raftsim.base.job import POLL_S, Job, forwarded_signals
from raftsim.ops.lock import messages

NOT_RENEWED: Final = "the lock wasn't renewed in time"


def main(orders_fd: int, reports_fd: int) -> None:
    """Supervise one job. The arguments are the pipes from and to `var lock`."""
    for number in forwarded_signals():
        # A service manager may signal every process at once. The job would inherit SIG_IGN, but not a handler.
        signal.signal(number, lambda *_: None)
    for fd in (orders_fd, reports_fd):  # If a standard stream was closed, a pipe may have its descriptor.
        os.set_inheritable(fd, False)  # noqa: FBT003 - positional only
    with Connection(orders_fd, writable=False) as orders, Connection(reports_fd, readable=False) as reports:
        try:
            start = orders.recv()
        except EOFError, OSError:  # `var lock` has already exited.
            return
        Supervisor(orders, reports, start).run()


class Supervisor:
    def __init__(self, orders: Connection, reports: Connection, start: messages.Start) -> None:
        self._orders = orders
        self._reports = reports
        self._start = start
        self._deadline = start.deadline

    def run(self) -> None:
        """Run the job until all of its processes have exited, and report how it ended."""
        if time.monotonic() >= self._deadline:
            self._report(messages.NotStarted(NOT_RENEWED))
            return
        environment = {os.fsdecode(name): os.fsdecode(value) for name, value in self._start.environment.items()}
        try:
            child = subprocess.Popen(self._start.command, env=environment, start_new_session=True)
        except OSError as error:
            self._report(messages.NotStarted(error.strerror or str(error)))
            return
        self._report(messages.Started(child.pid))
        job = Job(child.pid, child.poll)
        while child.poll() is None or job.is_running():
            if reason := self._handle_requests(job):
                self._report(messages.Stopping(reason))
                has_ended = job.stop(self._deadline)
                self._report(messages.Ended(child.wait() or 1) if has_ended else messages.StillRunning(child.pid))
                return
        self._report(messages.Ended(child.wait()))

    def _handle_requests(self, job: Job) -> str:
        """Wait briefly for requests and handle them. Return the reason to stop the job, or "" if it may continue."""
        timeout_s = POLL_S
        while self._orders.poll(timeout_s):
            timeout_s = 0
            try:
                order = self._orders.recv()
            except EOFError, OSError:
                return "raftsim exited"
            match order:
                case messages.Renewed(deadline):
                    self._deadline = deadline
                case messages.Forward(number):
                    job.send_signal(number)
                case messages.Stop(reason):
                    return reason
        return NOT_RENEWED if time.monotonic() >= self._deadline else ""

    def _report(self, message: object) -> None:
        with suppress(BrokenPipeError):
            self._reports.send(message)
