"""A single run of an implementation, fully determined by its seed.

In the first phase, faults are injected while clients send requests. Then all faults are cleared, and the cluster must
serve every request again. Finally, the client history must be linearizable.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from contextlib import redirect_stdout
from dataclasses import dataclass, replace
from io import StringIO
from random import Random
from typing import Any, Final, TextIO

from raftsim.check import UNKNOWN, VIOLATED, Map, linearizable
from raftsim.check.all_checkers import Checkers
from raftsim.check.client_history.client_guarantees import LINEARIZABILITY, violated_guarantees
from raftsim.check.violation import InvariantViolated, Violation
from raftsim.grader import contract, rules
from raftsim.grader.cluster import Livelock, SourceLocator, UserCluster
from raftsim.grader.faults import (
    BASELINE_LATE,
    FAULT_PHASE,
    MAX_BURST,
    MEDIAN_DELAY,
    PROBE_WRITE,
    Fault,
    FaultInjector,
    Plan,
    draw,
)
from raftsim.grader.host import UserHost
from raftsim.grader.implementation import Implementation
from raftsim.grader.rules import invariants
from raftsim.raft.config import Server, initial
from raftsim.server.faults.delays import LongTail
from raftsim.server.faults.link_model import NetworkModel
from raftsim.server.peer_messages import PeerInfo
from raftsim.server.requests import OK, Command, Outcome, Query
from raftsim.sim.clients import Clients, Load
from raftsim.sim.server_config import Observer
from raftsim.sim.simulation import Simulation
from raftsim.sim.workload import ITEM, NAMESPACE, Mix

CLIENTS: Final = 2
# How long to wait for the first election, as a multiple of the first timer. If there's no election by then, the first
# timer is used as the election timeout.
FIRST_ELECTION: Final = 1000.0
LAB_TIMEOUT_S: Final = 0.3  # minimum election timeout for the MIT lab, where a server may campaign as soon as it starts
# The following durations are in election timeouts.
RECOVERY_DEADLINE: Final = 60.0  # deadline for serving a request after all faults have ended
STABLE_LEADER_TIME: Final = 5.0  # how long a server must remain leader to be considered stable
CLIENT_DEADLINE: Final = 16.0  # how long a client waits before giving up
ATTEMPT_TIMEOUT: Final = 4.0  # how long a client waits before it tries another server

ELECTIONS: Final = "elections"  # no commands and no crashes
REPLICATION: Final = "replication"  # no crashes ("persistence" adds crashes, but not snapshots)
SNAPSHOTS: Final = "snapshots"
MIXED: Final = 0  # special server count that alternates between 3 and 5
SNAPSHOT_ENTRIES: Final = (4, 12)  # possible numbers of entries between snapshots


@dataclass(frozen=True, slots=True)
class Options:
    """The user's options. `only` is the part to test, such as ELECTIONS, or "" to test everything."""

    servers: int = 3
    only: str = ""

    def names(self, seed: int) -> tuple[str, ...]:
        """Return the server names for this seed's run."""
        count = (3, 5)[seed % 2] if self.servers == MIXED else self.servers
        return tuple(f"n{number + 1}" for number in range(count))

    @property
    def crashes(self) -> bool:
        """Whether servers can crash, in which case the implementation must save its persistent state."""
        return self.only not in (ELECTIONS, REPLICATION)


@dataclass(frozen=True, slots=True)
class Ending:
    """The outcome of a run.

    `violation` is None if every invariant held. `judged` names the invariants that the run exercised. `plan` includes
    only the faults that started before the violation. `undecided` explains why the linearizability check was
    inconclusive, or is "" if it wasn't.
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
    """The run for one seed. Each instance can be run only once.

    If `plan` is given, it overrides the plan generated from the seed. `places` finds the location in the user's code
    that caused each event.
    """

    def __init__(
        self,
        user: Implementation,
        seed: int,
        options: Options = Options(),
        plan: Plan | None = None,
        observers: Iterable[Observer] = (),
        places: SourceLocator | None = None,
    ) -> None:
        names = options.names(seed)
        self.plan = plan or draw(Random(f"{seed}/faults"), names, crashes=options.crashes, stalls=user.is_lab)
        run_seed = seed + (self.plan.variant << 64)  # seeds everything except the faults
        self.judges = Checkers(invariants=invariants(user.facts))
        self.world: Simulation[UserHost] = Simulation(
            names, seed=run_seed, network=None, judges=self.judges, strict=True, observers=observers
        )
        members = initial(Server(name, name) for name in names)
        world = self.world
        self.cluster = UserCluster(
            user=user,
            members=members,
            seed=str(run_seed),
            timeline=world.timeline,
            network=world.network,
            listeners=world.listeners,
            places=places or SourceLocator(),
            persists=options.crashes,
        )
        if contract.SNAPSHOT in user.facts and options.only in ("", SNAPSHOTS):
            intervals = SNAPSHOT_ENTRIES if options.only == SNAPSHOTS else (0, *SNAPSHOT_ENTRIES)
            self.cluster.snapshot_entries = Random(f"{seed}/snapshots").choice(intervals)
        for name in names:
            world.place(UserHost(PeerInfo(name, name, name, 3), name, self.cluster))
        self._seed = run_seed
        self._options = options
        self._final_checks: frozenset[str] = frozenset()  # the invariants that were checked at the end of the run
        self._started_faults: list[Fault] = []
        self._undecided = ""

    def play(self, output: TextIO | None = None) -> Ending:
        """Run the simulation. Anything that the user's code prints goes to `output`, or is discarded if that's None."""
        violation = None
        try:
            with redirect_stdout(output or _NullOutput()), self.cluster.limit:
                self._play()
        except InvariantViolated as error:
            violation = error.violation
        except Livelock:
            cause = "either because of a 0-second timer or because each message triggers more messages"
            violation = self._service_violation(
                f"{self.cluster.running_server} is being called nonstop, {cause}"
            ).violation
        return Ending(
            violation=violation,
            plan=replace(self.plan, faults=tuple(self._started_faults)),
            judged=frozenset(self.judges.first_checked) | self._final_checks,
            tracebacks=self.cluster.tracebacks,
            calls=self.cluster.calls,
            events=self.world.events,
            virtual_s=self.world.now,
            undecided=self._undecided,
        )

    def _play(self) -> None:
        world = self.world
        for name in world.names:
            world.start(name)
        world.run(0)
        timers = [host.first_timer_s for host in world.hosts.values() if host.first_timer_s]
        if not timers:
            raise self._service_violation("no server set a timer on startup, so nothing will ever happen")
        unit_s = self.cluster.timeout_s = self._election_timeout(max(timers))
        plan = self.plan
        world.network.model = NetworkModel(_delay(plan.late, unit_s), plan.loss, plan.duplicate)
        self.cluster.stall_s = plan.stall * unit_s
        only_elections = self._options.only == ELECTIONS
        clients = Clients(world, replace(_load(unit_s), clients=0 if only_elections else CLIENTS), self._seed)
        injector = FaultInjector(world, unit_s, self._leader, 0 if only_elections else MAX_BURST)
        self._started_faults = injector.started
        injector.schedule(plan.faults)
        injector.echo(plan.echo, Random(f"{self._seed}/echo"))
        world.run(FAULT_PHASE * unit_s)
        clients.stop()
        world.network.model = NetworkModel(_delay(BASELINE_LATE, unit_s))
        self.cluster.stall_s = 0.0
        injector.end()
        if only_elections:
            self._await_stable_leader(unit_s)
            self._final_checks = frozenset({rules.SERVICE})
            return
        self._request_until_ok(PROBE_WRITE, unit_s)
        world.run_until(
            lambda: clients.idle, 2 * CLIENT_DEADLINE * unit_s
        )  # let all writes finish before the final reads
        final = self._read_final_values(unit_s, clients.load.mix)
        self._check_history(clients, final)

    def _election_timeout(self, timer_s: float) -> float:
        """Estimate the implementation's election timeout.

        This is normally its first timer. If servers use a shorter timer to poll the clock, it's the time until the
        first election.
        """
        sent = self.cluster.payloads  # a single server becomes leader without sending any messages
        elected = self.world.run_until(lambda: bool(sent or self._leader()), FIRST_ELECTION * timer_s)
        election_s = self.world.now if elected else 0.0
        min_s = LAB_TIMEOUT_S if self.cluster.user.is_lab else 0.0
        return max(timer_s, election_s, min_s)

    def _leader(self) -> str | None:
        """Return the leader with the highest term, or None if there's no leader."""
        leaders = [(host.leader_term, name) for name, host in self.world.hosts.items() if host.leader_term is not None]
        return max(leaders)[1] if leaders else None

    def _await_stable_leader(self, unit_s: float) -> None:
        """Wait for a stable leader. Raises InvariantViolated if there isn't one by the deadline."""
        world = self.world
        end = world.now + RECOVERY_DEADLINE * unit_s
        while world.now < end:
            world.run_until(lambda: self._leader() is not None, end - world.now)
            leader = self._leader()
            if leader and not world.run_until(lambda: self._leader() != leader, STABLE_LEADER_TIME * unit_s):  # noqa: B023
                return
        raise self._deadline_violation("the cluster didn't elect a stable leader")

    def _read_final_values(self, unit_s: float, mix: Mix) -> dict[str, Any]:
        """Read the final value of every key that the clients use."""
        final = {}
        for key in mix.names():
            variable = self._request_until_ok(Query(("get", NAMESPACE, key)), unit_s).value["variable"]
            final[key] = variable and variable["Items"][ITEM]
        return final

    def _request_until_ok(self, request: Command | Query, unit_s: float) -> Outcome:
        """Send a request to each server in turn until it succeeds. Raises InvariantViolated at the deadline."""
        world = self.world
        end = world.now + RECOVERY_DEADLINE * unit_s
        while world.now < end:
            for name in world.names:
                pending = world.submit(name, request)
                world.run_until(lambda pending=pending: pending.outcome is not None, ATTEMPT_TIMEOUT * unit_s)  # type: ignore[misc]
                if pending.outcome is not None and pending.outcome.kind == OK:
                    return pending.outcome
            world.run(unit_s / 2)
        raise self._deadline_violation("the cluster didn't serve a client request")

    def _check_history(self, clients: Clients, final: dict[str, Any]) -> None:
        history = clients.history()
        model = Map()
        now = self.world.now
        for violation in violated_guarantees(history, final, now, model):
            raise InvariantViolated(violation)
        result = linearizable(history, model)
        if result.verdict == VIOLATED:
            raise InvariantViolated(Violation(LINEARIZABILITY, now, "", str(result)))
        self._undecided = f"{LINEARIZABILITY} is {result}" if result.verdict == UNKNOWN else ""
        self._final_checks = frozenset({rules.SERVICE} if self._undecided else {rules.SERVICE, LINEARIZABILITY})

    def _deadline_violation(self, problem: str) -> InvariantViolated:
        suffix = "" if self.cluster.payloads else ", and no server ever sent a message"
        return self._service_violation(
            f"{problem} within {RECOVERY_DEADLINE:g} election timeouts after the last fault ended{suffix}"
        )

    def _service_violation(self, message: str) -> InvariantViolated:
        return InvariantViolated(Violation(rules.SERVICE, self.world.now, "", message))


class _NullOutput(StringIO):
    """A stream that discards everything written to it."""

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
        answer_timeout_s=ATTEMPT_TIMEOUT * unit_s,
        retry_s=unit_s / 2,
        patience_s=CLIENT_DEADLINE * unit_s,
    )
