"""Collects the facts for `raftsim why`, from the server that is asked, from its leader, and from local processes."""

from __future__ import annotations

import time
from contextlib import suppress
from dataclasses import replace
from typing import TYPE_CHECKING, Final, cast
from urllib.parse import urlsplit

from raftsim.api_client.client import ApiError, Client, record
from raftsim.base.errors import Failure
from raftsim.ops.why.status_facts import DEAD, Facts, LocalProcesses, facts_of_all
from raftsim.ops.why.status_verdict import Verdict, verdict
from raftsim.products.raftsim.endpoints import STATUS
from raftsim.server.status_types import ServerStatus

if TYPE_CHECKING:
    from collections.abc import Sequence

    from raftsim.local_cluster.cluster import LocalCluster
    from raftsim.local_cluster.cluster_status import NodeStatus

LAG_S: Final = 1.0  # entries that wait for less are normal
PATIENCE_S: Final = 5.0  # for an election, or until silent servers are known as such
TIMEOUT_S: Final = 6.0  # a server without a leader answers after 5 s
_LOOK_EVERY_S: Final = 0.1


def look(client: Client) -> tuple[Facts, Verdict]:
    """The facts and the verdict, once they describe more than a passing state. Raises ApiError.

    A server that has just died or frozen still counts as one that answers. So the leader must have heard each of them
    since the call.
    """
    client.timeout_s = TIMEOUT_S
    began, first = time.monotonic(), None
    while True:
        passed_s = time.monotonic() - began
        facts = _facts(client)
        first = first or facts.status
        facts = replace(facts, before=first)
        lag_s = LAG_S if facts.commit_waits or facts.behind else 0.0
        if passed_s >= min(max(lag_s, facts.unheard_s), PATIENCE_S):
            present = verdict(facts)
            if present.settled or passed_s >= PATIENCE_S:
                return facts, present
        time.sleep(_LOOK_EVERY_S)


def status_of_leader(client: Client, own: ServerStatus) -> ServerStatus:
    """The status of the leader if the server that is asked knows one that answers, else that server's own."""
    if own.get("role") != "leader" and own.get("leader") is not None:
        with suppress(ApiError):
            return _read_status(client, leader="true")
    return own


def own_status(client: Client) -> ServerStatus:
    """The status of the server that is asked or, if it gives no answer, of the best informed one of its local cluster.

    Raises ApiError if there is no such cluster.
    """
    client.timeout_s = TIMEOUT_S
    try:
        return _read_status(client)
    except ApiError as error:
        return _facts_without(client, error).status


def _read_status(client: Client, **query: str) -> ServerStatus:
    """Fetch a status without validating it. `why` reports a malformed one when it reads a key. Raises ApiError."""
    return cast("ServerStatus", record(client.read(STATUS, **query)))


def _facts(client: Client) -> Facts:
    try:
        own = _read_status(client)
    except ApiError as error:
        return _facts_without(client, error)
    facts = Facts(status_of_leader(client, own), asked=own)
    if verdict(facts).ok:
        return facts
    local = _local_cluster(client.address)
    if local is not None:
        return _local_facts(local, facts)
    from raftsim.ops.why.reach_members import reach_members

    answers, states = reach_members(client, own)
    return facts_of_all(answers, own, LocalProcesses(states)) if answers else facts


def _facts_without(client: Client, error: ApiError) -> Facts:
    """The facts that the others of its local cluster know about a server without an answer. Else raises `error`."""
    local = None if error.status else _local_cluster(client.address)
    if local is None:
        raise error
    return _local_facts(local)


def _local_facts(cluster: LocalCluster, facts: Facts | None = None) -> Facts:
    """The facts with those that the other servers of a local cluster know. Raises Failure if no member answers."""
    from raftsim.local_cluster.state_dir import cluster_names

    statuses = cluster.status()
    option = "" if len(cluster_names()) == 1 else f" -name={cluster.directory.name}"
    ids = {node.name: node.id for node in cluster.plan.nodes}
    failures = {ids[one.name]: cluster.nodes[one.name].stop_reason() for one in statuses if one.process == DEAD}
    processes = LocalProcesses(
        {ids[one.name]: one.process for one in statuses},
        option,
        {id: name for name, id in ids.items()},
        {id: reason for id, reason in failures.items() if reason},
        {
            node.id: (cluster.environment(node.http_address)["NOMAD_ADDR"], node.rpc_address)
            for node in cluster.plan.nodes
        },
    )
    answers = [node.raft for node in statuses if node.raft]
    silent = [one for one in statuses if not one.raft]
    if answers and (not silent or any(status["configuration"]["servers"] for status in answers)):
        return facts_of_all(answers, None if facts is None else facts.asked, processes)
    if facts is not None and not answers:
        return replace(facts, local=processes)
    command = "start" if any(one.process == DEAD for one in silent) else f"node resume {silent[0].name}"
    help = f"raftsim cluster {command} -name={cluster.directory.name}"
    stops = "".join(f" {processes.names[id]} stopped: {reason}." for id, reason in processes.failures.items())
    raise Failure(f"No member of the cluster answers: {_states(silent)}.{stops} To bring it back: {help}")


def _states(statuses: Sequence[NodeStatus]) -> str:
    return ", ".join(f"{one.name} is {one.process}" for one in statuses)


def _local_cluster(address: str) -> LocalCluster | None:
    """The local cluster of raftsim's own servers that has one with this HTTP address."""
    from raftsim.local_cluster.cluster import LocalCluster
    from raftsim.local_cluster.cluster_spec import load_plan
    from raftsim.local_cluster.errors import ClusterError
    from raftsim.local_cluster.state_dir import cluster_dir, cluster_names

    for name in cluster_names():
        with suppress(ClusterError):
            plan = load_plan(cluster_dir(name))
            if urlsplit(address).netloc in [node.http_address for node in plan.nodes]:
                return None if plan.spec.program else LocalCluster(cluster_dir(name), plan, tied=False)
    return None
