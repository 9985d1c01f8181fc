"""Identify a process by its PID and start time, signal it, and wait for it to exit.

The kernel reuses PIDs, so a PID alone could end up referring to a different process.
"""

from __future__ import annotations

import signal
import time
from collections.abc import Callable
from dataclasses import dataclass
from typing import Final

from raftsim.base import system

RUNNING = "running"
PAUSED = "paused"
DEAD = "dead"
_POLL_S: Final = 0.005


@dataclass(frozen=True, slots=True)
class ProcessId:
    pid: int
    started: int  # see `system.ProcessInfo`

    @classmethod
    def of(cls, pid: int) -> ProcessId | None:
        """Return the process that currently has this PID, or None."""
        info = system.process_info(pid)
        return cls(pid, info.started) if info else None

    @classmethod
    def parse(cls, text: str) -> ProcessId | None:
        """Parse the output of `str(process)`. Return None if it's malformed."""
        parts = text.split()
        if len(parts) != 2 or not all(part.isascii() and part.isdigit() for part in parts):
            return None
        return cls(int(parts[0]), int(parts[1]))

    def __str__(self) -> str:
        return f"{self.pid} {self.started}"

    def state(self) -> str:
        """Return RUNNING, PAUSED (by SIGSTOP), or DEAD.

        DEAD means that the last thread has exited, so the process's ports and locks have been released.
        """
        info = system.process_info(self.pid)
        if info is None or info.started != self.started or info.has_ended:
            return DEAD
        return PAUSED if info.is_paused else RUNNING

    def signal(self, number: signal.Signals) -> bool:
        """Send a signal. Return False if the process has already exited."""
        try:
            return system.send_signal(self.pid, number, lambda: self.state() != DEAD)
        except ProcessLookupError:
            return False

    def wait(self, timeout_s: float) -> bool:
        """Wait for the process to exit. Return False if it's still alive after `timeout_s`."""
        return poll_until(lambda: self.state() == DEAD, timeout_s, _POLL_S)


def poll_until(condition: Callable[[], bool], timeout_s: float, every_s: float) -> bool:
    """Wait until `condition` is true. Return False if it's still false after `timeout_s`."""
    deadline = time.monotonic() + timeout_s
    while not condition():
        if (remaining_s := deadline - time.monotonic()) <= 0:
            return False
        time.sleep(min(every_s, remaining_s))
    return True
