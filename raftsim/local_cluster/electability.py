"""Decide who can win an election, from the servers' logs. This module does no I/O."""

from __future__ import annotations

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
    """Return the IDs of the servers that would win under their own configurations. All must share one history."""
    return {one.id for one in electors if all(_has_majority(one, voters, electors) for voters in one.quorums)}


def _has_majority(candidate: Elector, voters: Mapping[str, str], electors: Sequence[Elector]) -> bool:
    votes = {one.id for one in electors if one.id in voters and one.end <= candidate.end and _owns(one, voters[one.id])}
    return 2 * len(votes) > len(voters)


def _owns(elector: Elector, vote: str) -> bool:
    """Return whether a vote may belong to this disk. If that's unknown, it mustn't justify a forced recovery."""
    return elector.incarnation is not None and (elector.incarnation == vote or "" in (elector.incarnation, vote))
