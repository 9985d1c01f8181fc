"""Membership change mutants."""

from raftsim.bughunt.mutants.mutant import edit, mutant, replace, with_reproducer
from raftsim.bughunt.mutants.reproducer_functions.membership import (
    change_overwritten,
    change_replaced_by_snapshot,
    concurrent_removals,
    one_of_two_removes_itself,
    only_learners_replicate,
    only_new_voters_reachable,
    only_new_voters_replicate,
    removal_after_unnoticed_failure,
    removal_repeated,
    removal_waits_through_a_partition,
    snapshot_before_change,
    stall_during_a_removal,
    transfer_during_a_removal,
)
from raftsim.raft import commitment, election, leadership_transfer, membership, quorum, snapshots
from raftsim.raft.progress import Progress
from raftsim.raft.state import RaftState
from raftsim.server.compaction import Compaction
from raftsim.server.membership_requests import MembershipRequests


def _queue_changes_only_if(condition: str) -> None:
    """Weaken the server's check that queues a membership request until the protocol can start a change."""
    must_wait = f"(self._raft.transfer_target or {condition})"
    edit(MembershipRequests, "change", ("not self._raft.open_to_change", must_wait))
    edit(MembershipRequests, "due", ("is None and self._raft.open_to_change", f"is None and not {must_wait}"))
    # The implementations that had these bugs don't wait for a heartbeat round either. Ordinary changes still do, or
    # else a search would find `removal-unconfirmed` instead.
    edit(membership, "_check_confirmed", ("if _depends_on(", "if raft.open_to_change and _depends_on("))


@with_reproducer(only_learners_replicate)
@mutant("B31", "non-voters count toward the commit quorum", needs=("membership", "hold"), failed_check="commit quorum")
def learners_count() -> None:
    """A leader counts the copies on all members instead of only those on voters.

    It can commit an entry that no other voter has. The voters can then elect a leader that doesn't have the entry.

    Source: Dissertation section 4.2.1 (non-voting members); camunda#57387
    """
    edit(quorum, "committed_index", ("_majority_ack(voters, acks)", "_majority_ack({*voters, *acks}, acks)"))


@mutant(
    "B54",
    "membership changes before the term's first commit",
    needs=("membership",),
    failed_check="configuration safety",
)
def early_change() -> None:
    """A new leader starts a membership change before it has committed an entry in its own term.

    An earlier leader's unfinished change may still be in other servers' logs, and the majorities of the two changes
    don't necessarily overlap.

    Source: Ongaro, raft-dev 2015 (bug in single-server membership changes); copycat#23, braft#182, AxonIQ#120,
    openraft#2051
    """
    edit(membership, "_require_no_change_in_flight", ("if not raft.ready:", "if False:"))
    replace(Progress, "lag_s", lambda progress, _, now: now - progress.contact)
    _queue_changes_only_if("self._raft.config_index > self._raft.commit or self._raft.config.joint")


@with_reproducer(concurrent_removals)
@mutant(
    "B55", "two membership changes are in flight at once", needs=("membership",), failed_check="configuration safety"
)
def two_changes() -> None:
    """A leader starts a membership change before the previous one is committed.

    Each change adds or removes only one voter, but together they change two, so the old and new majorities may not
    overlap.

    Source: Dissertation section 4.1; hashicorp/raft#84, etcd pendingConfIndex
    """
    edit(
        membership,
        "_require_no_change_in_flight",
        ("if raft.config_index > raft.commit or raft.config.joint:", "if False:"),
    )
    _queue_changes_only_if("not self._raft.ready")


@with_reproducer(only_new_voters_replicate)
@mutant(
    "B56",
    "a joint configuration commits with only the new voters",
    needs=("membership", "hold"),
    failed_check="commit quorum",
)
def joint_commit_by_one_half() -> None:
    """In a joint configuration, a leader commits with a majority of only the new voters.

    The old voters may not know about the change yet, and they can elect another leader that doesn't have the committed
    entries.

    Source: Raft section 6; openraft 6c0ccaf3
    """
    edit(quorum, "committed_index", ("incoming if leaving is None else min(incoming, leaving)", "incoming"))


@with_reproducer(only_new_voters_reachable)
@mutant(
    "B56",
    "a joint configuration elects with only the new voters",
    needs=("membership", "partition", "crash"),
    failed_check="voters only",
)
def joint_election_by_one_half() -> None:
    """In a joint configuration, a candidate wins with a majority of only the new voters.

    The old voters can elect a different leader at the same time.

    Source: Raft section 6; openraft 6c0ccaf3
    """
    edit(quorum, "vote_result", ("_majority_vote(outgoing or (), votes)", ""))


@mutant(
    "B58",
    "a leader counts itself when committing its own removal",
    needs=("membership", "clog"),
    failed_check="commit quorum",
)
def removed_leader_counts_itself() -> None:
    """A leader counts its own copy of the entry that removes it, even though it isn't a voter in the new configuration.

    The removal is then committed before a majority of the remaining voters have it.

    Source: Dissertation section 4.2.2; hashicorp/raft#79, #81, camunda#15232, RedisLabs/raft#13, NuRaft#92
    """
    edit(commitment, "advance_commit", ("committed_index(config.voters,", "committed_index({*config.voters, raft.id},"))
    replace(quorum, "can_be_majority", lambda *_: True)


@with_reproducer(one_of_two_removes_itself)
@mutant(
    "B59",
    "a server that's being removed never campaigns",
    needs=("membership", "crash", "hold"),
    failed_check="liveness",
)
def leaving_server_never_stands() -> None:
    """A server whose log contains its own removal never starts an election, even if the removal is uncommitted.

    If no other server has that entry, this server's log is the longest, so no other server can be elected either.

    Source: Dissertation section 4.2.2 (the two-server case); copycat#117, openraft 0023cff1, camunda#57390
    """
    edit(election, "_may_campaign", ("in raft.configs", "in raft.configs[-1:]"))


@with_reproducer(change_overwritten)
@mutant(
    "B60",
    "a configuration stays active after its entry is truncated",
    needs=("membership", "partition"),
    failed_check="configuration safety",
)
def config_not_rolled_back() -> None:
    """A server keeps using a configuration after another leader has replaced its log entry.

    A configuration takes effect as soon as it's in the log, so it has to be rolled back along with the entry.
    Otherwise, the server counts votes using a membership that was never committed.

    Source: Dissertation section 4.1; canonical/raft#250, #354, scylladb#31158, hashicorp/raft membership.md
    """
    edit(
        RaftState,
        "update_configs",
        ("changed = configs[-1][0] >= first_index", "changed = False"),
        ("while configs[-1][0] >= first_index:", "while False:"),
    )


@with_reproducer(change_replaced_by_snapshot)
@mutant(
    "B61",
    "a configuration stays active after a snapshot replaces it",
    needs=("membership", "partition", "snapshot"),
    failed_check="configuration safety",
)
def config_survives_snapshot() -> None:
    """A server that installs a snapshot keeps its own configuration if that configuration has a higher index.

    But the snapshot has replaced that part of the log. Two servers with different configurations can then form
    majorities that don't overlap.

    Source: Raft section 7; openraft#1808
    """
    keep = "raft.configs if not later_configs and raft.config_index > meta.config_index"
    edit(snapshots, "install_snapshot", ("raft.configs = [", f"raft.configs = {keep} else ["))


@with_reproducer(snapshot_before_change)
@mutant(
    "B62",
    "a snapshot stores an uncommitted configuration",
    needs=("membership", "hold", "snapshot"),
    failed_check="snapshots are committed",
)
def snapshot_of_config_in_force() -> None:
    """A server saves its current configuration in a snapshot, even if that entry comes after the snapshot's index.

    If the entry is later replaced or the server restarts, the snapshot restores a membership that was never committed.

    Source: Raft section 7; canonical/raft#250, hashicorp/raft#617
    """
    edit(
        Compaction,
        "begin",
        ("raft.configs[0]", "raft.configs[-1]"),
        ("assert config_index <= applied, (config_index, applied)", ""),
    )


@mutant("B64", "a follower is considered lost until its first reply", needs=("delay",), failed_check="liveness")
def unheard_is_lost() -> None:
    """A new leader treats its followers as lost before they've had time to reply.

    If a round trip takes longer than the heartbeat interval, every new leader steps down at its first quorum check.

    Source: Dissertation section 6.2; etcd confchange (RecentActive), TestAddNodeCheckQuorum
    """
    edit(Progress, "__post_init__", ("self.contact)", 'self.contact)\n    self.contact = float("-inf")'))


@with_reproducer(removal_waits_through_a_partition)
@mutant(
    "B65",
    "a leader without a quorum skips the removal check",
    needs=("membership", "crash", "partition"),
    failed_check="convergence",
)
def removal_unchecked_without_quorum() -> None:
    """A leader rejects a removal that depends on an unresponsive server, but only while the leader has a quorum.

    A queued removal therefore goes through as soon as the healthy follower is slow to respond. If the leader then
    restarts, the cluster can't recover without the dead server.

    Source: Raft dissertation section 4.2.1 (availability during membership changes)
    """
    skip_check = "if not election.has_quorum(raft, raft.config, now):\n        return\n    lagging = "
    edit(membership, "_check_quorum", ("lagging = ", skip_check))


@with_reproducer(removal_after_unnoticed_failure)
@mutant(
    "B65",
    "a removal relies on replies from before the request",
    needs=("membership", "crash"),
    failed_check="convergence",
)
def removal_unconfirmed() -> None:
    """A leader starts a removal if the remaining voters have replied recently, without sending a new heartbeat.

    One of those voters may have failed since. If the leader then restarts before it rolls the change back, the cluster
    can't recover without the dead server.

    Source: Raft dissertation section 4.2.1 (availability during membership changes); raftsim before 0.4.0
    """
    replace(membership, "_check_confirmed", lambda *_: None)


@with_reproducer(transfer_during_a_removal)
@mutant(
    "B21",
    "leadership is transferred during an uncommitted change",
    needs=("membership", "crash", "transfer"),
    failed_check="convergence",
)
def transfer_before_rollback() -> None:
    """A leader transfers leadership while its membership change is still uncommitted.

    If the change depends on a server that has just failed, the target can't be elected, and there's no leader left to
    roll the change back.

    Source: Raft dissertation sections 3.10 and 4.1
    """
    edit(leadership_transfer, "send_timeout_now", (" or membership.may_need_rollback(raft)", ""))


@with_reproducer(stall_during_a_removal)
@mutant(
    "B17",
    "a leader with a stalled disk doesn't roll back its change",
    needs=("membership", "crash", "disk stall"),
    failed_check="convergence",
)
def stall_without_rollback() -> None:
    """A leader steps down because its disk has stalled, but leaves its uncommitted membership change in the log.

    If the change depends on a server that has just failed, no server can be elected, even after the disk recovers.

    Source: Raft dissertation chapter 4 (a server uses the latest configuration in its log, committed or not)
    """
    edit(membership, "roll_back_change", ("election.disk_is_stalled(raft, now)", "False"))


@with_reproducer(removal_repeated)
@mutant(
    "B60", '"not found" is based on an uncommitted configuration', needs=("membership", "crash"), failed_check="service"
)
def not_found_before_commit() -> None:
    """A leader reports a peer as not found while the peer's removal is still uncommitted.

    A script that's retrying the removal treats that as success, but the removal can still be rolled back.

    Source: Raft dissertation section 4.1 (a configuration takes effect before it's committed, and may be replaced)
    """
    is_absent = "type(request) is requests.RemovePeer and type(find_member(self._raft.config, request)) is Outcome"
    edit(
        MembershipRequests,
        "change",
        ("not self._raft.open_to_change:", f"not self._raft.open_to_change and not ({is_absent}):"),
        ("self._confirm(job)", "self._jobs.finish(job, decision)"),
    )
