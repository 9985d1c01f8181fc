"""Describes the state of a cluster in one line for `raftsim why`: its headline, the most important fact, and the next
command.

The facts are the status of one server, as in /v1/raftsim/status, and for a local cluster the states of its processes.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace
from typing import Final

from raftsim.ops.why.status_facts import DEAD, MUTE, PAUSED, Facts
from raftsim.raft.vote_refusals import HAS_NEWER_LOG, HEARS_LEADER, LOST_DISK
from raftsim.server.status_types import ServerStatus

_GUIDE: Final = "raftsim guide lost-quorum"
# Servers that don't report `waits_for_join` start `waits_for` with this text. It's frozen, because they're released.
_OLD_WAITS_FOR_JOIN: Final = "waiting for 'raftsim server join'"
SENTENCES: Final = {  # the answers about the logs of real servers have them, too
    "no_cluster": "{server} belongs to no cluster",
    "removed": "{server} is no member of the cluster: it was removed",
    "deaf": "{peer} does not hear the leader, but {server} {hears} it",
    "lacks": "{server} {has} entries that {peer} lacks",
}


@dataclass(frozen=True, slots=True)
class Verdict:
    """`ok`: nothing needs to be done. `settled`: False for a state that may pass by itself within seconds."""

    text: str
    ok: bool = False
    settled: bool = True


def verdict(facts: Facts) -> Verdict:
    """The headline, the most important fact about the cluster, and the next command."""
    status = facts.status
    for asked in (facts.asked or status, status):
        name = facts.name(asked["id"])
        if not asked["configuration"]["servers"]:
            return Verdict(f"{SENTENCES['no_cluster'].format(server=name)} yet{_waits_for(asked)}")
        if not facts.server(asked["id"]):
            return Verdict(f"{SENTENCES['removed'].format(server=name)}. {_add(asked)}")
    if facts.rejected:
        return Verdict(f"{facts.headline}. {facts.rejected}. Correct that, then look again: raftsim why")
    if status["leader"] is None and (cut := _cut_off(facts)):
        return cut
    if missing := facts.not_met:
        back = _bring_back(facts, missing, len(missing))
        return Verdict(f"No leader yet: {status['why']['waits_for']}. {back}")
    if facts.counted.answering < facts.counted.needed:
        cause = _no_quorum(facts)
    elif status["leader"] is None:
        cause = _no_leader(facts)
    elif status["role"] == "leader":
        cause = _led(facts)
    else:
        cause = _followed(facts, status["leader"])
    return replace(cause, text=f"{facts.headline}. {cause.text}")


def _no_quorum(facts: Facts) -> Verdict:
    back = _bring_back(facts, facts.silent, facts.counted.needed - facts.counted.answering)
    stopped = any(facts.local.states.get(id, DEAD) == DEAD for id in facts.silent)
    return Verdict(f"{back}; if their disks are lost: {_GUIDE}" if stopped else back)


def _cut_off(facts: Facts) -> Verdict | None:
    """The verdict if only this server does not hear the leader."""
    election = facts.status["why"]["last_election"]
    if not election:
        return None
    hearing = [id for id, reason in election["refused"].items() if reason == HEARS_LEADER]
    if not hearing:
        return None
    me = facts.name(facts.status["id"])
    verb = "hears" if len(hearing) == 1 else "hear"
    link = facts.names([facts.status["id"], *election["silent"]])
    where = f"Look at the network {'between' if election['silent'] else 'of'} {link}"
    deaf = SENTENCES["deaf"].format(peer=me, server=facts.names(hearing), hears=verb)
    return Verdict(f"{deaf}. {where}, then see: raftsim why leader", settled=False)


def _no_leader(facts: Facts) -> Verdict:
    """Enough voters answer to elect a leader."""
    status = facts.status
    me, memory = status["id"], status["why"]["memory"]
    election = status["why"]["last_election"]
    refused = election["refused"] if election else {}
    unanswered = election["silent"] if election else []
    lost = {id for id, reason in refused.items() if reason == LOST_DISK} | ({me} if memory else set())
    lack = facts.counted.needed - len({*facts.voters} - lost - {*facts.silent})
    if lost and lack > 0:
        names = facts.names(sorted(lost))
        back = (
            f"{_bring_back(facts, facts.silent, lack)}; if that is not enough" if facts.silent else "Write a peers.json"
        )
        return Verdict(f"{names} came back without data, and so without a vote. {back}: {_GUIDE}")
    if memory:
        alone = f"{facts.name(me)} came back without data, so it has no vote"
        return Verdict(f"{alone}. If a majority did: {_GUIDE}", settled=False)
    if refused and set(refused.values()) == {HAS_NEWER_LOG}:
        return _constrained(facts, sorted(refused, key=facts.name))
    reasons = [f"{facts.name(id)} {reason}" for id, reason in sorted(refused.items())]
    if mute := [id for id in unanswered if id not in facts.silent]:
        reasons.append(f"{facts.names(mute)} gave no answer to a request for votes: the disk may hang")
    again = "Look again, then see: raftsim why leader"
    return Verdict(". ".join(filter(None, ["; ".join(reasons), again])), settled=False)


def _constrained(facts: Facts, newer: Sequence[str]) -> Verdict:
    """Only servers with newer logs can win, and none does: each of them reaches too few others."""
    have = "has" if len(newer) == 1 else "have"
    heal = f": raftsim cluster heal{facts.local.option}" if facts.local.names else ""
    links = f"Repair the links {'of' if len(newer) == 1 else 'between'} {facts.names(newer)}{heal}"
    lack = SENTENCES["lacks"].format(server=facts.names(newer), has=have, peer=facts.name(facts.status["id"]))
    return Verdict(f"{lack}, but no majority hears them. {links}", settled=False)


def _followed(facts: Facts, leader: str) -> Verdict:
    """The leader has not answered, so only the view of a follower is known."""
    me = facts.name(facts.status["id"])
    if facts.leader is None:
        return Verdict(
            f"{facts.name(leader)} led, but does not answer {me} any more. Look again: raftsim why", settled=False
        )
    unknown = f"{facts.name(leader)} gave no answer, so only the view of {me} is known"
    return Verdict(f"{unknown}. Look again: raftsim why", settled=False)


def _led(facts: Facts) -> Verdict:
    status, silent = facts.status, facts.silent
    me, asked = status["id"], (facts.asked or status)["id"]
    returning = [server["id"] for server in facts.servers if server["returning"]]
    if facts.commit_waits:
        uncommitted = status["why"]["uncommitted"]
        missing = uncommitted["missing"] if uncommitted else []
        where = facts.names(missing) if missing else facts.name(me)
        return Verdict(f"Writes wait for the disk or the network of {where}. See: raftsim why commit")
    if silent:
        back = _bring_back(facts, silent, len(silent))
        stopped = [id for id in silent if facts.local.states.get(id, DEAD) == DEAD]
        if stopped:
            them = "it is" if len(stopped) == 1 else "they are"
            back += f"; if {them} gone: {_command(facts, 'remove-peer', stopped[0])}"
        return Verdict(f"Without {facts.names(silent)}, {_margin(facts)}. {back}")
    if returning:
        verb = "has" if len(returning) == 1 else "have"
        lost = f"{facts.names(returning)} {verb} lost the data, and {verb} no vote before catching up"
        return Verdict(f"{lost}. Until then, {_margin(facts)}. Wait, then look again: raftsim why")
    if facts.mute:
        verb = "runs, but has" if len(facts.mute) == 1 else "run, but have"
        late = f"{facts.names(facts.mute)} {verb} not answered {facts.name(me)} for more than a second"
        return Verdict(f"{late}: the disk or the network may hang. See: raftsim why {facts.name(facts.mute[0])}")
    if facts.behind:
        verb = "lags" if len(facts.behind) == 1 else "lag"
        late = f"{facts.names(facts.behind)} {verb} more than a second behind the leader"
        return Verdict(f"{late}. See: raftsim why {facts.name(facts.behind[0])}")
    if not facts.server(asked)["voter"]:
        return _without_vote(facts, asked)
    autopilot = facts.autopilot
    due = [wish["id"] for wish in autopilot["wishes"] if autopilot["acts"] and wish["does"] == "promote"]
    later = "".join(f" {_without_vote(facts, id).text}." for id in due)
    return Verdict(f"Nothing is wrong; {_margin(facts)}.{later}", ok=True)


def _without_vote(facts: Facts, id: str) -> Verdict:
    autopilot = facts.autopilot
    if not autopilot["acts"]:
        return Verdict(f"{facts.name(id)} has no vote. Give it one: {_command(facts, 'promote-peer', id)}")
    reasons = [f": {wish['held_back']}" for wish in autopilot["wishes"] if wish["id"] == id and wish["held_back"]]
    return Verdict(f"{facts.name(id)} has no vote yet. The autopilot will promote it{''.join(reasons)}", ok=True)


def _margin(facts: Facts) -> str:
    spare = facts.counted.answering - facts.counted.needed
    return f"{spare} more may fail" if spare > 0 else "the next failure stops the cluster"


def _bring_back(facts: Facts, silent: Sequence[str], lack: int) -> str:
    """The commands that bring back at least `lack` of the silent servers."""
    states, option = facts.local.states, facts.local.option
    stopped = [id for id in silent if states.get(id, DEAD) == DEAD]
    paused = [id for id in silent if states.get(id) == PAUSED]
    mute = [id for id in silent if states.get(id) == MUTE]
    moved = [id for id in silent if id not in {*stopped, *paused, *mute} and _has_moved(facts, id)]
    cut = [id for id in silent if id not in {*stopped, *paused, *mute, *moved}]
    ways = [f"{facts.name(id)} stopped: {facts.local.failures[id]}" for id in stopped if id in facts.local.failures]
    if stopped:
        if lack >= len(stopped):
            start = f"Start {facts.names(stopped)}"
        else:
            start = f"Start {facts.names(stopped, 'or')}" if lack == 1 else f"Start {lack} of {facts.names(stopped)}"
        by_hand = stopped[0] in states and not facts.local.names
        log = ", whose log has the reason of the stop" if by_hand and len(stopped) == 1 else ""
        ways.append(f"{start}{log}{_node_command(facts, 'restart', stopped[0])}")
    if paused:
        verb = "is" if len(paused) == 1 else "are"
        ways.append(f"{facts.names(paused)} {verb} paused{_node_command(facts, 'resume', paused[0])}")
    if mute:
        verb, its = ("runs, but does", "its process") if len(mute) == 1 else ("run, but do", "their processes")
        ways.append(f"{facts.names(mute)} {verb} not answer: continue or restart {its}")
    if moved:
        verb = "runs at a new address, and does" if len(moved) == 1 else "run at new addresses, and do"
        me = facts.status
        join = f"raftsim server join -address={facts.local.places[moved[0]][0]} {me['address']}"
        ways.append(f"{facts.names(moved)} {verb} not know that of {facts.name(me['id'])}: {join}")
    if cut:
        verb, them = ("runs", "it") if len(cut) == 1 else ("run", "them")
        link = f"no message passes between {them} and {facts.name(facts.status['id'])}"
        heal = f": raftsim cluster heal{option}" if facts.local.names else ". Look at the network between them"
        ways.append(f"{facts.names(cut)} {verb}, but {link}{heal}")
    return "; ".join(ways)


def _has_moved(facts: Facts, id: str) -> bool:
    """Whether a server has left its address in the configuration.

    It then looks for the others at the addresses that it knows. If it is silent, these have moved, too.
    """
    return id in facts.local.places and facts.local.places[id][1] != facts.server(id).get("address")


def _node_command(facts: Facts, command: str, id: str) -> str:
    """The command for a server of a local cluster, "" for another one."""
    name = facts.local.names.get(id)
    return f": raftsim cluster node {command} {name}{facts.local.option}" if name else ""


def _waits_for(server: ServerStatus) -> str:
    """Why this server belongs to no cluster, and the next command."""
    reason = server["why"].get("waits_for")
    if reason and not server["why"].get("waits_for_join", reason.startswith(_OLD_WAITS_FOR_JOIN)):
        return f": {reason}. Correct that, then look again: raftsim why"
    return f". Join it from a member: raftsim server join {server['address']}"


def _add(server: ServerStatus) -> str:
    id = f"-peer-id={server['id']} " if server["raft_protocol"] == 3 else ""
    return f"Add it from a member: raftsim operator raft add-peer {id}-peer-address={server['address']}"


def _command(facts: Facts, name: str, id: str) -> str:
    """A command of `raftsim operator raft` about one server, with the parameter of its raft protocol."""
    peer = f"-peer-id={id}" if facts.status["raft_protocol"] == 3 else f"-peer-address={facts.server(id)['address']}"
    return f"raftsim operator raft {name} {peer}"
