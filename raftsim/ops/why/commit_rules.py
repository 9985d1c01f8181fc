"""The rules about entries that commit late or never. For raftsim, `status_rules.py` has more precise ones."""

from collections.abc import Iterator

from raftsim.ops.why.case import Case, keys_of
from raftsim.ops.why.findings import Cause, Confidence, Finding, Step
from raftsim.ops.why.latency import latency_of
from raftsim.ops.why.reliability import Risk
from raftsim.ops.why.server_state import State
from raftsim.ops.why.status_rules import leader_status


def commit_findings(case: Case) -> Iterator[Finding]:
    if case.cluster.has_quorum and not leader_status(case):
        for rule in (_stuck_entries, _unapplied_entries, _slow_commits, _slow_members, _stalled_leader):
            yield from rule(case)


def _stuck_entries(case: Case) -> Iterator[Finding]:
    cluster, progress = case.cluster, case.cluster.progress
    if progress.commits is not False or progress.leader_is_behind:
        return
    awaited = cluster.in_state([State.FOLLOWER, State.LAGGING, State.UNKNOWN], progress.awaited)
    names = case.names(awaited) if awaited else "the followers"
    evidence = (
        f"The leader's log ends at index {progress.last_index}, but its commit index has stayed at"
        f" {progress.committed} for {progress.waiting_s:.1f} s."
    )
    yield Finding(
        cause=Cause.LAGGING,
        servers=keys_of(awaited),
        summary=f"Writes are waiting for the disk or network of {names}.",
        evidence=(evidence,),
        confidence=Confidence.SYMPTOM,
        steps=(
            Step(f"Check {names} for a full, failing, or slow disk"),
            Step("Check that large packets get through from the leader. A wrong MTU doesn't affect heartbeats"),
        ),
    )


def _unapplied_entries(case: Case) -> Iterator[Finding]:
    leader, progress = case.cluster.leader, case.cluster.progress
    if leader and progress.commits is False and progress.leader_is_behind:
        name = case.name(leader)
        yield Finding(
            cause=Cause.DISK,
            servers=(leader.key,),
            summary=f"{name} isn't applying committed entries, so it can't acknowledge writes.",
            evidence=(
                f"It has stayed at index {progress.committed} for {progress.waiting_s:.1f} s, behind a follower.",
            ),
            confidence=Confidence.SYMPTOM,
            steps=(Step(f"Check whether {name}'s disk hangs"),),
        )


def _slow_commits(case: Case) -> Iterator[Finding]:
    wait_s = case.cluster.progress.slow_commit_s
    if wait_s and case.cluster.commits is not False:
        yield Finding(
            cause=Cause.LAGGING,
            summary="Writes are slow, and may time out.",
            evidence=(f"An entry in the leader's log waited for at least {wait_s:.1f} s.",),
            confidence=Confidence.SYMPTOM,
            steps=(Step("Check the servers' disks and the network between them"),),
        )


def _slow_members(case: Case) -> Iterator[Finding]:
    claim = case.cluster.claim
    if claim is None:
        return
    for server in case.cluster.with_risk(Risk.SLOW):
        name = case.name(server)
        yield Finding(
            cause=Cause.LAGGING,
            servers=(server.key,),
            summary=f"{name} is slow, so writes may stop if the quorum depends on it.",
            evidence=latency_of(server, claim).problems,
            confidence=Confidence.SYMPTOM,
            steps=(Step(f"Check {name}'s CPU, disk, and network. If every follower is slow, also check the leader"),),
        )


def _stalled_leader(case: Case) -> Iterator[Finding]:
    cluster = case.cluster
    looks_idle = cluster.progress.commits and not cluster.progress.saw_commit
    if cluster.leader and cluster.claim and cluster.claim.main_loop_active is False and looks_idle:
        name = case.name(cluster.leader)
        yield Finding(
            cause=Cause.DISK,
            servers=(cluster.leader.key,),
            summary=f"{name} sends heartbeats, but doesn't seem to process writes.",
            evidence=("Raft's main loop, which appends the entries, hasn't finished its recent work.",),
            confidence=Confidence.SYMPTOM,
            steps=(Step(f"Check whether {name}'s disk hangs"),),
        )
