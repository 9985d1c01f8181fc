"""Run one partial failure trial: inject, write, get verdicts with both kinds of access, and test the tolerance."""

import json
import time
from concurrent.futures import ThreadPoolExecutor
from dataclasses import asdict, replace

from tests.trials.cluster import Cluster, Json, Server
from tests.trials.kinds import Trial
from tests.trials.maintenance.prediction import User
from tests.trials.maintenance.steps import Step, label
from tests.trials.partial import disks
from tests.trials.partial.access import FULL_ACCESS, open_route
from tests.trials.partial.cases import Case, draw_case
from tests.trials.partial.faults import FAULTS
from tests.trials.partial.record import SURVEY_FILE, Record, View
from tests.trials.partial.workload import write_large_values, writing_through
from tests.trials.products import build_cluster
from tests.trials.truth import measure
from tests.trials.waiting import in_parallel, poll

_OPERATOR_DELAY_SECONDS = 10  # The time between the fault and the first measurement.
_RECOVERY_SECONDS = 40


def run_trial(trial: Trial) -> Json:
    case = draw_case(trial.seed, trial.product)
    if case.fault and FAULTS[case.fault].needs_volumes:
        for index in range(len(case.cluster.names)):
            disks.mount_volume(trial.scratch / f"data{index}")
    cluster, initial_state = build_cluster(case.cluster, trial.scratch)
    assert initial_state.leader is not None
    leader = cluster.servers[initial_state.leader]
    users = {
        "full": _create_user(trial, "full", cluster, leader, FULL_ACCESS.credential),
        "limited": _create_user(trial, "limited", cluster, leader, case.limit.credential),
    }

    victims = _inject_fault(cluster, case, leader)
    write_large_values(cluster, leader)
    time.sleep(_OPERATOR_DELAY_SECONDS)

    # Losing a working voter hurts more than losing an impaired one.
    stop_order = sorted(case.stop_order, key=lambda index: index in victims)
    views, twins = {}, {}
    truth = measure(cluster)
    for name, access in (("full", FULL_ACCESS), ("limited", case.limit)):
        addresses = open_route(cluster, access.route, cluster.servers[case.first_address])
        with writing_through(cluster, cluster.servers if case.busy else []):
            why, twins[name] = _query(users[name], addresses)
        before, truth = truth, measure(cluster)
        views[name] = View(before, truth, why)

    record = Record(_describe(case), case.fault, victims, views)
    claimed = max(max(views[name].why_tolerance, _model_tolerance(twins[name])) for name in views)
    if claimed and truth.writable:
        stopped = [index for index in stop_order if index in truth.voters or not truth.members][:claimed]
        record = replace(record, stopped=stopped, survived=_survives_killing(cluster, stopped))

    # `plan` only needs the models, so don't let the servers compete with it for CPU time.
    for server in cluster.servers:
        cluster.pause(server)
    outcomes = _plan_outcomes(users, twins, stop_order[0])
    views = {name: replace(view, plan_outcome=outcomes[name]) for name, view in views.items()}
    return asdict(replace(record, views=views))


def _describe(case: Case) -> str:
    fault = f"{case.fault} on ranks {case.victim_ranks}" if case.fault else "no fault"
    return f"{case.cluster.describe()}, {'busy' if case.busy else 'idle'}, {fault}, {case.limit.describe()}"


def _create_user(trial: Trial, view: str, cluster: Cluster, leader: Server, credential: str) -> User:
    directory = trial.output / view
    directory.mkdir()
    environment = cluster.cli_environment(leader)
    if credential == "reader":
        environment[cluster.credential_variable] = cluster.create_reader(leader)
    elif credential == "none":
        del environment[cluster.credential_variable]
    servers = [{"name": server.name, "id": server.ids[-1], "ip": server.ip} for server in cluster.servers]
    return User(directory, environment, servers)


def _inject_fault(cluster: Cluster, case: Case, leader: Server) -> list[int]:
    """Inject the case's fault, and return its victims."""
    if case.fault is None:
        return []
    by_rank = [leader, *cluster.peers(leader)]
    victims = [by_rank[rank] for rank in case.victim_ranks]
    for victim in victims:
        FAULTS[case.fault].inject(cluster, victim, leader)
    return [victim.index for victim in victims]


def _query(user: User, addresses: list[str]) -> tuple[Json, Json]:
    """Run `why` and `twin` concurrently, and return their results."""
    option = f"-address={','.join(addresses)}"
    recording_user = replace(user, environment={**user.environment, "RAFTSIM_WHY_RECORD": SURVEY_FILE})
    with ThreadPoolExecutor() as pool:
        twin = pool.submit(user.twin, [], [option])
        result = recording_user.raftsim("why", "-json", option)
    (user.directory / "why.txt").write_text(result.stdout + result.stderr)
    (user.directory / "twin.txt").write_text(twin.result()["output"])
    try:
        return json.loads(result.stdout), twin.result()
    except ValueError:
        return {}, twin.result()


def _plan_outcomes(users: dict[str, User], twins: dict[str, Json], server: int) -> dict[str, str]:
    """Return each view's outcome for stopping the server. If both views have the same model, `plan` runs once."""
    full = _plan_to_stop(users["full"], twins["full"], server)
    is_same_model = twins["full"]["cluster"] and twins["full"]["cluster"] == twins["limited"]["cluster"]
    limited = full if is_same_model else _plan_to_stop(users["limited"], twins["limited"], server)
    return {"full": full, "limited": limited}


def _plan_to_stop(user: User, twin: Json, server: int) -> str:
    if "Traceback" in twin["output"]:
        return "crashed"
    # More seeds cost CPU time, and can only make a safe outcome less likely.
    plan = user.plan(twin, [], [Step("stop", (label(server),))], ["-seeds=1"])
    (user.directory / "plan.json").write_text(json.dumps(plan, indent=1))
    return plan["outcome"]


def _model_tolerance(twin: Json) -> int:
    """Return how many of the voters that are certainly up in the model can fail."""
    nodes = twin["cluster"]["nodes"] if twin["cluster"] else []
    voters = [node for node in nodes if node.get("voter", True)]
    return sum(node.get("up", True) is True for node in voters) - (len(voters) // 2 + 1)


def _survives_killing(cluster: Cluster, stopped: list[int]) -> bool:
    for index in stopped:
        cluster.kill(cluster.servers[index])

    def accepts_write() -> bool:
        return any(in_parallel(lambda server: cluster.write(server, "survivor"), cluster.servers))

    return bool(poll(accepts_write, _RECOVERY_SECONDS))
