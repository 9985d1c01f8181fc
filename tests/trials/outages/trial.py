"""Run one outage trial: build, inject, measure, run `raftsim why`, measure again, and try its repairs."""

import json
import sys
import time
from dataclasses import asdict, replace
from pathlib import Path

from tests.trials.cluster import Cluster, Json, Server
from tests.trials.kinds import Trial
from tests.trials.outages.cases import Case, draw_case
from tests.trials.outages.faults import FAULTS
from tests.trials.outages.record import Answer, Record, ServerState, survey_path
from tests.trials.outages.repairs import try_repairs
from tests.trials.products import build_cluster
from tests.trials.truth import Truth, measure
from tests.trials.waiting import in_parallel

_OPERATOR_DELAY_SECONDS = 12  # The time between the faults and the first query.
_ELECTION_SECONDS = 5
_MAX_ERROR_LENGTH = 2000


def run_trial(trial: Trial) -> Json:
    case = draw_case(trial.seed, trial.product)
    cluster, initial_state = build_cluster(case.cluster, trial.scratch)
    assert initial_state.leader is not None
    leader = cluster.servers[initial_state.leader]

    log_lines = {path.name: path.read_bytes().count(b"\n") for path in map(cluster.log_path, cluster.servers)}
    faults_started = time.strftime("%Y-%m-%d %H:%M:%S", time.gmtime())
    victims = _inject_faults(cluster, case, leader)
    time.sleep(_OPERATOR_DELAY_SECONDS)

    before = _measure_after_election(cluster)
    indexes = list(range(len(cluster.servers)))
    rotated = indexes[case.first_address :] + indexes[: case.first_address]
    vantages = {"one": rotated[:1], "all": rotated}
    from_one, from_all = in_parallel(lambda name: _run_why(cluster, name, vantages[name], trial.output), vantages)
    after = measure(cluster)
    states = in_parallel(lambda server: _inspect(cluster, server), cluster.servers)
    cluster.save_logs(trial.output / "logs-before-repairs")

    record = Record(case.cluster, victims, leader.index, states, before, after, [], faults_started, log_lines)
    # Repairs change the cluster, so only one answer's repairs can be tried.
    from_all = replace(from_all, repairs=try_repairs(cluster, record, from_all))
    return asdict(replace(record, answers=[from_one, from_all]))


def _inject_faults(cluster: Cluster, case: Case, leader: Server) -> dict[str, list[int]]:
    """Inject the case's faults, and return each fault's victims."""
    by_rank = [leader, *cluster.peers(leader)]
    victims = {name: [by_rank[rank] for rank in ranks] for name, ranks in case.victim_ranks.items()}
    for name, servers in victims.items():
        for server in servers or [leader]:
            FAULTS[name].inject(cluster, server, leader)
    return {name: [server.index for server in servers] for name, servers in victims.items()}


def _measure_after_election(cluster: Cluster) -> Truth:
    truth = measure(cluster)
    if truth.leader is not None:
        return truth
    time.sleep(_ELECTION_SECONDS)
    return measure(cluster)


def _run_why(cluster: Cluster, vantage: str, queried: list[int], output: Path) -> Answer:
    servers = [cluster.servers[index] for index in queried]
    addresses = ",".join(map(cluster.api_url, servers))
    recording = f"RAFTSIM_WHY_RECORD={survey_path(output, vantage)}"
    command = ["env", recording, sys.executable, "-m", "raftsim", "why", "-json", f"-address={addresses}"]
    result = cluster.run(command, servers[0])
    try:
        document = json.loads(result.stdout)
    except ValueError:
        document = None
    if isinstance(document, dict):
        return Answer(vantage, queried, document)
    message = (result.stdout + result.stderr).strip()[-_MAX_ERROR_LENGTH:]
    return Answer(vantage, queried, None, f"exit code {result.returncode}: {message}")


def _inspect(cluster: Cluster, server: Server) -> ServerState:
    server.remember_id(cluster.read_id(server))
    return ServerState(list(server.ids), [*server.former_ips, server.ip], server.running, cluster.is_sealed(server))
