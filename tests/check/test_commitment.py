"""Traces for the invariants of commitment and durability."""

import pytest

from raftsim.check.commitment import Durability
from raftsim.check.expected_state import ExpectedServer, ExpectedState
from raftsim.raft.config import of
from raftsim.raft.log import NOOP, Entry, SnapshotMeta
from raftsim.raft.messages import AppendReply, Vote, VoteReply
from raftsim.raft.roles import CANDIDATE, FOLLOWER, LEADER, PRE_CANDIDATE
from raftsim.server.requests import Command, Outcome
from raftsim.trace.events import DELIVER, OUTCOME, REQUEST
from tests.call_count import counted_calls
from tests.check.story import TALES, Story, Tale, breaks, command, judge, keeps, meta


@pytest.mark.parametrize("tale", TALES[__name__])
def test_trace_has_expected_violations(tale: Tale) -> None:
    judge(tale)


@breaks("committed is immutable")
def committed_entry_replaced(story: Story) -> None:
    story.lead_and_commit()
    story.write("n1", (2, None))
    story.role("n1", FOLLOWER, 2)
    story.write("n1", None, 2, command(2))


@breaks("committed is immutable")
def committed_entry_truncated_after_matching_entry(story: Story) -> None:
    story.elect("n1", 1, "n2")
    story.lead_write("n1", command(1))
    story.replicate("n1", "n2", 1, 2)
    story.replicate("n1", "n3", 1, 2)
    story.commit("n1", 3, LEADER)
    story.write("n3", None, 2, Entry(1, NOOP))


@keeps
def committed_entries_written_again(story: Story) -> None:
    story.elect("n1", 1, "n2")
    story.lead_write("n1", command(1))
    story.replicate("n1", "n2", 1, 2)
    story.commit("n1", 3, LEADER)
    story.replicate("n1", "n2", 1, 2)


@keeps
def snapshot_replaces_a_conflicting_log_below_the_commit_index(story: Story) -> None:
    """n1 advances its commit index too early, but it applies nothing, and the snapshot is durable before its reply."""
    story.elect("n1", 1, "n2")
    story.elect("n2", 2, "n3")
    story.replicate("n2", "n3", 2, 2)
    story.commit("n2", 2, LEADER, 2)
    story.role("n1", FOLLOWER, 2)
    story.write("n1", (2, None))
    story.commit("n1", 2, FOLLOWER, 2)
    story.receive("n1", meta(2, 2))
    story.sync("n1")
    story.send(AppendReply(2, "n1", "n2", ok=True, index=2))


def commit_without_counting_a_copy(story: Story) -> None:
    """n3 has index 5, which the leader of term 3 commits without it. The leader of term 2 has another entry there."""
    story.lead_and_commit()
    for followers in (("n2", "n3", "n4"), ("n2", "n3", "n4", "n5")):
        story.commit("n1", story.change("n1", of("n1", *followers), *followers), LEADER)
    story.lead_write("n1", command(1))
    story.replicate("n1", "n3", 1, 5)
    for leader, term in (("n2", 2), ("n1", 3)):
        story.campaign(leader, term, "n4", "n5")
        story.grant("n4", term, leader)
        story.grant("n5", term, leader)
        story.role(leader, LEADER, term)
        story.lead_write(leader, Entry(term, NOOP))
    story.replicate("n1", "n4", 3, 5)
    story.replicate("n1", "n5", 3, 5)
    story.commit("n1", 6, LEADER, term=3)


@keeps
def uncounted_copy_replaced_by_an_earlier_leader(story: Story) -> None:
    commit_without_counting_a_copy(story)
    story.replicate("n2", "n3", 2, 5)


@keeps
def uncounted_copy_replaced_in_the_write_that_reaches_the_later_term(story: Story) -> None:
    commit_without_counting_a_copy(story)
    story.role("n3", FOLLOWER, 2)
    story.role("n3", FOLLOWER, 3)
    story.write("n3", (3, None), 5, Entry(2, NOOP))


@breaks("committed is immutable")
def copy_replaced_by_an_earlier_leader_after_reaching_the_later_term(story: Story) -> None:
    commit_without_counting_a_copy(story)
    story.role("n3", FOLLOWER, 3)
    story.write("n3", (3, None))
    story.write("n3", None, 5, Entry(2, NOOP))


@breaks("commit quorum")
def committed_by_the_leader_alone(story: Story) -> None:
    story.elect("n1", 1, "n2")
    story.commit("n1", 2, LEADER)


@breaks("commit quorum")
def copies_that_are_not_durable_counted(story: Story) -> None:
    story.elect("n1", 1, "n2")
    story.write("n2", None, 2, Entry(1, NOOP))
    story.commit("n1", 2, LEADER)


@breaks("commit quorum")
def committed_before_the_leader_knows_of_the_copies(story: Story) -> None:
    story.elect("n1", 1, "n2")
    story.tell("n1", DELIVER, AppendReply(1, "n3", "n1", ok=True, index=1))
    story.replicate("n1", "n2", 1, 2)  # and the reply is on its way
    story.commit("n1", 2, LEADER)


@breaks("commit quorum")
def entry_of_an_older_term_committed_by_counting(story: Story) -> None:
    story.elect("n1", 1, "n2")
    story.replicate("n1", "n2", 1, 2)
    story.elect("n1", 2, "n2")
    story.commit("n1", 2, LEADER, 2)


@breaks("commit quorum")
def follower_runs_ahead_of_all_leaders(story: Story) -> None:
    story.elect("n1", 1, "n2")
    story.commit("n2", 1)


@keeps
def noop_commits_prior_term_entry(story: Story) -> None:
    story.elect("n1", 1, "n2")
    story.replicate("n1", "n2", 1, 2)
    story.elect("n1", 2, "n2")
    story.replicate("n1", "n2", 2, 3)
    story.commit("n1", 3, LEADER, 2)


@breaks("committed is durable")
def leader_commits_before_its_own_disk(story: Story) -> None:
    story.elect("n1", 1, "n2")
    story.write("n1", None, 3, command(1))
    story.replicate("n1", "n2", 1, 2)
    story.replicate("n1", "n3", 1, 2)
    story.commit("n1", 3, LEADER)


@breaks("durable before send")
def vote_sent_before_it_is_durable(story: Story) -> None:
    story.campaign("n1", 1, "n2")
    story.role("n2", FOLLOWER, 1)
    story.write("n2", (1, "n1"))
    story.send(VoteReply(1, "n2", "n1", granted=True))


@breaks("durable before send")
def entry_acknowledged_before_it_is_durable(story: Story) -> None:
    story.elect("n1", 1, "n2")
    story.write("n2", None, 2, Entry(1, NOOP))
    story.send(AppendReply(1, "n2", "n1", ok=True, index=2))


@breaks("durable before send")
def candidate_asks_before_its_own_vote_is_durable(story: Story) -> None:
    story.role("n1", CANDIDATE, 1)
    story.write("n1", (1, "n1"))
    story.ask("n1", 1, "n2")


@breaks("durable before send")
def candidate_claims_entries_that_are_not_durable(story: Story) -> None:
    story.stand("n1", 1)
    story.write("n1", None, 2, command(1))
    story.send(Vote(1, "n1", "n2", 2, 1))


@keeps
def snapshot_replaces_the_entry_in_a_waiting_vote_request(story: Story) -> None:
    story.write("n3", (1, None), 2, Entry(1, NOOP))
    story.sync("n3")
    story.elect("n1", 2, "n2")
    story.replicate("n1", "n2", 2, 2)
    story.commit("n1", 2, LEADER, 2)
    story.receive("n3", SnapshotMeta(2, 2, story.logs["n1"][0].data, 1))
    story.role("n3", CANDIDATE, 3)
    story.write("n3", (3, "n3"))
    story.sync("n3")
    story.send(Vote(3, "n3", "n2", 2, 1))


@keeps
def pre_vote_is_not_persisted(story: Story) -> None:
    story.role("n1", PRE_CANDIDATE, 0)
    story.send(Vote(1, "n1", "n2", 1, 0, pre=True))
    story.send(VoteReply(1, "n2", "n1", granted=True, pre=True))


@breaks("durability")
def acknowledged_without_being_applied(story: Story) -> None:
    story.tell("n1", REQUEST, (7, Command(b"put")))
    story.tell("n1", OUTCOME, (7, Outcome("ok")))


@breaks("commit quorum")
def one_follower_stores_and_another_acknowledges(story):
    story.elect("n1", 1, "n2")
    story.write("n2", None, 2, Entry(1, NOOP))
    story.sync("n1", "n2")
    story.tell("n1", DELIVER, AppendReply(1, "n3", "n1", ok=True, index=2))
    story.commit("n1", 2, LEADER)


def acknowledged(count: int) -> tuple[Durability, ExpectedServer]:
    """Return a checker that has seen n1 acknowledge the commands b"1", b"2", and so on, and a second server."""
    expected = ExpectedState()
    durability, leader = Durability(expected), expected.node("n1")
    for index in range(1, count + 1):
        entry = command(1, str(index).encode())
        durability.on_request(leader, (index, Command(entry.data)))
        expected.on_apply(leader, (index, entry))
        durability.on_apply(leader, (index, entry))
        durability.on_outcome(leader, (index, Outcome("ok")))
    return durability, expected.node("n2")


def test_restored_server_has_only_the_snapshots_commands_until_it_restarts() -> None:
    durability, follower = acknowledged(4)
    durability.on_apply(follower, (4, command(1, b"4")))
    durability.on_restore(follower, meta(2, 1))
    durability.on_apply(follower, (3, command(1, b"3")))
    assert durability.lost("n2") == [b"4"]
    durability.on_start(follower, None)
    assert durability.lost("n2") == [b"1", b"2", b"3", b"4"]


def test_restore_does_not_examine_the_earlier_commands() -> None:
    def calls_for_restore(count: int) -> int:
        durability, follower = acknowledged(count)
        with counted_calls() as calls:
            durability.on_restore(follower, meta(count, 1))
        return calls.total

    assert calls_for_restore(100) == calls_for_restore(10)
