"""Generate a run's faults from its seed, and inject them.

The faults are kept in a list so that a run can replay any subset of them. All times are multiples of the
implementation's election timeout, so faults overlap with elections no matter which timeouts it uses.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from functools import partial
from random import Random
from typing import Any, Final

from raftsim.grader.client_commands import PROBE_WRITE
from raftsim.grader.host import UserHost
from raftsim.sim.simulation import Simulation
from raftsim.trace.events import DUPLICATE, SEND, Event

# Fault kinds. A kind that's listed twice is chosen twice as often.
NETWORK_FAULTS: Final = ("isolate", "isolate", "split", "cut", "clog")
NON_CRASH_FAULTS: Final = ("pause", "clock", "clock jump", "slow disk")
SERVER_FAULTS: Final = ("crash", "crash", "crash in call", "crash in call", *NON_CRASH_FAULTS)

FAULT_PHASE: Final = 25.0  # duration of the fault phase
FIRST_FAULT_AT: Final = 3.0  # earliest time for a fault
MAX_FAULTS: Final = 14  # exclusive upper bound on the number of random faults
MEDIAN_DELAY: Final = 0.02
BASELINE_LATE: Final = 0.1
MEAN_GAP: Final = 1.5
MAX_DURATION: Final = 6.0
MAX_STALL: Final = 3.0
DEPOSE_PROBABILITY: Final = 0.3  # fraction of runs that repeatedly depose the leader instead of injecting other faults
MAX_BURST: Final = 8  # maximum number of commands sent to a deposed leader
MAX_SAVE_TIME: Final = 0.5  # maximum time that a slow disk takes to save state


@dataclass(frozen=True, slots=True)
class Fault:
    """A scheduled fault.

    `server` and `other` are server names. If `at_leader` is true, the fault targets whichever server is the leader at
    the time, and falls back to `server` if there is none. `fraction` is a random number between 0 and 1 whose meaning
    depends on the kind of fault.
    """

    kind: str
    at: float
    length: float
    server: str
    other: str
    at_leader: bool
    fraction: float


@dataclass(frozen=True, slots=True)
class Plan:
    """The faults for one run.

    `loss`, `duplicate`, `late`, and `echo` apply to all messages during the fault phase. One message in a hundred takes
    longer than `late`, so it can arrive after an election. `echo` is the fraction of messages that are delivered a
    second time, up to MAX_DURATION later.

    `stall` is the longest that a goroutine in a lab solution waits for a free lock. Some RPC replies are held for
    longer.

    Changing `variant` produces a different run with the same faults.
    """

    faults: tuple[Fault, ...]
    loss: float = 0.0
    duplicate: float = 0.0
    late: float = BASELINE_LATE
    variant: int = 0
    echo: float = 0.0
    stall: float = 0.0

    def conditions(self, unit_s: float) -> list[str]:
        """Describe the faults that apply to the entire run. `unit_s` is the election timeout."""
        parts = [f"{self.loss:.0%} lost"] if self.loss else []
        if self.duplicate:
            parts.append(f"{self.duplicate:.0%} duplicated")
        if self.late != BASELINE_LATE:
            parts.append(f"1% delayed by more than {self.late * unit_s:.3g} s")
        if self.echo:
            parts.append(f"{self.echo:.0%} redelivered up to {MAX_DURATION * unit_s:.3g} s later")
        conditions = [f"message faults: {', '.join(parts)}"] if parts else []
        if self.stall:
            conditions.append("some goroutines are delayed before they acquire a lock or receive an RPC reply")
        return conditions


def draw(rng: Random, names: Sequence[str], *, crashes: bool, stalls: bool) -> Plan:
    """Generate a random fault plan for one run."""
    faults = (
        _depose_leaders(rng, names)
        if rng.random() < DEPOSE_PROBABILITY
        else _random_faults(rng, names, crashes=crashes)
    )
    return Plan(
        faults,
        loss=rng.choice([0.0, 0.0, 0.05, 0.2]),
        duplicate=rng.choice([0.0, 0.1]),
        late=rng.choice([BASELINE_LATE, 1.0, 5.0]),
        echo=rng.choice([0.0, 0.0, 0.2]),
        stall=rng.choice([0.0, MAX_STALL if stalls else 0.0]),
    )


def _depose_leaders(rng: Random, names: Sequence[str]) -> tuple[Fault, ...]:
    """Generate faults that isolate each new leader while it has uncommitted commands, as in Figure 8 of the paper."""
    faults = []
    at = FIRST_FAULT_AT
    while at < FAULT_PHASE:
        length = rng.uniform(1.0, 3.0)
        server = rng.choice(names)
        other = rng.choice(names)
        faults.append(Fault("depose", at, length, server, other, at_leader=True, fraction=round(rng.random(), 2)))
        at += length + rng.uniform(0.0, 0.7)
    return (*faults,)


def _random_faults(rng: Random, names: Sequence[str], *, crashes: bool) -> tuple[Fault, ...]:
    """Generate a random mix of faults. Network faults never overlap, because ending one heals every link."""
    faults = []
    at = FIRST_FAULT_AT
    network_healed_at = 0.0
    server_faults = SERVER_FAULTS if crashes else NON_CRASH_FAULTS
    for _ in range(rng.randrange(2, MAX_FAULTS)):
        at += rng.expovariate(1 / MEAN_GAP)
        length = rng.uniform(0.2, MAX_DURATION)
        hits_network = at >= network_healed_at and rng.random() < 0.5 and len(names) > 1
        kind = rng.choice(NETWORK_FAULTS if hits_network else server_faults)
        if kind in NETWORK_FAULTS:
            network_healed_at = at + length
        server = rng.choice(names)
        other = rng.choice([name for name in names if name != server] or [server])
        faults.append(
            Fault(kind, at, length, server, other, at_leader=rng.random() < 0.5, fraction=round(rng.random(), 2))
        )
    return (*faults,)


class FaultInjector:
    """Injects faults into a simulation.

    `leader` returns the name of the current leader, or None. `burst` is the maximum number of commands to send to a
    deposed leader.
    """

    def __init__(
        self, world: Simulation[UserHost], unit_s: float, leader: Callable[[], str | None], burst: int
    ) -> None:
        self._burst = burst
        self._skewed: set[str] = set()  # servers whose clock rate has been changed
        self._echoes: list[Event] = []  # redelivered messages that are waiting for a server to restart
        self._world = world
        self._unit_s = unit_s
        self._leader = leader
        self.started: list[Fault] = []
        self.ended = False

    def schedule(self, faults: Sequence[Fault]) -> None:
        """Schedule these faults, relative to the current time."""
        for fault in faults:
            self._world.after(fault.at * self._unit_s, partial(self._inject, fault))

    def echo(self, fraction: float, rng: Random) -> None:
        """Deliver a fraction of all messages a second time, much later."""

        def on_send(event: Event) -> None:
            if not self.ended and rng.random() < fraction:
                self._world.hosts[event.node].emit(DUPLICATE, event.subject)
                self._later(rng.random() * MAX_DURATION * self._unit_s, partial(self._redeliver, event))

        self._world.listeners[SEND].append(on_send)

    def _redeliver(self, sent: Event) -> None:
        """Redeliver an old message, or hold it until its recipient restarts.

        A server that has just restarted has lost the most state, so it's the most likely to mishandle the message.
        """
        message: Any = sent.subject
        if message.dst in self._world.alive:
            self._world.hosts[message.dst].deliver(message)
        else:
            self._echoes.append(sent)

    def end(self) -> None:
        """Clear all faults and restart any crashed servers."""
        world = self._world
        self.ended = True
        world.heal()
        for name, host in world.hosts.items():
            self._resume(name)
            host.crash_in_call(None)
            host.slow_disk(0.0)
            if name in self._skewed:
                world.set_clock(name)
            if host.node is None:
                world.restart(name)

    def _inject(self, fault: Fault) -> None:
        if self.ended:
            return
        self.started.append(fault)
        world = self._world
        server = fault.server
        length_s = round(fault.length * self._unit_s, 3)
        if fault.at_leader:
            server = self._leader() or server
        host = world.hosts[server]
        up = server in world.alive
        match fault.kind:
            case "crash" if up:
                world.crash(server)
                self._later(length_s, lambda: self._restart(server))
            case "crash in call" if up:
                host.crash_in_call(fault.fraction)
                self._later(length_s, lambda: self._restart(server))
            case "pause" if up and not host.paused:
                world.pause(server)
                self._later(length_s, lambda: self._resume(server))
            case "isolate":
                world.isolate(server)
            case "split":
                world.partition([[server, fault.other]])
            case "depose" if len(world.names) > 1:
                world.partition([sorted({server, fault.other}) if len(world.names) > 4 else [server]])
                for _ in range(int(fault.fraction * self._burst)):
                    world.submit(server, PROBE_WRITE)
            case "cut":
                world.cut(server, fault.other if fault.other != server else fault.server)
            case "clog":
                world.clog(server, fault.other if fault.other != server else fault.server, length_s)
            case "clock":
                self._skewed.add(server)
                world.set_clock(server, rate=round(0.5 + fault.fraction, 2))
                self._later(length_s, lambda: world.set_clock(server))
            case "clock jump":
                world.set_clock(server, jump_s=length_s)
            case "slow disk":
                host.slow_disk(round(fault.fraction * MAX_SAVE_TIME * self._unit_s, 3))
                self._later(length_s, lambda: host.slow_disk(0.0))
        if fault.kind in ("isolate", "split", "depose", "cut") and len(world.names) > 1:
            self._later(length_s, world.heal)

    def _later(self, length_s: float, action: Callable[[], None]) -> None:
        def run_unless_ended() -> None:
            if not self.ended:
                action()

        self._world.after(length_s, run_unless_ended)

    def _restart(self, name: str) -> None:
        self._world.hosts[name].crash_in_call(None)
        if self._world.hosts[name].node is None:
            self._world.restart(name)
        echoes, self._echoes = self._echoes, []
        for sent in sorted(echoes, key=lambda sent: sent.time):
            self._redeliver(sent)

    def _resume(self, name: str) -> None:
        if self._world.hosts[name].paused:
            self._world.resume(name)
