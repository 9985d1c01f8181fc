"""Dissertation 3.10, leadership transfer: to a voter whose log is complete, over within an election timeout."""

import pytest

from raftsim.raft.config import of, simple
from raftsim.raft.errors import NO_TARGET, NOT_A_VOTER, TRANSFER_IN_PROGRESS, NotLeader, Rejected
from raftsim.raft.log import HardState
from raftsim.raft.messages import Append, AppendReply, TimeoutNow, Vote, VoteReply
from raftsim.raft.roles import CANDIDATE, FOLLOWER, LEADER
from raftsim.raft.settings import Settings
from tests.raft.harness import Host, log_of, terms_of
from tests.raft.members import add, change, listen, rejection, remove, settled

THREE = of("a", "b", "c")
SETTINGS = Settings()


def transfer(host: Host, target: str | None = None) -> str:
    chosen = host.raft.transfer(target, host.time.now)
    host.turn()
    return chosen


def refusal(host: Host, target: str | None) -> str:
    with pytest.raises(Rejected) as rejected:
        host.raft.transfer(target, host.time.now)
    return rejected.value.reason


def proposal_is_rejected(host: Host) -> bool:
    try:
        host.propose(b"x")
    except Rejected as rejected:
        return rejected.reason == TRANSFER_IN_PROGRESS
    return False


def timeout_now_recipients(host: Host) -> list[str]:
    """The servers that were sent a TimeoutNow since the last call."""
    return [message.dst for message in host.took(TimeoutNow)]


# the target


@pytest.mark.parametrize("target", ["b", "c"])
def test_transfer_to_specified_voter_is_immediate(target: str) -> None:
    cluster, leader = settled("a", "b", "c")
    began = cluster.time.now
    assert transfer(leader, target) == target
    cluster.run()
    assert [cluster.raft(id).role == LEADER for id in "abc"] == [id == target for id in "abc"]
    assert (cluster.raft(target).term, cluster.raft(target).ready, cluster.time.now) == (2, True, began)


BEST = [  # the match indexes of b and c, of six entries; the server that was heard last -> the target
    ((6, 4), "c", "b"),
    ((4, 6), "b", "c"),
    ((5, 6), "b", "c"),
    ((6, 6), "b", "b"),  # equal: the one that was heard last, since a silent one may be down
    ((6, 6), "c", "c"),
]


@pytest.mark.parametrize(("held", "heard", "best"), BEST)
def test_default_target_is_most_up_to_date_voter(held: tuple[int, int], heard: str, best: str) -> None:
    cluster, leader = settled("a", "b", "c")
    cluster.down = {"b", "c"}
    leader.propose(*[b"x"] * 4)
    leader.time_out()
    for src, index in zip("bc", held, strict=True):
        leader.receive(AppendReply(1, src, "a", ok=True, index=index, round=leader.raft.round if src == heard else 0))
    assert transfer(leader) == best


INVALID_TARGETS = [("d", NOT_A_VOTER), ("stranger", NOT_A_VOTER), ("a", NOT_A_VOTER)]


@pytest.mark.parametrize(("target", "reason"), INVALID_TARGETS)
def test_transfer_to_non_voter_non_member_or_self_is_rejected(target: str, reason: str) -> None:
    """A non-voter that starts an election could become a leader that is no voter of the configuration."""
    cluster, leader = settled("a", "b", "c", "d", config=simple(THREE, [listen("d")]))
    assert refusal(leader, target) == reason
    cluster.run()
    assert not proposal_is_rejected(leader)
    assert timeout_now_recipients(leader) == []


def test_default_target_is_never_a_non_voter() -> None:
    cluster, leader = settled("a", "b", "c", "d", config=simple(THREE, [listen("d")]))
    cluster.down = {"b", "c"}
    leader.propose(b"x")
    cluster.run()
    assert leader.raft.progress["d"].match == leader.raft.log.last_index
    assert transfer(leader) in "bc"


def test_single_voter_has_no_transfer_target() -> None:
    _, leader = settled("a", "b", config=simple(of("a"), [listen("b")]))
    assert refusal(leader, None) == NO_TARGET


def test_transfer_is_rejected_on_follower_or_during_another_transfer() -> None:
    cluster, leader = settled("a", "b", "c")
    with pytest.raises(NotLeader):
        cluster["b"].raft.transfer("c", 0.0)
    cluster.down = {"b", "c"}
    transfer(leader, "b")
    for target in ("b", "c", None):
        assert refusal(leader, target) == TRANSFER_IN_PROGRESS


# the log first


def test_lagging_target_catches_up_first() -> None:
    """A target that starts its election before its log is complete loses it."""
    cluster, leader = settled("a", "b", "c")
    cluster.blocked = {("a", "b")}
    leader.propose(b"1")
    leader.propose(b"2")
    cluster.run()
    cluster.blocked.clear()
    transfer(leader, "b")
    assert timeout_now_recipients(leader) == []
    cluster.beat("a")
    assert (cluster.raft("b").role, terms_of(cluster.raft("b"))) == (LEADER, [0, 1, 1, 1, 2])


def test_timeout_now_waits_for_target_to_sync() -> None:
    cluster, leader = settled("a", "b", "c")
    cluster["b"].slow_disk = True
    leader.propose(b"1")
    cluster.run()
    transfer(leader, "b")
    assert timeout_now_recipients(leader) == []
    cluster["b"].sync()
    cluster.collect()
    cluster.deliver(lambda message: isinstance(message, AppendReply))
    assert timeout_now_recipients(leader) == ["b"]


def test_transfer_to_restarted_target() -> None:
    cluster, leader = settled("a", "b", "c")
    cluster.down.add("b")
    leader.propose(b"1")
    cluster.run()
    transfer(leader, "b")
    cluster.down.clear()
    cluster["b"].restart()
    cluster.beat("a")
    assert (cluster.raft("b").role, cluster["b"].state) == (LEADER, [b"1"])


def test_target_behind_compacted_log_receives_snapshot_first() -> None:
    cluster, leader = settled("a", "b", "c")
    cluster.down.add("b")
    leader.propose(b"1", b"2")
    cluster.run()
    leader.snapshot()
    cluster.down.clear()
    transfer(leader, "b")
    cluster.beat("a")
    cluster.beat("a")
    assert (cluster.raft("b").role, cluster["b"].state) == (LEADER, [b"1", b"2"])


# during a transfer


def test_proposals_and_changes_are_rejected_during_transfer() -> None:
    """If proposals were accepted during a transfer, the log of the target might never be complete."""
    cluster, leader = settled("a", "b", "c")
    cluster.down.add("b")
    transfer(leader, "b")
    last = leader.raft.log.last_index
    assert proposal_is_rejected(leader)
    assert rejection(leader, remove("c")) == TRANSFER_IN_PROGRESS
    assert not leader.raft.open_to_change
    cluster.beat("a")
    assert proposal_is_rejected(leader)
    assert leader.raft.log.last_index == last


def test_leaving_joint_configuration_is_deferred_during_transfer() -> None:
    """Leaving the joint configuration appends an entry, which a target that starts its election now would lack."""
    cluster, leader = settled("a", "b", "c", "d", "e", config=simple(THREE, [listen("d"), listen("e")]))
    index = change(leader, remove("b"), remove("c"), add("d"), add("e"))
    cluster.down.add("d")
    transfer(leader, "d")
    cluster.run()
    assert (leader.raft.commit, leader.raft.log.last_index, leader.raft.config.joint) == (index, index, True)
    for _ in range(12):
        cluster.beat("a")
    assert (leader.raft.commit, leader.raft.config.voters, leader.raft.config.joint) == (index + 1, tuple("ade"), False)


def test_the_next_leader_leaves_a_joint_configuration() -> None:
    cluster, leader = settled("a", "b", "c", "d", "e", config=simple(THREE, [listen("d"), listen("e")]))
    change(leader, remove("b"), remove("c"), add("d"), add("e"))
    transfer(leader, "d")
    cluster.run()
    assert (cluster.raft("d").role, cluster.raft("d").config.outgoing) == (LEADER, ())
    assert cluster.raft("d").config_index == cluster.raft("d").commit


def test_new_leader_leaves_joint_configuration_only_after_first_commit() -> None:
    """Before that, a configuration that it does not know may be committed. A failed transfer is no reason to hurry."""
    config = simple(THREE, [listen("d"), listen("e")])
    cluster, old = settled("a", "b", "c", "d", "e", config=config, settings=Settings(check_quorum=False))
    index = change(old, remove("b"), remove("c"), add("d"), add("e"))
    cluster.blocked = {("a", "e")}
    transfer(old, "e")
    cluster.run()
    cluster.beat("a")
    cluster.down = {"a"}
    cluster.blocked = {(src, "d") for src in "bce"}
    new = cluster["d"]
    cluster.time.now += 1.0
    new.time_out()
    for pre in (True, False):
        new.receive(*[VoteReply(2, src, "d", granted=True, pre=pre) for src in "bce"])
    transfer(new, "e")
    for _ in range(12):
        cluster.beat("d")
    assert (new.raft.role, new.raft.commit, new.raft.transfer_target, new.raft.ready) == (LEADER, index, None, False)
    assert (new.raft.config.joint, new.raft.config_index) == (True, index)
    cluster.blocked.clear()
    cluster.beat("d")
    cluster.beat("d")
    assert (new.raft.config.joint, new.raft.open_to_change) == (False, True)


def test_reads_are_served_during_transfer() -> None:
    cluster, leader = settled("a", "b", "c")
    cluster.down.add("b")
    transfer(leader, "b")
    leader.read(7)
    cluster.run()
    assert leader.reads == [(7, 2)]


# how it ends


def test_transfer_is_aborted_after_election_timeout() -> None:
    """If a transfer to a dead server were never aborted, the leader would reject proposals indefinitely."""
    cluster, leader = settled("a", "b", "c")
    cluster.down.add("b")
    transfer(leader, "b")
    end = cluster.time.now + SETTINGS.election_timeout_max_s
    while cluster.time.now + SETTINGS.heartbeat_interval_s < end:
        cluster.beat("a")
        assert proposal_is_rejected(leader)
    cluster.beat("a")
    cluster.beat("a")
    assert (leader.raft.role, leader.raft.term, leader.raft.transfer_target) == (LEADER, 1, None)
    assert not proposal_is_rejected(leader)
    assert leader.raft.open_to_change
    cluster.run()
    leader.take()
    cluster.beat("a")
    assert timeout_now_recipients(leader) == []
    assert transfer(leader, "c") == "c"
    cluster.run()
    assert cluster.raft("c").role == LEADER


def test_timeout_now_is_not_sent_after_deadline() -> None:
    """After a pause the leader gives up and accepts proposals in one turn. A TimeoutNow then would come too late."""
    cluster, leader = settled("a", "b", "c")
    cluster.down.add("b")
    leader.propose(b"x")
    cluster.run()
    transfer(leader, "b")
    cluster.time.now = leader.raft.transfer_deadline
    leader.receive(AppendReply(1, "b", "a", ok=True, index=leader.raft.log.last_index, round=leader.raft.round))
    assert timeout_now_recipients(leader) == []


def test_step_down_clears_transfer() -> None:
    cluster, leader = settled("a", "b", "c")
    transfer(leader, "b")
    cluster.run()
    assert (leader.raft.role, leader.raft.transfer_target) == (FOLLOWER, None)
    cluster.elect("a")
    assert not proposal_is_rejected(leader)


def test_timeout_now_is_not_sent_to_target_wiped_during_transfer() -> None:
    _, leader = settled("a", "b", "c")
    leader.propose(b"x")
    transfer(leader, "b")
    leader.receive(AppendReply(1, "b", "a", ok=True, index=3, incarnation=7))
    assert timeout_now_recipients(leader) == []


def test_timeout_now_waits_for_change_that_might_need_rollback() -> None:
    cluster, leader = settled(*"abcde")
    change(leader, remove("e"))
    transfer(leader, "b")
    cluster.deliver()
    cluster.deliver(lambda message: message.src == "b")
    assert timeout_now_recipients(leader) == []
    cluster.beat("a")
    assert cluster.raft("b").role == LEADER


@pytest.mark.parametrize(("src", "delay_s", "sent"), [("c", 0.99, ["c"]), ("c", 1.01, []), ("b", 0, []), ("d", 0, [])])
def test_only_targets_timely_reply_triggers_timeout_now(src: str, delay_s: float, sent: list[str]) -> None:
    _, leader = settled(*"abcd")
    transfer(leader, "c")
    leader.take()
    leader.time.now += delay_s
    leader.receive(AppendReply(1, src, "a", ok=True, index=2))
    assert timeout_now_recipients(leader) == sent


def test_pre_candidate_accepts_timeout_now() -> None:
    host = Host("b", log_of(THREE), hard=HardState(3))
    host.time_out()
    host.receive(TimeoutNow(3, "a", "b"))
    assert (host.raft.role, host.raft.term) == (CANDIDATE, 4)


# the target receives a TimeoutNow and asks the others for their votes

TIMEOUT_NOW_CASES = [  # (term of the TimeoutNow, id of the receiver) -> whether it starts an election
    (3, "b", True),
    (4, "b", True),
    (2, "b", False),  # of an earlier term
    (3, "d", False),  # a non-voter
    (3, "stranger", False),
]


@pytest.mark.parametrize(("term", "id", "campaigns"), TIMEOUT_NOW_CASES)
def test_timeout_now_requires_voter_and_current_term(term: int, id: str, campaigns: bool) -> None:
    host = Host(id, log_of(simple(THREE, [listen("d")])), hard=HardState(3))
    host.receive(TimeoutNow(term, "a", id))
    assert (host.raft.role == CANDIDATE) is campaigns
    assert host.raft.term == (max(3, term) + 1 if campaigns else 3)
    assert bool(host.took(Vote)) is campaigns


def test_leader_ignores_timeout_now() -> None:
    _, leader = settled("a", "b", "c")
    leader.receive(TimeoutNow(1, "b", "a"))
    assert (leader.raft.role, leader.raft.term) == (LEADER, 1)


def test_target_skips_pre_vote_and_forces_election() -> None:
    """Servers that still hear the old leader would refuse a pre-vote, and a vote request without `force`."""
    cluster, leader = settled("a", "b", "c")
    leader.raft.transfer("b", leader.time.now)
    leader.turn()
    (timeout_now,) = leader.took(TimeoutNow)
    cluster["b"].receive(timeout_now)
    asked = cluster["b"].took(Vote)
    assert [(vote.dst, vote.term, vote.pre, vote.force) for vote in asked] == [
        ("a", 2, False, True),
        ("c", 2, False, True),
    ]
    assert cluster["b"].disk.hard == HardState(2, "b")
    cluster["c"].receive(asked[1])
    assert cluster.raft("c").vote == "b"
    without = Vote(2, "b", "a", 2, 1)
    leader.receive(without)
    assert leader.raft.role == LEADER
    leader.receive(asked[0])
    assert (leader.raft.role, leader.raft.vote) == (FOLLOWER, "b")


def test_force_does_not_outlive_the_transfer() -> None:
    """The next election of the same server is an ordinary one."""
    cluster, leader = settled("a", "b", "c")
    cluster.down = {"a", "c"}
    leader.raft.transfer("b", leader.time.now)
    leader.turn()
    (timeout_now,) = leader.took(TimeoutNow)
    cluster["b"].receive(timeout_now)
    cluster["b"].take()
    cluster["b"].time_out()
    assert [(vote.pre, vote.force) for vote in cluster["b"].took(Vote)] == [(True, False)] * 2


def test_stale_append_does_not_abort_targets_election() -> None:
    """A late heartbeat must not make the target a follower again: the cluster would wait for an election timeout."""
    cluster, leader = settled("a", "b", "c")
    leader.raft.transfer("b", leader.time.now)
    leader.turn()
    leader.time_out()
    cluster.collect()
    cluster.deliver(lambda message: isinstance(message, TimeoutNow))
    assert cluster.raft("b").role == CANDIDATE
    cluster.deliver(lambda message: isinstance(message, Append))
    assert (cluster.raft("b").role, cluster.raft("b").term) == (CANDIDATE, 2)
    cluster.run()
    assert cluster.raft("b").role == LEADER


def test_timeout_now_is_resent_with_every_heartbeat() -> None:
    """If a lost TimeoutNow were not repeated, no proposals would be accepted for a whole election timeout."""
    cluster, leader = settled("a", "b", "c")
    leader.raft.transfer("b", leader.time.now)
    leader.turn()
    for _ in range(3):
        assert leader.only(TimeoutNow).dst == "b"
        leader.time_out()
    cluster.beat("a")
    assert cluster.raft("b").role == LEADER


def test_duplicate_timeout_now_starts_one_election() -> None:
    cluster, leader = settled("a", "b", "c")
    leader.raft.transfer("b", leader.time.now)
    leader.turn()
    (timeout_now,) = leader.took(TimeoutNow)
    cluster["b"].receive(timeout_now)
    cluster["b"].receive(timeout_now)
    assert (cluster.raft("b").role, cluster.raft("b").term) == (CANDIDATE, 2)
    cluster.run()
    cluster["b"].receive(timeout_now)
    assert (cluster.raft("b").role, cluster.raft("b").term) == (LEADER, 2)
