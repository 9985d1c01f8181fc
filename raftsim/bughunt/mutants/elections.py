"""Voting mutants: which candidates get votes, when votes are sent, and how they're counted."""

import dataclasses

from raftsim.bughunt.mutants.mutant import edit, mutant, replace, with_reproducer
from raftsim.bughunt.mutants.reproducer_functions.change_faults import one_voter_left
from raftsim.raft import election, quorum
from raftsim.raft.log import Log
from raftsim.raft.messages import Vote
from raftsim.raft.raft import Raft
from raftsim.raft.state import RaftState


@mutant(
    "B03", "a candidate counts replies instead of voters", needs=("duplicate", "hold"), failed_check="election safety"
)
def replies_counted() -> None:
    """A candidate counts every granted vote that arrives, without checking who sent it.

    If the network duplicates a reply, it counts as two votes, and two leaders can be elected in the same term.

    Source: Raft section 5.2; xnnyygn/xraft#27; akka-raft (raft-45), PySyncObj, and raftos count the same way
    """
    edit(election, "on_vote_reply", ("raft.votes[message.src] = ", 'raft.votes[f"reply {len(raft.votes)}"] = '))
    edit(
        quorum,
        "_majority_vote",
        ("for voter in voters if votes.get(voter) is True", "for vote in votes.values() if vote"),
    )


@mutant("B04", "votes from an earlier term are counted", needs=("hold",), failed_check="election safety")
def late_grants_counted() -> None:
    """A candidate ignores the term in a vote reply.

    It can become leader with votes from an earlier term, even though the same voters have elected another server in the
    current term.

    Source: Raft sections 5.1 and 5.2; akka-raft#47
    """
    edit(election, "on_vote_reply", ("raft.is_current(message) and ", ""))


@mutant("B05", "a server clears its vote when it steps down", needs=("crash", "hold"), failed_check="one vote per term")
def vote_forgotten() -> None:
    """A server clears its vote whenever it becomes a follower, even if the term hasn't changed.

    If a delayed vote request for that term then arrives, the server votes a second time.

    Source: Raft section 5.2, Figure 2 (votedFor); CCF#8094; raftos
    """
    clear_vote = "self.vote, self.hard = None, HardState(self.term, None, self.bootstrap.founder)"
    edit(
        RaftState,
        "become",
        (
            "self.role, self.leader = role, leader",
            f"self.role, self.leader = role, leader\n    if role == FOLLOWER:\n        {clear_vote}",
        ),
    )


@mutant(
    "B06",
    "a repeated request from the same candidate is rejected",
    needs=("duplicate", "hold"),
    failed_check="liveness",
)
def repeated_request_refused() -> None:
    """Once a server has voted, it rejects all further vote requests, even from the candidate that it voted for.

    If the first reply was lost, the candidate can't get that server's vote for the rest of the term.

    Source: Raft Figure 2 (votedFor is null or candidateId); akka-raft#29; willemt/raft#116; PySyncObj; raftos
    """
    edit(election, "_refusal", ("is_repeat or ", ""))


@mutant(
    "B07",
    "votes are granted regardless of the candidate's log",
    needs=("crash", "partition"),
    failed_check="up-to-date votes",
)
def any_log_gets_the_vote() -> None:
    """A voter doesn't compare the candidate's log with its own.

    A server that's missing committed entries can then be elected and overwrite them.

    Source: Raft section 5.4.1; NuRaft#185
    """
    replace(Log, "is_up_to_date", lambda *_: True)


@mutant("B07", "logs are compared by length alone", needs=("crash", "hold"), failed_check="up-to-date votes")
def longer_log_gets_the_vote() -> None:
    """A voter compares only the index of the last entry and ignores its term.

    A former leader with many uncommitted entries can then be elected and overwrite committed entries on the servers
    that voted for it.

    Source: Raft section 5.4.1 (the last entry's term decides, and length only breaks ties)
    """
    edit(
        Log,
        "is_up_to_date",
        ("(last_term, last_index) >= (self.last_term, self.last_index)", "last_index >= self.last_index"),
    )


@mutant("B14", "a pre-vote is stored as a real vote", needs=("crash",), failed_check="up-to-date votes")
def pre_vote_binds() -> None:
    """A server records a granted pre-vote as its vote.

    It has usually already voted for the current leader in this term, so this amounts to a second vote.

    Source: Raft dissertation section 9.6 (a pre-vote isn't binding); canonical/raft#196
    """
    refusal = election._refusal

    def record_pre_vote(raft: Raft, message: Vote, now: float) -> str:
        refused = refusal(raft, message, now)
        if message.pre and not refused:
            # Bypass the assertion that a server votes only once per term.
            raft.vote, raft.hard = message.src, dataclasses.replace(raft.hard, vote=message.src)
        return refused

    replace(election, "_refusal", record_pre_vote)


@mutant("B14", "pre-votes are counted as votes", failed_check="voters only")
def pre_votes_counted() -> None:
    """A candidate carries its pre-votes over into the real election.

    It becomes leader without requesting any votes, and so can the next server that collects a majority of pre-votes.

    Source: Raft dissertation section 9.6; raft-rs#83
    """
    edit(
        election,
        "_request_votes",
        ("raft.votes, raft.refusals = {}, {}", "raft.votes, raft.refusals = {} if pre else raft.votes, {}"),
    )


@mutant("B18", "a non-voter starts an election", needs=("membership",), failed_check="voters only")
def non_voter_stands() -> None:
    """A server whose election timer expires starts an election without checking that it's a voter.

    A non-voter, or a server that knows it has been removed, can then become leader.

    Source: Raft dissertation section 4.2.1 (only voters can vote or be elected); consul#6979
    """
    edit(election, "on_timeout", ("if not _may_campaign(raft)", "if False"))


@mutant("B31", "half of the votes is enough to win", needs=("partition",), failed_check="voters only")
def half_of_the_votes() -> None:
    """A candidate wins with half of the votes, rounded up.

    That happens to be correct for three or five servers. With four servers, each pair can elect its own leader.

    Source: Raft section 5.2 (a majority is required); akka-raft (raft-42) and camunda#57387 miscounted
    """
    edit(quorum, "_majority_vote", ("len(voters) // 2 + 1", "(len(voters) + 1) // 2"))


@mutant(
    "B72",
    "votes are requested before the term and log are durable",
    needs=("disk stall",),
    failed_check="durable before send",
)
def vote_asked_before_sync() -> None:
    """A candidate requests votes while its term, its vote, and the end of its log are still being written to disk.

    It can crash, restart with a shorter log, and campaign again in the same term. It then wins with votes that were
    granted for the longer log.

    Source: Raft Figure 2 (updated on stable storage before responding), applied to a candidate's vote requests
    """
    edit(election, "_request_votes", ("raft.send_after_sync(Vote(", "raft.send(Vote("))


@with_reproducer(one_voter_left)
@mutant(
    "B68",
    "a single voter elects itself while a lease is active",
    needs=("membership", "crash"),
    failed_check="read index",
)
def single_voter_without_patience() -> None:
    """A server that starts up as the only voter becomes leader immediately.

    The previous leader, which has just removed itself, may still hold a lease from that server and use it to serve
    stale reads.

    Source: Raft dissertation section 6.4.1 (no new leader is elected until the lease expires)
    """
    edit(election, "begin", ("raft.settings.election_timeout_min_s if raft.settings.lease_reads else 0", "0"))
