"""Compares each committed configuration with the operator's requests, and with who could reach whom at the time."""

from collections.abc import Sequence
from typing import Final

from raftsim.bughunt.agent_swarm import excuses
from raftsim.bughunt.agent_swarm.oracle import results
from raftsim.bughunt.agent_swarm.oracle.ledger import Version
from raftsim.bughunt.agent_swarm.oracle.member_requests import MemberRequest
from raftsim.bughunt.agent_swarm.oracle.server_run import ServerRun
from raftsim.bughunt.agent_swarm.oracle.truth import CONTACT_GAP_S, Truth
from raftsim.raft.config import Config, Server
from raftsim.raft.roles import LEADER
from raftsim.server.requests import OK

_ALIVE_S: Final = 4.0  # less than the shortest `dead_after`, and enough for a member to tell the leader
_RECONNECT_S: Final = 1.0  # for a leader to notice that a server is back


def audit_membership(truth: Truth, requests: Sequence[MemberRequest]) -> None:
    for ledger in truth.ledgers.values():
        for version in ledger.versions[2:]:
            if version.config_index != version.index or version.is_inherited:
                continue
            _check_overlap(truth, version)
            for server in version.previous.config.servers:
                if server.id in version.config.members():
                    continue
                removals = [request for request in requests if request.may_remove(server, version)]
                if not removals:
                    _check_cleanup(truth, version, server)
                elif acknowledged := [request for request in removals if request.outcome == OK]:
                    _check_stays_out(truth, version, server, acknowledged[0], requests)


def _votes(config: Config) -> set[tuple[str, int]]:
    return {(id, config.incarnation(id)) for id in config.voters}


def _check_overlap(truth: Truth, version: Version) -> None:
    old, new = version.previous.config, version.config
    changed = sorted(_votes(old) ^ _votes(new))
    if len(changed) > 1 and not old.joint and not new.joint:
        message = f"{version} changed the votes of several disks without joint consensus: {changed}"
        truth.results.fail(results.OVERLAP, version.committed_at, "", message)


def _proposal(truth: Truth, version: Version) -> tuple[str, float]:
    """Return the ID of the leader that appended a configuration, and when it did."""
    views = (view for run in truth.runs if run.ledger is version.ledger for view in run.views)
    wanted = LEADER, version.entry.term, version.index
    proposals = ((view.id, view.time) for view in views if (view.role, view.term, view.config_index) == wanted)
    return next(proposals, ("", version.committed_at))


def _process(truth: Truth, version: Version, id: str, start: float, end: float) -> ServerRun | None:
    """Return the process that ran a server throughout a period, if any."""
    runs = (run for run in truth.runs if run.ledger is version.ledger and run.identity.server_id == id)
    return next((run for run in runs if run.started_at < start and end < run.ended_at), None)


def _check_cleanup(truth: Truth, version: Version, server: Server) -> None:
    leader, end = _proposal(truth, version)
    start = end - _ALIVE_S
    run = _process(truth, version, server.id, start, end)
    if run is None or run.signaled_at <= end:  # A stopping server may remove itself.
        return
    if witness := _witness(truth, version, leader, server.id, start, end):
        message = f"{version} removed {run.host} without a request, although {witness} could reach it"
        truth.results.fail(results.CLEANUP, version.committed_at, run.host, message)


def _witness(truth: Truth, version: Version, leader: str, id: str, start: float, end: float) -> str:
    """Return a member that was in contact with both the leader and member `id` throughout a period, or ""."""
    members = set(version.ledger.at(start).config.members()).intersection(version.previous.config.members())
    witnesses = (
        member
        for member in sorted(members)
        if truth.were_in_contact(leader, member, start, end) and truth.were_in_contact(member, id, start, end)
    )
    return next(witnesses, "") if id in members else ""


def _check_stays_out(
    truth: Truth, version: Version, server: Server, removal: MemberRequest, requests: Sequence[MemberRequest]
) -> None:
    later = version.ledger.versions[version.index :]
    back = next((other for other in later if server.id in other.config.members()), None)
    if back is None or any(request.may_add(server, back) for request in requests):
        return
    if (
        back.committed_at <= removal.settled_at
        and server.id not in version.ledger.at(removal.settled_at).config.members()
    ):
        return  # The request was for a later removal, such as a retry after a rollback.
    leader, proposed_at = _proposal(truth, version)
    start = min(removal.call.sent_at, proposed_at) - _RECONNECT_S
    end = max(proposed_at, removal.call.sent_at + CONTACT_GAP_S)  # This requires contact after the request.
    run = _process(truth, version, server.id, start, back.committed_at)
    runs = (other for other in truth.runs if other.ended_at > proposed_at and other.started_at < back.committed_at)
    askers = [other for other in runs if other.identity.server_id == server.id and not other.waits_to_be_added]
    if not askers:
        problem = "it didn't ask to join"
    elif all(other.address != back.config.address(server.id) for other in askers):
        problem = "it isn't running at that address"
    elif run is None:
        truth.results.count(excuses.RETURN_AFTER_RESTART)
        return
    elif _was_stalled(truth, run, start, end) or not (
        truth.were_in_contact(leader, server.id, start, end) or _witness(truth, version, leader, server.id, start, end)
    ):
        truth.results.count(excuses.RETURN_AFTER_SILENCE)
        return
    else:
        problem = "it was responding at the time"
    others = set(version.previous.config.members()) - {server.id, leader}
    if not version.previous.config.removed and not _has_met(truth, version, leader, others, start):
        truth.results.count(excuses.UNKNOWN_RELEASE)
        return
    message = f"{back} added {server.id} back, although {removal.call} had removed it and {problem}"
    truth.results.fail(results.LASTING_REMOVALS, back.committed_at, run.host if run else "", message)


def _was_stalled(truth: Truth, run: ServerRun, start: float, end: float) -> bool:
    """Return whether a server's disk had been stalled for about `dead_after` at some time in a period."""
    stall_s = truth.longest_reading(run.longest_stall_s(start, end))
    return stall_s > max(truth.dead_after_s - _ALIVE_S, truth.dead_after_s / 2)


def _has_met(truth: Truth, version: Version, id: str, others: set[str], time: float) -> bool:
    """Return whether a server had heard from each of `others` by `time`, with its current disk and in this history."""
    runs = [run for run in truth.runs if run.ledger is version.ledger and run.identity.server_id == id]
    disk = next((run.identity.incarnation for run in reversed(runs) if run.started_at < version.committed_at), None)
    since = min((run.started_at for run in runs if run.identity.incarnation == disk), default=time)
    return all(truth.deliveries.count(other, id, since, time) > 0 for other in others)
