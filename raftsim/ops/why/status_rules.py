"""The rules for the details that only a raftsim status has, such as the reasons why votes were rejected."""

from collections.abc import Iterator, Sequence
from shlex import quote

from raftsim.ops.why import repair_steps
from raftsim.ops.why.case import Case, keys_of
from raftsim.ops.why.commands import peer_flag
from raftsim.ops.why.findings import Cause, Confidence, Finding, Step
from raftsim.ops.why.roster import Server
from raftsim.ops.why.server_state import CANNOT_VOTE, WORKING, State
from raftsim.ops.why.transfer_rules import awaited_voters
from raftsim.raft.vote_refusals import HAS_NEWER_LOG, HEARS_LEADER, LOST_DISK
from raftsim.server.membership_planner import REQUESTED
from raftsim.server.status_types import ServerStatus


def status_findings(case: Case) -> Iterator[Finding]:
    for rule in (
        _rejected_connections,
        _lost_data,
        _missing_initial_servers,
        _failed_elections,
        _slow_disks,
        _failed_snapshots,
        _unanswered_votes,
        _stuck_commit,
    ):
        yield from rule(case)


def leader_status(case: Case) -> ServerStatus | None:
    claim = case.cluster.claim
    return claim.report.status if claim and claim.report else None


def statuses(case: Case) -> list[ServerStatus]:
    """Return one status for each server, starting with the leader's, and then those from the given addresses."""
    observed = (observation.status for observation in case.cluster.observations)
    by_id: dict[str, ServerStatus] = {}
    for status in (leader_status(case), *observed):
        if status:
            by_id.setdefault(status["id"], status)
    return list(by_id.values())


def reason_for_waiting(status: ServerStatus) -> tuple[str, Step]:
    """Return why a server has no cluster, or "" if it only needs to be joined, and the next step."""
    reason = status["why"].get("waits_for")
    if reason and not status["why"].get("waits_for_join"):
        return reason, Step(
            "Check again with every server's address in -address, or fix what this server is waiting for"
        )
    return "", Step("Join it by running this against a member", f"raftsim server join {quote(status['address'])}")


def removed_ids(case: Case) -> set[str]:
    """Return the servers that were removed on request, according to the leader or else the newest log."""
    leader = leader_status(case)
    reporting = [leader] if leader else statuses(case)
    logs = [((one["last_log_term"], one["last_log_index"]), one["why"].get("removed", {})) for one in reporting]
    logs += [(process.log.end, process.log.removals) for process in case.processes if process.log and not leader]
    _, removals = max(logs, key=lambda log: log[0], default=(None, {}))
    outsiders = (server.process for server in case.cluster.servers if not server.listed)
    before_recovery = {process.id for process in outsiders if process and process.was_removed}
    return {id for id, cause in removals.items() if cause == REQUESTED} | before_recovery


def mistyped_peers(case: Case) -> list[Server]:
    """Return a local cluster's non-voters that don't match any of its servers, and that no server has heard from."""
    local = {(process.id, process.raft_address) for process in case.processes}
    peers = [peer for status in statuses(case) for peer in status["configuration"]["servers"]] if local else []
    heard = {peer["id"] for peer in peers if peer["voter"] or peer["name"] or peer.get("alive")}
    ids = {peer["id"] for peer in peers if (peer["id"], peer["address"]) not in local} - heard
    return [server for server in case.cluster.members if server.member.id in ids]


def promotion_advice(case: Case) -> Iterator[Step]:
    """Describe how each non-voter can become a voter."""
    status = leader_status(case)
    autopilot = status["autopilot"] if status else None
    if not status or not autopilot:
        return
    delays = {change["id"]: change["held_back"] for change in autopilot["wishes"] if change["does"] == "promote"}
    for server in case.cluster.in_state([State.FOLLOWER]):
        member, name = server.member, case.name(server)
        if member.voter or server.key in _returning(status):
            continue
        if not autopilot["acts"]:
            command = case.command("operator raft promote-peer", peer_flag(member.id, member.address))
            yield Step(f"{name} is a non-voter. To promote it, run", command)
        elif member.id in delays:
            delay = f" later: {delays[member.id]}" if delays[member.id] else ""
            yield Step(f"{name} is a non-voter. Autopilot will promote it{delay}")


def lookup_advice(case: Case) -> Iterator[Step]:
    """Report slow and failed DNS lookups. They aren't findings, because open connections don't depend on them."""
    for status in statuses(case):
        problems = []
        for lookup in status["why"].get("lookups", []):
            result = f"failed ({lookup['error']})" if lookup["error"] else f"is slow ({lookup['duration_s']:.1f} s)"
            problems.append(f"The lookup of {lookup['host']} {result}")
        if problems:
            yield Step(". ".join([f"Check DNS on {case.name_of(status['id'])}", *problems]))


def _rejected_connections(case: Case) -> Iterator[Finding]:
    reporters: dict[tuple[str, str], str] = {}
    ignored = removed_ids(case) | set(keys_of(mistyped_peers(case)))
    # A connection also fails if its other end stops during the handshake.
    ignored.update(process.id for process in case.processes if process.paused or not process.running)
    for status in statuses(case):
        for id, reason in status["why"].get("rejected", {}).items():
            if ignored.isdisjoint((id, status["id"])):
                reporters.setdefault((id, reason), status["id"])
    for (id, reason), reporter in sorted(reporters.items()):
        ends = _servers(case, [id, reporter])
        yield Finding(
            cause=Cause.FOREIGN,
            servers=keys_of([server for server in ends if case.cluster.state(server) not in WORKING][:1]),
            summary=f"{case.name_of(reporter)} rejects connections with {case.name_of(id)}: {reason}.",
            confidence=Confidence.PROVEN,
            steps=(Step(f"Fix the reason that {case.name_of(reporter)} rejects {case.name_of(id)}"),),
        )


def wiped_voters(case: Case) -> list[Server]:
    cluster = case.cluster
    ids = set()
    for status in statuses(case):
        memory = status["why"]["memory"]
        is_empty_voter = status["why"].get("waits_for_leader") and case.find(status["id"]) in cluster.voters
        if is_empty_voter or (memory and memory["lost_since_met_by"]):
            ids.add(status["id"])
        if status["role"] == "leader":
            ids.update(_returning(status))
            ids.update(follower["id"] for follower in status["followers"] if follower.get("lost_data"))
        elif not cluster.has_quorum:
            ids.update(_rejecting(status, LOST_DISK))
    return _servers(case, sorted(ids - removed_ids(case)))


def _lost_data(case: Case) -> Iterator[Finding]:
    servers = wiped_voters(case)
    if not servers:
        return
    yield Finding(
        cause=Cause.DATA,
        servers=keys_of(servers),
        summary=f"{case.names(servers)} came back without data and can't vote until caught up.",
        confidence=Confidence.PROVEN,
        steps=(Step(f"Wait for {case.names(servers)} to catch up"),),
    )


def _missing_initial_servers(case: Case) -> Iterator[Finding]:
    for status in statuses(case):
        memory, reason = status["why"]["memory"], status["why"].get("waits_for")
        if memory and reason and not status["leader"] and not case.cluster.has_quorum:
            missing = [server for server in case.cluster.members if server.key not in _alive(status)]
            yield Finding(
                cause=Cause.NO_LEADER,
                servers=keys_of(missing),
                summary=f"The cluster is waiting for its initial servers: {reason}.",
                confidence=Confidence.PROVEN,
                steps=(Step(f"Start {case.names(missing) or 'all initial servers'}"),),
            )
            return


def _failed_elections(case: Case) -> Iterator[Finding]:
    """Explain why a server without a leader can't win an election, if the other servers' responses show it."""
    for status in statuses(case):
        election = status["why"]["last_election"]
        if status["leader"] or not election or case.cluster.has_quorum:
            continue
        name = case.name_of(status["id"])
        in_contact = _servers(case, _rejecting(status, HEARS_LEADER))
        ahead = _servers(case, _rejecting(status, HAS_NEWER_LOG))
        if in_contact and case.cluster.has_quorum is None:
            yield Finding(
                cause=Cause.NETWORK,
                servers=(status["id"],),
                summary=f"{name} isn't in contact with the leader, unlike {case.names(in_contact)}.",
                confidence=Confidence.SYMPTOM,
                steps=(repair_steps.check_network(f"{name} and the leader"),),
            )
        elif ahead and len(ahead) == len(election["refused"]) and len(_alive(status)) >= case.cluster.quorum:
            yield Finding(
                cause=Cause.NO_LEADER,
                summary=f"{name} can't win an election, because it's missing entries from {case.names(ahead)}.",
                confidence=Confidence.SYMPTOM,
                steps=(repair_steps.check_network(f"{case.names(ahead)} and the other servers"),),
            )


def _failed_snapshots(case: Case) -> Iterator[Finding]:
    ids_by_error: dict[str, list[str]] = {}
    for status in statuses(case):
        if error := status["why"].get("snapshot_error"):
            ids_by_error.setdefault(error, []).append(status["id"])
    for error, ids in ids_by_error.items():
        yield Finding(
            cause=Cause.SNAPSHOT,
            servers=keys_of(_servers(case, ids)),
            summary=f"The log keeps growing on {', '.join(sorted(map(case.name_of, ids)))}, because snapshots fail.",
            evidence=(f"{error}.",),
            confidence=Confidence.PROVEN,
            steps=(Step("Fix the state machine, and restart the servers one at a time. The log has all the data"),),
        )


def _slow_disks(case: Case) -> Iterator[Finding]:
    for status in statuses(case):
        disk = status["why"].get("slow_disk")
        if not disk:
            continue
        name = case.name_of(status["id"])
        if disk["stuck"]:
            summary = f"{name}'s disk is stuck."
            evidence = f"A sync hasn't finished after {disk['sync_s']:.1f} s."
            step = Step(f"Check {name}'s disk")
        else:
            summary = f"{name}'s disk is slow."
            evidence = f"Several syncs in a row took over {disk['limit_s']:g} s, most recently {disk['sync_s']:.2f} s."
            step = Step(f"Use a faster disk for {name}, or increase server.raft_multiplier on every server")
        yield Finding(
            cause=Cause.DISK,
            servers=keys_of(_servers(case, [status["id"]])),
            summary=summary,
            evidence=(evidence,),
            confidence=Confidence.PROVEN,
            steps=(step,),
        )


def _unanswered_votes(case: Case) -> Iterator[Finding]:
    """Report vote requests that connected servers ignore. Either side's disk can cause that, so no server is listed."""
    if any(fault.is_blocking and fault.is_on_links for fault in case.faults):  # A one-way cut also drops them.
        return
    for status in statuses(case):
        election = status["why"]["last_election"]
        if status["leader"] or not election or case.cluster.has_quorum is not False:
            continue
        silent = _servers(case, [id for id in election["silent"] if id in _alive(status)])
        if silent and not case.cluster.in_state(CANNOT_VOTE, silent):
            name = case.name_of(status["id"])
            yield Finding(
                cause=Cause.DISK,
                summary=f"{name}'s vote requests to {case.names(silent)} got no response. A disk may be stuck.",
                confidence=Confidence.SYMPTOM,
                steps=(
                    Step(
                        f"Check the disks of {case.names([*silent, *_servers(case, [status['id']])])}",
                        case.command("why", "leader"),
                    ),
                ),
            )
            return


def _stuck_commit(case: Case) -> Iterator[Finding]:
    status = leader_status(case)
    if not status or case.cluster.commits is not False or awaited_voters(case):
        return
    uncommitted = status["why"]["uncommitted"]
    servers = _servers(case, (uncommitted and uncommitted["missing"]) or [status["id"]])
    yield Finding(
        cause=Cause.DISK,
        servers=keys_of(servers),
        summary=f"Writes are waiting for the disk or network of {case.names(servers)}.",
        confidence=Confidence.SYMPTOM,
        steps=(Step(f"Check the disk and network of {case.names(servers)}", case.command("why", "commit")),),
    )


def _alive(status: ServerStatus) -> list[str]:
    return [server["id"] for server in status["configuration"]["servers"] if server.get("alive")]


def _returning(status: ServerStatus) -> list[str]:
    return [server["id"] for server in status["configuration"]["servers"] if server["returning"]]


def _rejecting(status: ServerStatus, reason: str) -> list[str]:
    """Return the IDs of the servers that rejected this server's last vote request for `reason`."""
    election = status["why"]["last_election"]
    return [id for id, given in election["refused"].items() if given == reason] if election else []


def _servers(case: Case, ids: Sequence[str]) -> list[Server]:
    return [server for server in map(case.find, ids) if server]
