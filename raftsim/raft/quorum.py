"""Quorums: counts votes and acknowledgments (paper sections 5 and 6; dissertation 4.3).

A joint configuration needs a majority of the new voters and one of the old voters. So the committed index is the
lower one of both halves, and a candidate must win both.
"""

from __future__ import annotations

from collections.abc import Collection
from typing import Literal, TypeVar

VoteResult = Literal["won", "lost", "pending"]
Number = TypeVar("Number", int, float)


def committed_index(
    voters: Collection[str], outgoing: Collection[str] | None, acks: dict[str, Number]
) -> Number | None:
    """The highest index that a majority of `voters` (and of `outgoing`, if any) has acknowledged.

    `acks` maps a server to its acknowledged index; a missing server counts as 0. None if there are no voters. Reads use
    the function with rounds instead of indexes, check-quorum and leases with times.
    """
    incoming = _majority_ack(voters, acks) if voters else None
    leaving = _majority_ack(outgoing, acks) if outgoing else None
    if incoming is None:
        return leaving
    return incoming if leaving is None else min(incoming, leaving)


def can_be_majority(voters: Collection[str], followers: int) -> bool:
    """Whether a leader and so many followers can be a majority of `voters`, if all of them are voters.

    Most replies of followers complete no majority. This check finds that faster than `committed_index`.
    """
    return followers >= len(voters) // 2


def vote_result(voters: Collection[str], outgoing: Collection[str] | None, votes: dict[str, bool]) -> VoteResult:
    """The result of an election so far. `votes`: True for a granted vote, False for a refusal. No voters: won."""
    results = (_majority_vote(voters, votes), _majority_vote(outgoing or (), votes))
    if "lost" in results:
        return "lost"
    return "pending" if "pending" in results else "won"


def _majority_ack(voters: Collection[str], acks: dict[str, Number]) -> Number:
    acknowledged = [acks.get(voter, 0) for voter in voters]
    acknowledged.sort()
    return acknowledged[(len(acknowledged) - 1) // 2]


def _majority_vote(voters: Collection[str], votes: dict[str, bool]) -> VoteResult:
    needed = len(voters) // 2 + 1
    granted = sum(1 for voter in voters if votes.get(voter) is True)
    refused = sum(1 for voter in voters if votes.get(voter) is False)
    if not voters or granted >= needed:
        return "won"
    return "lost" if len(voters) - refused < needed else "pending"
