"""Once the faults have ended, the leader accepts commands and every server applies them."""

import pytest

from raftsim.grader.loading.implementation import implementation
from raftsim.grader.simulating import fault_patterns
from raftsim.grader.simulating.cluster import MAX_CALLS, Livelock
from raftsim.grader.simulating.faults import Plan, PlannedFault
from raftsim.grader.simulating.message_storms import MAX_REPEATED_REJECTIONS, MessageStorms
from raftsim.grader.simulating.run import Run
from raftsim.raft.messages import AppendReply
from tests.grader.my_raft import Raft


def violation_of(raft_class, *faults):
    return Run(implementation(raft_class), 0, plan=Plan(faults)).simulate().violation


class OnlyLeadersApply(Raft):
    def commit(self, index):
        if self.role == "leader":
            super().commit(index)


class HiddenState:
    def __init__(self, node, saved):
        raft = OnlyLeadersApply(node, saved)
        self.handlers = raft.receive, raft.timeout, raft.request

    def receive(self, sender, message):
        self.handlers[0](sender, message)

    def timeout(self):
        self.handlers[1]()

    def request(self, command):
        return self.handlers[2](command)


@pytest.mark.parametrize("raft_class", [OnlyLeadersApply, HiddenState])
def test_followers_must_apply(raft_class) -> None:
    violation = violation_of(raft_class)
    assert violation.invariant == "catch-up"
    assert violation.sentence.startswith(f"{violation.node} applied nothing")


class RepairsOnlyOnRequest(Raft):
    """Its heartbeats never carry entries."""

    is_heartbeat = False

    def timeout(self):
        self.is_heartbeat = True
        super().timeout()
        self.is_heartbeat = False

    def append_to(self, peer):
        if not self.is_heartbeat:
            super().append_to(peer)
            return
        fields = {"prevLogIndex": 0, "prevLogTerm": 0, "entries": [], "leaderCommit": self.commitIndex}
        self.send(peer, "AppendEntries", leaderId=self.node.id, **fields)


def test_new_command_does_not_hide_a_stuck_follower() -> None:
    crashes = [
        PlannedFault(fault_patterns.crash, 10, 100, name, name, at_leader=False, fraction=0) for name in ("n1", "n2")
    ]
    violations = [violation_of(RepairsOnlyOnRequest, crash) for crash in crashes]  # at least one hits a follower
    assert "catch-up" in [violation and violation.invariant for violation in violations]


def test_restarted_cluster_gets_a_command_before_it_must_apply() -> None:
    crashes = [
        PlannedFault(fault_patterns.crash, 10, 100, name, name, at_leader=False, fraction=0)
        for name in ("n1", "n2", "n3")
    ]
    assert violation_of(Raft, *crashes) is None


def test_deadline_starts_when_the_last_clog_ends() -> None:
    clogs = tuple(
        PlannedFault(fault_patterns.clog_inbound, 5, 100, name, name, at_leader=False, fraction=0)
        for name in ("n1", "n2", "n3")
    )
    assert Run(implementation(Raft), 0, plan=Plan(clogs, length=6)).simulate().violation is None


class AcceptsOnlyInTheFirstTerm(Raft):
    def request(self, command):
        return self.currentTerm == 1 and super().request(command)


def test_every_leader_must_accept_commands() -> None:
    violation = violation_of(
        AcceptsOnlyInTheFirstTerm, PlannedFault(fault_patterns.crash, 10, 5, "n1", "n2", at_leader=True, fraction=0)
    )
    assert violation.sentence.startswith(f"{violation.node} is the leader but didn't accept a command")


def test_endless_messages_without_progress_end_the_run_early(monkeypatch) -> None:
    monkeypatch.setattr("raftsim.grader.simulating.message_storms.MAX_IDLE_MESSAGES", 500)
    assert "exchanged more than 500 messages" in violation_of(OnlyLeadersApply).sentence


class NeverStepsBack(Raft):
    def on_AppendEntriesReply(self, sender, message):  # noqa: N802
        if message["success"]:
            super().on_AppendEntriesReply(sender, message)


def test_endless_rejections_are_reported_as_a_storm(monkeypatch) -> None:
    monkeypatch.setattr("raftsim.grader.simulating.message_storms.MAX_REPEATED_REJECTIONS", 50)
    follower_is_down = PlannedFault(fault_patterns.crash, 5, 100, "n1", "n1", at_leader=False, fraction=0)
    leader_restarts = PlannedFault(fault_patterns.crash, 15, 3, "n2", "n2", at_leader=True, fraction=0)
    violation = violation_of(NeverStepsBack, follower_is_down, leader_restarts)
    assert (violation.invariant, violation.node) == ("catch-up", "n1")
    assert "in a message storm, rejecting" in violation.sentence


def test_storm_needs_many_rejections_and_a_long_time_without_progress() -> None:
    def is_storm(rejected_indexes, interval_s):
        storms = MessageStorms({"n1": 0, "n2": 0}, patience_s=60.0)
        replies = (AppendReply(1, "n2", "n1", ok=False, index=index) for index in rejected_indexes)
        return any(storms.is_rejection_storm(number * interval_s, reply) for number, reply in enumerate(replies))

    many = 2 * MAX_REPEATED_REJECTIONS
    assert is_storm([7] * many, 1.0)
    assert is_storm(range(many), 1.0)  # the leader sends new entries, but never the missing ones
    assert not is_storm(range(many, 0, -1), 1.0)  # the leader is stepping back
    assert not is_storm([7] * many, 0.0)  # a backlog arrives
    assert not is_storm([7] * 100, 1.0)


def call_repeatedly(log_lengths):
    """Count many calls into n2 for each of its log lengths, while time stands still and n1 has 10 entries."""
    cluster = Run(implementation(Raft), 0).cluster
    cluster.count_call("n1", 10)
    for length in log_lengths:
        for _ in range(MAX_CALLS // 2):
            cluster.count_call("n2", length)


def test_message_burst_during_catch_up_is_not_livelock() -> None:
    call_repeatedly(range(10))


@pytest.mark.parametrize("log_lengths", [[3] * 10, [3, 4] * 5, range(10, 20)], ids=["stuck", "truncating", "appending"])
def test_message_burst_without_progress_is_livelock(log_lengths) -> None:
    with pytest.raises(Livelock):
        call_repeatedly(log_lengths)
