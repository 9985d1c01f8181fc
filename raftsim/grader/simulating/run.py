"""A single run of an implementation, fully determined by its seed.

In the first phase, faults are injected while clients send requests. Then all faults are cleared, and the cluster must
recover, as `liveness.py` describes. The client history must be linearizable. Finally, the cluster must keep serving
while a minority is down.
"""

from collections.abc import Callable, Iterable, Mapping, Sequence
from contextlib import redirect_stdout
from dataclasses import dataclass, field, replace
from io import StringIO
from random import Random
from typing import Any, Final, TextIO

from raftsim.check import UNKNOWN, VIOLATED, Map, linearizable
from raftsim.check.all_checkers import Checkers
from raftsim.check.client_history.client_guarantees import LINEARIZABILITY, violated_guarantees
from raftsim.check.violation import InvariantViolated, Violation
from raftsim.grader.invariants import rules
from raftsim.grader.invariants.lab_commits import with_lab_commits
from raftsim.grader.invariants.rules import invariants
from raftsim.grader.loading import contract
from raftsim.grader.loading.client_commands import PROBE_READ, PROBE_WRITE, ClientCommands
from raftsim.grader.loading.feature_declaration import (
    CONNECTIONS,
    CRASHLESS,
    MEMBERSHIP,
    NEEDED_FACTS,
    OPERATIONS,
    STABLE_LEADER,
    Declaration,
)
from raftsim.grader.loading.implementation import Implementation
from raftsim.grader.progress.blockage import Blockage
from raftsim.grader.progress.cluster_state import ClusterState
from raftsim.grader.progress.diagnosis import diagnose
from raftsim.grader.simulating.cluster import Livelock, SourceLocator, UserCluster
from raftsim.grader.simulating.draws import MessageDraws
from raftsim.grader.simulating.fault_scheduler import Burst, FaultScheduler
from raftsim.grader.simulating.fault_schedules import draw
from raftsim.grader.simulating.faults import BASELINE_LATE, MEDIAN_DELAY, Plan
from raftsim.grader.simulating.features.configurations import SPARE_SERVERS, MembershipCommands
from raftsim.grader.simulating.features.connections import Connections
from raftsim.grader.simulating.features.feature_host import FeatureHost
from raftsim.grader.simulating.features.feature_liveness import FeatureRecovery
from raftsim.grader.simulating.features.needless_elections import DeniedPreVotes, check_idle_leader
from raftsim.grader.simulating.features.operations import with_features
from raftsim.grader.simulating.host import UserHost
from raftsim.grader.simulating.liveness import ATTEMPT_TIMEOUT, Recovery, current_leader
from raftsim.grader.simulating.minorities import choose_minority
from raftsim.grader.simulating.stale_messages import StaleMessages
from raftsim.grader.simulating.state_monitor import StateMonitor
from raftsim.raft.config import Server, initial
from raftsim.server.faults.delays import LongTail
from raftsim.server.faults.link_model import NetworkModel
from raftsim.server.peer_messages import PeerInfo
from raftsim.server.requests import REFUSED, Command, Outcome, Query
from raftsim.sim.clients import Clients, Load
from raftsim.sim.network import Network
from raftsim.sim.server_config import Observer
from raftsim.sim.simulation import Simulation
from raftsim.sim.workload import ITEM, NAMESPACE, Mix

# How long to wait for the first election, as a multiple of the first timer. If there's no election by then, the first
# timer is used as the election timeout.
FIRST_ELECTION: Final = 1000.0
LAB_TIMEOUT_S: Final = 0.3  # minimum election timeout for the MIT lab, where a server may campaign as soon as it starts
# The following durations are in election timeouts.
CLIENT_DEADLINE: Final = 16.0  # how long a client waits before giving up

ELECTIONS: Final = "elections"  # no commands and no crashes
REPLICATION: Final = "replication"  # no crashes
PERSISTENCE: Final = "persistence"  # no snapshots
SNAPSHOTS: Final = "snapshots"
MIXED: Final = 0  # a special server count: consecutive seeds alternate between three and five servers
CRASHLESS_SHARE: Final = 1 / 3  # of the runs of an implementation that declares `crashless`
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

    def tested(self, user: Implementation) -> Implementation:
        """Return the implementation without the declared features that these runs can't test."""
        unusable = {feature for feature, facts in NEEDED_FACTS.items() if not user.facts.issuperset(facts)}
        return replace(user, facts=user.facts - (OPERATIONS if self.only else unusable))

    def spares(self, user: Implementation, seed: int) -> tuple[str, ...]:
        """Return the names of the servers that start outside the configuration."""
        count = SPARE_SERVERS if MEMBERSHIP in self.tested(user).facts else 0
        return tuple(f"n{len(self.names(seed)) + number + 1}" for number in range(count))


@dataclass(frozen=True, slots=True)
class RunResult:
    """The outcome of a run.

    `violation` is None if every invariant held. `exercised` names the invariants that the run exercised. `plan`
    includes only the faults that started before the violation. `undecided` explains why the linearizability check was
    inconclusive, or is "" if it wasn't. After a liveness failure, `stacks` maps each server that reported stuck threads
    to their stacks.

    A failed run has its final `state`, and a `blockage` if that state shows why it's stuck. `elapsed` is the number of
    election timeouts since the fault phase started. `has_recovered` is whether the servers caught up after that phase.
    """

    violation: Violation | None
    plan: Plan
    exercised: frozenset[str]
    tracebacks: Sequence[str]
    calls: int
    events: int
    virtual_s: float
    undecided: str
    bursts: Sequence[Burst] = ()
    stacks: Mapping[str, str] = field(default_factory=dict)
    state: ClusterState | None = None
    blockage: Blockage | None = None
    elapsed: float = 0.0
    has_recovered: bool = False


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
        user = options.tested(user)
        spares = options.spares(user, seed)
        names = (*options.names(seed), *spares)
        crashes = options.crashes and not _is_crashless(user, seed)
        self.plan = plan or with_features(
            draw(Random(f"{seed}/faults"), names, crashes=crashes, is_lab=user.is_lab), seed, names, user.facts
        )
        run_seed = seed + (self.plan.variant << 64)  # seeds everything except the faults
        checked = invariants(user.facts)
        self.checkers = Checkers(invariants=with_lab_commits(checked) if user.is_lab else checked)
        self.world: Simulation[UserHost] = Simulation(
            names, seed=run_seed, network=None, checkers=self.checkers, strict=True, observers=observers
        )
        members = initial(Server(name, name) for name in options.names(seed))
        world = self.world
        self._draws = MessageDraws(run_seed)
        world.network = Network(world.timeline, NetworkModel(), self._draws)
        self.cluster = UserCluster(
            user=user,
            members=members,
            seed=str(run_seed),
            timeline=world.timeline,
            network=world.network,
            listeners=world.listeners,
            places=places or SourceLocator(),
            persists=crashes,
            lazy_snapshots=self.plan.lazy_snapshots,
            is_impatient=self.plan.is_impatient,
            spares=spares,
            settings=user.declaration.draw_settings(seed, self.plan.at_default),
            commands=MembershipCommands(names) if MEMBERSHIP in user.facts else ClientCommands(),
        )
        if contract.SNAPSHOT in user.facts and options.only in ("", SNAPSHOTS):
            intervals = SNAPSHOT_ENTRIES if options.only == SNAPSHOTS else (0, *SNAPSHOT_ENTRIES)
            self.cluster.snapshot_entries = Random(f"{seed}/snapshots").choice(intervals)
        hosts: Any = world.hosts
        self._connections = Connections(self.cluster, hosts, self._draws) if CONNECTIONS in user.facts else None
        for name in names:
            world.place(self._new_host(name))
        self._seed = run_seed
        self._options = options
        self._final_checks: frozenset[str] = frozenset()  # the invariants that were checked at the end of the run
        self._scheduler = FaultScheduler(world, self.cluster, sends_commands=options.only != ELECTIONS)
        self._undecided = ""
        self._faults_start_s = 0.0
        self._has_recovered = False
        self.is_livelocked = False
        self.monitor = StateMonitor(world, self.cluster, self.checkers.expected)
        if STABLE_LEADER in user.facts:
            DeniedPreVotes(world, self.checkers)

    def _new_host(self, name: str) -> UserHost:
        info = PeerInfo(name, name, name, 3)
        if self.cluster.user.declaration == Declaration():
            return UserHost(info, name, self.cluster)
        return FeatureHost(info, name, self.cluster, self._connections, self.checkers)

    def simulate(self, output: TextIO | None = None) -> RunResult:
        """Run the simulation. Anything that the user's code prints goes to `output`, or is discarded if that's None."""
        violation = None
        try:
            with redirect_stdout(output or _NullOutput()), self.cluster.limit:
                self._run_phases()
        except InvariantViolated as error:
            violation = error.violation
        except Livelock as livelock:
            self.is_livelocked = True
            violation = self._service_violation(str(livelock)).violation
        state = self.monitor.state(with_messages=True) if violation else None
        return RunResult(
            violation=violation,
            plan=replace(self.plan, faults=tuple(self._scheduler.started)),
            bursts=self._scheduler.bursts,
            exercised=frozenset(self.checkers.first_checked) | self._final_checks,
            tracebacks=self.cluster.tracebacks,
            calls=self.cluster.calls,
            events=self.world.events,
            virtual_s=self.world.now,
            undecided=self._undecided,
            stacks=self._stuck_threads(violation),
            state=state,
            blockage=diagnose(state, violation) if state and violation and not self.is_livelocked else None,
            elapsed=(self.world.now - self._faults_start_s) / self.cluster.timeout_s,
            has_recovered=self._has_recovered,
        )

    def _stuck_threads(self, violation: Violation | None) -> dict[str, str]:
        if violation is None or violation.invariant not in rules.ALL_LIVENESS:
            return {}
        with redirect_stdout(_NullOutput()):
            return {name: stacks for name, host in self.world.hosts.items() if (stacks := host.stacks())}

    def _start_servers(self) -> float:
        """Start the servers, and return their election timeout."""
        world = self.world
        for name in world.names:
            world.start(name)
        world.run(0)
        timers = [host.first_timer_s for host in world.hosts.values() if host.first_timer_s]
        if not timers:
            raise self._service_violation("no server set a timer on startup, so nothing will ever happen")
        unit_s = self.cluster.timeout_s = self._draws.unit_s = self._election_timeout(max(timers))
        for host in world.hosts.values():
            host.random.key_by(lambda: world.now / unit_s)
        return unit_s

    def _run_phases(self) -> None:
        plan = self.plan
        unit_s = self._start_servers()
        only_elections = self._options.only == ELECTIONS
        gate = _ClientGate(self.world)
        clients = Clients(gate, _load(0 if only_elections else plan.clients, unit_s), self._seed)
        self._run_with_faults(unit_s)
        clients.stop()
        recovery = self._start_recovery()
        if only_elections:
            recovery.await_stable_leader()
            self._check_without(plan.late_minority, recovery, recovery.await_stable_leader)
            self._final_checks = frozenset({rules.SERVICE})
            return
        gate.is_open = False  # a retry is a new command, which could hide a stuck follower
        self._check_without(plan.early_minority, recovery, lambda: _write_and_read(recovery))
        recovery.restart_minority()
        recovery.await_catch_up()
        self._has_recovered = True
        gate.is_open = True
        if not plan.ends_after_recovery:
            self._check_recovered_cluster(recovery, clients)

    def _check_recovered_cluster(self, recovery: Recovery, clients: Clients) -> None:
        # All writes must precede the final reads.
        self.world.run_until(lambda: clients.idle, 2 * CLIENT_DEADLINE * self.cluster.timeout_s)
        operation_checks = frozenset() if self.plan.skips_operations else recovery.check_operations()
        final = self._read_final_values(recovery, clients.load.mix)
        recovery.await_catch_up()
        self._check_history(clients, final)
        self._final_checks |= operation_checks
        if STABLE_LEADER in self.cluster.user.facts:
            check_idle_leader(self.world, recovery)
            self._final_checks |= {rules.STABLE_LEADERSHIP}
        self._check_without(self.plan.late_minority, recovery, lambda: _write_and_read(recovery))
        recovery.check_removals()  # This comes last, because a smaller cluster may have no minority to kill.

    def _check_without(self, minority_seed: int, recovery: Recovery, check: Callable[[], None]) -> None:
        """Kill a minority and run a liveness check, unless the seed is 0 or the cluster needs all of its servers."""
        minority = choose_minority(self.monitor.state(), Random(minority_seed)) if minority_seed else []
        if not minority:
            return
        recovery.kill_minority(minority)
        try:
            check()
        except InvariantViolated as error:
            # A membership change that was still in flight can make the cluster depend on the minority after all.
            if error.violation.invariant not in rules.LIVENESS or self.monitor.state().should_progress():
                raise

    def _start_recovery(self) -> Recovery:
        if self._connections is not None:
            self._connections.end_delays()
        if self.cluster.user.facts & OPERATIONS:
            return FeatureRecovery(self.world, self.cluster, self.checkers.expected)
        return Recovery(self.world, self.cluster)

    def _run_with_faults(self, unit_s: float) -> None:
        world = self.world
        plan = self.plan
        world.network.model = NetworkModel(_delay(plan.late, unit_s), plan.loss, plan.duplicate)
        self.cluster.stall_s = plan.stall * unit_s
        self.cluster.snapshot_s = plan.snapshot_time * unit_s
        stale_messages = StaleMessages(world, unit_s, plan.echo, self._draws)
        self._faults_start_s = world.now
        self._scheduler.schedule(plan.faults)
        world.run(plan.length * unit_s)
        world.network.model = NetworkModel(_delay(BASELINE_LATE, unit_s))
        self.cluster.stall_s = 0.0
        stale_messages.end()
        self._scheduler.end()

    def _election_timeout(self, timer_s: float) -> float:
        """Estimate the implementation's election timeout.

        This is normally its first timer. If servers use a shorter timer to poll the clock, it's the time until the
        first election.
        """
        sent = self.cluster.payloads  # a single server becomes leader without sending any messages
        elected = self.world.run_until(lambda: bool(sent or current_leader(self.world)), FIRST_ELECTION * timer_s)
        election_s = self.world.now if elected else 0.0
        min_s = LAB_TIMEOUT_S if self.cluster.user.is_lab else 0.0
        return max(timer_s, election_s, min_s)

    def _read_final_values(self, recovery: Recovery, mix: Mix) -> dict[str, Any]:
        """Read the final value of every key that the clients use."""
        final = {}
        for key in mix.names():
            variable = recovery.serve(Query(("get", NAMESPACE, key))).value["variable"]
            final[key] = variable and variable["Items"][ITEM]
        return final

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
        self._final_checks = frozenset(rules.LIVENESS if self._undecided else (*rules.LIVENESS, LINEARIZABILITY))

    def _service_violation(self, message: str) -> InvariantViolated:
        return InvariantViolated(Violation(rules.SERVICE, self.world.now, "", message))


class _ClientGate:
    """The clients' view of the cluster. While the gate is closed, requests are refused before they reach a server."""

    def __init__(self, world: Simulation[UserHost]) -> None:
        self.is_open = True
        self.names = world.names
        self._world = world

    @property
    def now(self) -> float:
        return self._world.now

    def after(self, delay_s: float, act: Callable[[], None]) -> None:
        self._world.after(delay_s, act)

    def submit(self, name: str, request: Command | Query, done: Callable[[Outcome], None]) -> None:
        if self.is_open:
            self._world.submit(name, request, done)
        else:
            done(Outcome(REFUSED))


class _NullOutput(StringIO):
    """A stream that discards everything written to it."""

    def write(self, text: str) -> int:
        return len(text)


def _write_and_read(recovery: Recovery) -> None:
    recovery.serve(PROBE_WRITE)
    recovery.serve(PROBE_READ)
    recovery.await_catch_up()


def _is_crashless(user: Implementation, seed: int) -> bool:
    """Return whether this run has no crashes, so that a frequent persistence bug can't hide every other bug."""
    return CRASHLESS in user.facts and Random(f"{seed}/crashless").random() < CRASHLESS_SHARE


def _delay(late: float, unit_s: float) -> LongTail:
    return LongTail(MEDIAN_DELAY * unit_s, late * unit_s)


def _load(clients: int, unit_s: float) -> Load:
    return Load(
        clients=clients,
        mix=Mix(prefix="", keys=2, gets=1, puts=2, cas=0, deletes=0),
        sessions=False,
        think_s=unit_s,
        travel_s=unit_s / 50,
        answer_timeout_s=ATTEMPT_TIMEOUT * unit_s,
        retry_s=unit_s / 2,
        patience_s=CLIENT_DEADLINE * unit_s,
    )
