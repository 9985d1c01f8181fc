"""Traces for the invariants of elections: votes, candidates, leaders and leadership transfers."""

from dataclasses import replace

import pytest

from raftsim.raft.config import Change, of, simple
from raftsim.raft.log import CONFIG, NOOP, Entry, HardState, Restored, bootstrapped
from raftsim.raft.messages import TimeoutNow, Vote, VoteReply
from raftsim.raft.roles import FOLLOWER, LEADER, LEARNER, PRE_CANDIDATE, REMOVE
from raftsim.server.requests import REFUSED, TIMED_OUT, TRANSFERRING, Outcome, TransferLeadership
from raftsim.trace.events import CRASH, OUTCOME, REQUEST, WIPE
from tests.check.story import TALES, TRIO, Story, Tale, breaks, command, config, judge, keeps


@pytest.mark.parametrize("tale", TALES[__name__])
def test_trace_has_expected_violations(tale: Tale) -> None:
    judge(tale)


@breaks("election safety")
def two_leaders_in_a_term(story: Story) -> None:
    story.elect("n1", 1, "n2")
    # an unknown server, which counts itself as the only voter
    story.start("n4", Restored(HardState(), [*bootstrapped(TRIO).entries, config(0, "n4")]))
    story.stand("n4", 1)
    story.role("n4", LEADER, 1)


@breaks("election safety")
def two_disks_lead_in_a_term(story: Story) -> None:
    story.elect("n1", 1, "n2")
    story.tell("n1", CRASH, story.seqs["n1"])
    story.tell("n1", WIPE, None)
    # another disk, whose log gives it the vote
    servers = tuple(replace(server, incarnation=7) if server.id == "n1" else server for server in TRIO.servers)
    promotion = Entry(0, CONFIG, replace(TRIO, servers=servers))
    story.start("n1", Restored(HardState(), [*bootstrapped(TRIO).entries, promotion], incarnation=7))
    story.campaign("n1", 1, "n2")
    story.send(VoteReply(1, "n2", "n1", granted=True))
    story.role("n1", LEADER, 1)


@keeps
def two_leaders_in_two_terms(story: Story) -> None:
    story.elect("n1", 1, "n2")
    story.elect("n3", 2, "n2")


@breaks("one vote per term")
def vote_changed_in_a_term(story: Story) -> None:
    story.campaign("n1", 1, "n2")
    story.campaign("n3", 1, "n2")
    story.grant("n2", 1, "n1")
    story.write("n2", (1, "n3"))


@breaks("one vote per term")
def two_votes_sent_in_one_term(story: Story) -> None:
    story.campaign("n1", 1, "n2")
    story.grant("n2", 1, "n1")
    story.role("n2", FOLLOWER, 2)
    story.write("n2", (2, None))
    story.sync("n2")
    story.send(VoteReply(1, "n2", "n3", granted=True))


@keeps
def vote_repeated_after_a_restart(story: Story) -> None:
    story.campaign("n1", 1, "n2")
    story.grant("n2", 1, "n1")
    story.crash("n2")
    story.start("n2", Restored(HardState(1, "n1"), bootstrapped(TRIO).entries))
    story.send(VoteReply(1, "n2", "n1", granted=True))


@keeps
def unsent_vote_lost_and_recast(story: Story) -> None:
    story.campaign("n1", 1, "n2")
    story.campaign("n3", 1, "n2")
    story.write("n2", (1, "n1"))
    story.crash("n2", 0)
    story.start("n2", bootstrapped(TRIO))
    story.grant("n2", 1, "n3")


@breaks("up-to-date votes")
def vote_for_a_server_that_did_not_ask(story: Story) -> None:
    story.campaign("n1", 1, "n2")
    story.write("n2", (1, "n3"))


@breaks("voters only")
def too_few_votes(story: Story) -> None:
    story.stand("n1", 1)
    story.role("n1", LEADER, 1)


@breaks("voters only")
def non_member_vote_counted(story: Story) -> None:
    story.start("n4", Restored())
    story.campaign("n1", 1, "n4")
    story.grant("n4", 1, "n1")
    story.role("n1", LEADER, 1)


@breaks("voters only")
def removed_server_campaigns(story: Story) -> None:
    _remove_leader(story)
    story.commit("n1", 3, LEADER)
    story.role("n1", FOLLOWER, 1)
    story.role("n1", PRE_CANDIDATE, 1)


@keeps
def server_campaigns_before_its_removal_commits(story: Story) -> None:
    _remove_leader(story)
    story.role("n1", FOLLOWER, 1)
    story.role("n1", PRE_CANDIDATE, 1)


def _remove_leader(story: Story) -> None:
    story.lead_and_commit()
    story.config("n1", 3, of("n2", "n3"))
    story.lead_write("n1", config(1, "n2", "n3"))
    for follower, first in (("n2", 3), ("n3", 2)):
        story.config(follower, 3, of("n2", "n3"))
        story.replicate("n1", follower, 1, first)


@breaks("up-to-date votes")
def vote_for_a_shorter_log(story: Story) -> None:
    story.elect("n1", 1, "n2")
    story.replicate("n1", "n2", 1, 2)
    story.stand("n3", 2)
    story.ask("n3", 2, "n2")
    story.grant("n2", 2, "n3")


@keeps
def wiped_server_campaigns_again_in_same_term(story: Story) -> None:
    story.stand("n3", 2)
    story.ask("n3", 2, "n2")
    story.tell("n3", CRASH, story.seqs["n3"])
    story.tell("n3", WIPE, None)
    story.start("n3", Restored(HardState(), bootstrapped(TRIO).entries))
    story.elect("n1", 1, "n2")
    story.replicate("n1", "n3", 1, 2)
    story.stand("n3", 2)


@keeps
def vote_for_an_equal_log(story: Story) -> None:
    story.elect("n1", 1, "n2")
    story.replicate("n1", "n2", 1, 2)
    story.replicate("n1", "n3", 1, 2)
    story.elect("n3", 2, "n2")


@breaks("leader completeness")
def leader_without_a_committed_entry(story: Story) -> None:
    story.elect("n1", 1, "n2")
    story.campaign("n3", 2, "n2")
    story.grant("n2", 2, "n3")
    story.write("n2", None, 2, Entry(1, NOOP))  # from the leader of the term that it has left
    story.sync("n2")
    story.commit("n1", 2, LEADER)
    story.role("n3", LEADER, 2)


@keeps
def late_leader_of_an_earlier_term(story: Story) -> None:
    story.stand("n3", 1)
    story.ask("n3", 1, "n2")
    story.grant("n2", 1, "n3")  # and the reply is long on its way
    story.elect("n1", 2, "n2")
    story.replicate("n1", "n2", 2, 2)
    story.commit("n1", 2, LEADER, 2)
    story.role("n3", LEADER, 1)


# leadership transfers


@breaks("leadership transfer")
def timeout_now_sent_to_lagging_server(story: Story) -> None:
    story.elect("n1", 1, "n2")
    story.send(TimeoutNow(1, "n1", "n2"))


@breaks("leadership transfer")
def timeout_now_sent_to_non_voter(story: Story) -> None:
    story.lead_and_commit()
    story.change("n1", simple(TRIO, [Change(LEARNER, "n4", "n4")]), "n4")
    story.send(TimeoutNow(1, "n1", "n4"))


@breaks("leadership transfer")
def removed_leader_hands_over_to_lagging_server(story: Story) -> None:
    story.lead_and_commit()
    story.change("n1", simple(TRIO, [Change(REMOVE, "n1")]), "n2")
    story.role("n1", FOLLOWER, 1)
    story.send(TimeoutNow(1, "n1", "n3"))


@breaks("message sanity")
def timeout_now_from_non_leader(story: Story) -> None:
    story.lead_and_commit()
    story.send(TimeoutNow(1, "n2", "n1"))


@breaks("leadership transfer")
def leader_writes_during_transfer(story: Story) -> None:
    _start_transfer(story)
    story.lead_write("n1", command(1))


@breaks("leadership transfer")
def leader_writes_because_another_transfer_was_refused(story: Story) -> None:
    _start_transfer(story)
    story.tell("n1", REQUEST, (8, TransferLeadership(id="n3")))
    story.tell("n1", OUTCOME, (8, Outcome(REFUSED, reason=TRANSFERRING)))
    story.lead_write("n1", command(1))


@keeps
def transfer_aborted(story: Story) -> None:
    _start_transfer(story)
    story.tell("n1", OUTCOME, (7, Outcome(REFUSED, reason=TIMED_OUT)))
    story.lead_write("n1", command(1))


@keeps
def transfer_aborted_in_same_turn_as_write(story: Story) -> None:
    _start_transfer(story)
    story.write("n1", None, 3, Entry(1, NOOP))
    story.tell("n1", OUTCOME, (7, Outcome(REFUSED, reason=TIMED_OUT)))
    story.sync("n1")


@keeps
def transfer_to_a_voter(story: Story) -> None:
    _start_transfer(story)
    story.stand("n2", 2)
    story.send(Vote(2, "n2", "n1", 2, 1, force=True))
    story.grant("n1", 2, "n2")
    story.role("n2", "leader", 2)
    story.lead_write("n2", Entry(2, NOOP))


@keeps
def late_timeout_now_from_deposed_leader(story: Story) -> None:
    story.elect("n1", 1, "n2")
    story.elect("n3", 2, "n2")
    story.role("n1", FOLLOWER, 2)
    story.send(TimeoutNow(1, "n1", "n2"))


@breaks("leadership transfer")
def forced_election_without_transfer(story: Story) -> None:
    story.stand("n2", 1)
    story.send(Vote(1, "n2", "n1", 1, 0, force=True))


def _start_transfer(story: Story) -> None:
    story.lead_and_commit()
    story.tell("n1", REQUEST, (7, TransferLeadership(id="n2")))
    story.send(TimeoutNow(1, "n1", "n2"))
