"""Keeps a live cluster's verdict current for a screen. Unlike `watch.py`, it reports every round and never ends."""

import os
import threading
import time
from collections.abc import Callable, Iterator
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Final, Self

from raftsim.agent.peers_json import PEERS_JSON
from raftsim.api_client.client import ApiError, Client
from raftsim.api_client.tls_options import TlsOptions
from raftsim.base.errors import Failure
from raftsim.local_cluster.cluster import LocalCluster
from raftsim.local_cluster.cluster_spec import load_plan
from raftsim.local_cluster.errors import ClusterError
from raftsim.local_cluster.recovery_journal import is_unfinished
from raftsim.ops.why.diagnosis import Diagnosis, Health, diagnose
from raftsim.ops.why.leadership import LEASE_S
from raftsim.ops.why.local_disks import with_disks
from raftsim.ops.why.local_processes import local_faults, processes_in
from raftsim.ops.why.verdict import Verdict, unchecked_verdict, verdict_of
from raftsim.ops.why.watch import (
    FIRST_INTERVAL_S,
    INTERVAL_S,
    PATIENCE_S,
    TIME_LIMIT_S,
    add_processes,
    is_settled,
    reading_statuses,
)
from raftsim.ops.why.window import with_round
from raftsim.products.facts import RAFTSIM
from raftsim.products.observation import LocalProcess, Observation, Reachability, Round, Source, Survey
from raftsim.products.programs import adapter_of
from raftsim.products.registry import load
from raftsim.products.servers import Servers
from raftsim.products.survey import Surveyor

_IDLE_S: Final = 10.0  # Nothing is queried once nobody has read the verdict for this long.
_POLL_S: Final = 0.05
_DISK_AGE_S: Final = 5.0  # Reading the logs of stopped servers is too slow for every round.
_TOLERATED_FAILURES: Final = 2  # in a row, because another command may be changing the cluster's files


class Monitor:
    """Diagnoses a local cluster in a background thread, for as long as someone reads the verdict."""

    def __init__(self, cluster: LocalCluster) -> None:
        self._cluster = cluster
        self._verdict: Verdict | None = None
        self._rounds = 0
        self._error: Exception | None = None
        self._read_at = 0.0
        self._wanted = threading.Event()
        self._stopped = threading.Event()

    def __enter__(self) -> Self:
        threading.Thread(target=self._run, name="verdict", daemon=True).start()
        return self

    def __exit__(self, *_: object) -> None:
        self._stopped.set()
        self._wanted.set()

    def latest(self) -> Verdict | None:
        """Return the verdict immediately, or None until there is one. Raises any error that ended the thread."""
        if self._error is not None:
            raise self._error
        self._want()
        return self._verdict

    def catch_up(self) -> None:
        """Wait until the verdict reflects everything that happened before this call, or the monitor has ended."""
        wanted = self._rounds + 2  # The round that's under way may have looked too early.
        while self._rounds < wanted and self._error is None and not self._stopped.wait(_POLL_S):
            self._want()

    def _want(self) -> None:
        self._read_at = time.monotonic()
        self._wanted.set()

    def _run(self) -> None:
        while self._wanted.wait() and not self._stopped.is_set():
            try:
                for verdict in verdicts(partial(follow_local, self._cluster)):
                    self._verdict = verdict
                    self._rounds += 1
                    if self._stopped.is_set():
                        return
                    if time.monotonic() - self._read_at > _IDLE_S:
                        self._wanted.clear()
                        break
            except Exception as error:  # noqa: BLE001 - `latest` raises it
                self._error = error
                return
            self._verdict = None


def verdicts(diagnoses: Callable[[], Iterator[Diagnosis]]) -> Iterator[Verdict | None]:
    """Yield verdicts forever, and start over after a failure. That yields None, or its reason if it keeps happening."""
    failures = 0
    while True:
        try:
            for diagnosis in diagnoses():
                failures = 0
                yield verdict_of(diagnosis)
        except (ApiError, ClusterError, Failure, OSError) as error:
            failures += 1
            yield unchecked_verdict(str(error)) if failures > _TOLERATED_FAILURES else None
            time.sleep(INTERVAL_S)


def settled_verdict(cluster: LocalCluster) -> Verdict:
    """Observe a local cluster until its verdict is stable, or for PATIENCE_S. Raises ApiError and ClusterError."""
    deadline = time.monotonic() + PATIENCE_S
    diagnoses, previous = follow_local(cluster), None
    while not is_settled(diagnosis := next(diagnoses), previous) and time.monotonic() < deadline:
        previous = diagnosis
    return verdict_of(diagnosis)


def follow_local(cluster: LocalCluster, *, quotes_logs: bool = True) -> Iterator[Diagnosis]:
    return follow(_servers_of(cluster), cluster.directory, quotes_logs=quotes_logs)


def follow(servers: Servers, directory: Path | None = None, *, quotes_logs: bool = True) -> Iterator[Diagnosis]:
    """Yield a diagnosis about twice a second. `directory` belongs to the servers' local cluster, if they have one."""
    surveyor = Surveyor(servers, servers.product)
    span_s = LEASE_S if servers.product == RAFTSIM else TIME_LIMIT_S
    survey = Survey(product=servers.product, rounds=())
    disks = _Disks()
    while True:
        processes = processes_in(directory, load_plan(directory)) if directory else ()
        add_processes(surveyor, processes)
        latest = _collect(surveyor, processes)
        survey = replace(survey, rounds=with_round(survey.rounds, latest, span_s), processes=processes)
        if directory:
            survey = replace(survey, faults=local_faults(directory))
            if processes_in(directory, load_plan(directory)) != processes:  # The round may describe either state.
                survey = replace(survey, rounds=survey.rounds[:-1])
                continue
            if servers.product == RAFTSIM:
                survey = replace(survey, processes=disks.add_to(survey, directory))
        with reading_statuses(survey.product):
            diagnosis = diagnose(survey if quotes_logs else _without_logs(survey))
        is_first = len(survey.rounds) == 1
        if not is_first or diagnosis.health is Health.OUTAGE:  # One round can't show that anything works.
            yield diagnosis
        time.sleep(FIRST_INTERVAL_S if is_first else INTERVAL_S)


def _without_logs(survey: Survey) -> Survey:
    processes = (replace(one, stop_reason=one.stop_reason and "its log has the error") for one in survey.processes)
    return replace(survey, processes=tuple(processes))


def _collect(surveyor: Surveyor, processes: tuple[LocalProcess, ...]) -> Round:
    if processes and not any(process.running for process in processes):  # Other servers may have their ports.
        down = Observation(address="", source=Source.LISTED, at_s=surveyor.elapsed_s, reach=Reachability.REFUSED)
        return Round(observations=tuple(replace(down, address=process.api_address) for process in processes))
    latest, _ = surveyor.collect(surveyor.elapsed_s + TIME_LIMIT_S)
    if not processes:
        return latest
    # The user didn't name these servers, so one that's down is only a problem if it's a member.
    observations = (seen if seen.responded else replace(seen, source=Source.LISTED) for seen in latest.observations)
    return replace(latest, observations=tuple(observations))


class _Disks:
    """Remembers what the disks of a local cluster showed, until a process, a fault, or a directory changes."""

    def __init__(self) -> None:
        self._state: object = None
        self._processes: tuple[LocalProcess, ...] = ()
        self._read_at = 0.0

    def add_to(self, survey: Survey, directory: Path) -> tuple[LocalProcess, ...]:
        cluster = LocalCluster.open(directory)
        files = [(node.has_data(), os.path.exists(node.raft_dir / PEERS_JSON)) for node in cluster.nodes.values()]
        state = survey.processes, survey.faults, files, is_unfinished(directory)
        if state != self._state or time.monotonic() - self._read_at > _DISK_AGE_S:
            self._state, self._read_at = state, time.monotonic()
            self._processes = with_disks(survey.processes, directory)
        return self._processes


def _servers_of(cluster: LocalCluster) -> Servers:
    nodes, program = cluster.plan.nodes, cluster.plan.spec.program
    environment = cluster.environment(nodes[0].http_address)
    if not program:
        tls = TlsOptions(
            ca_cert=environment.get("NOMAD_CACERT", ""),
            client_cert=environment.get("NOMAD_CLIENT_CERT", ""),
            client_key=environment.get("NOMAD_CLIENT_KEY", ""),
        )
        return Servers([Client(environment["NOMAD_ADDR"], tls=tls).without_nomad({})], RAFTSIM)
    product = adapter_of(program).product
    finder = load(product, "find").FINDER
    token = environment.get(finder.token_variable, "") if finder else ""
    headers = finder.headers(token) if finder else {}
    return Servers([Client(f"http://{node.http_address}").without_nomad(headers) for node in nodes], product, token)
