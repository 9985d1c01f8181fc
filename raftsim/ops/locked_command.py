"""`raftsim var lock`: run a command while holding the lock on a variable.

If the lock is lost, the command is stopped, with SIGKILL if necessary, before the servers grant the lock to another
client.
"""

from __future__ import annotations

import os
import signal
import subprocess
import threading
import time
from collections.abc import Callable, Sequence
from contextlib import suppress
from typing import Final

from raftsim.api_client.client import ApiError
from raftsim.api_client.variable_lock import Lock
from raftsim.base import system
from raftsim.base.errors import Failure
from raftsim.http.go_values import quote

GRACE_S: Final = 5.0  # the delay between SIGTERM and SIGKILL, which must be less than the minimum TTL


def run_locked(
    lock: Lock,
    command: Sequence[str],
    retries: int,
    say: Callable[[str], None],
    warn: Callable[[str], None],
    *,
    waits: bool = True,
) -> int:
    """Acquire the lock, run the command, and release the lock.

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
    renewer = threading.Thread(target=lock.keep, daemon=True)
    renewer.start()
    try:
        code = _run(lock, command, warn)
    finally:
        lock.ended.set()
        if not lock.lost:
            _release(lock, warn)
    return 128 - code if code < 0 else code


def _run(lock: Lock, command: Sequence[str], warn: Callable[[str], None]) -> int:
    child: subprocess.Popen[bytes] | None = None
    pending_signals: list[int] = []

    def forward(number: int, _: object) -> None:
        if child is None:
            pending_signals.append(number)
        else:
            system.signal_group(child.pid, number)

    # Install the handlers before starting the command. Otherwise, a signal could kill this process and leave the
    # command running.
    old_handlers = {number: signal.signal(number, forward) for number in system.TERMINATION_SIGNALS}
    try:
        child = _start(lock, command)
        for number in pending_signals:
            system.signal_group(child.pid, number)
        while not lock.lost and time.monotonic() < lock.until:
            try:
                return child.wait(0.2)
            except subprocess.TimeoutExpired:
                continue
        lock.lost = lock.lost or "the lock wasn't renewed in time"
        warn(f"Lock lost, stopping the command: {lock.lost}")
        return _terminate(child) or 1
    finally:
        for number, handler in old_handlers.items():
            signal.signal(number, handler)


def _start(lock: Lock, command: Sequence[str]) -> subprocess.Popen[bytes]:
    environment = {**os.environ, "RAFTSIM_LOCK_ID": lock.id, "RAFTSIM_LOCK_INDEX": str(lock.index)}
    try:
        # Run the command in a new session, so that signals also reach its children.
        return subprocess.Popen(command, env=environment, start_new_session=True)
    except OSError as error:
        raise Failure(f"Error running {quote(command[0])}: {error.strerror}") from error


def _terminate(child: subprocess.Popen[bytes]) -> int:
    for number in (signal.SIGTERM, system.SIGKILL):  # SIGKILL also kills any children that are still running
        system.signal_group(child.pid, number)
        with suppress(subprocess.TimeoutExpired):
            child.wait(GRACE_S)
    if child.returncode is None:  # for example, if the command runs as another user
        raise Failure(f"Can't stop the command: process {child.pid} is still running without the lock.")
    return child.returncode


def _release(lock: Lock, warn: Callable[[str], None]) -> None:
    try:
        lock.release()
    except (ApiError, Failure) as error:
        warn(f"Can't release the lock, so it will be held until it expires: {error}")
