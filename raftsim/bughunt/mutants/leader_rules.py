"""Mutants that break a rule for leaders (docs/reference/checks.md)."""

from raftsim.bughunt.mutants.mutant import edit, mutant, replace, with_reproducer
from raftsim.bughunt.mutants.reproducer_functions.rules import (
    leader_is_deposed,
    leader_loses_new_quorum,
    messages_are_duplicated,
    servers_restart,
    transfers_fail_and_succeed,
    voter_fails_during_removal,
    voters_are_replaced,
)
from raftsim.check.logs import LeaderAppendOnly
from raftsim.raft import (
    commitment,
    config,
    leadership_transfer,
    membership,
    replication,
)
from raftsim.raft.messages import AppendReply
from raftsim.raft.raft import Raft
from raftsim.raft.state import RaftState
from raftsim.storm.raft_rules.rule import LEADER_RULES


@with_reproducer(servers_restart)
@mutant("B93", "new entries wait for the next heartbeat", failed_check=LEADER_RULES)
def entries_wait_for_heartbeat() -> None:
    """A leader doesn't send a new entry until a heartbeat is due.

    Every write takes up to a heartbeat interval longer.

    Source: Raft Figure 2 (rules for leaders)
    """
    edit(RaftState, "append_own", ("self.entries_to_send = True", "pass"))


@with_reproducer(servers_restart)
@mutant("B93", "an idle leader sends no heartbeats", failed_check=LEADER_RULES)
def no_heartbeat_when_idle() -> None:
    """A leader only contacts the followers that are missing entries.

    The other followers time out and start an election.

    Source: Raft Figure 2 (rules for leaders)
    """
    edit(Raft, "_heartbeat", ("heartbeat=True", "heartbeat=False"))


@with_reproducer(servers_restart)
@mutant("B93", "a heartbeat doesn't carry the commit index", failed_check=LEADER_RULES)
def commit_not_announced() -> None:
    """A leader only sends its commit index along with entries.

    The followers don't apply the last write until there's another one.

    Source: Raft Figure 2 (AppendEntries, leaderCommit)
    """
    edit(replication, "_send_append", ("raft.commit,", "raft.commit if entries else 0,"))


@with_reproducer(messages_are_duplicated)
@mutant("B32", "every reply triggers another Append", needs=("duplicate",), failed_check=LEADER_RULES)
def reply_triggers_heartbeat() -> None:
    """A leader answers every acknowledgment with another Append, even if it has nothing to send.

    Each duplicated message starts another endless exchange.

    Source: Raft section 5.3 (a retry must change something)
    """
    on_append_reply = commitment.on_append_reply

    def answer_reply(raft: Raft, message: AppendReply, now: float) -> None:
        on_append_reply(raft, message, now)
        progress = raft.progress.get(message.src)
        if progress is not None and progress.match == raft.log.last_index:
            replication._send_append(raft, message.src, progress.match, [])

    replace(commitment, "on_append_reply", answer_reply)


@with_reproducer(leader_is_deposed)
@mutant("B67", "unconfirmed reads survive until the next leadership", needs=("partition",), failed_check=LEADER_RULES)
def reads_survive_step_down() -> None:
    """A leader that steps down keeps the reads that it hasn't confirmed.

    If it's elected again, it confirms them at an index from before the other leaders' writes.

    Source: Raft dissertation section 6.4
    """
    edit(RaftState, "become", ("self.waiting_reads.clear()", "pass"))


@with_reproducer(servers_restart)
@mutant("B71", "committed entries still count as uncommitted", failed_check=LEADER_RULES)
def uncommitted_bytes_leak() -> None:
    """A leader never subtracts committed entries from its count of uncommitted bytes.

    Once the count reaches the limit, it rejects every write.

    Source: the limit on uncommitted entries in etcd-io/raft
    """
    edit(commitment, "advance_commit", ("raft.uncommitted_bytes -= ", ""))


@with_reproducer(voters_are_replaced)
@mutant(
    "B56", "a joint change removes a voter instead of demoting it", needs=("membership",), failed_check=LEADER_RULES
)
def joint_demotion_removes() -> None:
    """A joint configuration doesn't record that an outgoing voter should stay as a non-voter.

    The request succeeds, but the server stops receiving the log.

    Source: Raft dissertation section 4.3
    """
    edit(
        config,
        "_apply",
        ("learners_next.add(change.id)", "pass"),
    )


@with_reproducer(voters_are_replaced)
@mutant("B94", "a server is promoted before it has caught up", needs=("membership", "crash"), failed_check=LEADER_RULES)
def promoted_before_catching_up() -> None:
    """A leader makes a new server a voter although that server has never responded.

    The cluster tolerates fewer failures until the server has the log.

    Source: Raft dissertation section 4.2.1
    """
    replace(membership, "_check_caught_up", lambda *_: None)


@with_reproducer(voter_fails_during_removal)
@mutant("B94", "a change is confirmed by the old quorum", needs=("membership", "partition"), failed_check=LEADER_RULES)
def old_voters_confirm_change() -> None:
    """A leader waits for replies from a majority of the current voters, instead of the remaining ones.

    The server that's being removed can then confirm a change that has no quorum.

    Source: Raft dissertation section 4.2 (a change must preserve availability)
    """
    edit(membership, "_check_confirmed", ("_depends_on(config,", "_depends_on(raft.config,"))


@with_reproducer(voters_are_replaced)
@mutant("B56", "a joint configuration is never left", needs=("membership",), failed_check=LEADER_RULES)
def joint_never_left() -> None:
    """A leader doesn't append the final configuration once the joint one is committed.

    The old voters stay necessary, and no other change can start.

    Source: Raft dissertation section 4.3
    """
    edit(membership, "on_commit", ("if raft.transfer_target is None:", "if False:"))


@with_reproducer(voters_are_replaced)
@mutant("B59", "a leader keeps replicating to a removed server", needs=("membership",), failed_check=LEADER_RULES)
def removed_server_still_replicated() -> None:
    """A leader keeps its record of a server whose removal is committed.

    If that server returns with an empty disk, the leader may rely on its old match index.

    Source: Raft dissertation section 4.1
    """
    edit(membership, "on_commit", ("del raft.progress[id]", "pass"))


@with_reproducer(voters_are_replaced)
@mutant("B59", "a removed leader doesn't step down", needs=("membership",), failed_check=LEADER_RULES)
def removed_leader_stays() -> None:
    """A leader keeps its role after its own removal is committed.

    The operator then shuts down a server that the cluster still depends on.

    Source: Raft dissertation section 4.2.2
    """
    edit(membership, "on_commit", ("raft.become(FOLLOWER, leader=None)", "pass"))


@with_reproducer(voter_fails_during_removal)
@mutant(
    "B94", "a rollback waits for the old quorum to fail", needs=("membership", "partition"), failed_check=LEADER_RULES
)
def rollback_asks_old_quorum() -> None:
    """A leader only rolls back a change if the previous configuration has lost its quorum.

    If only the new one has, the leader steps down and no server can be elected.

    Source: Raft dissertation section 4.2 (a change must preserve availability)
    """
    edit(membership, "roll_back_change", ("has_quorum(raft, pending, now)", "has_quorum(raft, committed, now)"))


@with_reproducer(leader_loses_new_quorum)
@mutant(
    "B94", "a rollback overwrites the change", needs=("membership", "partition"), failed_check=LeaderAppendOnly.name
)
def rollback_overwrites_change() -> None:
    """A leader rolls back a change by replacing its entry, instead of appending another.

    A follower that has the change keeps it, because both entries have the same index and term.

    Source: Raft Figure 3 (Leader Append-Only)
    """
    edit(RaftState, "append", ("assert self.role != LEADER", "pass"))
    overwrite = "raft.append(change_index, [Entry(raft.term, CONFIG, committed)])\n    rollback_index = change_index"
    edit(membership, "roll_back_change", ("rollback_index = _append(raft, committed, now)", overwrite))


@with_reproducer(transfers_fail_and_succeed)
@mutant(
    "B20",
    "a transfer doesn't continue when its target catches up",
    needs=("transfer", "partition"),
    failed_check=LEADER_RULES,
)
def caught_up_successor_not_told() -> None:
    """A leader doesn't send TimeoutNow when the target acknowledges the last entry.

    Writes wait for the next heartbeat, and the transfer may time out before that.

    Source: Raft dissertation section 3.10
    """
    edit(commitment, "on_append_reply", ("message.src == raft.transfer_target", "False"))


@with_reproducer(transfers_fail_and_succeed)
@mutant(
    "B21", "every heartbeat extends a transfer's deadline", needs=("transfer", "partition"), failed_check=LEADER_RULES
)
def transfer_deadline_extended() -> None:
    """A leader restarts the time limit of a transfer whenever it checks on the target.

    If the target is down, the leader rejects writes indefinitely.

    Source: Raft dissertation section 3.10 (abort after an election timeout)
    """
    extend = "raft.transfer_deadline = now + raft.settings.election_timeout_max_s"
    edit(leadership_transfer, "send_timeout_now", ("target = raft", f"{extend}\n    target = raft"))
