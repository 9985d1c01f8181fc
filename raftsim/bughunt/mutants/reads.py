"""Planted bugs of linearizable reads, by read index and by lease."""

from __future__ import annotations

from raftsim.bughunt.mutants.mutant import edit, mutant, replace, with_trap
from raftsim.bughunt.mutants.trap_functions.transfer import reads_after_handing_over
from raftsim.raft import commitment, leases, reads
from raftsim.raft.messages import AppendReply
from raftsim.raft.raft import Raft
from raftsim.raft.roles import LEADER
from raftsim.raft.settings import Settings


@with_trap(reads_after_handing_over)
@mutant("B22", "lease kept during a leadership transfer", needs=("transfer", "hold"), judge="read index")
def lease_kept_in_transfer() -> None:
    """A leader that has told another server to start an election still answers reads by its lease. The voters elect the
    new leader before the lease ends, so these reads miss later writes.

    Source: Raft dissertation sections 6.4.1 and 3.10; etcd-io/raft#99
    """
    edit(leases, "holds_lease", (" or raft.sent_timeout_now", ""))


@mutant("B66", "read before anything of the term is committed", needs=("crash", "hold"), judge="read index")
def read_before_own_commit() -> None:
    """A new leader answers reads at its present commit index. It has all committed entries, but does not yet know that
    the last of them are committed. So the reads miss writes that the earlier leader acknowledged.

    Source: Raft dissertation section 6.4 (step 1); etcd#7331; tikv#1634, #6340 and #9239; redisraft#22
    """
    edit(reads, "begin_round", ("max(raft.commit, raft.term_start_index)", "raft.commit"))


@mutant("B67", "any response confirms any read", needs=("partition", "hold"), judge="read index")
def any_answer_confirms() -> None:
    """A leader takes every response of a follower as a response to its latest heartbeat. A delayed response confirms
    reads that arrived later, when a new leader may already be elected.

    Source: Raft dissertation section 6.4 (a round of heartbeats after the read came in); etcd#20418; etcd-io/raft#397
    """
    edit(reads, "record_round_reply", ("if round < 0:", "round = raft.round\n    if round < 0:"))


@mutant("B67", "reads without a quorum", needs=("partition",), judge="read index")
def reads_unconfirmed() -> None:
    """A leader answers reads from its own state without asking a majority. If another leader was elected meanwhile, the
    reads miss its writes.

    Source: Raft section 8 (a leader must check whether it has been deposed before it reads)
    """

    def confirm(raft: Raft) -> None:
        raft.ready_reads.extend((id, index) for _, id, index in raft.waiting_reads)
        raft.waiting_reads.clear()

    replace(reads, "confirm", confirm)


@mutant(
    "B68",
    "lease counted from the response, without a bound for clock drift",
    needs=("partition", "clock"),
    judge="read index",
)
def lease_from_the_answer() -> None:
    """A leader counts its lease from the response to a heartbeat, not from sending it, and assumes that all clocks run
    equally fast. The voters may elect another leader before the lease ends.

    Source: Raft dissertation section 6.4.1; tikv#964; sofa-jraft#34; consul#54; yugabyte#16
    """
    on_append_reply = commitment.on_append_reply

    def take(raft: Raft, message: AppendReply, now: float) -> None:
        on_append_reply(raft, message, now)
        if raft.role == LEADER and message.src in raft.progress:
            raft.progress[message.src].confirmed_contact = now

    replace(commitment, "on_append_reply", take)
    replace(Settings, "lease_s", property(lambda settings: settings.election_timeout_min_s))


@mutant("B68", "a restart frees a voter from its lease", needs=("crash", "partition", "clock"), judge="read index")
def lease_forgotten_at_restart() -> None:
    """A server that restarts forgets that it has just heard a leader, and votes at once. The leader's lease, which
    depends on this server, has not ended yet.

    Source: Raft dissertation section 6.4.1 (followers that heard a leader elect nobody for an election timeout)
    """
    edit(leases, "vote_is_leased", ("max(raft.leader_contact, raft.started)", "raft.leader_contact"))
