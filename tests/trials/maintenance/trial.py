"""Run one maintenance trial, and record what raftsim said and what really happened."""

import os
import random
from dataclasses import asdict, replace

from tests.trials.cluster import Json
from tests.trials.kinds import Trial
from tests.trials.maintenance.case import Case, draw_case
from tests.trials.maintenance.executor import Executor, StepFailed
from tests.trials.maintenance.monitor import Monitor, Outage
from tests.trials.maintenance.operations import Operations, operations_for
from tests.trials.maintenance.plans import PlanGenerator
from tests.trials.maintenance.prediction import User, model_names, requested_commands
from tests.trials.maintenance.runbook import RunbookFollower, runbook_of
from tests.trials.maintenance.sources import capture
from tests.trials.maintenance.state import State
from tests.trials.maintenance.steps import Step, label
from tests.trials.products import build_cluster
from tests.trials.waiting import SetupError, poll, wait_for

_DETECTION_SECONDS = 120
_MAX_LOAD_PER_CORE = 12
_MAX_FOLLOW_UPS = 2


def run_trial(trial: Trial) -> Json:
    rng = random.Random(f"maintenance {trial.seed}")
    case = draw_case(rng, trial.product)
    cluster, _ = build_cluster(case.spec, trial.scratch)
    operations = operations_for(cluster)
    monitor = Monitor(cluster)
    try:
        before = _prepare(case, operations, monitor)
        steps = draw_plan(rng, case, before.leader)
        record = _predict(case, steps, operations, monitor, rng)
        _set_cleanup(case, operations, monitor, enabled=True)
        follower = RunbookFollower(operations, monitor, model_names(record["twin"]), rng)
    except Outage:
        raise SetupError("the cluster lost its leader before the plan started") from None

    runbook = runbook_of(record["plan"]["report"])
    uses_runbook = bool(runbook) and follower.passes_initial_checks(runbook)
    executor = Executor(operations, monitor, case.zones, rng)
    failure = ""
    lost_writes: list[str] | None = None
    try:
        with monitor.running():
            monitor.state()
            try:
                follower.run(runbook) if uses_runbook else executor.run(steps)
            except StepFailed as error:
                failure = str(error)
        lost_writes = _lost_writes(operations, monitor)
    except Outage:
        failure = "writes stopped"

    # Passing trials are discarded too, or repeating only the failures would bias the figures. Load never excuses a
    # lost write.
    if not lost_writes:
        _reject_overload(failure or "the plan completed")
    measured = {
        "followed_runbook": uses_runbook,
        "failure": failure,
        "outage": lost_writes is None,
        "acknowledged_writes": len(monitor.acknowledged),
        "lost_writes": lost_writes or [],
        "longest_pause_s": round(monitor.longest_pause_s, 1),
        "timeline": monitor.timeline,
        "effects": follower.effects,
        "indexes": follower.indexes,
    }
    return record | {"measured": measured}


def draw_plan(rng: random.Random, case: Case, leader: int) -> list[Step]:
    servers = [label(index) for index in range(len(case.spec.names))]
    generator = PlanGenerator(
        rng=random.Random(rng.random()),
        product=case.spec.product,
        voters=servers[: case.spec.voters],
        non_voters=servers[case.spec.voters :],
        down=[label(index) for index in case.dead],
        leader=label(leader),
        zones=sorted(set(case.zones)),
    )
    return generator.procedure() if case.follows_procedure else generator.arbitrary()


def _prepare(case: Case, operations: Operations, monitor: Monitor) -> State:
    """Kill the case's dead servers, and wait until the product has noticed."""
    servers = operations.cluster.servers
    wait_for(lambda: operations.has_status_report(servers[monitor.state().leader]), "autopilot's first report")
    _set_cleanup(case, operations, monitor, enabled=False)
    for index in case.dead:
        operations.cluster.kill(servers[index])
    if case.dead:
        leader = servers[monitor.state().leader]
        wait_for(lambda: operations.reports_failure(leader), "the product to notice a failure", _DETECTION_SECONDS)
    return monitor.state()


def _set_cleanup(case: Case, operations: Operations, monitor: Monitor, *, enabled: bool) -> None:
    """Keep dead servers in the configuration until the plan starts, however long raftsim takes."""
    if case.dead:
        leader = operations.cluster.servers[monitor.state().leader]
        wait_for(lambda: operations.set_dead_server_cleanup(leader, enabled=enabled), "autopilot's configuration")


def _predict(case: Case, steps: list[Step], operations: Operations, monitor: Monitor, rng: random.Random) -> Json:
    cluster = operations.cluster
    servers = [{"name": server.name, "id": server.ids[-1], "ip": server.ip} for server in cluster.servers]
    before = monitor.state()
    contact_index = rng.choice(before.replicating_voters)
    contact = cluster.servers[contact_index]
    user = User(cluster.directory, cluster.cli_environment(contact), servers, contact_index)
    files = capture(case.source, cluster, contact)
    twin = user.twin(files, [f"-address={cluster.api_url(contact)}"] if case.source.method == "address" else [])
    plan = user.plan(twin, case.zones, steps, ["-runbook"])

    def succeeds(command: str) -> bool:
        return cluster.run(command, contact).returncode == 0

    # If `plan` can't tell and asks for the output of a command, the user supplies it. Every answer is graded.
    earlier_answers: list[Json] = []
    while files and (commands := requested_commands(twin, plan, succeeds)) and len(earlier_answers) < _MAX_FOLLOW_UPS:
        earlier_answers.append({"twin": twin, "outcome": plan["outcome"], "requested": commands})
        files += capture(replace(case.source, commands=commands), cluster, contact)
        twin = user.twin(files)
        plan = user.plan(twin, case.zones, steps, ["-runbook"])
    after = monitor.state()
    return {
        "case": asdict(case),
        "description": case.spec.describe(),
        "servers": servers,
        "contact": contact_index,
        "steps": [asdict(step) for step in steps],
        "files": files,
        "states_while_modeling": [asdict(before), asdict(after)],
        "twin": twin,
        "plan": plan,
        "earlier_answers": earlier_answers,
    }


def _reject_overload(failure: str) -> None:
    """Raise SetupError if the servers were starved of CPU time, so that resuming the batch repeats the trial."""
    load, _, _ = os.getloadavg()
    if load > _MAX_LOAD_PER_CORE * len(os.sched_getaffinity(0)):
        raise SetupError(f"can't trust the result ({failure}) at a load average of {load:.0f}")


def _lost_writes(operations: Operations, monitor: Monitor) -> list[str]:
    """Return the acknowledged keys that the cluster doesn't have. Raises Outage if they can't be read back."""
    servers = operations.cluster.servers
    stored = poll(lambda: operations.stored_keys(servers[monitor.state().leader]), 30)
    if stored is None:
        raise Outage
    return sorted(set(monitor.acknowledged) - set(stored))
