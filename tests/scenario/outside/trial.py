"""Run one case as `raftsim run` would, with the observer attached."""

from dataclasses import dataclass, field

from raftsim.scenario.language.read_scenario import scenario_from_head
from raftsim.scenario.run_options import RunOptions
from raftsim.scenario.runner import run_simulated
from raftsim.scenario.single_run import run_scenario
from tests.scenario.outside.cases import CLIENTS, IDLE, PUTS
from tests.scenario.outside.connections import LIVE, WRITE_INTERVALS_S, observe

CALM_S = 0.3  # before the fault, and after the recovery
FAULT_S = 1.4  # longer than an election timeout
RECOVERY_S = 2.5  # Some faults destroy the cluster, which is also worth comparing.
FIRST_PUTS = 3
PUT_PREFIXES = ("put/", "scenario/")
CLIENT_COUNT = 8
_CLIENTS = [{"name": "app", "count": CLIENT_COUNT, "rate": "200/s", "mix": {"put": 1}}]


@dataclass
class Trial:
    """What the test did and when, what the observer saw, and what raftsim reported. Times are on the run's clock."""

    case: object
    tier: str
    seed: int
    leader: str = ""
    targets: tuple[str, ...] = ()
    acted_s: tuple[float, float] = (0.0, 0.0)  # the start and end of the injection or operation
    repaired_s: tuple[float, float] = (0.0, 0.0)
    puts: list[float] = field(default_factory=list)  # when the run was told to send each write
    end_s: float = 0.0
    log: object = None
    report: object = None
    figures: object = None  # from `Cluster`


def run_trial(case, tier, seed):
    trial = Trial(case, tier, seed)
    head = {"name": "observed"}
    if tier != LIVE:
        head["tier"] = tier
        if case.kind and case.kind.needs_files:
            head["disks"] = {"form": "bytes"}
    if case.load == CLIENTS:
        head["clients"] = _CLIENTS
    scenario = scenario_from_head(head, "observed.py", program=lambda cluster: _Script(trial, cluster).run())
    options = RunOptions(live=tier == LIVE, slack=10, digested=False)
    trial.report = run_scenario(scenario, seed, options, lambda _: None, None, run_simulated)
    assert trial.log is not None, trial.report.reason
    return trial


class _Script:
    def __init__(self, trial, cluster):
        self._trial = trial
        self._cluster = cluster
        self._context = cluster._context  # Some faults have no step, so all of them use the steps' common path.

    def run(self):
        trial, cluster = self._trial, self._cluster
        is_idle = trial.case.load == IDLE
        if trial.case.load == PUTS:
            cluster.put(FIRST_PUTS)  # These wait for the first election, which isn't a stall.
        cluster.wait_for_leader()
        with observe(trial.tier, self._context.target, 0.01 if is_idle else 0.05) as observer:
            self._spend(CALM_S)
            if is_idle:
                observer.set_writing(False)
                self._spend(CALM_S)
            trial.leader = cluster.wait_for_leader()
            trial.acted_s = self._timed(self._act)
            self._spend(FAULT_S)
            trial.repaired_s = self._timed(cluster.clear_faults)
            self._spend(RECOVERY_S, until=lambda: cluster.holds({"leader": "one"}))
            observer.set_writing(True)
            self._spend(CALM_S)
            if trial.case.load == CLIENTS:
                cluster.stop({"client": "app"})
                cluster.run("50ms")
            trial.end_s = cluster.now
            trial.figures = cluster.figures()
            trial.log = observer.finish()

    def _act(self):
        trial, cluster = self._trial, self._cluster
        case = trial.case
        trial.targets = case.servers(trial.leader, cluster.names)
        for server in trial.targets:
            if case.kind is None:
                getattr(cluster, case.action)(server)
            else:
                self._context.inject(case.fault(server, cluster.names))

    def _timed(self, action):
        start_s = self._cluster.now
        action()
        return start_s, self._cluster.now

    def _spend(self, for_s, until=lambda: False):
        """Let time pass. With PUTS, the run writes to the servers in turn, without waiting for responses."""
        trial, cluster = self._trial, self._cluster
        deadline = cluster.now + for_s
        while cluster.now < deadline and not until():
            if trial.case.load != PUTS:
                cluster.run("100ms")
                continue
            number = len(trial.puts)
            trial.puts.append(cluster.now)
            cluster.put(f"put/{number}=a", via=cluster.names[number % len(cluster.names)], wait=False)
            cluster.run(f"{2 * WRITE_INTERVALS_S[trial.tier]}s")
