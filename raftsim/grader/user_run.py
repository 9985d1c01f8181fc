"""One run of an implementation: everything in it is drawn from the seed.

First come faults, with clients at work. Then all faults are over, and every request must be answered again. In the end
the history of the clients must be linearizable.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from contextlib import redirect_stdout
from dataclasses import dataclass, replace
from functools import partial
from io import StringIO
from random import Random
from typing import Any, Final, TextIO

from raftsim.check import UNKNOWN, VIOLATED, Map, linearizable
from raftsim.check.all_checkers import Judges
from raftsim.check.client_history.client_guarantees import LINEARIZABILITY, broken_guarantees
from raftsim.check.violation import InvariantViolated, Violation
from raftsim.grader import implementation
from raftsim.grader.cluster import Cluster, NeverRests, Places
from raftsim.grader.implementation import Implementation, invariants
from raftsim.grader.user_host import UserHost
from raftsim.machine.variables import put_command
from raftsim.raft.config import Server, initial
from raftsim.server.faults.link_model import LongTail, NetworkModel
from raftsim.server.ports import PeerInfo
from raftsim.server.requests import OK, Command, Outcome, Query
from raftsim.sim.clients import ITEM, NAMESPACE, Clients, Load, Mix
from raftsim.sim.server_config import Observer
from raftsim.sim.simulation import Simulation
from raftsim.trace.events import DUPLICATE, SEND, Event

# The faults of a run, drawn from its seed as a list, of which any part can be played.
#
# Times are in election timeouts of the implementation, so that faults meet elections whatever its timers are.

# kinds of faults, of which each is drawn as often as it stands here
NETWORK: Final = ("isolate", "isolate", "split", "cut", "clog")
WITHOUT_CRASHES: Final = ("pause", "clock", "clock jump", "slow disk")
SERVERS: Final = ("crash", "crash", "crash in call", "crash in call", *WITHOUT_CRASHES)

FIRST: Final = 3.0  # the time of the first fault
MOST: Final = 14  # faults
MEDIAN_DELAY: Final = 0.02
CALM_LATE: Final = 0.1
MEAN_GAP: Final = 1.5
LONGEST: Final = 6.0
LONGEST_STALL: Final = 3.0
DEPOSING: Final = 0.3  # the share of runs in which leaders are deposed, in place of other faults
BURST: Final = 8  # commands, at most, that a deposed leader takes
SLOWEST: Final = 0.5  # of a disk, for one state
_WRITE: Final = Command(put_command(NAMESPACE, "last", {ITEM: "write"}, None, 0))  # no client reads this key


@dataclass(frozen=True, slots=True)
class Fault:
    """`server` and `other` are names; `at_leader`: the fault is of the server that leads then, if one does.

    `part`: a random number between 0 and 1, for what the kind of fault needs.
    """

    kind: str
    at: float
    length: float
    server: str
    other: str
    at_leader: bool
    part: float


@dataclass(frozen=True, slots=True)
class Plan:
    """`loss`, `duplicate` and `late` are of all messages while there are faults: one in a hundred takes longer than
    `late`, so that it can arrive after an election. Another `luck` is another run with the same faults.
    `echo`: the share of messages that arrive once more, up to LONGEST later.
    `stall`: the longest time for which a goroutine of the lab waits for a lock that is free; some replies wait longer.
    """

    faults: tuple[Fault, ...]
    loss: float = 0.0
    duplicate: float = 0.0
    late: float = CALM_LATE
    luck: int = 0
    echo: float = 0.0
    stall: float = 0.0

    def conditions(self, unit_s: float) -> list[str]:
        """The faults that last for the whole run, in words, with `unit_s` as the election timeout."""
        parts = [f"{self.loss:.0%} are lost"] if self.loss else []
        if self.duplicate:
            parts.append(f"{self.duplicate:.0%} arrive twice")
        if self.late != CALM_LATE:
            parts.append(f"1% take longer than {self.late * unit_s:.3g} s")
        if self.echo:
            parts.append(f"{self.echo:.0%} arrive again up to {LONGEST * unit_s:.3g} s later")
        stalls = ["some goroutines are slow to get a lock, or the reply to an RPC"] * bool(self.stall)
        return [f"of all messages, {', '.join(parts)}"] * bool(parts) + stalls


def draw(rng: Random, names: Sequence[str], *, crashes: bool, stalls: bool) -> Plan:
    """The plan of a run."""
    faults = _depositions(rng, names) if rng.random() < DEPOSING else _faults(rng, names, crashes=crashes)
    plan = Plan(faults, rng.choice([0.0, 0.0, 0.05, 0.2]), rng.choice([0.0, 0.1]), rng.choice([CALM_LATE, 1.0, 5.0]))
    return replace(plan, echo=rng.choice([0.0, 0.0, 0.2]), stall=rng.choice([0.0, LONGEST_STALL * stalls]))


def _depositions(rng: Random, names: Sequence[str]) -> tuple[Fault, ...]:
    """One leader after another is cut off with commands that it cannot commit, as in Figure 8 of the paper."""
    faults, at = [], FIRST
    while at < FAULTS:
        length = rng.uniform(1.0, 3.0)
        server, other = rng.choice(names), rng.choice(names)
        faults.append(Fault("depose", at, length, server, other, at_leader=True, part=round(rng.random(), 2)))
        at += length + rng.uniform(0.0, 0.7)
    return (*faults,)


def _faults(rng: Random, names: Sequence[str], *, crashes: bool) -> tuple[Fault, ...]:
    """Faults of the network follow each other, since one of them ends all cuts."""
    faults, at, healed = [], FIRST, 0.0
    servers = SERVERS if crashes else WITHOUT_CRASHES
    for _ in range(rng.randrange(2, MOST)):
        at += rng.expovariate(1 / MEAN_GAP)
        length = rng.uniform(0.2, LONGEST)
        kind = rng.choice(NETWORK if at >= healed and rng.random() < 0.5 and len(names) > 1 else servers)
        if kind in NETWORK:
            healed = at + length
        server = rng.choice(names)
        other = rng.choice([name for name in names if name != server] or [server])
        faults.append(Fault(kind, at, length, server, other, rng.random() < 0.5, round(rng.random(), 2)))
    return (*faults,)


class FaultPlayer:
    """Lets faults happen in a simulation. `leader` returns the name of the present leader, or None.

    `burst`: the most commands for a deposed leader.
    """

    def __init__(
        self, world: Simulation[UserHost], unit_s: float, leader: Callable[[], str | None], burst: int
    ) -> None:
        self._burst = burst
        self._echoes: list[Event] = []  # that wait for a server
        self._world = world
        self._unit_s = unit_s
        self._leader = leader
        self.begun: list[Fault] = []
        self.over = False

    def play(self, faults: Sequence[Fault]) -> None:
        """Let these faults happen from now on."""
        for fault in faults:
            self._world.after(fault.at * self._unit_s, lambda fault=fault: self._begin(fault))  # type: ignore[misc]

    def echo(self, share: float, rng: Random) -> None:
        """Let this share of all messages arrive once more, much later."""

        def sent(event: Event) -> None:
            if not self.over and rng.random() < share:
                self._world.hosts[event.node].emit(DUPLICATE, event.subject)
                self._later(rng.random() * LONGEST * self._unit_s, partial(self._arrive, event))

        self._world.listeners[SEND].append(sent)

    def _arrive(self, sent: Event) -> None:
        """An old message waits for a server that is down: that server has forgotten the most."""
        message: Any = sent.subject
        if message.dst in self._world.alive:
            self._world.hosts[message.dst].deliver(message)
        else:
            self._echoes.append(sent)

    def end(self) -> None:
        """Repair everything."""
        world = self._world
        self.over = True
        world.heal()
        for name, host in world.hosts.items():
            self._resume(name)
            host.crash_in_call(None)
            host.slow_disk(0.0)
            if host.node is None:
                world.restart(name)

    def _begin(self, fault: Fault) -> None:
        if self.over:
            return
        self.begun.append(fault)
        world, server, length_s = self._world, fault.server, round(fault.length * self._unit_s, 3)
        if fault.at_leader:
            server = self._leader() or server
        host, up = world.hosts[server], server in world.alive
        match fault.kind:
            case "crash" if up:
                world.crash(server)
                self._later(length_s, lambda: self._restart(server))
            case "crash in call" if up:
                host.crash_in_call(fault.part)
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
                for _ in range(int(fault.part * self._burst)):
                    world.submit(server, _WRITE)
            case "cut":
                world.cut(server, fault.other if fault.other != server else fault.server)
            case "clog":
                world.clog(server, fault.other if fault.other != server else fault.server, length_s)
            case "clock":
                world.set_clock(server, rate=round(0.5 + fault.part, 2))
                self._later(length_s, lambda: world.set_clock(server))
            case "clock jump":
                world.set_clock(server, jump_s=length_s)
            case "slow disk":
                host.slow_disk(round(fault.part * SLOWEST * self._unit_s, 3))
                self._later(length_s, lambda: host.slow_disk(0.0))
        if fault.kind in ("isolate", "split", "depose", "cut") and len(world.names) > 1:
            self._later(length_s, world.heal)

    def _later(self, length_s: float, act: Callable[[], None]) -> None:
        self._world.after(length_s, lambda: None if self.over else act())

    def _restart(self, name: str) -> None:
        self._world.hosts[name].crash_in_call(None)
        if self._world.hosts[name].node is None:
            self._world.restart(name)
        echoes, self._echoes = self._echoes, []
        for sent in sorted(echoes, key=lambda sent: sent.time):
            self._arrive(sent)

    def _resume(self, name: str) -> None:
        if self._world.hosts[name].paused:
            self._world.resume(name)


CLIENTS: Final = 2
FIRST_ELECTION: Final = 1000.0  # in times of the first timer: without one until then, that is the election timeout
LAB_TIMEOUT_S: Final = 0.3  # the least for the MIT lab, in which a server may stand for election at its start
# Times in election timeouts
FAULTS: Final = 25.0
ANSWER: Final = 60.0  # until a request is answered when all faults are over
OFFICE: Final = 5.0  # until a leader counts as lasting
PATIENCE: Final = 16.0  # until a client gives up
TRY: Final = 4.0  # until a client asks another server

ELECTIONS: Final = "elections"  # no commands and no crashes
REPLICATION: Final = "replication"  # no crashes; "persistence" has both, but no snapshots
SNAPSHOTS: Final = "snapshots"
MIXED: Final = 0  # in place of a number of servers: 3 and 5 in turn
SNAPSHOT_ENTRIES: Final = (4, 12)  # possible distances of snapshots


@dataclass(frozen=True, slots=True)
class Options:
    """What the user chose. `only`: one of the parts below, or "" for everything."""

    servers: int = 3
    only: str = ""

    def names(self, seed: int) -> tuple[str, ...]:
        """The servers in the run of a seed."""
        count = (3, 5)[seed % 2] if self.servers == MIXED else self.servers
        return tuple(f"n{number + 1}" for number in range(count))

    @property
    def crashes(self) -> bool:
        """Whether servers crash, so that everything that must survive has to be saved."""
        return self.only not in (ELECTIONS, REPLICATION)


@dataclass(frozen=True, slots=True)
class Ending:
    """`violation` is None after a run in which every rule held. `judged`: the rules that had something to check.

    `plan` has only the faults that had begun before the violation. `undecided`: why linearizability is unknown, or "".
    """

    violation: Violation | None
    plan: Plan
    judged: frozenset[str]
    tracebacks: Sequence[str]
    calls: int
    events: int
    virtual_s: float
    undecided: str


class Run:
    """The run of one seed, to be played once. `plan`: in place of the one that the seed draws.

    `places` finds the lines of the user's code for the events.
    """

    def __init__(
        self,
        user: Implementation,
        seed: int,
        options: Options = Options(),
        plan: Plan | None = None,
        observers: Iterable[Observer] = (),
        places: Places | None = None,
    ) -> None:
        names = options.names(seed)
        self.plan = plan or draw(Random(f"{seed}/faults"), names, crashes=options.crashes, stalls=user.is_lab)
        chances = seed + (self.plan.luck << 64)  # the seed of everything but the faults
        self.judges = Judges(invariants=invariants(user.facts))
        self.world: Simulation[UserHost] = Simulation(
            names, seed=chances, network=None, judges=self.judges, strict=True, observers=observers
        )
        members = initial(Server(name, name) for name in names)
        world = self.world
        self.cluster = Cluster(user, members, str(chances), world.timeline, world.network, world.listeners)
        self.cluster.places = places or self.cluster.places
        self.cluster.persists = options.crashes
        if implementation.SNAPSHOT in user.facts and options.only in ("", SNAPSHOTS):
            every = SNAPSHOT_ENTRIES if options.only == SNAPSHOTS else (0, *SNAPSHOT_ENTRIES)
            self.cluster.snapshot_entries = Random(f"{seed}/snapshots").choice(every)
        for name in names:
            world.place(UserHost(PeerInfo(name, name, name, 3), name, self.cluster))
        self._seed = chances
        self._options = options
        self._of_clients: frozenset[str] = frozenset()  # the rules that were checked in the end
        self._begun: list[Fault] = []
        self._undecided = ""

    def play(self, output: TextIO | None = None) -> Ending:
        """Play it. The user's code prints to `output`; without it, that is thrown away."""
        violation = None
        try:
            with redirect_stdout(output or _Nowhere()), self.cluster.limit:
                self._play()
        except InvariantViolated as violated:
            violation = violated.violation
        except NeverRests:
            why = "by a timer of 0 seconds, or by ever more messages"
            violation = self._unserved(f"{self.cluster.calling} is called again and again, {why}").violation
        judged = frozenset(self.judges.judged) | self._of_clients
        plan = replace(self.plan, faults=(*self._begun,))
        counts = self.cluster.calls, self.world.events, self.world.now
        return Ending(violation, plan, judged, self.cluster.tracebacks, *counts, self._undecided)

    def _play(self) -> None:
        world = self.world
        for name in world.names:
            world.start(name)
        world.run(0)
        timers = [host.first_timer_s for host in world.hosts.values() if host.first_timer_s]
        if not timers:
            raise self._unserved("no server has set a timer at its start, so nothing will ever happen")
        unit_s = self.cluster.timeout_s = self._election_timeout(max(timers))
        plan = self.plan
        world.network.model = NetworkModel(_delay(plan.late, unit_s), plan.loss, plan.duplicate)
        self.cluster.stall_s = plan.stall * unit_s
        only_elections = self._options.only == ELECTIONS
        clients = Clients(world, replace(_load(unit_s), clients=0 if only_elections else CLIENTS), self._seed)
        player = FaultPlayer(world, unit_s, self._leader, 0 if only_elections else BURST)
        self._begun = player.begun
        player.play(plan.faults)
        player.echo(plan.echo, Random(f"{self._seed}/echo"))
        world.run(FAULTS * unit_s)
        clients.stop()
        world.network.model = NetworkModel(_delay(CALM_LATE, unit_s))
        self.cluster.stall_s = 0.0
        player.end()
        if only_elections:
            self._elect(unit_s)
            self._of_clients = frozenset({implementation.SERVICE})
            return
        self._answer(_WRITE, unit_s)
        world.run_until(lambda: clients.idle, 2 * PATIENCE * unit_s)  # the last values are read after all writes
        final = self._read(unit_s, clients.load.mix)
        self._judge(clients, final)

    def _election_timeout(self, timer_s: float) -> float:
        """The first timer, or the time until the first election if a server looks at its clock more often."""
        sent = self.cluster.texts  # a single server leads without sending anything
        elected = self.world.run_until(lambda: bool(sent or self._leader()), FIRST_ELECTION * timer_s)
        return max(timer_s, self.world.now * elected, LAB_TIMEOUT_S * self.cluster.user.is_lab)

    def _leader(self) -> str | None:
        """The leader with the highest term."""
        leads = [(host.leads, name) for name, host in self.world.hosts.items() if host.leads is not None]
        return max(leads)[1] if leads else None

    def _elect(self, unit_s: float) -> None:
        """Demand that one leader stays in office."""
        world = self.world
        end = world.now + ANSWER * unit_s
        while world.now < end:
            world.run_until(lambda: self._leader() is not None, end - world.now)
            leader = self._leader()
            if leader and not world.run_until(lambda: self._leader() != leader, OFFICE * unit_s):  # noqa: B023
                return
        raise self._late("no server leads for long,")

    def _read(self, unit_s: float, mix: Mix) -> dict[str, Any]:
        """The last value of every key of the clients."""
        final = {}
        for key in mix.names():
            variable = self._answer(Query(("get", NAMESPACE, key)), unit_s).value["variable"]
            final[key] = variable and variable["Items"][ITEM]
        return final

    def _answer(self, request: Command | Query, unit_s: float) -> Outcome:
        """Ask one server after another until there is an answer."""
        world = self.world
        end = world.now + ANSWER * unit_s
        while world.now < end:
            for name in world.names:
                pending = world.submit(name, request)
                world.run_until(lambda pending=pending: pending.outcome is not None, TRY * unit_s)  # type: ignore[misc]
                if pending.outcome is not None and pending.outcome.kind == OK:
                    return pending.outcome
            world.run(unit_s / 2)
        raise self._late("no request is answered")

    def _judge(self, clients: Clients, final: dict[str, Any]) -> None:
        history, model, now = clients.history(), Map(), self.world.now
        for violation in broken_guarantees(history, final, now, model):
            raise InvariantViolated(violation)
        judgement = linearizable(history, model)
        if judgement.verdict == VIOLATED:
            raise InvariantViolated(Violation(LINEARIZABILITY, now, "", str(judgement)))
        self._undecided = f"{LINEARIZABILITY} is {judgement}" if judgement.verdict == UNKNOWN else ""
        self._of_clients = frozenset([implementation.SERVICE] + [LINEARIZABILITY] * (not self._undecided))

    def _late(self, missing: str) -> InvariantViolated:
        silent = "" if self.cluster.texts else "; no server has sent a message"
        return self._unserved(f"{missing} {ANSWER:g} election timeouts after the last fault is over{silent}")

    def _unserved(self, sentence: str) -> InvariantViolated:
        return InvariantViolated(Violation(implementation.SERVICE, self.world.now, "", sentence))


class _Nowhere(StringIO):
    """Forgets all text."""

    def write(self, text: str) -> int:
        return len(text)


def _delay(late: float, unit_s: float) -> LongTail:
    return LongTail(MEDIAN_DELAY * unit_s, late * unit_s)


def _load(unit_s: float) -> Load:
    return Load(
        clients=CLIENTS,
        mix=Mix(prefix="", keys=2, gets=1, puts=2, cas=0, deletes=0),
        sessions=False,
        think_s=unit_s,
        travel_s=unit_s / 50,
        answer_timeout_s=TRY * unit_s,
        retry_s=unit_s / 2,
        patience_s=PATIENCE * unit_s,
    )
