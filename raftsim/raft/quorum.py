"""Count votes and acknowledgments to determine quorums (paper sections 5 and 6; dissertation 4.3).

A joint configuration requires a majority of the new voters and a majority of the old voters. The committed index is
therefore the lower of the two halves' indexes, and a candidate must win in both halves.
"""

from collections.abc import Collection
from typing import Literal

VoteResult = Literal["won", "lost", "pending"]


def committed_index[Number: (int, float)](
    voters: Collection[str], outgoing: Collection[str] | None, acks: dict[str, Number]
) -> Number | None:
    """Return the highest index acknowledged by a majority of `voters`, and also by a majority of `outgoing` if given.

    `acks` maps each server to the index that it has acknowledged, and a missing server counts as 0. Returns None if
    there are no voters. Reads call this function with round numbers instead of indexes. Check-quorum and leases call it
    with times.
    """
    incoming = _majority_ack(voters, acks) if voters else None
    leaving = _majority_ack(outgoing, acks) if outgoing else None
    if incoming is None:
        return leaving
    return incoming if leaving is None else min(incoming, leaving)


def can_be_majority(voters: Collection[str], followers: int) -> bool:
    """Return whether the leader plus this many followers could be a majority of `voters`, assuming they all vote.

    Most follower replies don't complete a majority, and this check detects that faster than `committed_index`.
    """
    return followers >= len(voters) // 2


def vote_result(voters: Collection[str], outgoing: Collection[str] | None, votes: dict[str, bool]) -> VoteResult:
    """Return the result of an election so far.

    `votes` maps each voter that has replied to True if it granted the vote, or False if it rejected it. An election
    with no voters counts as won.
    """
    results = (_majority_vote(voters, votes), _majority_vote(outgoing or (), votes))
    if "lost" in results:
        return "lost"
    return "pending" if "pending" in results else "won"


def _majority_ack[Number: (int, float)](voters: Collection[str], acks: dict[str, Number]) -> Number:
    acknowledged = [acks.get(voter, 0) for voter in voters]
    acknowledged.sort()
    return acknowledged[(len(acknowledged) - 1) // 2]


def _majority_vote(voters: Collection[str], votes: dict[str, bool]) -> VoteResult:
    needed = len(voters) // 2 + 1
    granted = sum(1 for voter in voters if votes.get(voter) is True)
    rejected = sum(1 for voter in voters if votes.get(voter) is False)
    if not voters or granted >= needed:
        return "won"
    return "lost" if len(voters) - rejected < needed else "pending"
