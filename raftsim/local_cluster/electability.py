"""Decide who can win an election, from the servers' logs. This module does no I/O."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class Elector:
    """What an election depends on in one server's log.

    `quorums` has the voters of each half of its configuration, and the incarnation that holds each vote. An incarnation
    is "" if it's unknown. The server's own is None if it's known to have no vote.
    """

    id: str
    end: tuple[int, int]  # the last entry's term and index
    incarnation: str | None
    quorums: Sequence[Mapping[str, str]]


def electable(electors: Sequence[Elector]) -> set[str]:
    """Return the IDs of the servers that would campaign and win. All must share one history."""
    return {one.id for one in electors if _would_win(one, electors)}


def _would_win(candidate: Elector, electors: Sequence[Elector]) -> bool:
    supporters = [one for one in electors if one.end <= candidate.end and _has_vote(one, candidate.quorums)]
    if not supporters or not all(_is_majority(supporters, voters) for voters in candidate.quorums):
        return False
    # A server without a vote only campaigns while the change that took its vote may be uncommitted. If the newest voter
    # lacks that change, it still lists the vote. If it has the change, it can win the election itself.
    newest = max(supporters, key=lambda one: one.end)
    return _has_vote(candidate, [*candidate.quorums, *newest.quorums])


def _is_majority(electors: Sequence[Elector], voters: Mapping[str, str]) -> bool:
    return 2 * len({one.id for one in electors if _has_vote(one, [voters])}) > len(voters)


def _has_vote(elector: Elector, quorums: Sequence[Mapping[str, str]]) -> bool:
    return any(elector.id in voters and _owns(elector, voters[elector.id]) for voters in quorums)


def _owns(elector: Elector, vote: str) -> bool:
    """Return whether a vote may belong to this disk. If that's unknown, it mustn't justify a forced recovery."""
    return elector.incarnation is not None and (elector.incarnation == vote or "" in (elector.incarnation, vote))
