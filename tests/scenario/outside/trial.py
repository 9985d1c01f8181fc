"""Run one case or sequence as `raftsim run` would, with the observer attached."""

from dataclasses import dataclass, field
from typing import NamedTuple

from raftsim.raft.roles import LEARNER, VOTER
from raftsim.scenario.language.read_scenario import scenario_from_head
from raftsim.scenario.model.operator_calls import remove_peer, transfer_leadership
from raftsim.scenario.run_options import RunOptions
from raftsim.scenario.runner import run_simulated
from raftsim.scenario.single_run import run_scenario
from tests.scenario.outside.cases import CLIENTS, IDLE, PUTS
from tests.scenario.outside.connections import LIVE, WRITE_INTERVALS_S, observe
from tests.scenario.outside.sequences import Sequence

CALM_S = 0.3  # before the fault, and after the recovery
FAULT_S = 1.4  # longer than an election timeout
RECOVERY_S = 2.5  # Some faults destroy the cluster, which is also worth comparing.
STATUS_INTERVAL_S = 0.01  # when the observer may have no writes to go by
FIRST_PUTS = 3
PUT_PREFIXES = ("put/", "scenario/")
CLIENT_COUNT = 8
_CLIENTS = [{"name": "app", "count": CLIENT_COUNT, "rate": "200/s", "mix": {"put": 1}}]


class Act(NamedTuple):
    """An injection or an operation. It's `decisive` if a leader among its targets can't commit until the repair."""

    name: str
    targets: tuple[str, ...]
    start_s: float
    end_s: float
    decisive: bool = False


@dataclass
class Trial:
    """What the test did and when, what the observer saw, and what raftsim reported. Times are on the run's clock."""

    case: object
    tier: str
    seed: int
    acts: list[Act] = field(default_factory=list)
    repairs_s: list[float] = field(default_factory=list)
    quiet_s: list[tuple[float, float]] = field(default_factory=list)  # when a sequence kept the observer from writing
    puts: list[float] = field(default_factory=list)  # when the run was told to send each write
    end_s: float = 0.0
    acknowledged_puts: int = 0  # by `end_s`. The run continues while the observer reads them back.
    log: object = None
    report: object = None
    figures: object = None  # from `Cluster`


def run_trial(case, tier, seed):
    trial = Trial(case, tier, seed)
    head = {"name": "observed"}
    script, cases = _SingleFault, [case]
    if isinstance(case, Sequence):
        script, cases = _ManyFaults, [step.case for step in case.steps]
        head["cluster"] = {"nodes": case.servers}
    if tier != LIVE:
        head["tier"] = tier
        if any(each.kind and each.kind.needs_files for each in cases):
            head["disks"] = {"form": "bytes"}
    if case.load == CLIENTS:
        head["clients"] = _CLIENTS
    scenario = scenario_from_head(head, "observed.py", program=lambda cluster: script(trial, cluster).run())
    options = RunOptions(live=tier == LIVE, slack=10, digested=False)
    trial.report = run_scenario(scenario, seed, options, lambda _: None, None, run_simulated)
    assert trial.log is not None, trial.report.reason
    return trial


class _Script:
    """Subclasses define `_disturb`, which ends with every fault cleared."""

    def __init__(self, trial, cluster):
        self._trial = trial
        self._cluster = cluster
        self._context = cluster._context  # Some faults have no step, so all of them use the steps' common path.

    def run(self):
        trial, cluster = self._trial, self._cluster
        if trial.case.load == PUTS:
            cluster.put(FIRST_PUTS)  # These wait for the first election, which isn't a stall.
        cluster.wait_for_leader()
        with observe(
            trial.tier, self._context.target, STATUS_INTERVAL_S if trial.case.load == IDLE else 0.05
        ) as observer:
            self._spend(CALM_S)
            self._disturb(observer)
            self._spend(RECOVERY_S, until=lambda: cluster.holds({"leader": "one"}))
            observer.set_writing(True)
            self._spend(CALM_S)
            if trial.case.load == CLIENTS:
                cluster.stop({"client": "app"})
                cluster.run("50ms")
            trial.end_s = cluster.now
            trial.acknowledged_puts = sum(batch.counts()["ok"] for batch in self._context.batches)
            trial.figures = cluster.figures()
            trial.log = observer.finish()

    def _repair(self):
        self._trial.repairs_s.append(self._cluster.now)
        self._cluster.clear_faults()

    def _spend(self, for_s, until=lambda: False):
        """Let time pass. With PUTS, the run writes to the servers in turn, without waiting for responses."""
        trial, cluster = self._trial, self._cluster
        deadline = cluster.now + for_s
        while (left_s := round(deadline - cluster.now, 6)) > 0 and not until():
            if trial.case.load != PUTS:
                cluster.run(f"{min(0.1, left_s):f}s")
                continue
            number = len(trial.puts)
            trial.puts.append(cluster.now)
            cluster.put(f"put/{number}=a", via=cluster.names[number % len(cluster.names)], wait=False)
            cluster.run(f"{min(2 * WRITE_INTERVALS_S[trial.tier], left_s):f}s")


class _SingleFault(_Script):
    def _disturb(self, observer):
        case, cluster = self._trial.case, self._cluster
        if case.load == IDLE:
            observer.set_writing(False)
            self._spend(CALM_S)
        targets = case.servers(cluster.wait_for_leader(), cluster.names)
        start_s = cluster.now
        for server in targets:
            if case.kind is None:
                getattr(cluster, case.action)(server)
            else:
                self._context.inject(case.fault(server, cluster.names))
        self._trial.acts.append(Act(case.action, targets, start_s, cluster.now))
        self._spend(FAULT_S)
        self._repair()


class _ManyFaults(_Script):
    """If there's no leader, a step targets the previous one."""

    def _disturb(self, observer):
        trial, cluster = self._trial, self._cluster
        leader = cluster.wait_for_leader()
        for step in trial.case.steps:
            leader = self._context.target.leader() or leader
            self._act(step, leader)
            self._wait(observer, step.for_s, is_writing=step.writes[0])
            if step.then_s is not None:
                self._repair()
                self._wait(observer, step.then_s, is_writing=step.writes[1])
        self._repair()

    def _wait(self, observer, for_s, *, is_writing):
        start_s = self._cluster.now
        observer.set_writing(is_writing)
        self._spend(for_s)
        observer.set_writing(True)
        if not is_writing:
            self._trial.quiet_s.append((start_s, self._cluster.now))

    def _act(self, step, leader):
        case, cluster, world = step.case, self._cluster, self._context.fault_table.world
        name, start_s = case.action, cluster.now
        targets = []
        for server in case.servers(leader, cluster.names):
            if case.kind is None:
                name = self._request(case.action, server, leader)
            elif (fault := step.fault(server, cluster.names)).unmet_precondition(world):
                continue
            else:
                self._context.inject(fault)
            targets.append(server)
        if targets:
            decisive = bool(case.kind and case.kind.interrupts_service) and self._has_several_voters()
            self._trial.acts.append(Act(name, tuple(targets), start_s, cluster.now, decisive))

    def _has_several_voters(self):
        newest = self._context.server_groups.configurations.newest()
        return newest is not None and sum(server["voter"] for server in newest["servers"]) > 1

    def _request(self, operation, server, leader):
        """Send an operator's request without waiting for it, and return its name in the figures."""
        context = self._context
        if operation in {"transfer", "remove"}:
            call = {"transfer": transfer_leadership, "remove": remove_peer}[operation](context.target.ids[server])
        else:
            call = context.prepare_change(((VOTER if operation == "voter" else LEARNER, server),))
            operation = "change"
        context.target.call(leader, call)
        return operation
