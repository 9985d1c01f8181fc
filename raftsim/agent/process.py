"""Identify a process by its PID and start time, signal it, and wait for it to exit.

The kernel reuses PIDs, so a PID alone could end up referring to a different process. On Linux, the start
time counts from boot and PID files outlive a reboot, so the boot ID is also part of a process's identity.
"""

import re
import signal
import time
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Final

from raftsim.base import system

RUNNING = "running"
PAUSED = "paused"
DEAD = "dead"
_POLL_S: Final = 0.005
_TEXT: Final = re.compile(r"([0-9]+)\s+([0-9]+)(?:\s+([0-9a-f-]{36}))?")


@dataclass(frozen=True, slots=True)
class ProcessId:
    pid: int
    started: int  # see `system.ProcessInfo`
    boot: str = field(default="", compare=False)  # "" if unknown, as in the PID files of earlier releases

    @classmethod
    def of(cls, pid: int) -> ProcessId | None:
        """Return the process that currently has this PID, or None."""
        info = system.process_info(pid)
        return cls(pid, info.started, system.boot_id()) if info else None

    @classmethod
    def parse(cls, text: str) -> ProcessId | None:
        """Parse the output of `str(process)`. Return None if it's malformed."""
        match = _TEXT.fullmatch(text.strip())
        return None if match is None else cls(int(match[1]), int(match[2]), match[3] or "")

    def __str__(self) -> str:
        return f"{self.pid} {self.started} {self.boot}".rstrip()

    def state(self) -> str:
        """Return RUNNING, PAUSED (by SIGSTOP), or DEAD.

        DEAD means that the last thread has exited, so the process's ports and locks have been released.
        """
        info = system.process_info(self.pid)
        if info is None or info.started != self.started or info.has_ended:
            return DEAD
        if self.boot and system.boot_id() not in (self.boot, ""):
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


def poll_until(condition: Callable[[], bool], timeout_s: float, every_s: float, *, first_s: float = 0.0) -> bool:
    """Wait until `condition` is true. Return False if it's still false after `timeout_s`.

    If `first_s` is set, the pauses start with that length, and double until they reach `every_s`.
    """
    deadline = time.monotonic() + timeout_s
    pause_s = first_s or every_s
    while not condition():
        if (remaining_s := deadline - time.monotonic()) <= 0:
            return False
        time.sleep(min(pause_s, remaining_s))
        pause_s = min(2 * pause_s, every_s)
    return True
