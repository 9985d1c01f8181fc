"""Collects the facts for `raftsim why`, from the server that is asked, from its leader, and from local processes."""

from __future__ import annotations

import time
from contextlib import suppress
from dataclasses import replace
from typing import TYPE_CHECKING, Any, Final
from urllib.parse import urlsplit

from raftsim.api_client.client import ApiError, Client, record
from raftsim.base.errors import Failure
from raftsim.cli.runs.find_cluster import STATUS as PATH
from raftsim.ops.why.status_verdict import DEAD, Facts, LocalProcesses, Status, Verdict, facts_of_all, verdict
from raftsim.raft.vote_refusals import LOST_ITS_MEMORY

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


def status_of_leader(client: Client, own: Status) -> Status:
    """The status of the leader if the server that is asked knows one that answers, else that server's own."""
    if own.get("role") != "leader" and own.get("leader") is not None:
        with suppress(ApiError):
            return record(client.read(PATH, leader="true"))
    return own


def own_status(client: Client) -> Status:
    """The status of the server that is asked or, if it gives no answer, of the best informed one of its local cluster.

    Raises ApiError if there is no such cluster.
    """
    client.timeout_s = TIMEOUT_S
    try:
        return record(client.read(PATH))
    except ApiError as error:
        return _facts_without(client, error).status


def _facts(client: Client) -> Facts:
    try:
        own = record(client.read(PATH))
    except ApiError as error:
        return _facts_without(client, error)
    facts = Facts(status_of_leader(client, own), asked=own)
    if verdict(facts).ok:
        return facts
    local = _local_cluster(client.address)
    if local is not None:
        return _local_facts(local, facts)
    from raftsim.products.query import reach_members  # its threads load logging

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
    from raftsim.local_cluster.state_folder import cluster_names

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
    answers = [one.raft for one in statuses if one.raft]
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
    from raftsim.local_cluster.state_folder import ClusterError, cluster_dir, cluster_names

    for name in cluster_names():
        with suppress(ClusterError):
            cluster = LocalCluster.open(cluster_dir(name))
            if urlsplit(address).netloc in [node.http_address for node in cluster.plan.nodes]:
                return None if cluster.plan.spec.program else cluster
    return None


# Explains the state of a cluster in sentences, from the status of one server, without I/O.
#
# All functions take a status (see `NodeView.status`) and return sentences. If only the leader has the answer, the
# sentence names the server to ask.


def troubles(status: Status) -> list[str]:
    """All problems that this server knows of."""
    if status["leader"] is None:
        return leader(status)
    if status["role"] != "leader":
        return _rejected(status) + _memory(status)
    sentences = _rejected(status)
    sentences += [] if status["why"]["uncommitted"] is None else commit(status)
    if status["why"]["change_waits"] is not None:
        sentences += change(status)
    wanted = {server["id"] for server in _servers(status) if server["voter"] or server["returning"]}
    return sentences + [
        sentence for id in sorted(wanted & status["why"]["cannot_lead"].keys()) for sentence in _of(status, id)
    ]


def leader(status: Status) -> list[str]:
    """The leader; or that there is none, and the result of this server's last election."""
    me, term = label(status, status["id"]), status["term"]
    if status["role"] == "leader":
        return [f"{me} leads in term {term}."]
    if status["leader"] is not None:
        contact = status["last_contact_s"]
        heard = "" if contact is None else f", and {me} heard from it {contact:.1f} s ago"
        return [f"{label(status, status['leader'])} leads in term {term}{heard}."]
    if not _servers(status):
        waits_for = status["why"].get("waits_for") or "it waits until it is joined ('raftsim server join')"
        return [f"{me} belongs to no cluster yet: {waits_for}."]
    return [f"{me} knows of no leader in term {term}.", *_rejected(status), *(_memory(status) or _standing(status))]


def commit(status: Status) -> list[str]:
    """The uncommitted entries, and the voters without durable copies."""
    if status["role"] != "leader":
        return [_ask_the_leader(status, "which acknowledgements are missing")]
    waits = status["why"]["uncommitted"]
    if waits is None:
        return [f"Nothing waits: every entry up to {status['commit_index']} is committed."]
    first, last = waits["first"], waits["last"]
    entries = f"Entry {first} is" if first == last else f"Entries {first} to {last} are"
    if not waits["missing"]:
        return [f"{entries} not committed yet, and every voter has a copy of entry {first}."]
    return [
        f"{entries} not committed yet: no durable copy of entry {first} is known on {_all(status, waits['missing'])}."
    ]


def change(status: Status) -> list[str]:
    """Why a membership change waits."""
    if status["role"] != "leader":
        return [_ask_the_leader(status, "why a membership change waits")]
    reason = status["why"]["change_waits"]
    if reason is None:
        return ["No membership change has to wait."]
    return [f"A membership change has to wait: {reason}."]


def autopilot(status: Status) -> list[str]:
    """The health of the servers, the changes that the autopilot intends, and the reasons why they wait."""
    seen = status["autopilot"]
    if seen is None:
        return [_ask_the_leader(status, "what the autopilot would do")]
    if not seen["servers"]:
        return [f"{label(status, status['id'])} has just begun to lead: its autopilot has not looked yet."]
    sick = [server for server in seen["servers"] if not server["healthy"]]
    lines = [f"{label(status, server['id'])} is not healthy: {server['trouble']}." for server in sick]
    if not sick:
        lines = [f"All {len(seen['servers'])} servers are healthy; the cluster can lose {seen['failure_tolerance']}."]
    lines += [_wish(status, wish) for wish in seen["wishes"]]
    if seen["wishes"] and not seen["acts"]:
        lines.append("It does nothing by itself: this server was started without it.")
    return lines


def node(status: Status, name: str) -> list[str] | None:
    """Whether the server with this name, id or address could be elected, and why not; None if it is no member.

    The name may lack its region if it is still unique.
    """
    exact = [server["id"] for server in _servers(status) if name in (server["id"], server["address"], server["name"])]
    short = [server["id"] for server in _servers(status) if (server["name"] or "").rpartition(".")[0] == name]
    ids = exact or short
    return _rejected(status, *ids) + _of(status, ids[0]) if len(ids) == 1 else None


def label(status: Status, id: str) -> str:
    """The name of this server or of a member; else its address; else its id."""
    return next((one["name"] or one["address"] for one in (status, *_servers(status)) if one["id"] == id), id)


def _rejected(status: Status, *ids: str) -> list[str]:
    """Why this server has no connection with these members, by default with any."""
    rejected = status["why"].get("rejected", {})  # earlier releases do not tell it
    me = label(status, status["id"])
    return [
        f"{me} reports about {label(status, id)}: {rejected[id]}." for id in sorted({*(ids or rejected)} & {*rejected})
    ]


def _of(status: Status, id: str) -> list[str]:
    if id == status["leader"]:
        return leader(status)
    if status["role"] != "leader":
        if id == status["id"] and status["leader"] is None:
            return leader(status)
        if id == status["id"] and status["why"]["memory"] is not None:
            return _memory(status)
        return [_ask_the_leader(status, f"whether {label(status, id)} could be elected")]
    reason = status["why"]["cannot_lead"].get(id)
    if reason is None:
        return [f"{label(status, id)} could be elected."]
    return [f"{label(status, id)} could not be elected: {reason}."]


def _wish(status: Status, wish: dict[str, str]) -> str:
    does = "give a vote to" if wish["does"] == "promote" else "remove"
    held = f", but not now: {wish['held_back']}" if wish["held_back"] else ""
    return f"The autopilot would {does} {label(status, wish['id'])}{held}."


def _memory(status: Status) -> list[str]:
    """Why this server has no vote, although the first configuration has it as a voter."""
    memory = status["why"]["memory"]
    if memory is None:
        return []
    me, known, missing = label(status, status["id"]), memory["lost_since_met_by"], memory["not_met"]
    if known:
        lost = f"{me} has lost its data: {_all(status, known)} had begun before it, so it may have voted and"
        back = "It gets its vote back when a leader has brought it up to date."
        stuck = "If a majority has lost its data, no leader can be elected, and an operator must decide (peers.json)."
        return [f"{lost} acknowledged what it does not know any more.", f"{back} {stuck}"]
    others = _all(status, missing)
    return [f"{me} has an empty disk and waits to meet {others}: the first servers of a cluster begin together."]


def _standing(status: Status) -> list[str]:
    """The result of the last election in which this server was a candidate."""
    election = status["why"]["last_election"]
    if election is None:
        return ["It has not stood for election since it started."]
    kind = "pre-vote" if election["pre_vote"] else "election"
    sentences = [f"The last {kind} it stood for was for term {election['term']}."]
    if election["granted"]:
        sentences.append(f"It has the votes of {_all(status, election['granted'])}.")
    sentences += [f"{label(status, id)} refused: it {reason}." for id, reason in sorted(election["refused"].items())]
    if election["silent"]:
        sentences.append(f"No answer came from {_all(status, election['silent'])}.")
    voters = [server for server in _servers(status) if server["voter"]]
    lost = [id for id, reason in election["refused"].items() if reason == LOST_ITS_MEMORY]
    if lost and 2 * (len(voters) - len(lost)) <= len(voters):
        sentences.append("Too few voters have their data to elect a leader, so an operator must decide (peers.json).")
    return sentences


def _ask_the_leader(status: Status, what: str) -> str:
    if status["leader"] is None:
        return f"Only a leader knows {what}, and {label(status, status['id'])} knows of none."
    return f"Only the leader knows {what}: ask {label(status, status['leader'])}."


def _servers(status: Status) -> list[dict[str, Any]]:
    servers: list[dict[str, Any]] = status["configuration"]["servers"]
    return servers


def _all(status: Status, ids: list[str]) -> str:
    return ", ".join(label(status, id) for id in ids)
