"""Observes a cluster until its diagnosis is stable or the time is up. This is the only stage that does I/O."""

import json
import os
import time
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import asdict, replace
from pathlib import Path
from typing import Final

from raftsim.api_client.client import ApiError
from raftsim.ops.why.diagnosis import Diagnosis, Health, diagnose
from raftsim.ops.why.findings import Cause
from raftsim.ops.why.leadership import LEASE_S
from raftsim.ops.why.local_disks import with_disks
from raftsim.ops.why.local_processes import local_cluster_at, local_faults, local_processes
from raftsim.ops.why.reliability import Risk
from raftsim.ops.why.server_state import State
from raftsim.products.facts import RAFTSIM
from raftsim.products.observation import LocalProcess, Round, Source, Survey
from raftsim.products.servers import Servers
from raftsim.products.survey import MALFORMED, Surveyor

TIME_LIMIT_S: Final = 10.5  # identifying the product adds up to 4 s, or 7 s for a very slow server
PATIENCE_S: Final = LEASE_S + 1  # how long to wait for an election, or for missing evidence
RECORD_VARIABLE: Final = "RAFTSIM_WHY_RECORD"  # the file to save the survey in, so that a test can replay it
INTERVAL_S: Final = 0.5
FIRST_INTERVAL_S: Final = 0.15  # usually long enough for a heartbeat
_MAY_PASS: Final = (Cause.NO_LEADER, Cause.NETWORK, Cause.UNREACHABLE, Cause.LAGGING, Cause.DISK, Cause.ADDRESS)


def watch(servers: Servers, client_flags: tuple[str, ...] = (), keep: str = "") -> Diagnosis:
    """Collect rounds of observations and return the last diagnosis. Raises ApiError for a malformed status."""
    survey = Survey(product=servers.product or RAFTSIM, rounds=(), client_flags=client_flags, keep=keep)
    surveyor = Surveyor(servers, survey.product)
    patience_s = max(PATIENCE_S, surveyor.observer.silence_s * PATIENCE_S / LEASE_S)
    discover = not surveyor.observer.has_detailed_status
    previous: Diagnosis | None = None
    while True:
        started_s = surveyor.elapsed_s
        processes = add_local_servers(surveyor, servers) if survey.product == RAFTSIM else ()
        latest, is_complete = surveyor.collect(TIME_LIMIT_S, discover=discover)
        if previous and not is_complete:  # requests that were cut short would look like failures
            diagnosis = previous
            break
        if not any(process.running for process in processes) and _given_server_responded(latest):
            processes = ()  # Other servers are using a stopped cluster's ports.
        survey = replace(survey, rounds=(*survey.rounds, latest), processes=processes)
        with reading_statuses(survey.product):
            diagnosis = diagnose(survey)
        is_overdue = previous is not None and started_s >= patience_s
        has_unqueried_members = not discover and not all(server.response for server in diagnosis.case.cluster.members)
        is_final = is_overdue or (not has_unqueried_members and is_settled(diagnosis, previous if discover else None))
        awaits_gossip = surveyor.observer.gossip_fails_late and _awaits_gossip(diagnosis, survey)
        if (is_final and not awaits_gossip and not _awaits_metrics(diagnosis)) or surveyor.elapsed_s >= TIME_LIMIT_S:
            break
        discover = discover or has_unqueried_members or bool(diagnosis.findings) or diagnosis.case.cluster.claim is None
        time.sleep(INTERVAL_S if previous else FIRST_INTERVAL_S)
        previous = diagnosis
    if survey.processes and (found := local_cluster_at([client.address for client in servers.clients])):
        survey = _with_local_state(survey, found[0], needs_repair=bool(diagnosis.findings))
        with reading_statuses(survey.product):
            diagnosis = diagnose(survey)
    _record(survey)
    return diagnosis


def _with_local_state(survey: Survey, directory: Path, *, needs_repair: bool) -> Survey:
    survey = replace(survey, faults=local_faults(directory))
    if not (needs_repair or survey.faults):
        return survey
    return replace(survey, processes=with_disks(survey.processes, directory))


def _given_server_responded(latest: Round) -> bool:
    return any(seen.responded and seen.source is Source.GIVEN for seen in latest.observations)


def add_local_servers(surveyor: Surveyor, servers: Servers) -> tuple[LocalProcess, ...]:
    """If the servers belong to a local cluster, observe all of its servers from now on, and return their processes."""
    processes = local_processes([client.address for client in servers.clients])
    add_processes(surveyor, processes)
    return processes


def add_processes(surveyor: Surveyor, processes: Sequence[LocalProcess]) -> None:
    for process in processes:
        surveyor.add(process.api_address, Source.LISTED)
    surveyor.paused = {address for one in processes if one.paused for address in (one.api_address, one.raft_address)}


@contextmanager
def reading_statuses(product: str) -> Iterator[None]:
    """Convert an error that's caused by a malformed raftsim status into an ApiError."""
    try:
        yield
    except MALFORMED as error:
        if product not in ("", RAFTSIM):  # only a raftsim status reaches the rules without being converted
            raise
        raise ApiError(f"the response isn't a valid raftsim status: {error!r}") from error


def is_settled(diagnosis: Diagnosis, previous: Diagnosis | None) -> bool:
    """Return whether waiting longer is unlikely to change the diagnosis. A problem must be seen twice."""
    cluster = diagnosis.case.cluster
    if diagnosis.health is Health.HEALTHY:
        return True
    if previous is None or _outline(previous) != _outline(diagnosis):
        return False
    if not diagnosis.seen_from or all(seen.sealed or not seen.initialized for seen in cluster.observations):
        return True
    if diagnosis.writable is None or cluster.in_state([State.UNKNOWN], cluster.members) or cluster.risks:
        return False
    return not any(finding.cause in _MAY_PASS for finding in diagnosis.findings)


def _awaits_metrics(diagnosis: Diagnosis) -> bool:
    """Return whether the leader's next metrics will show a new follower's latency, or whether an idle leader hangs."""
    claim, progress = diagnosis.case.cluster.claim, diagnosis.case.cluster.progress
    has_timings = claim and any(seen.is_leader and seen.timings for seen in claim.current)
    if has_timings and diagnosis.writable and diagnosis.case.cluster.with_risk(Risk.LATENCY_UNVERIFIED):
        return True
    return bool(claim and claim.has_outdated_metrics and progress.commits and not progress.saw_commit)


def _awaits_gossip(diagnosis: Diagnosis, survey: Survey) -> bool:
    """Return whether a working cluster's gossip metrics are still from before the survey."""
    first, latest = (
        {(seen.address, seen.metrics_interval) for seen in past.observations if seen.metrics_interval}
        for past in (survey.rounds[0], survey.rounds[-1])
    )
    return bool(diagnosis.writable and first & latest) and len(diagnosis.case.cluster.members) > 1


def _outline(diagnosis: Diagnosis) -> list[tuple[Cause, tuple[str, ...]]]:
    return [(finding.cause, finding.servers) for finding in diagnosis.findings]


def dump_survey(survey: Survey) -> str:
    """Return the survey as JSON. It contains no tokens."""
    return json.dumps(asdict(survey), separators=(",", ":"))


def _record(survey: Survey) -> None:
    path = os.environ.get(RECORD_VARIABLE)
    if path:
        Path(path).write_text(dump_survey(survey) + "\n", encoding="utf-8")
