"""Traces for the invariant of messages."""

import pytest

from raftsim.raft.messages import Append, AppendReply, VoteReply
from raftsim.raft.roles import FOLLOWER
from tests.check.story import TALES, Story, Tale, breaks, judge, keeps


@pytest.mark.parametrize("tale", TALES[__name__])
def test_trace_has_expected_violations(tale: Tale) -> None:
    judge(tale)


@breaks("message sanity")
def append_from_non_leader(story: Story) -> None:
    story.elect("n1", 1, "n2")
    story.send(Append(1, "n2", "n3", 1, 0))


@breaks("message sanity")
def entry_acknowledged_that_the_leader_does_not_have(story: Story) -> None:
    story.elect("n2", 1, "n3")
    story.elect("n1", 2, "n3")
    story.role("n2", FOLLOWER, 2)
    story.send(AppendReply(2, "n2", "n1", ok=True, index=2))


@breaks("message sanity")
def message_of_a_term_not_reached(story: Story) -> None:
    story.send(VoteReply(3, "n2", "n1", granted=False))


@breaks("message sanity")
def commit_index_not_reached(story: Story) -> None:
    story.elect("n1", 1, "n2")
    story.send(Append(1, "n1", "n2", 2, 1, [], commit=2))


@breaks("message sanity")
def wrong_previous_term(story: Story) -> None:
    story.elect("n1", 1, "n2")
    story.send(Append(1, "n1", "n2", 2, 0))


@keeps
def late_append_of_a_deposed_leader(story: Story) -> None:
    story.elect("n1", 1, "n2")
    story.role("n1", FOLLOWER, 2)
    story.send(Append(1, "n1", "n2", 2, 1))


def test_accepting_a_request_without_adopting_its_term_is_reported() -> None:
    story = Story()
    story.send(AppendReply(3, "n2", "n1", ok=True, index=1))
    (violation,) = story.checkers.violations
    assert violation.invariant == "message sanity"
    assert "stayed in term" in str(violation)
