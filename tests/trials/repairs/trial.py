"""Run one repair trial. Its seed is the index of its case."""

import json
import re
import sys

from raftsim.ops.logs.diagnosis.advice import printable_repairs
from raftsim.ops.why.findings import Step
from tests.trials.cluster import Cluster, Json, Server
from tests.trials.cluster_spec import ClusterSpec
from tests.trials.kinds import Trial
from tests.trials.products import build_cluster
from tests.trials.repairs.admin import Admin, StepFailed
from tests.trials.repairs.cases import CASES, Case
from tests.trials.repairs.results import fingerprint
from tests.trials.truth import measure
from tests.trials.waiting import poll, wait_for

_DIAGNOSIS_SECONDS = 45
_RECOVERY_SECONDS = 90
_KEY = "written-before-the-fault"


def run_trial(trial: Trial) -> Json:
    case = CASES[trial.seed]
    names = [f"n{number + 1}" for number in range(case.servers)]
    cluster, state = build_cluster(ClusterSpec(case.product, names, acls=case.product == "vault"), trial.scratch)
    assert state.leader is not None
    leader = cluster.servers[state.leader]
    wait_for(lambda: cluster.write(leader, _KEY), "a write")
    # Recovering from quorum loss can drop the very latest write, so make sure that this isn't it.
    wait_for(lambda: len(measure(cluster).replicating) == case.servers, "a later write")
    victims = cluster.peers(leader) if case.loses_victims else cluster.peers(leader)[:1] or [leader]
    for victim in victims:
        case.inject(cluster, victim, leader)

    admin = Admin(cluster, victims[0], leader)
    record = {"version": _version(cluster), "fingerprint": fingerprint(printable_repairs(case.product)[case.cause])}
    try:
        record["steps"] = _follow_advice(case, admin)
        _check_recovery(cluster, [leader] if case.loses_victims else cluster.servers)
    except StepFailed as error:
        record["failure"] = str(error)
    return record | {"transcript": admin.transcript}


def _follow_advice(case: Case, admin: Admin) -> list[int]:
    """Follow the steps that apply, and return their numbers."""
    steps = printable_repairs(case.product)[case.cause] if case.is_withheld else _printed_steps(case, admin.cluster)
    numbers = []
    for number, step in enumerate(steps, start=1):
        if not (case.skips and re.search(case.skips, step.instruction, re.IGNORECASE)):
            admin.follow(step)
            numbers.append(number)
    return numbers


def _printed_steps(case: Case, cluster: Cluster) -> tuple[Step, ...]:
    finding = poll(lambda: _find(case, cluster), _DIAGNOSIS_SECONDS)
    if finding is None:
        raise StepFailed(f"explain doesn't report {case.cause}")
    steps = tuple(
        Step(step["Description"], step["Command"], step["Destructive"], step["Condition"]) for step in finding["Steps"]
    )
    if fingerprint(steps) != fingerprint(printable_repairs(case.product)[case.cause]):
        raise StepFailed(f"explain withholds steps of {case.cause}, which is {finding['Confidence']}")
    return steps


def _find(case: Case, cluster: Cluster) -> Json | None:
    logs = [str(cluster.log_path(server)) for server in cluster.servers]
    result = cluster.run([sys.executable, "-m", "raftsim", "explain", "-json", *logs], cluster.servers[0])
    findings = json.loads(result.stdout)["Findings"]
    return next((finding for finding in findings if finding["Cause"] == case.cause and finding["Ongoing"]), None)


def _check_recovery(cluster: Cluster, expected: list[Server]) -> None:
    """Raise StepFailed unless exactly the expected servers are replicating voters, and they have the old data."""

    def is_healthy() -> bool:
        truth = measure(cluster)
        voters = sorted(index for index in truth.voters if index is not None)
        return truth.writable and voters == truth.replicating == [server.index for server in expected]

    if not poll(is_healthy, _RECOVERY_SECONDS):
        raise StepFailed(f"the cluster didn't recover: {measure(cluster)}")
    if not all(_has_old_key(cluster, server) for server in expected):
        raise StepFailed("a write was lost")


def _has_old_key(cluster: Cluster, server: Server) -> bool:
    read = {
        "etcd": f"etcdctl get --consistency=s {_KEY}",
        "nomad": f"nomad namespace status {_KEY}",
        "consul": f"consul kv get -stale {_KEY}",
        "vault": f"vault read cubbyhole/{_KEY}",
    }[cluster.spec.product]
    return _KEY in cluster.run(read, server).stdout


def _version(cluster: Cluster) -> str:
    output = cluster.run([cluster.spec.product, "--version"], cluster.servers[0]).stdout
    return re.findall(r"\d+\.\d+\.\d+", output)[0]
