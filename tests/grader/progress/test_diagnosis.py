"""The model decides whether a cluster owes progress, and tells the causes of a stuck cluster apart."""

from itertools import accumulate

import pytest

from raftsim.check.reference_log import ReferenceLog
from raftsim.check.violation import Violation
from raftsim.grader.progress.cluster_state import ClusterState, ServerState, Transmission
from raftsim.grader.progress.diagnosis import diagnose
from raftsim.grader.progress.state_table import server_document, state_rows
from raftsim.raft.config import Config, of
from raftsim.raft.messages import Append, AppendReply, Vote, VoteReply

THREE = of("n1", "n2", "n3")
TWO = of("n1", "n2")
FACTS = frozenset({"term", "role", "vote", "log", "commit", "messages", "membership"})
REQUEST = Vote(2, "n1", "n2", 2, 1, pre=False)
HEARTBEAT = Append(2, "n1", "n2", 0, 0, [], 0)


def server(name, terms=(1, 1), config=THREE, config_index=0, **changes):
    hashes = [*accumulate(terms, lambda prefix, term: hash((prefix, term)), initial=0)]
    log = ReferenceLog([0, *terms], hashes, [(config_index, config)], len(terms))
    fields = {"is_up": True, "role": "follower", "term": 2, "vote": None, "commit": 1, "applied": 1, "snapshot": 0}
    return ServerState(name=name, log=log, config=config, config_index=config_index, **fields | changes)


def cluster(*servers, messages=(), **changes):
    recent = tuple(Transmission(0.0, message, "") for message in messages)
    fields = {"facts": FACTS, "config": THREE, "config_index": 0} | changes
    return ClusterState(servers={each.name: each for each in servers}, recent=recent, **fields)


def cause(state, invariant="service", node=""):
    blockage = diagnose(state, Violation(invariant, 0.0, node, ""))
    return blockage and blockage.cause


def vote(*, granted):
    return VoteReply(2, "n2", "n1", granted, pre=False)


def reply(index, *, ok=False):
    return AppendReply(2, "n2", "n1", ok, index)


def test_only_a_majority_owes_progress() -> None:
    state = cluster(*map(server, THREE.voters))
    assert state.without(["n1"]).should_progress()
    assert not state.without(["n1", "n2"]).should_progress()


def test_joint_configuration_needs_both_majorities() -> None:
    joint = Config(voters=("n3",), outgoing=THREE.voters)
    state = cluster(*(server(name, config=joint, config_index=2) for name in THREE.voters))
    assert state.without(["n1"]).should_progress()
    assert not state.without(["n3"]).should_progress()


def test_majority_without_an_electable_server_owes_nothing() -> None:
    promoter = server("n1", (1, 1), of("n1", "n2", "n3", "n4"), 2)
    state = cluster(promoter, server("n2", (1,)), server("n3", (1, 2)), server("n4", (1, 2)))
    assert state.should_progress()
    assert not state.without(["n3"]).should_progress()


@pytest.mark.parametrize(
    ("voter", "messages", "expected"),
    [
        (server("n2"), [], "no_campaign"),
        (server("n2"), [REQUEST], "vote_request_ignored"),
        (server("n2"), [REQUEST, vote(granted=False)], "vote_denied"),
        (server("n2"), [REQUEST, vote(granted=True)], "votes_not_counted"),
        (server("n2", term=9), [REQUEST, vote(granted=False)], "voter_has_higher_term"),
        (server("n2", config=of("n2", "n3")), [REQUEST], "voter_excludes_candidate"),
        (server("n2", config=of("n1", "n3")), [REQUEST], "voter_excludes_itself"),
        (server("n2", (1, 1, 1), of("n1"), 3), [REQUEST], "no_campaign_during_removal"),
        (server("n2", is_up=False), [REQUEST], "voters_down"),
    ],
)
def test_blocked_election(voter, messages, expected) -> None:
    assert cause(cluster(server("n1", config=TWO), voter, messages=messages, config=TWO)) == expected


def test_only_a_removed_server_knows_of_the_commit() -> None:
    removed = server("n2", (1, 1, 1), of("n1"), 2)
    assert cause(cluster(server("n1", config=TWO), removed, config=of("n1"), config_index=2)) == "newer_log_on_nonvoter"


@pytest.mark.parametrize(
    ("follower", "messages", "expected"),
    [
        (server("n2"), [], "follower_not_contacted"),
        (server("n2"), [HEARTBEAT], "follower_silent"),
        (server("n2", term=3), [HEARTBEAT], "follower_has_higher_term"),
        (server("n2", commit=2), [HEARTBEAT], "committed_not_applied"),
        (server("n2"), [HEARTBEAT, reply(2)], "conflicting_entry_rejected"),
        (server("n2", (1,)), [HEARTBEAT, reply(2)], "missing_entry_rejected"),
        (server("n2"), [HEARTBEAT, reply(1)], "matching_entry_rejected"),
        (server("n2", snapshot=2), [HEARTBEAT, reply(1)], "compacted_entry_rejected"),
        (server("n2", (1,)), [HEARTBEAT, reply(0, ok=True)], "entries_not_sent"),
        (server("n2", (1, 2, 2)), [HEARTBEAT, reply(0, ok=True)], "commit_not_learned"),
    ],
)
def test_blocked_follower(follower, messages, expected) -> None:
    leader = server("n1", (1, 2, 2), role="leader", commit=3, applied=3)
    assert cause(cluster(leader, follower, messages=messages), "catch-up", "n2") == expected


@pytest.mark.parametrize(("commit", "expected"), [(2, "follower_has_higher_term"), (3, "commands_rejected")])
def test_backpressure_does_not_hide_why_nothing_commits(commit, expected) -> None:
    leader = server("n1", (1, 2, 2), role="leader", commit=commit, applied=commit, rejects_commands=True)
    assert cause(cluster(leader, server("n2", term=3), messages=[HEARTBEAT])) == expected


def test_hidden_state_is_neither_diagnosed_nor_shown() -> None:
    state = cluster(server("n1"), facts=frozenset())
    assert cause(state) is None
    assert state_rows(state) == [("Server", "State", "Applied"), ("n1", "up", "1")]
    assert server_document(state, state.servers["n1"])["term"] is None
