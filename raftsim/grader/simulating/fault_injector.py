"""Inject a plan's faults into a simulation, and clear them at the end of the fault phase."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, replace
from functools import partial
from typing import Any, Final, NamedTuple

from raftsim.grader.loading.client_commands import filler_write
from raftsim.grader.simulating.cluster import UserCluster
from raftsim.grader.simulating.faults import Fault, Trigger
from raftsim.grader.simulating.host import UserHost
from raftsim.grader.simulating.liveness import current_leader
from raftsim.raft.roles import LEADER
from raftsim.server.faults.delays import LongTail
from raftsim.server.faults.link_model import Link
from raftsim.sim.simulation import Simulation
from raftsim.trace import events
from raftsim.trace.events import Event

# The following durations are in election timeouts.
TRIGGER_WAIT: Final = 2.0  # a fault starts after this long even if its trigger never occurs
TRIGGER_DELAY: Final = 0.1  # longest time from a trigger to its fault, which is a few round trips
COMMAND_GAP: Final = 0.005  # time between the commands of a burst
SLOWEST_SAVE: Final = 0.5
REJOIN_TIME: Final = 0.5  # shortest time for a server to catch up after a fault, before its comeback
LONG_DELAY: Final = 1.0  # the median delay of a delayed message, which many later ones overtake
LONGEST_TIMER: Final = 2.0
HURRY_STEP: Final = 0.001  # how often to check whether a server with a hurried clock has timed out

HURRIED_RATE: Final = 100.0
RESTARTS_IN_A_ROW: Final = 4  # the message that matters may come after a heartbeat or a few pre-votes
MAX_HURRIED_CALLS: Final = 500  # so that a server that polls its clock very often doesn't look like a livelock

# Bursts end once a run reaches either limit, so that an implementation that sends a lot doesn't take long to test.
MAX_BURST_COMMANDS: Final = 300
MAX_BURST_CALLS: Final = 10_000


@dataclass(slots=True)
class Burst:
    """The commands that were sent to `server` in quick succession, starting at `time` (in seconds)."""

    time: float
    server: str
    commands: int = 0


class _Restarts(NamedTuple):
    """A server restarts each time it sends a message, `left` more times or until the time `until` (in seconds)."""

    left: int
    until: float


class FaultInjector:
    """Injects faults into a simulation. If `sends_commands` is false, it skips all bursts of commands."""

    def __init__(self, world: Simulation[UserHost], cluster: UserCluster, *, sends_commands: bool) -> None:
        self.started: list[Fault] = []
        self.bursts: list[Burst] = []
        self._world = world
        self._cluster = cluster
        self._commands_left = MAX_BURST_COMMANDS if sends_commands else 0
        self._cuts: Counter[Link] = Counter()  # the number of active faults that cut each link
        self._armed: list[Fault] = []  # faults that are waiting for their trigger
        self._skewed: set[str] = set()  # servers whose clock runs at the wrong rate
        self._restarts: dict[str, _Restarts] = {}  # keyed by server
        self._ended = False
        world.listeners[events.SEND].append(self._on_send)
        for kind in (events.ROLE, events.WRITE, events.APPLY, events.SNAPSHOT):
            world.listeners[kind].append(self._on_event)

    def schedule(self, faults: Sequence[Fault]) -> None:
        """Schedule these faults, relative to the current time."""
        for fault in faults:
            self._later(fault.at, partial(self._start, fault))

    def end(self) -> None:
        """Clear all faults and restart any crashed servers."""
        self._ended = True
        self._world.heal()
        self._undelay(sorted(self._world.network.models))
        for name, host in self._world.hosts.items():
            self._resume(name)
            self._reset_clock(name)
            host.slow_disk(0.0)
            self._restart(name)

    # Choosing the time and the server

    def _start(self, fault: Fault) -> None:
        self.started.append(fault)
        if fault.trigger is None:
            self._inject(fault, self._target(fault))
        else:
            self._armed.append(fault)
            self._later(TRIGGER_WAIT, lambda: self._fire(fault, self._target(fault)))

    def _target(self, fault: Fault) -> str:
        if not fault.at_leader:
            return fault.server
        leader = current_leader(self._world)
        return leader.name if leader else self._cluster.last_acceptor or fault.server

    def _on_event(self, event: Event) -> None:
        if self._armed and (trigger := _trigger_of(event)):
            fault = next((fault for fault in self._armed if fault.trigger is trigger), None)
            if fault is not None:
                self._fire(fault, event.node)

    def _on_send(self, event: Event) -> None:
        restarts = self._restarts.pop(event.node, None)
        if restarts is not None and event.time < restarts.until:
            self._later(0.0, partial(self._crash_and_restart, event.node, restarts))

    def _fire(self, fault: Fault, server: str) -> None:
        if fault in self._armed:
            self._armed.remove(fault)
            self._later(TRIGGER_DELAY * fault.fraction**2, partial(self._inject, fault, server))

    # Faults

    def _inject(self, fault: Fault, server: str) -> None:
        other = fault.other if fault.other != server else fault.server
        if links := self._links(fault.kind, server, other):
            self._disturb_links(fault, links)
        else:
            self._disturb_server(fault, server)
        if fault.comeback:
            rejoin_time = REJOIN_TIME * (1 + 2 * fault.fraction)
            self._later(fault.length + rejoin_time, partial(self._expire_timer, server))
        if fault.slow_heal:
            delay = replace(fault, kind="delay inbound", length=fault.slow_heal)
            self._later(fault.length, partial(self._disturb_links, delay, self._links(delay.kind, server, other)))
        if fault.commands:
            # Delays reorder messages, which only matters if consecutive messages differ.
            gap = fault.length / fault.commands if fault.kind.startswith("delay") else COMMAND_GAP
            self._send_burst(Burst(self._world.now, server), fault.commands, gap)

    def _links(self, kind: str, server: str, other: str) -> list[Link]:
        """Return the links that a fault of this kind affects."""
        names = self._world.names
        group = {server, other} if kind == "split" and len(names) > 3 else {server}
        outbound = [(src, dst) for src in sorted(group) for dst in names if dst not in group]
        inbound = [(dst, src) for src, dst in outbound]
        match kind:
            case "isolate" | "split":
                return sorted(outbound + inbound)
            case "cut outbound" | "delay outbound":
                return outbound
            case "cut inbound" | "clog inbound" | "delay inbound":
                return inbound
            case "cut" | "clog" if server != other:
                return [(server, other)]
        return []

    def _disturb_links(self, fault: Fault, links: Sequence[Link]) -> None:
        if fault.kind.startswith("clog"):
            for link in links:
                self._world.clog(*link, self._seconds(fault.length))
            return
        if fault.kind.startswith("delay"):
            delay = LongTail(self._seconds(LONG_DELAY), self._seconds(3 * LONG_DELAY))
            for link in links:
                self._world.link(*link, replace(self._world.network.model, delay=delay, duplicate=0.0))
            self._later(fault.length, partial(self._undelay, links))
            return
        for link in links:
            if not self._cuts[link]:
                self._world.cut(*link)
        self._cuts.update(links)
        self._later(fault.length, partial(self._heal, links))

    def _disturb_server(self, fault: Fault, server: str) -> None:
        world = self._world
        host = world.hosts[server]
        is_up = host.node is not None
        match fault.kind:
            case "crash" if is_up:
                world.crash(server)
                self._later(fault.length, partial(self._restart, server))
            case "crash in call" if is_up:
                host.crash_in_call(fault.fraction)
                self._later(fault.length, partial(self._restart, server))
            case "restart after send":
                self._restarts[server] = _Restarts(RESTARTS_IN_A_ROW, until=world.now + self._seconds(fault.length))
            case "timeout" if is_up:
                self._expire_timer(server)
            case "pause" if is_up and not host.paused:
                world.pause(server)
                self._later(fault.length, partial(self._resume, server))
            case "clock":
                self._skewed.add(server)
                world.set_clock(server, rate=round(0.5 + fault.fraction, 2))
                self._later(fault.length, partial(self._reset_clock, server))
            case "clock jump":
                world.set_clock(server, jump_s=self._seconds(fault.length))
            case "slow disk":
                host.slow_disk(self._seconds(fault.fraction * SLOWEST_SAVE))
                self._later(fault.length, partial(host.slow_disk, 0.0))

    def _expire_timer(self, server: str) -> None:
        """Make a server start an election, unless it's the leader."""
        host = self._world.hosts[server]
        if host.leader_term is None:
            self._world.set_clock(server, jump_s=self._seconds(LONGEST_TIMER))
            self._later(HURRY_STEP, partial(self._hurry_clock, host, host.messages_sent))

    def _hurry_clock(self, host: UserHost, messages_sent: int) -> None:
        """Speed up a clock until its server sends a message. A server that counts ticks sees a jump as only one."""
        if host.messages_sent != messages_sent or host.node is None or host.paused:
            return
        last_call = self._cluster.calls + MAX_HURRIED_CALLS
        end = self._world.now + self._seconds(LONGEST_TIMER / HURRIED_RATE)

        def check() -> None:
            if host.messages_sent == messages_sent and self._cluster.calls < last_call and self._world.now < end:
                self._later(HURRY_STEP, check)
            else:
                self._reset_clock(host.name)

        self._skewed.add(host.name)
        self._world.set_clock(host.name, rate=HURRIED_RATE)
        check()

    def _crash_and_restart(self, server: str, restarts: _Restarts) -> None:
        if self._world.hosts[server].node is not None:
            self._world.crash(server)
            self._restart(server)
        if restarts.left > 1:
            self._restarts[server] = restarts._replace(left=restarts.left - 1)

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
        self._later(gap, partial(self._send_burst, burst, count, gap))

    # Clearing faults

    def _heal(self, links: Iterable[Link]) -> None:
        cut_count = len(self._cuts)
        self._cuts -= Counter(links)
        if len(self._cuts) < cut_count:
            self._world.heal(but=self._cuts.keys())

    def _undelay(self, links: Iterable[Link]) -> None:
        for link in links:
            if link in self._world.network.models:
                self._world.link(*link, None)

    def _restart(self, name: str) -> None:
        self._world.hosts[name].crash_in_call(None)
        if self._world.hosts[name].node is None:
            self._world.restart(name)

    def _resume(self, name: str) -> None:
        if self._world.hosts[name].paused:
            self._world.resume(name)

    def _reset_clock(self, name: str) -> None:
        if name in self._skewed:
            self._skewed.remove(name)
            self._world.set_clock(name)

    def _later(self, delay: float, action: Callable[[], None]) -> None:
        """Run `action` after `delay` election timeouts, unless the fault phase has ended by then."""
        self._world.after(delay * self._cluster.timeout_s, lambda: None if self._ended else action())

    def _seconds(self, timeouts: float) -> float:
        return float(f"{timeouts * self._cluster.timeout_s:.3g}")


def _trigger_of(event: Event) -> Trigger | None:
    subject: Any = event.subject
    if event.kind == events.ROLE:
        return Trigger.ELECTED if subject.role == LEADER else None
    if event.kind == events.WRITE:
        return Trigger.VOTED if subject.hard is not None and subject.hard.vote not in (None, event.node) else None
    return Trigger.APPLIED if event.kind == events.APPLY else Trigger.SNAPSHOTTED
