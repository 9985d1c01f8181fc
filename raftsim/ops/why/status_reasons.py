"""Explains one server's status in detail: the lines below the verdict, and the output of `raftsim why SUBJECT`.

The functions take a status and return sentences, without I/O. If only the leader has the information, the sentence says
which server to query.

"""

from __future__ import annotations

from raftsim.raft.vote_refusals import LOST_DISK
from raftsim.server.status_types import MemberStatus, PlannedChangeStatus, ServerStatus


def troubles(status: ServerStatus) -> list[str]:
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


def leader(status: ServerStatus) -> list[str]:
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


def commit(status: ServerStatus) -> list[str]:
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


def change(status: ServerStatus) -> list[str]:
    """Why a membership change waits."""
    if status["role"] != "leader":
        return [_ask_the_leader(status, "why a membership change waits")]
    reason = status["why"]["change_waits"]
    if reason is None:
        return ["No membership change has to wait."]
    return [f"A membership change has to wait: {reason}."]


def autopilot(status: ServerStatus) -> list[str]:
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


def node(status: ServerStatus, name: str) -> list[str] | None:
    """Whether the server with this name, id or address could be elected, and why not; None if it is no member.

    The name may lack its region if it is still unique.
    """
    exact = [server["id"] for server in _servers(status) if name in (server["id"], server["address"], server["name"])]
    short = [server["id"] for server in _servers(status) if (server["name"] or "").rpartition(".")[0] == name]
    ids = exact or short
    return _rejected(status, *ids) + _of(status, ids[0]) if len(ids) == 1 else None


def label(status: ServerStatus, id: str) -> str:
    """The name of this server or of a member; else its address; else its id."""
    return next((one["name"] or one["address"] for one in (status, *_servers(status)) if one["id"] == id), id)


def _rejected(status: ServerStatus, *ids: str) -> list[str]:
    """Why this server has no connection with these members, by default with any."""
    rejected = status["why"].get("rejected", {})  # earlier releases do not tell it
    me = label(status, status["id"])
    return [
        f"{me} reports about {label(status, id)}: {rejected[id]}." for id in sorted({*(ids or rejected)} & {*rejected})
    ]


def _of(status: ServerStatus, id: str) -> list[str]:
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


def _wish(status: ServerStatus, wish: PlannedChangeStatus) -> str:
    does = "give a vote to" if wish["does"] == "promote" else "remove"
    held = f", but not now: {wish['held_back']}" if wish["held_back"] else ""
    return f"The autopilot would {does} {label(status, wish['id'])}{held}."


def _memory(status: ServerStatus) -> list[str]:
    """Why this server has no vote, although the first configuration has it as a voter."""
    memory = status["why"]["memory"]
    if memory is None:
        return []
    me = label(status, status["id"])
    known = memory["lost_since_met_by"]
    if known:
        lost = f"{me} has lost its data: {_all(status, known)} had begun before it, so it may have voted and"
        back = "It gets its vote back when a leader has brought it up to date."
        stuck = "If a majority has lost its data, no leader can be elected, and an operator must decide (peers.json)."
        return [f"{lost} acknowledged what it does not know any more.", f"{back} {stuck}"]
    others = _all(status, memory["not_met"])
    return [f"{me} has an empty disk and waits to meet {others}: the first servers of a cluster begin together."]


def _standing(status: ServerStatus) -> list[str]:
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
    lost = [id for id, reason in election["refused"].items() if reason == LOST_DISK]
    if lost and 2 * (len(voters) - len(lost)) <= len(voters):
        sentences.append("Too few voters have their data to elect a leader, so an operator must decide (peers.json).")
    return sentences


def _ask_the_leader(status: ServerStatus, what: str) -> str:
    if status["leader"] is None:
        return f"Only a leader knows {what}, and {label(status, status['id'])} knows of none."
    return f"Only the leader knows {what}: ask {label(status, status['leader'])}."


def _servers(status: ServerStatus) -> list[MemberStatus]:
    return status["configuration"]["servers"]


def _all(status: ServerStatus, ids: list[str]) -> str:
    return ", ".join(label(status, id) for id in ids)
