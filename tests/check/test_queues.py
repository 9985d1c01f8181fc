"""Traces for the invariant that queues are bounded."""

import pytest

from raftsim.raft.log import HardState, Restored
from raftsim.raft.roles import LEADER
from raftsim.server.requests import Command, Outcome
from raftsim.trace.events import OUTCOME, REQUEST
from tests.check.story import TALES, Story, Tale, breaks, command, judge, keeps, meta


@pytest.mark.parametrize("tale", TALES[__name__])
def test_trace_has_expected_violations(tale: Tale) -> None:
    judge(tale)


@breaks("bounded queues")
def leader_exceeds_uncommitted_limit(story: Story) -> None:
    story.elect("n1", 1, "n2")
    story.lead_write("n1", command(1, b"12345"), command(1, b"1234567"))


@keeps
def leader_takes_more_when_some_is_committed(story: Story) -> None:
    story.elect("n1", 1, "n2")
    story.lead_write("n1", command(1, b"12345"))
    story.replicate("n1", "n2", 1, 2)
    story.commit("n1", 3, LEADER)
    story.lead_write("n1", command(1, b"1234567"))


@keeps
def follower_accepts_uncommitted_entries_from_two_leaders(story: Story) -> None:
    story.elect("n1", 1, "n2")
    story.lead_write("n1", command(1, b"1234567"))
    story.replicate("n1", "n2", 1, 2)
    story.elect("n2", 2, "n3")
    story.write("n3", (2, "n2"), 2, *story.logs["n2"][1:], command(2, b"1234567"))


@keeps
def leader_restarted_with_trailing_entries(story: Story) -> None:
    story.elect("n1", 1, "n2")
    story.lead_write("n1", command(1, b"1234567"))
    story.replicate("n1", "n2", 1, 2)
    story.commit("n1", 3, LEADER)
    story.commit("n2", 3)
    for index in (1, 2, 3):
        story.apply("n2", index)
    story.snapshot("n2", meta(3, 1))
    story.crash("n2")
    story.start("n2", Restored(HardState(1, "n1"), story.logs["n2"], snapshot=meta(3, 1)))
    story.restore("n2", meta(3, 1))
    story.elect("n2", 2, "n1")
    story.lead_write("n2", command(2, b"1234567"))


@keeps
def commit_index_received_before_entries(story: Story) -> None:
    story.elect("n1", 1, "n2")
    story.lead_write("n1", command(1, b"1234567"))
    story.replicate("n1", "n3", 1, 2)
    story.commit("n1", 3, LEADER)
    story.commit("n2", 3)
    story.replicate("n1", "n2", 1, 2)
    story.elect("n2", 2, "n1")
    story.lead_write("n2", command(2, b"1234567"))


@breaks("bounded queues")
def too_many_pending_requests(story: Story) -> None:
    for number in range(4):
        story.tell("n1", REQUEST, (number, Command(b"put")))


@keeps
def excess_request_rejected(story: Story) -> None:
    for number in range(3):
        story.tell("n1", REQUEST, (number, Command(b"put")))
    story.tell("n1", OUTCOME, (2, Outcome("refused")))
    story.tell("n1", REQUEST, (3, Command(b"put")))
