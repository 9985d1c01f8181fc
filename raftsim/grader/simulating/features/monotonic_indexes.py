"""Check that commit indexes and match indexes increase monotonically, as Figure 2 of the Raft paper requires.

This is optional, because an implementation can be safe without it. Traces record neither a match index nor a falling
commit index, so these checks read the server's state after each call.
"""

from typing import Any

from raftsim.check.all_checkers import Checkers
from raftsim.check.violation import Violation
from raftsim.grader.invariants.rules import COMMIT_RISES, MATCH_RISES
from raftsim.grader.loading.state_facts import MATCH_NAMES, Facts, value_of
from raftsim.raft.roles import LEADER


class MonotonicIndexes:
    """Watches the server `name`, and reports to `checkers`. Indexes are in the implementation's own numbering."""

    def __init__(self, name: str, checkers: Checkers) -> None:
        self._name = name
        self._checkers = checkers
        self.forget()

    def forget(self) -> None:
        """Start over after a crash, because neither index has to be saved."""
        self._commit: int | None = None
        self._matches: dict[tuple[int | None, Any], int] = {}  # keyed by term and peer

    def check(self, now: float, facts: Facts, raft: object) -> None:
        if facts.commit is not None and self._commit is not None:
            self._compare(now, COMMIT_RISES, "its commit index", self._commit, facts.commit)
        self._commit = facts.commit
        matches = {(facts.term, peer): index for peer, index in _match_indexes(raft) if facts.role == LEADER}
        for (term, peer), index in matches.items():
            if (previous := self._matches.get((term, peer))) is not None and previous != index:
                self._compare(now, MATCH_RISES, f"its match index for {peer} in term {term}", previous, index)
        self._matches = matches

    def _compare(self, now: float, invariant: str, subject: str, previous: int, current: int) -> None:
        self._checkers.first_checked.setdefault(invariant, now)
        if current < previous:
            sentence = f"{self._name} decreased {subject} from {previous} to {current}"
            self._checkers.violations.append(Violation(invariant, now, self._name, sentence))


def _match_indexes(raft: object) -> list[tuple[Any, int]]:
    matches = value_of(raft, MATCH_NAMES)
    if not isinstance(matches, dict):
        return []
    return [(peer, index) for peer, index in matches.items() if type(index) is int]
