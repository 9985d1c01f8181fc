"""Planted bugs of votes: to which candidates they go, when they are sent, and how they are counted."""

from __future__ import annotations

import dataclasses

from raftsim.bughunt.mutants.mutant import edit, mutant, replace, with_trap
from raftsim.bughunt.mutants.trap_functions.change_faults import one_voter_left
from raftsim.raft import election, quorum
from raftsim.raft.log import Log
from raftsim.raft.messages import Vote
from raftsim.raft.raft import Raft
from raftsim.raft.state import RaftState


@mutant("B03", "replies counted, not voters", needs=("duplicate", "hold"), judge="election safety")
def replies_counted() -> None:
    """A candidate counts every granted vote that arrives. If the network duplicates a reply, it counts as two votes,
    and two servers can be elected in one term.

    Source: Raft section 5.2; xnnyygn/xraft#27; akka-raft (raft-45), PySyncObj and raftos count alike
    """
    edit(election, "on_vote_reply", ("raft.votes[message.src] = ", 'raft.votes[f"reply {len(raft.votes)}"] = '))
    edit(
        quorum,
        "_majority_vote",
        ("for voter in voters if votes.get(voter) is True", "for vote in votes.values() if vote"),
    )


@mutant("B04", "grants of an earlier term counted", needs=("hold",), judge="election safety")
def late_grants_counted() -> None:
    """A candidate ignores the term of a reply. It can become leader with votes of an earlier term, although the same
    voters elected another server in the present term.

    Source: Raft sections 5.1 and 5.2; akka-raft#47
    """
    edit(election, "on_vote_reply", ("raft.is_current(message) and ", ""))


@mutant("B05", "vote forgotten when stepping down", needs=("crash", "hold"), judge="one vote per term")
def vote_forgotten() -> None:
    """A server clears its vote when it becomes a follower, even in the same term. If a delayed vote request of that
    term arrives, the server votes a second time.

    Source: Raft section 5.2, Figure 2 (votedFor); CCF#8094; raftos
    """
    forget = "self.vote, self.hard = None, HardState(self.term, None, self.founding.founder)"
    edit(
        RaftState,
        "become",
        (
            "self.role, self.leader = role, leader",
            f"self.role, self.leader = role, leader\n    if role == FOLLOWER:\n        {forget}",
        ),
    )


@mutant("B06", "a second request of the same candidate refused", needs=("duplicate", "hold"), judge="liveness")
def repeated_request_refused() -> None:
    """A server that has voted refuses every further vote request, also from the same candidate. If its reply was lost,
    the candidate cannot get this vote in the whole term.

    Source: Raft Figure 2 (votedFor is null or candidateId); akka-raft#29; willemt/raft#116; PySyncObj; raftos
    """
    edit(election, "_refusal", ("raft.vote == message.src or ", ""))


@mutant("B07", "votes given whatever the log of the candidate", needs=("crash", "partition"), judge="up-to-date votes")
def any_log_gets_the_vote() -> None:
    """A voter does not compare logs. A server that lacks committed entries is elected and rolls them back.

    Source: Raft section 5.4.1; NuRaft#185
    """
    replace(Log, "is_up_to_date", lambda *_: True)


@mutant("B07", "logs compared by their length alone", needs=("crash", "hold"), judge="up-to-date votes")
def longer_log_gets_the_vote() -> None:
    """A voter compares only the index of the last entry, not its term. A former leader with many uncommitted entries is
    elected, and overwrites committed entries of its voters.

    Source: Raft section 5.4.1 (the later term of the last entry decides, the length only if that is equal)
    """
    edit(
        Log,
        "is_up_to_date",
        ("(last_term, last_index) >= (self.last_term, self.last_index)", "last_index >= self.last_index"),
    )


@mutant("B14", "a pre-vote takes the vote", needs=("crash",), judge="up-to-date votes")
def pre_vote_binds() -> None:
    """A server stores a granted pre-vote as its vote. Usually it has already voted in this term, for the present
    leader, so this is a second vote.

    Source: Raft dissertation section 9.6 (a pre-vote promises nothing); canonical/raft#196
    """
    refusal = election._refusal

    def bound(raft: Raft, message: Vote, now: float) -> str:
        refused = refusal(raft, message, now)
        if message.pre and not refused:
            # Without the assertion that a vote is cast once.
            raft.vote, raft.hard = message.src, dataclasses.replace(raft.hard, vote=message.src)
        return refused

    replace(election, "_refusal", bound)


@mutant("B14", "pre-votes counted as votes", judge="voters only")
def pre_votes_counted() -> None:
    """A candidate starts its election with the votes of its pre-vote. It becomes leader without asking for a vote, and
    so can the next server with a majority of pre-votes.

    Source: Raft dissertation section 9.6; raft-rs#83
    """
    edit(
        election,
        "_request_votes",
        ("raft.votes, raft.refusals = {}, {}", "raft.votes, raft.refusals = {} if pre else raft.votes, {}"),
    )


@mutant("B18", "a server without a vote stands for election", needs=("membership",), judge="voters only")
def non_voter_stands() -> None:
    """A server that hears no leader starts an election without checking that it is a voter. A non-voter, or a server
    that knows of its own removal, can become leader.

    Source: Raft dissertation section 4.2.1 (only voters elect and are elected); consul#6979
    """
    edit(election, "on_timeout", ("if not any(", "if False and any("))


@mutant("B31", "half of the votes is enough", needs=("partition",), judge="voters only")
def half_of_the_votes() -> None:
    """A candidate wins with half of the votes, rounded up. This is correct for three or five servers. With four
    servers, two of them can elect one leader and the other two another one.

    Source: Raft section 5.2 (a majority); akka-raft (raft-42) and camunda#57387 counted wrong
    """
    edit(quorum, "_majority_vote", ("len(voters) // 2 + 1", "(len(voters) + 1) // 2"))


@mutant(
    "B72", "votes asked for before the term and the log are durable", needs=("disk stall",), judge="durable before send"
)
def vote_asked_before_sync() -> None:
    """A candidate requests votes while its disk is still writing its term, its vote and the end of its log. It can
    crash and restart with a shorter log, start another election in the same term, and win it with votes for the longer
    log.

    Source: Raft Figure 2 (updated on stable storage before responding), for what a candidate claims
    """
    edit(election, "_request_votes", ("raft.send_after_sync(Vote(", "raft.send(Vote("))


@with_trap(one_voter_left)
@mutant("B68", "a single voter elects itself at once during a lease", needs=("membership", "crash"), judge="read index")
def single_voter_without_patience() -> None:
    """A server that starts as the only voter becomes leader at once. The last leader, which has just removed itself,
    may still hold a lease from it, and answers reads with old values.

    Source: Raft dissertation section 6.4.1 (no other leader is elected until the lease ends)
    """
    edit(election, "begin", ("raft.settings.election_timeout_min_s if raft.settings.lease_reads else 0", "0"))
