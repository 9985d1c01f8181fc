"""Start each item in a plan at the right time and on the right server."""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from functools import partial
from typing import Any, Final

from raftsim.grader.loading.client_commands import filler_write
from raftsim.grader.simulating.cluster import UserCluster
from raftsim.grader.simulating.fault_patterns import Aim, delay_inbound, delay_outbound
from raftsim.grader.simulating.faults import PlannedFault, Trigger
from raftsim.grader.simulating.host import UserHost
from raftsim.grader.simulating.liveness import current_leader
from raftsim.grader.simulating.timed_faults import TimedFaults
from raftsim.raft.roles import LEADER
from raftsim.sim.simulation import Simulation
from raftsim.trace import events
from raftsim.trace.events import Event

# The following durations are in election timeouts.
TRIGGER_WAIT: Final = 2.0  # a fault starts after this long even if its trigger never occurs
TRIGGER_DELAY: Final = 0.1  # longest time from a trigger to its fault, which is a few round trips
COMMAND_GAP: Final = 0.005  # time between the commands of a burst
REJOIN_TIME: Final = 0.5  # shortest time for a server to catch up after a fault, before its comeback


# Bursts end once a run reaches either limit, so that an implementation that sends a lot doesn't take long to test.
MAX_BURST_COMMANDS: Final = 300
MAX_BURST_CALLS: Final = 10_000


@dataclass(slots=True)
class Burst:
    """The commands that were sent to `server` in quick succession, starting at `time` (in seconds)."""

    time: float
    server: str
    commands: int = 0


class FaultScheduler:
    """Runs a plan's faults. If `sends_commands` is false, it skips all bursts of commands."""

    def __init__(self, world: Simulation[UserHost], cluster: UserCluster, *, sends_commands: bool) -> None:
        self.started: list[PlannedFault] = []
        self.bursts: list[Burst] = []
        self._world = world
        self._cluster = cluster
        self._commands_left = MAX_BURST_COMMANDS if sends_commands else 0
        self._armed: list[PlannedFault] = []  # faults that are waiting for their trigger
        self._faults = TimedFaults(world, cluster)
        for kind in (events.ROLE, events.WRITE, events.APPLY, events.SNAPSHOT):
            world.listeners[kind].append(self._on_event)

    def schedule(self, faults: Sequence[PlannedFault]) -> None:
        """Schedule these faults, relative to the current time."""
        for fault in faults:
            self._faults.later(fault.at, partial(self._start, fault))

    def end(self) -> None:
        """Clear all faults and restart any crashed servers."""
        self._faults.end()

    # Choosing the time and the server

    def _start(self, fault: PlannedFault) -> None:
        self.started.append(fault)
        if fault.trigger is None:
            self._inject(fault, self._target(fault))
        else:
            self._armed.append(fault)
            self._faults.later(TRIGGER_WAIT, lambda: self._fire(fault, self._target(fault)))

    def _target(self, fault: PlannedFault) -> str:
        if not fault.at_leader:
            return fault.server
        leader = current_leader(self._world)
        return leader.name if leader else self._cluster.last_acceptor or fault.server

    def _on_event(self, event: Event) -> None:
        if self._armed and (trigger := _trigger_of(event)):
            fault = next((fault for fault in self._armed if fault.trigger is trigger), None)
            if fault is not None:
                self._fire(fault, event.node)

    def _fire(self, fault: PlannedFault, server: str) -> None:
        if fault in self._armed:
            self._armed.remove(fault)
            self._faults.later(TRIGGER_DELAY * fault.fraction**2, partial(self._inject, fault, server))

    # Faults

    def _inject(self, fault: PlannedFault, server: str) -> None:
        other = fault.other if fault.other != server else fault.server
        aim = Aim(server, other, fault.choices, fault.length, fault.fraction)
        fault.pattern(self._faults, aim)
        if fault.comeback:
            rejoin_time = REJOIN_TIME * (1 + 2 * fault.fraction)
            self._faults.later(fault.length + rejoin_time, partial(self._faults.expire_timer, server))
        if fault.slow_heal:
            self._faults.later(fault.length, partial(delay_inbound, self._faults, replace(aim, length=fault.slow_heal)))
        if fault.commands:
            # Delays reorder messages, which only matters if consecutive messages differ.
            gap = fault.length / fault.commands if fault.pattern in (delay_inbound, delay_outbound) else COMMAND_GAP
            self._send_burst(Burst(self._world.now, server), fault.commands, gap)

    def _send_burst(self, burst: Burst, count: int, gap: float) -> None:
        """Send `count` commands to a server, or fewer if it rejects one."""
        host = self._world.hosts[burst.server]
        is_rejecting = host.node is None or (burst.commands and host.rejected_last_command)
        if is_rejecting or burst.commands == count or not self._commands_left or self._cluster.calls > MAX_BURST_CALLS:
            return
        if not burst.commands:
            self.bursts.append(burst)
        burst.commands += 1
        self._commands_left -= 1
        self._world.submit(burst.server, filler_write(self._commands_left))
        self._faults.later(gap, partial(self._send_burst, burst, count, gap))


def _trigger_of(event: Event) -> Trigger | None:
    subject: Any = event.subject
    if event.kind == events.ROLE:
        return Trigger.ELECTED if subject.role == LEADER else None
    if event.kind == events.WRITE:
        return Trigger.VOTED if subject.hard is not None and subject.hard.vote not in (None, event.node) else None
    return Trigger.APPLIED if event.kind == events.APPLY else Trigger.SNAPSHOTTED
