"""Adapt the invariants about votes to implementations that treat a candidate's own vote more loosely than raftsim does.

Only the candidate ever counts its own vote, so that vote binds it only once it wins the term. Until then, it may lose
the vote and the new term in a crash, or give the vote to another server. Late replies can't make that unsafe, because
they can only elect the candidate, and its vote is checked at that point.
"""

from typing import Any

from raftsim.check.commitment import DurableBeforeSend
from raftsim.check.elections import OneVotePerTerm
from raftsim.check.expected_state import LEADER, ExpectedServer, ExpectedState
from raftsim.check.violation import HELD


class OneBindingVotePerTerm(OneVotePerTerm):
    """A server may take back its own vote in a term that it never leads. A leader that needed it must have saved it.

    If an implementation doesn't expose its role, any candidate may have won, so every vote is binding.
    """

    def __init__(self, expected: ExpectedState) -> None:
        super().__init__(expected)
        self._knows_roles = False
        self._terms_led: set[tuple[str, int]] = set()  # (server, term)
        self._given_away: dict[tuple[str, int], str] = {}  # (server, term) -> the other server that it voted for

    def on_role(self, node: ExpectedServer, role: Any) -> str | None:
        self._knows_roles = True
        if role.role != LEADER:
            return None
        has_own_vote = node.durable_hard == (role.term, role.leader)
        if not has_own_vote and self._is_elected_by_others(node, role):
            return HELD
        self._terms_led.add((node.name, role.term))
        if rival := self._given_away.get((node.name, role.term)):
            return f"{node.name} became the leader in term {role.term} after voting for {self._expected.name(rival)}"
        if not has_own_vote:
            return f"{node.name} became the leader in term {role.term}, but its own vote was never saved or was cleared"
        return self._voted(node, role.term, role.leader)

    def _is_elected_by_others(self, node: ExpectedServer, role: Any) -> bool:
        """Return whether a majority voted for a new leader even without its own vote, so that no rival can win."""
        for voters in node.halves:
            votes = [self._given_away.get((self._expected.name(voter), role.term)) for voter in voters]
            if votes.count(role.leader) * 2 <= len(voters):
                return False
        return bool(node.halves)

    def on_write(self, node: ExpectedServer, write: Any) -> str | None:
        term, vote = self._expected.change.hard or node.hard
        if vote is not None and self._expected.name(vote) != node.name:
            self._given_away[node.name, term] = vote
        return HELD if self._is_provisional(node, *node.hard) else super().on_write(node, write)

    def _voted(self, node: ExpectedServer, term: int, vote: str) -> str | None:
        return HELD if self._is_provisional(node, term, vote) else super()._voted(node, term, vote)

    def _is_provisional(self, node: ExpectedServer, term: int, vote: str | None) -> bool:
        is_own_vote = self._expected.name(vote) == node.name
        return is_own_vote and self._knows_roles and (node.name, term) not in self._terms_led


class DurableBeforePromise(DurableBeforeSend):
    """A candidate may request votes before it saves its term and vote. The log that it describes must be durable."""

    def _unsaved_own_vote(self, _node: ExpectedServer, _message: Any) -> str | None:
        return None
