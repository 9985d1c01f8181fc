"""Linearizable read mutants, covering both read index and leases."""

from raftsim.bughunt.mutants.mutant import edit, mutant, replace, with_reproducer
from raftsim.bughunt.mutants.reproducer_functions.transfer import read_after_transfer
from raftsim.raft import commitment, leases, reads
from raftsim.raft.messages import AppendReply
from raftsim.raft.raft import Raft
from raftsim.raft.roles import LEADER
from raftsim.raft.settings import Settings


@with_reproducer(read_after_transfer)
@mutant(
    "B22",
    "a leader keeps its lease during a leadership transfer",
    needs=("transfer", "hold"),
    failed_check="read index",
)
def lease_kept_in_transfer() -> None:
    """A leader keeps serving reads from its lease after telling another server to start an election.

    The voters elect the new leader before the lease expires, so those reads miss later writes.

    Source: Raft dissertation sections 6.4.1 and 3.10; etcd-io/raft#99
    """
    edit(leases, "holds_lease", (" or raft.sent_timeout_now", ""))


@mutant("B66", "reads are served before the term's first commit", needs=("crash", "hold"), failed_check="read index")
def read_before_own_commit() -> None:
    """A new leader serves reads at its current commit index, before committing an entry in its own term.

    It has every committed entry, but it doesn't know yet that the most recent ones are committed. The reads therefore
    miss writes that the previous leader acknowledged.

    Source: Raft dissertation section 6.4 (step 1); etcd#7331; tikv#1634, #6340 and #9239; redisraft#22
    """
    edit(reads, "begin_round", ("max(raft.commit, raft.term_start_index)", "raft.commit"))


@mutant("B67", "any response confirms any read", needs=("partition", "hold"), failed_check="read index")
def any_answer_confirms() -> None:
    """A leader treats every response from a follower as a response to its latest heartbeat.

    A delayed response then confirms reads that arrived after it was sent, by which time a new leader may have been
    elected.

    Source: Raft dissertation section 6.4 (a heartbeat round after the read arrives); etcd#20418; etcd-io/raft#397
    """
    edit(reads, "record_round_reply", ("if round < 0:", "round = raft.round\n    if round < 0:"))


@mutant("B67", "reads aren't confirmed by a quorum", needs=("partition",), failed_check="read index")
def reads_unconfirmed() -> None:
    """A leader serves reads from its own state without checking with a majority.

    If another leader has been elected in the meantime, the reads miss that leader's writes.

    Source: Raft section 8 (a leader must check whether it has been deposed before serving a read)
    """

    def confirm(raft: Raft) -> None:
        raft.ready_reads.extend((id, index) for _, id, index in raft.waiting_reads)
        raft.waiting_reads.clear()

    replace(reads, "confirm", confirm)


@mutant(
    "B68",
    "a lease starts at the response and ignores clock drift",
    needs=("partition", "clock"),
    failed_check="read index",
)
def lease_from_the_answer() -> None:
    """A leader starts its lease when a heartbeat's response arrives, instead of when it sent the heartbeat.

    It also assumes that all clocks run at the same rate. As a result, the voters can elect another leader before the
    lease expires.

    Source: Raft dissertation section 6.4.1; tikv#964; sofa-jraft#34; consul#54; yugabyte#16
    """
    on_append_reply = commitment.on_append_reply

    def extend_lease_from_reply(raft: Raft, message: AppendReply, now: float) -> None:
        on_append_reply(raft, message, now)
        if raft.role == LEADER and message.src in raft.progress:
            raft.progress[message.src].confirmed_contact = now

    replace(commitment, "on_append_reply", extend_lease_from_reply)
    replace(Settings, "lease_s", property(lambda settings: settings.election_timeout_min_s))


@mutant(
    "B68",
    "a restarted voter ignores the lease it granted",
    needs=("crash", "partition", "clock"),
    failed_check="read index",
)
def lease_forgotten_at_restart() -> None:
    """A restarted server votes immediately, because it has no record of its recent contact with the leader.

    The leader's lease depends on that server and hasn't expired yet.

    Source: Raft dissertation section 6.4.1 (after hearing from a leader, followers don't vote for an election timeout)
    """
    edit(leases, "vote_is_leased", ("max(raft.leader_contact, raft.started)", "raft.leader_contact"))
