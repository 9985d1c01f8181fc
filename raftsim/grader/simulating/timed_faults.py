"""Keep faults in effect for a given number of election timeouts, or until the fault phase ends."""

from collections.abc import Callable
from functools import partial
from typing import Final, NamedTuple

from raftsim.faults.fault import Fault
from raftsim.faults.kinds.clocks import SkewClock
from raftsim.faults.kinds.links import Cut, LinkFault
from raftsim.faults.kinds.processes import Crash, Outage, Pause
from raftsim.faults.table import ActiveFault, FaultTable
from raftsim.grader.simulating.cluster import UserCluster
from raftsim.grader.simulating.host import UserHost
from raftsim.grader.simulating.host_faults import CrashInCall, UserWorld
from raftsim.trace import events
from raftsim.trace.events import Event

# The following durations are in election timeouts.
LONGEST_TIMER: Final = 2.0
HURRY_STEP: Final = 0.001  # how often to check whether a server with a hurried clock has timed out

HURRIED_RATE: Final = 100.0
RESTARTS_IN_A_ROW: Final = 4  # the message that matters may come after a heartbeat or a few pre-votes
MAX_HURRIED_CALLS: Final = 500  # so that a server that polls its clock very often doesn't look like a livelock


class _Restarts(NamedTuple):
    """A server restarts each time it sends a message, `left` more times or until the time `until` (in seconds)."""

    left: int
    until: float


class TimedFaults:
    def __init__(self, world: UserWorld, cluster: UserCluster) -> None:
        self.world = world
        self.cluster = cluster
        self.table = FaultTable(world)
        self._restarts: dict[str, _Restarts] = {}  # keyed by server
        self._ended = False
        world.listeners[events.SEND].append(self._on_send)

    def inject(self, fault: Fault[UserWorld], length: float) -> None:
        """Inject a fault if its precondition holds, and clear it after `length`."""
        if (row := self.table.try_inject(fault)) is not None:
            self.later(length, partial(self._clear, row))

    def end(self) -> None:
        """Clear all faults and restart any crashed servers."""
        self._ended = True
        table = self.table
        table.repair(Cut)
        # Repair a server before it resumes or restarts.
        table.clear([row for row in table.rows if not isinstance(row.fault, Pause | Outage | CrashInCall)])
        for name in self.world.names:
            table.repair(Pause, name)
            table.repair(CrashInCall, name)
            table.repair(Outage, name)

    def expire_timer(self, server: str) -> None:
        """Make a server start an election, unless it's the leader."""
        host = self.world.hosts[server]
        if host.leader_term is None:
            self.jump_clock(server, LONGEST_TIMER)
            self.later(HURRY_STEP, partial(self._hurry_clock, host, host.messages_sent))

    def jump_clock(self, server: str, timeouts: float) -> None:
        self.table.inject_untracked(SkewClock(server, rate=1.0, jump_s=self.seconds(timeouts)))

    def restart_after_sends(self, server: str, length: float) -> None:
        """Kill and restart a server after each of the next few messages that it sends within `length`."""
        self._restarts[server] = _Restarts(RESTARTS_IN_A_ROW, until=self.world.now + self.seconds(length))

    def later(self, delay: float, action: Callable[[], None]) -> None:
        """Run `action` after `delay` election timeouts, unless the fault phase has ended by then."""
        self.world.after(delay * self.cluster.timeout_s, lambda: None if self._ended else action())

    def seconds(self, timeouts: float) -> float:
        return float(f"{timeouts * self.cluster.timeout_s:.3g}")

    def _clear(self, row: ActiveFault) -> None:
        """Clear a fault. Only cuts outlast each other, so other faults that overlap with it also end."""
        fault = row.fault
        if isinstance(fault, Cut):
            self.table.clear([row])
        elif isinstance(fault, LinkFault):
            self.table.clear([other for other in self.table.rows if other.fault == fault])
        elif self.table.needs_repair(fault.family, fault.location):
            self.table.repair(fault.family, fault.location)

    def _on_send(self, event: Event) -> None:
        restarts = self._restarts.pop(event.node, None)
        if restarts is not None and event.time < restarts.until:
            self.later(0.0, partial(self._crash_and_restart, event.node, restarts))

    def _hurry_clock(self, host: UserHost, messages_sent: int) -> None:
        """Speed up a clock until its server sends a message. A server that counts ticks sees a jump as only one."""
        if host.messages_sent != messages_sent or host.node is None or host.paused:
            return
        last_call = self.cluster.calls + MAX_HURRIED_CALLS
        end = self.world.now + self.seconds(LONGEST_TIMER / HURRIED_RATE)
        row = self.table.inject(SkewClock(host.name, HURRIED_RATE))

        def check() -> None:
            if host.messages_sent == messages_sent and self.cluster.calls < last_call and self.world.now < end:
                self.later(HURRY_STEP, check)
            else:
                self._clear(row)

        check()

    def _crash_and_restart(self, server: str, restarts: _Restarts) -> None:
        if self.table.try_inject(Crash(server)) is not None:
            self.table.repair(Outage, server)
        if restarts.left > 1:
            self._restarts[server] = restarts._replace(left=restarts.left - 1)
