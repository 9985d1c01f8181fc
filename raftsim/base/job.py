"""Find, signal, and stop the processes of a job."""

import signal
import time
from collections.abc import Callable
from typing import Final

from raftsim.base import system

GRACE_S: Final = 5.0  # the delay between SIGTERM and SIGKILL, which must be less than the minimum TTL
POLL_S: Final = 0.05


class Job:
    """The processes in the session that `leader` started, whether or not the leader is still running.

    The session includes the process groups that programs such as `timeout` create. The leader's parent passes a `reap`
    function that collects the leader's exit code without blocking.
    """

    def __init__(self, leader: int, reap: Callable[[], object] = lambda: None) -> None:
        self._leader = leader
        self._reap = reap

    def is_running(self) -> bool:
        """Return whether any process is still running or paused.

        Zombies don't count, because nothing reaps them in a container without an init process.
        """
        self._reap()
        members = system.session_members(self._leader)
        if not all(map(_has_ended, members)):
            return True
        if system.session_members(self._leader) != members:  # A process may have forked and exited during the scan.
            return True
        return not members and system.group_exists(self._leader)  # The system may hide other users' processes.

    def send_signal(self, number: int) -> None:
        """Signal every process, and resume the paused ones so that they can handle the signal."""
        for group in {self._leader, *system.session_members(self._leader).values()}:
            system.signal_group(group, number)
            system.signal_group(group, system.SIGCONT)

    def stop(self, deadline: float) -> bool:
        """Send SIGTERM, then SIGKILL after the grace period, and return whether every process has exited.

        The grace period starts no later than `deadline`, such as a lease's end, so
        a late call can't extend the job's life.
        """
        kill_at = min(time.monotonic(), deadline) + GRACE_S
        if time.monotonic() < kill_at:
            self.send_signal(signal.SIGTERM)
        give_up_at = max(time.monotonic(), kill_at) + GRACE_S
        while self.is_running():
            now = time.monotonic()
            if now >= kill_at:
                self.send_signal(system.SIGKILL)
            if now >= give_up_at:
                return False
            time.sleep(POLL_S)
        return True


def _has_ended(pid: int) -> bool:
    info = system.process_info(pid)
    return info is None or info.has_ended


def forwarded_signals() -> list[int]:
    """Return the signals that `var lock` passes on to its job. A shell's background jobs keep ignoring SIGQUIT."""
    ignores_quit = signal.getsignal(system.SIGQUIT) == signal.SIG_IGN
    return [*system.TERMINATION_SIGNALS, *([] if ignores_quit else [system.SIGQUIT])]
