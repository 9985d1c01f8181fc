"""Traces for the invariant of messages."""

from __future__ import annotations

import pytest

from raftsim.raft.messages import Append, AppendReply, VoteReply
from raftsim.raft.roles import FOLLOWER
from tests.check.story import TALES, Story, Tale, breaks, judge, keeps


@pytest.mark.parametrize("tale", TALES[__name__])
def test_the_trace(tale: Tale) -> None:
    judge(tale)


@breaks("message sanity")
def append_from_one_who_does_not_lead(story: Story) -> None:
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
def previous_term_made_up(story: Story) -> None:
    story.elect("n1", 1, "n2")
    story.send(Append(1, "n1", "n2", 2, 0))


@keeps
def late_append_of_a_deposed_leader(story: Story) -> None:
    story.elect("n1", 1, "n2")
    story.role("n1", FOLLOWER, 2)
    story.send(Append(1, "n1", "n2", 2, 1))


def test_a_follower_that_accepts_a_request_without_adopting_its_term_is_told_so() -> None:
    story = Story()
    story.send(AppendReply(3, "n2", "n1", ok=True, index=1))
    (violation,) = story.judges.violations
    assert "n2 accepted a request from the leader of term 3, but stayed in term" in str(violation)
