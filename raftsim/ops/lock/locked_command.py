"""Run a command while holding the lock on a variable.

This process talks to the servers, and tells the supervisor about each renewal. It releases the lock only when it knows
that the whole job has exited. Otherwise, it lets the lock expire.
"""

import os
import signal
import subprocess
import threading
from collections import deque
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, suppress
from multiprocessing.connection import Connection

from raftsim.api_client.client import ApiError
from raftsim.api_client.variable_lock import Lock
from raftsim.base import system
from raftsim.base.child_interpreter import python_command
from raftsim.base.errors import Failure
from raftsim.base.job import POLL_S, Job, forwarded_signals
from raftsim.http.go_values import quote
from raftsim.ops.lock import messages


def run_locked(
    lock: Lock,
    command: Sequence[str],
    retries: int,
    say: Callable[[str], None],
    warn: Callable[[str], None],
    *,
    waits: bool = True,
) -> int:
    """Acquire the lock, run the command until all of its processes have exited, and release the lock.

    Returns the command's exit code. If a signal killed the command, returns 128 plus the signal number, as shells do.
    Raises ApiError and Failure.
    """
    if system.IS_WINDOWS:  # there would be no way to stop the command if the lock were lost
        raise Failure(system.NEEDS_UNIX)
    try:
        if not lock.acquire(retries, say, waits=waits):
            return 0
    except KeyboardInterrupt:
        _release(lock, warn=lambda _: None)  # the last attempt may have succeeded
        raise
    say("Lock acquired, running the command.")
    threading.Thread(target=lock.keep, daemon=True).start()
    try:
        result = _run(lock, command, warn)
    finally:
        lock.ended.set()
    if not lock.lost:
        _release(lock, warn)
    if isinstance(result, Failure):
        raise result
    return 128 - result if result < 0 else result


def _run(lock: Lock, command: Sequence[str], warn: Callable[[str], None]) -> int | Failure:
    """Run the job, and return its exit code or its failure. Raises an exception if the job may still be running."""
    environment = {**os.environ, "RAFTSIM_LOCK_ID": lock.id, "RAFTSIM_LOCK_INDEX": str(lock.index)}
    start = messages.Start(
        [os.fsencode(argument) for argument in command],
        {os.fsencode(name): os.fsencode(value) for name, value in environment.items()},
        lock.until,
    )
    pid = None
    with _caught_signals() as signals, _supervisor() as (orders, reports):
        for report in _exchange(orders, reports, start, lock, signals):
            match report:
                case messages.Started():
                    pid = report.pid
                case messages.NotStarted(reason):
                    return Failure(f"Error running {quote(command[0])}: {reason}")
                case messages.Stopping(reason):
                    lock.lost = reason
                    warn(f"Lock lost, stopping the command: {reason}")
                case messages.Ended(code):
                    return code
                case messages.StillRunning():
                    raise _still_running(report.pid)
        if pid is None:
            raise Failure("The supervisor process exited while it was starting the command, which may be running.")
        if not Job(pid).stop(lock.until):
            raise _still_running(pid)
        return Failure("Stopped the command because its supervisor process exited unexpectedly.")


@contextmanager
def _caught_signals() -> Iterator[deque[int]]:
    """Queue the signals that are meant for the job."""
    signals: deque[int] = deque()
    old_handlers = {
        number: signal.signal(number, lambda caught, _: signals.append(caught)) for number in forwarded_signals()
    }
    try:
        yield signals
    finally:
        for number, handler in old_handlers.items():
            signal.signal(number, handler)


@contextmanager
def _supervisor() -> Iterator[tuple[Connection, Connection]]:
    """Start the supervisor, and yield the pipes to and from it. Closing them makes it stop the job and exit."""
    orders_reader, orders_writer = os.pipe()
    reports_reader, reports_writer = os.pipe()
    its_ends = (orders_reader, reports_writer)
    with Connection(orders_writer, readable=False) as orders, Connection(reports_reader, writable=False) as reports:
        try:
            process = subprocess.Popen(
                # The job's command isn't an argument, so that killing the job by name doesn't also kill the supervisor.
                python_command("raftsim.ops.lock.supervisor:main", *its_ends),
                pass_fds=its_ends,
                start_new_session=True,
            )
        finally:
            for fd in its_ends:
                os.close(fd)
        try:
            yield orders, reports
        finally:
            orders.close()
            process.wait()


def _exchange(
    orders: Connection, reports: Connection, start: messages.Start, lock: Lock, signals: deque[int]
) -> Iterator[object]:
    """Keep the supervisor informed about the lease and about signals, and yield its reports until it exits."""

    def send(order: object) -> None:
        with suppress(BrokenPipeError):  # Its last reports may still be unread.
            orders.send(order)

    send(start)
    deadline = start.deadline
    is_lost = False
    while True:
        if lock.until != deadline:
            deadline = lock.until
            send(messages.Renewed(deadline))
        if lock.lost and not is_lost:
            is_lost = True
            send(messages.Stop(lock.lost))
        while signals:
            send(messages.Forward(signals.popleft()))
        if reports.poll(POLL_S):
            try:
                yield reports.recv()
            except EOFError:
                return


def _still_running(pid: int) -> Failure:
    return Failure(f"Can't stop the command: process {pid} or one of its children is still running without the lock.")


def _release(lock: Lock, warn: Callable[[str], None]) -> None:
    try:
        lock.release()
    except (ApiError, Failure) as error:
        warn(f"Can't release the lock, so it will be held until it expires: {error}")
