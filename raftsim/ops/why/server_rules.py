"""The rules about individual servers. Every state that shows a problem has exactly one rule."""

from collections.abc import Callable, Iterator
from typing import Final, NamedTuple

from raftsim.ops.why import repair_steps, status_rules
from raftsim.ops.why.broken_links import cut_off_servers, has_blocked_port, is_deadlocked_pair
from raftsim.ops.why.case import Case
from raftsim.ops.why.commands import cluster_command
from raftsim.ops.why.evidence import evidence_about
from raftsim.ops.why.findings import Cause, Confidence, Finding, Step
from raftsim.ops.why.removal_rules import removed_servers
from raftsim.ops.why.roster import Server
from raftsim.ops.why.server_state import MISCONFIGURED, State, transfer_to
from raftsim.products.observation import Reachability, Source


class _Problem(NamedTuple):
    cause: Cause
    confidence: Confidence
    predicate: str  # follows the server's name in the summary
    steps: tuple[Step, ...]


def server_findings(case: Case) -> Iterator[Finding]:
    reported_elsewhere = [*removed_servers(case), *status_rules.mistyped_peers(case)]
    for server in case.cluster.servers:
        if server in reported_elsewhere:
            continue
        rule = _RULES.get(case.cluster.state(server), _other_problem)
        problem = rule(server, case)
        if problem:
            yield Finding(
                cause=problem.cause,
                servers=(server.key,),
                summary=f"{case.name(server)} {problem.predicate}.",
                evidence=evidence_about(server, case),
                confidence=problem.confidence,
                steps=problem.steps,
            )


def _down(server: Server, case: Case) -> _Problem:
    process = server.process
    predicate = f"stopped: {process.stop_reason}" if process and process.stop_reason else "is down"
    if process and process.is_powered_off:
        predicate = "has lost power"
    steps = (repair_steps.start(server, case), *repair_steps.remove_if_lost(server, case))
    confidence = Confidence.PROVEN if process else Confidence.LIKELY
    return _Problem(Cause.DOWN, confidence, predicate + _membership_remark(server, case), steps)


def _paused(server: Server, case: Case) -> _Problem:
    steps = (repair_steps.resume(server, case),)
    if server.process and server.process.paused:
        return _Problem(Cause.PAUSED, Confidence.PROVEN, "is paused", steps)
    if server.process:
        command = cluster_command(server.process, "node", "restart", server.process.name)
        return _Problem(Cause.PAUSED, Confidence.LIKELY, "is hung", (Step(f"Restart {case.name(server)}", command),))
    remark = _membership_remark(server, case)
    if server.port is None:  # a server that's waiting for a quorum at startup can also leave its API silent
        return _Problem(Cause.UNREACHABLE, Confidence.SYMPTOM, f"is paused, hung, or still starting{remark}", steps)
    return _Problem(Cause.PAUSED, Confidence.LIKELY, f"is paused or hung{remark}", steps)


def _unreachable(server: Server, case: Case) -> _Problem:
    check = Step(f"Check that {case.name(server)} is running and that its network works")
    first_step = repair_steps.start(server, case) if repair_steps.never_started(server, case) else check
    steps = (first_step, *repair_steps.remove_if_lost(server, case))
    predicate = f"isn't responding{_membership_remark(server, case)}"
    return _Problem(Cause.UNREACHABLE, Confidence.SYMPTOM, predicate, steps)


def _membership_remark(server: Server, case: Case) -> str:
    if not server.listed:
        return ", and its address doesn't match any member" if case.cluster.members else ""
    if repair_steps.never_started(server, case):
        return ". It was added but never started"
    return ". It's a non-voter" if server.member.voter is False else ""


def _disconnected(server: Server, case: Case) -> _Problem:
    leader = case.cluster.leader
    between = f"{case.name(server)} and {case.name(leader) if leader else 'the leader'}"
    predicate = "is running but isn't in contact with the leader"
    if not server.listed and case.cluster.members:
        is_identified = server.member.id or server.member.address
        predicate += ", and is no longer a member" if is_identified else _membership_remark(server, case)
    confidence = Confidence.LIKELY if server.response else Confidence.SYMPTOM
    return _Problem(Cause.NETWORK, confidence, predicate, (repair_steps.check_network(between),))


def _stalled(server: Server, case: Case) -> _Problem:
    predicate = "is running but hasn't responded to the leader for more than a second. Its disk or network may be stuck"
    return _Problem(Cause.DISK, Confidence.SYMPTOM, predicate, (_show_details(server, case),))


def _lagging(server: Server, case: Case) -> _Problem | None:
    if transfer_to(server, case.cluster.claim):
        return None  # transfer_rules.py reports it
    predicate = "is more than a second behind the leader"
    return _Problem(Cause.LAGGING, Confidence.SYMPTOM, predicate, (_show_details(server, case),))


def _show_details(server: Server, case: Case) -> Step:
    description = f"Check {case.name(server)}'s disk and network"
    has_details = any(observation.status for observation in case.cluster.observations)
    return Step(description, case.command("why", server.key) if has_details else "")


def _moved(server: Server, case: Case) -> _Problem:
    name, own = case.name(server), server.response
    if server.listed:
        predicate = f"is running, but not at its configured Raft address {server.member.address}"
    else:
        predicate = f"uses the Raft address {server.member.address}, which isn't in the configuration"
    step = Step(f"Move {name} back to its old address, or update its address in the cluster")
    confidence = Confidence.PROVEN if own and own.raft_address else Confidence.LIKELY
    return _Problem(Cause.ADDRESS, confidence, predicate, (step,))


def _not_a_member(server: Server, case: Case) -> _Problem:
    steps: tuple[Step, ...]
    if case.product.readds_running_servers:
        steps = (Step(f"Wait a minute for the leader to add {case.name(server)} again, or stop it if it should leave"),)
    else:
        steps = repair_steps.rejoin_empty(server, case)
    return _Problem(Cause.NOT_A_MEMBER, Confidence.PROVEN, "is running but isn't a member of the cluster", steps)


def _wiped(server: Server, case: Case) -> _Problem:
    wait = Step(f"Wait a minute for the leader to add {case.name(server)} under its new ID")
    steps = (wait, *repair_steps.remove_if_lost(server, case))
    return _Problem(Cause.DATA, Confidence.LIKELY, "has a new ID, so it has probably lost its data", steps)


def _uninitialized(server: Server, case: Case) -> _Problem | None:
    if server in status_rules.wiped_voters(case):
        return None  # status_rules.py reports them together
    own = server.response
    predicate, step = "doesn't belong to a cluster yet", repair_steps.join(server, case)
    if own and own.status:
        reason, step = status_rules.reason_for_waiting(own.status)
        predicate += f": {reason}" if reason else ""
    elif server.listed:
        predicate = "is a member, but is running without its data"
    return _Problem(Cause.UNINITIALIZED, Confidence.PROVEN, predicate, (step,))


def _sealed(server: Server, case: Case) -> _Problem:
    return _Problem(Cause.SEALED, Confidence.PROVEN, "is sealed", (repair_steps.unseal(server, case),))


def _foreign(server: Server, case: Case) -> _Problem:
    steps = (*repair_steps.remove_if_lost(server, case), *repair_steps.rejoin_empty(server, case))
    predicate = "is listed as a member, but the server at its address belongs to a different cluster"
    return _Problem(Cause.FOREIGN, Confidence.PROVEN, predicate, steps)


def _other_problem(server: Server, case: Case) -> _Problem | None:
    """Report what's wrong with a server whose state alone doesn't show a problem."""
    api = server.observation
    if server.just_timed_out:
        return None
    if server.ignores_connections and case.cluster.state(server) is State.LEADER:
        step = Step(f"Check {case.name(server)}'s log, and whether it has run out of file descriptors")
        return _Problem(Cause.UNREACHABLE, Confidence.SYMPTOM, "is the leader, but ignores new connections", (step,))
    if api and api.source is Source.GIVEN and not api.responded and api.reach not in MISCONFIGURED:
        step = Step(f"Check the address and {case.name(server)}'s API listener")
        return _Problem(Cause.UNREACHABLE, Confidence.SYMPTOM, f"isn't responding at {api.address}", (step,))
    if server.error and case.cluster.has_quorum:
        step = Step(f"Check {case.name(server)}'s log, and every disk that it writes to")
        return _Problem(Cause.UNREACHABLE, Confidence.SYMPTOM, "is running, but fails requests", (step,))
    if api and api.raft_address not in ("", server.member.address) and server.port is Reachability.REFUSED:
        return _moved(server, case)  # a leader keeps working at a new address, because it opens the connections
    return _network_problem(server, case) if server.response else None


def _network_problem(server: Server, case: Case) -> _Problem | None:
    cluster = case.cluster
    if cluster.has_quorum:
        return None
    steps = (repair_steps.check_network(f"{case.name(server)} and the other servers"),)
    if has_blocked_port(server, cluster):
        return _Problem(Cause.NETWORK, Confidence.SYMPTOM, "is running, but its Raft port isn't reachable", steps)
    if server in cut_off_servers(cluster):
        return _Problem(Cause.NETWORK, Confidence.LIKELY, "is running but can't reach the other servers", steps)
    if server.listed and is_deadlocked_pair(cluster):
        return _Problem(Cause.NETWORK, Confidence.SYMPTOM, "is running but may not reach the other server", steps)
    return None


_RULES: Final[dict[State, Callable[[Server, Case], _Problem | None]]] = {
    State.DOWN: _down,
    State.PAUSED: _paused,
    State.UNREACHABLE: _unreachable,
    State.DISCONNECTED: _disconnected,
    State.STALLED: _stalled,
    State.LAGGING: _lagging,
    State.MOVED: _moved,
    State.NOT_A_MEMBER: _not_a_member,
    State.WIPED: _wiped,
    State.UNINITIALIZED: _uninitialized,
    State.SEALED: _sealed,
    State.FOREIGN: _foreign,
}
