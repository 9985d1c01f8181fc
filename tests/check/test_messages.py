"""Traces for the invariants of messages, queues and exceptions."""

from __future__ import annotations

import pytest

from raftsim.raft.log import HardState, Restored
from raftsim.raft.messages import Append, AppendReply, VoteReply
from raftsim.raft.roles import FOLLOWER, LEADER
from raftsim.server.requests import Command, Outcome
from raftsim.trace.events import ERROR, HALT, OUTCOME, REQUEST
from tests.check.story import TALES, Story, Tale, breaks, command, judge, keeps, meta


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


@breaks("bounded queues")
def leader_takes_more_than_it_may(story: Story) -> None:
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
def follower_takes_what_two_leaders_could_not_commit(story: Story) -> None:
    story.elect("n1", 1, "n2")
    story.lead_write("n1", command(1, b"1234567"))
    story.replicate("n1", "n2", 1, 2)
    story.elect("n2", 2, "n3")
    story.write("n3", (2, "n2"), 2, *story.logs["n2"][1:], command(2, b"1234567"))


@keeps
def leader_that_was_restarted_from_a_snapshot_of_what_its_log_still_has(story: Story) -> None:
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
def leader_that_had_heard_of_the_commit_before_it_wrote(story: Story) -> None:
    story.elect("n1", 1, "n2")
    story.lead_write("n1", command(1, b"1234567"))
    story.replicate("n1", "n3", 1, 2)
    story.commit("n1", 3, LEADER)
    story.commit("n2", 3)
    story.replicate("n1", "n2", 1, 2)
    story.elect("n2", 2, "n1")
    story.lead_write("n2", command(2, b"1234567"))


@breaks("bounded queues")
def more_requests_than_a_server_may_work_on(story: Story) -> None:
    for number in range(4):
        story.tell("n1", REQUEST, (number, Command(b"put")))


@keeps
def request_that_is_refused_because_there_are_too_many(story: Story) -> None:
    for number in range(3):
        story.tell("n1", REQUEST, (number, Command(b"put")))
    story.tell("n1", OUTCOME, (2, Outcome("refused")))
    story.tell("n1", REQUEST, (3, Command(b"put")))


@breaks("no exception")
def server_fails(story: Story) -> None:
    story.tell("n1", ERROR, "AssertionError: index 3")


@breaks("no exception")
def server_stops_because_a_snapshot_has_no_space(story: Story) -> None:
    story.tell("n1", HALT, "n1/raft/snapshots/1-5.snap.tmp: No space left on device")


@keeps
def server_stops_because_the_log_has_no_space(story: Story) -> None:
    story.tell("n1", HALT, "n1/raft/wal/0000000002.wal.tmp: No space left on device (the log takes no more writes)")
