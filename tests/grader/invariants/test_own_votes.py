"""A candidate's vote for itself binds it once it wins the term, and no sooner."""

import pytest

from raftsim.check.all_checkers import Checkers
from raftsim.grader.invariants.own_votes import OneBindingVotePerTerm
from raftsim.raft.log import HardState, Restored
from raftsim.raft.output import RoleChanged, Write
from raftsim.trace.events import ROLE, START, SYNCED, WRITE, Event


def violations(steps: str) -> list[str]:
    """Check a history of n1 in term 1. Each step is a role, a restart, or a vote that it saves."""
    checkers = Checkers(invariants=[OneBindingVotePerTerm])
    saved = HardState()
    for seq, step in enumerate(steps.split(), 1):
        if step in ("candidate", "leader", "follower"):
            checkers.observe(Event(0, "n1", ROLE, RoleChanged(step, 1, "n1" if step == "leader" else None)))
        elif step == "restart":
            checkers.observe(Event(0, "n1", START, Restored(saved, [], 0, 0, None)))
        else:
            saved = HardState(1, None if step == "none" else step)
            checkers.observe(Event(0, "n1", WRITE, Write(seq, saved)))
            checkers.observe(Event(0, "n1", SYNCED, seq))
    return [violation.sentence for violation in checkers.violations]


@pytest.mark.parametrize(
    "steps", ["candidate n1 none n2", "candidate n1 restart n2 restart", "candidate restart candidate n1 leader"]
)
def test_own_vote_is_provisional_until_the_candidate_wins(steps) -> None:
    assert not violations(steps)


@pytest.mark.parametrize(
    ("steps", "message"),
    [
        ("candidate leader", "never saved or was cleared"),
        ("candidate n1 none leader", "never saved or was cleared"),
        ("candidate n1 n2 leader", "after voting for n2"),
        ("candidate n1 leader follower none", "for n1 and then for no one"),
        ("candidate n1 leader restart n2", "for n1 and then for n2"),
        ("candidate n1 n2 n3", "for n2 and then for n3"),
        ("n1 n2", "for n1 and then for n2"),  # the role isn't exposed
    ],
)
def test_binding_vote_must_be_kept(steps, message) -> None:
    assert message in violations(steps)[0]
