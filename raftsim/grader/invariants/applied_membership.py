"""The invariants for an implementation whose membership changes take effect when they're applied, as in etcd.

A change is committed by the quorum of the configuration before it. Each server's CONFIG events report the last
configuration that it applied, so `ExpectedServer.config` is the one in effect.
"""

from dataclasses import replace
from itertools import pairwise
from typing import Any, ClassVar

from raftsim.check.commitment import CommitQuorum
from raftsim.check.expected_state import LEADER, ExpectedServer
from raftsim.check.violation import HELD
from raftsim.grader.invariants.feature_invariants import SafeChanges, voter_changes
from raftsim.raft.output import Committed


class AppliedCommitQuorum(CommitQuorum):
    """The quorum comes from the configuration in effect.

    One call can commit a change, apply it, and commit more entries with the new quorum. raftsim only sees the final
    commit index, so it accepts a later configuration if each change on the way there had its own quorum.
    """

    def on_commit(self, node: ExpectedServer, commit: Any) -> str | None:
        verdict = super().on_commit(node, commit)
        if commit.role != LEADER or node.log.term_at(commit.index) != commit.term:
            return verdict
        unapplied = [(index, config) for index, config in node.log.configs if node.config_index < index < commit.index]
        for index, config in unapplied:
            if verdict == HELD or not self._could_commit(node, index, commit.term):
                break
            node = replace(node, config=config)
            verdict = super().on_commit(node, commit)
        return verdict

    def _could_commit(self, leader: ExpectedServer, index: int, term: int) -> bool:
        own_entry = Committed(max(index, leader.log.terms.index(term)), LEADER, term)
        return index <= leader.commit or super().on_commit(leader, own_entry) == HELD


class SafeAppliedChanges(SafeChanges):
    """A leader changes the voters in overlapping steps, and sends a step only after it has applied the previous one.

    A follower therefore learns that one change is committed no later than it gets the next. The leader needn't wait for
    a commit in its own term, because its change has no effect until then.
    """

    name: ClassVar[str] = "applied configuration safety"
    description: ClassVar[str] = (
        "only voters start elections, and a leader changes the voters one step at a time, after it has applied the "
        "previous step"
    )

    def on_config(self, _node: ExpectedServer, _config: Any) -> str | None:
        return None

    def on_send_vote(self, node: ExpectedServer, request: Any) -> str | None:
        """Check that a candidate isn't knowingly two steps behind, where its quorum needn't overlap the current one."""
        unapplied = [index for index, _ in voter_changes(node.log) if index > node.config_index]
        if not request.pre and len(unapplied) > 1 and unapplied[0] <= node.commit:
            return (
                f"{node.name} requested votes in term {request.term} before it applied the committed membership change "
                f"at index {unapplied[0]}, although its log has another change at index {unapplied[1]}"
            )
        return None

    def on_send_append(self, node: ExpectedServer, message: Any) -> str | None:
        verdict = None
        sent = range(message.prev_index + 1, message.prev_index + 1 + len(message.entries))
        for (previous_index, _), (index, _) in pairwise(voter_changes(node.log) if sent else ()):
            if index in sent and node.log.term_at(index) == message.term:
                if previous_index > node.config_index:
                    return (
                        f"{node.name} started a membership change at index {index} before it applied the change at "
                        f"index {previous_index}"
                    )
                verdict = HELD
        return verdict
