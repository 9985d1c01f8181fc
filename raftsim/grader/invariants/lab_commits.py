"""Adapt the commit rule to lab solutions, which may commit by an argument that Figure 2 leaves out."""

from collections.abc import Sequence
from typing import Any

from raftsim.check.commitment import CommitQuorum
from raftsim.check.expected_state import LEADER, ExpectedServer, incarnations
from raftsim.check.violation import HELD


class LabCommitQuorum(CommitQuorum):
    """A leader may also commit an entry from an older term if every server has it (paper 5.4.2).

    Every server must have acknowledged it to this leader, or a late request from an earlier one could still replace it.
    """

    def on_commit(self, node: ExpectedServer, commit: Any) -> str | None:
        if commit.role == LEADER and self._is_on_every_server(node, commit):
            return HELD
        return super().on_commit(node, commit)

    def _is_on_every_server(self, leader: ExpectedServer, commit: Any) -> bool:
        return all(
            self._holds(voter, incarnation, leader.log, commit.index)
            and self._is_acknowledged(leader, commit.term, voter, commit.index)
            for voter, incarnation in incarnations(leader.config).items()
        )


def with_lab_commits(invariants: Sequence[type[Any]]) -> list[type[Any]]:
    return [LabCommitQuorum if invariant is CommitQuorum else invariant for invariant in invariants]
