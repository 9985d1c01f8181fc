"""The invariants for an implementation that declares membership changes or reads.

They're more lenient than those for raftsim's own servers, because raftsim only sees the state at the end of each call,
and not the order in which the call changed it.
"""

from dataclasses import replace
from itertools import pairwise
from typing import Any, ClassVar

from raftsim.check.commitment import CommitQuorum
from raftsim.check.elections import CANDIDATES
from raftsim.check.expected_state import LEADER, ExpectedServer, ExpectedState, Invariant
from raftsim.check.membership import ConfigurationSafety
from raftsim.check.reference_log import ReferenceLog
from raftsim.check.violation import HELD
from raftsim.raft.log import COMMAND
from raftsim.raft.output import Committed


def configurations_from(log: ReferenceLog, index: int) -> list[Any]:
    """Return the configuration in effect at `index`, followed by the later ones in the log."""
    return [log.config_at(index)[1], *(config for position, config in log.configs if position > index)]


class ChangingCommitQuorum(CommitQuorum):
    """The quorum can come from any configuration since the entry, because one call can commit and then reconfigure.

    A configuration entry can also be committed by the configuration that it replaces, since their quorums overlap.
    """

    def on_commit(self, node: ExpectedServer, commit: Any) -> str | None:
        check = super().on_commit
        verdicts = [
            check(replace(node, config=config), commit) for config in configurations_from(node.log, commit.index - 1)
        ]
        return self._check_joint_steps(node, commit) if HELD in verdicts else verdicts[-1]

    def _check_joint_steps(self, node: ExpectedServer, commit: Any) -> str | None:
        """Check that a joint configuration had its own quorum, even if the same call went on to leave it."""
        for (index, config), (_, successor) in pairwise(voter_changes(node.log)):
            is_newly_committed = self._expected.committed.last < index <= commit.index
            if commit.role == LEADER and is_newly_committed and config.outgoing and successor.voters == config.voters:
                own_entry = Committed(max(index, node.log.terms.index(commit.term)), LEADER, commit.term)
                if problem := super().on_commit(replace(node, config=config), own_entry):
                    return problem
        return HELD


class SafeChanges(ConfigurationSafety):
    """Only voters campaign, and a leader changes the voters in overlapping steps, one at a time.

    A change that only affects non-voters is always safe. So is leaving a committed joint configuration, even for a
    leader that hasn't committed anything in its term.
    """

    description: ClassVar[str] = (
        "only voters start elections, and a leader changes the voters one step at a time, after it has committed an "
        "entry in its term"
    )

    def on_role(self, node: ExpectedServer, role: Any) -> str | None:
        configs = configurations_from(node.log, node.commit)
        is_voter = any(node.name in (*config.voters, *config.outgoing) for config in configs)
        if role.role in CANDIDATES and not is_voter:
            return f"{node.name} started an election in term {role.term}, but it isn't a voter"
        return None

    def on_config(self, node: ExpectedServer, _: Any) -> str | None:
        if node.role != LEADER:
            return None
        verdict = None
        for (previous_index, previous), (index, config) in pairwise(voter_changes(node.log)):
            if index > node.config_index and node.log.term_at(index) == node.term:
                verdict = verdict or self._check_step(node, previous_index, previous, index, config)
        return verdict

    def _check_step(self, node: ExpectedServer, previous_index: int, previous: Any, index: int, config: Any) -> str:
        started = f"{node.name} started a membership change at index {index}"
        if previous_index > node.commit:
            if _votes(config) != _votes(node.log.config_at(node.commit)[1]):  # anything but a rollback
                return f"{started} before the change at index {previous_index} was committed"
        elif previous.outgoing:
            return HELD  # `on_write` checks that the step overlaps, or rolls back a change from this term
        if node.log.term_at(node.commit) != node.term:
            return f"{started} before committing an entry in term {node.term}"
        return HELD

    def _check_active_config(self, node: ExpectedServer, last: int) -> None:
        """Do nothing, because the active configuration is derived from the log."""


def _votes(config: Any) -> tuple[Any, Any]:
    return config.voters, config.outgoing


def voter_changes(log: ReferenceLog) -> list[tuple[int, Any]]:
    """Return the first configuration and each one that changes the voters, with their indexes."""
    steps = log.configs[:1]
    for index, config in log.configs[1:]:
        if _votes(config) != _votes(steps[-1][1]):
            steps.append((index, config))
    return steps


class FreshReads(Invariant):
    """A read sees every write that a client could have known about. A commit that no client has seen doesn't count."""

    name: ClassVar[str] = "fresh reads"
    description: ClassVar[str] = "a read sees every write that was visible to a client before the read was requested"

    def __init__(self, expected: ExpectedState) -> None:
        super().__init__(expected)
        self._visible = 0  # the index of the last write that any response has reflected
        self._floors: dict[tuple[str, int], int] = {}  # (server, request number) -> `_visible` when the read arrived

    def on_request(self, node: ExpectedServer, subject: tuple[int, Any]) -> str | None:
        number, request = subject
        if hasattr(request, "query"):
            self._floors[node.name, number] = self._visible
        return None

    def on_outcome(self, node: ExpectedServer, subject: tuple[int, Any]) -> str | None:
        number, outcome = subject
        floor = self._floors.pop((node.name, number), None)
        if outcome.kind != "ok":
            return None
        applied = self._expected.applied
        newer = range(node.applied, self._visible, -1)
        writes = (index for index in newer if index in applied and applied[index][1].kind == COMMAND)
        self._visible = next(writes, self._visible)
        if floor is None:
            return None
        if node.applied < floor:
            return (
                f"{node.name} answered a read from its state at index {node.applied}, but the write at index {floor} "
                "was visible to clients before the read was requested"
            )
        return HELD
