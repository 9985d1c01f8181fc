"""Explains one raftsim server's status in detail, below the findings and for `raftsim why SUBJECT`.

The functions take a status and return sentences. If only the leader has the information, the sentence says which server
to query.
"""

from typing import Final

from raftsim.raft import vote_refusals
from raftsim.server.status_types import MemberStatus, PlannedChangeStatus, ServerStatus
from raftsim.server.transfer_text import describe_transfer

_REJECTIONS: Final = {
    vote_refusals.HEARS_LEADER: "is in contact with a leader",
    vote_refusals.BOUND_BY_LEASE: "is waiting for a leader's lease to expire",
    vote_refusals.KNOWS_LATER_TERM: "has a higher term",
    vote_refusals.HAS_VOTED: "already voted for another server",
    vote_refusals.LOST_DISK: "lost its data and can't vote",
}
_NEEDS_RECOVERY: Final = "no leader can be elected until you recover the cluster with peers.json"


def problems(status: ServerStatus) -> list[str]:
    """Describe all problems that this server knows of."""
    if status["leader"] is None:
        return leader(status)
    if status["role"] != "leader":
        return _rejected_connections(status) + _empty_disk(status)
    sentences = _rejected_connections(status)
    if status["why"]["uncommitted"] is not None:
        sentences += commit(status)
    if status["why"]["change_waits"] is not None:
        sentences += change(status)
    should_vote = {server["id"] for server in _servers(status) if server["voter"] or server["returning"]}
    for id in sorted(should_vote & status["why"]["cannot_lead"].keys()):
        sentences += _electability(status, id)
    return sentences


def leader(status: ServerStatus) -> list[str]:
    """Report the leader, or else the result of this server's last election."""
    own_name, term = label(status, status["id"]), status["term"]
    if status["role"] == "leader":
        return [f"{own_name} is the leader in term {term}."]
    if status["leader"] is not None:
        contact_s = status["last_contact_s"]
        contact = "" if contact_s is None else f" {own_name} last heard from it {contact_s:.1f} s ago."
        return [f"{label(status, status['leader'])} is the leader in term {term}.{contact}"]
    if not _servers(status):
        reason = status["why"].get("waits_for") or "it's waiting for 'raftsim server join'"
        return [f"{own_name} doesn't belong to a cluster yet: {reason}."]
    details = _empty_disk(status) or _last_election(status)
    return [f"{own_name} has no leader in term {term}.", *_rejected_connections(status), *details]


def commit(status: ServerStatus) -> list[str]:
    """Report the uncommitted entries, and the voters that lack a durable copy."""
    if status["role"] != "leader":
        return [_refer_to_leader(status, "which acknowledgments are missing")]
    uncommitted = status["why"]["uncommitted"]
    if uncommitted is None:
        return [f"All entries up to {status['commit_index']} are committed."]
    first, last = uncommitted["first"], uncommitted["last"]
    entries = f"Entry {first} isn't" if first == last else f"Entries {first} to {last} aren't"
    if not uncommitted["missing"]:
        return [f"{entries} committed yet, but every voter has a copy of entry {first}."]
    missing = _labels(status, uncommitted["missing"])
    return [f"{entries} committed yet. Entry {first} hasn't been acknowledged by {missing}."]


def change(status: ServerStatus) -> list[str]:
    """Report what's blocking membership changes."""
    if status["role"] != "leader":
        return [_refer_to_leader(status, "what's blocking membership changes")]
    reason = status["why"]["change_waits"]
    if reason is None:
        return ["Nothing is blocking membership changes."]
    return [f"Membership changes are blocked: {reason}."]


def autopilot(status: ServerStatus) -> list[str]:
    """Report the servers' health, autopilot's planned changes, and what's delaying them."""
    report = status["autopilot"]
    if report is None:
        return [_refer_to_leader(status, "what autopilot plans to do")]
    if not report["servers"]:
        return [f"{label(status, status['id'])} was just elected, so autopilot hasn't checked the servers yet."]
    unhealthy = [server for server in report["servers"] if not server["healthy"]]
    sentences = [f"{label(status, server['id'])} is unhealthy: {server['trouble']}." for server in unhealthy]
    if not unhealthy:
        sentences = [
            f"All {len(report['servers'])} servers are healthy. Failure tolerance: {report['failure_tolerance']}."
        ]
    sentences += [_planned_change(status, planned) for planned in report["wishes"]]
    if report["wishes"] and not report["acts"]:
        sentences.append("Autopilot is disabled on this server, so it won't make these changes.")
    return sentences


def node(status: ServerStatus, name: str) -> list[str] | None:
    """Report whether the server with this name, ID, or address can be elected. Return None if there's no such member.

    The region can be omitted if the name is unique without it.
    """
    exact = [server["id"] for server in _servers(status) if name in (server["id"], server["address"], server["name"])]
    short = [server["id"] for server in _servers(status) if (server["name"] or "").rpartition(".")[0] == name]
    ids = exact or short
    if len(ids) != 1:
        return None
    return _rejected_connections(status, ids[0]) + _electability(status, ids[0]) + _transfer(status, ids[0])


def label(status: ServerStatus, id: str) -> str:
    """Return a server's name, falling back on its address and then its ID."""
    servers = (status, *_servers(status))
    return next((server["name"] or server["address"] for server in servers if server["id"] == id), id)


def _rejected_connections(status: ServerStatus, *ids: str) -> list[str]:
    """Report why this server rejects connections with these members, or with any member if `ids` is empty."""
    rejected = status["why"].get("rejected", {})
    own_name = label(status, status["id"])
    return [
        f"{own_name} rejects connections with {label(status, id)}: {reason}."
        for id, reason in sorted(rejected.items())
        if not ids or id in ids
    ]


def _transfer(status: ServerStatus, id: str) -> list[str]:
    return [
        f"Transfer to {label(status, id)}: {describe_transfer(transfer)}."
        for transfer in status["why"].get("transfers", [])
        if transfer["id"] == id
    ]


def _electability(status: ServerStatus, id: str) -> list[str]:
    if id == status["leader"]:
        return leader(status)
    if status["role"] != "leader":
        if id == status["id"] and status["leader"] is None:
            return leader(status)
        if id == status["id"] and status["why"]["memory"] is not None:
            return _empty_disk(status)
        return [_refer_to_leader(status, f"whether {label(status, id)} can be elected")]
    reason = status["why"]["cannot_lead"].get(id)
    if reason is None:
        return [f"{label(status, id)} can be elected."]
    return [f"{label(status, id)} can't be elected: {reason}."]


def _planned_change(status: ServerStatus, planned: PlannedChangeStatus) -> str:
    delay = f", but not yet: {planned['held_back']}" if planned["held_back"] else ""
    return f"Autopilot plans to {planned['does']} {label(status, planned['id'])}{delay}."


def _empty_disk(status: ServerStatus) -> list[str]:
    """Report why this server can't vote, even though it's a voter in the initial configuration."""
    memory = status["why"]["memory"]
    if memory is None:
        return []
    own_name = label(status, status["id"])
    if memory["lost_since_met_by"]:
        witnesses = _labels(status, memory["lost_since_met_by"])
        return [
            f"{own_name} has lost its data since it first contacted {witnesses}, including its votes and log.",
            "It can vote again once a leader brings it up to date.",
            f"If a majority of the voters lost their data, {_NEEDS_RECOVERY}.",
        ]
    missing = _labels(status, memory["not_met"])
    return [f"{own_name} has an empty disk and is waiting for {missing}, because all initial servers start together."]


def _last_election(status: ServerStatus) -> list[str]:
    election = status["why"]["last_election"]
    if election is None:
        return ["It hasn't campaigned since it started."]
    sentences = [f"Its last {'pre-vote' if election['pre_vote'] else 'election'} was for term {election['term']}."]
    if election["granted"]:
        sentences.append(f"Granted by {_labels(status, election['granted'])}.")
    for id, reason in sorted(election["refused"].items()):
        sentences.append(f"Rejected by {label(status, id)}, which {_REJECTIONS.get(reason, reason)}.")
    if election["silent"]:
        sentences.append(f"No response from {_labels(status, election['silent'])}.")
    voters = [server for server in _servers(status) if server["voter"]]
    wiped = [id for id, reason in election["refused"].items() if reason == vote_refusals.LOST_DISK]
    if wiped and 2 * (len(voters) - len(wiped)) <= len(voters):
        sentences.append(f"Too few voters have their data, so {_NEEDS_RECOVERY}.")
    return sentences


def _refer_to_leader(status: ServerStatus, question: str) -> str:
    if status["leader"] is None:
        return f"Only the leader knows {question}, and {label(status, status['id'])} has no leader."
    return f"Only the leader knows {question}. Query {label(status, status['leader'])}."


def _servers(status: ServerStatus) -> list[MemberStatus]:
    return status["configuration"]["servers"]


def _labels(status: ServerStatus, ids: list[str]) -> str:
    return ", ".join(label(status, id) for id in ids)
