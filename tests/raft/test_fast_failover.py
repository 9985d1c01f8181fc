"""Fast failover: a follower that knows that its leader's process has ended does not wait for the election timeout.

This is safe, because elections are safe at any time. It deposes no working leader, because servers that still hear it
refuse the pre-vote.
"""

from math import log2
from statistics import median

import pytest

from benchmarks.failover_delay import failover_s
from raftsim.raft.config import of, simple
from raftsim.raft.messages import Append, Vote, VoteReply
from raftsim.raft.roles import CANDIDATE, FOLLOWER, LEADER, PRE_CANDIDATE
from raftsim.raft.settings import Settings
from raftsim.raft.vote_refusals import HAS_NEWER_LOG, HAS_VOTED, HEARS_LEADER, KNOWS_LATER_TERM
from tests.raft.harness import Host, log_of
from tests.raft.members import listen, settled

THREE = of("a", "b", "c")
SETTINGS = Settings()


def following(id: str = "b", *, settings: Settings | None = None) -> Host:
    """A follower of `a` in term 1, which has just heard it and has drawn the longest timeout."""
    host = Host(id, log_of(simple(THREE, [listen("d")])), settings=settings)
    host.receive(Append(1, "a", id, 1, 0))
    host.take()
    host.raft.election_deadline = host.time.now + SETTINGS.election_timeout_max_s
    return host


def unreachable(host: Host, peer: str) -> None:
    host.raft.unreachable(peer, host.time.now)
    host.turn()


def test_unreachable_leader_triggers_early_election() -> None:
    host = following()
    unreachable(host, "a")
    assert (host.raft.role, host.raft.leader, host.raft.term) == (FOLLOWER, None, 1)
    assert host.time.now < host.raft.deadline <= host.time.now + SETTINGS.failover_delay_max_s
    host.time_out()
    assert [(vote.pre, vote.force) for vote in host.took(Vote)] == [(True, False)] * 2


def test_unreachable_leader_disables_stickiness() -> None:
    """Otherwise two followers of a dead leader would refuse each other's votes for a whole timeout."""
    for pre in (True, False):
        host = following()
        unreachable(host, "a")
        host.receive(Vote(2, "c", "b", 1, 0, pre=pre))
        assert host.only(VoteReply).granted


@pytest.mark.parametrize("peer", ["c", "d", "stranger", "b"])
def test_unreachable_non_leader_is_ignored(peer: str) -> None:
    host = following()
    deadline = host.raft.deadline
    unreachable(host, peer)
    assert (host.raft.leader, host.raft.deadline) == ("a", deadline)


def test_earlier_election_deadline_is_kept() -> None:
    host = following()
    host.raft.election_deadline = host.time.now
    unreachable(host, "a")
    assert host.raft.deadline == host.time.now


def test_candidate_ignores_unreachable_leader() -> None:
    """A candidate continues its election when it learns that its former leader has exited."""
    host = following()
    host.time_out()
    deadline = host.raft.deadline
    unreachable(host, "a")
    assert (host.raft.role, host.raft.deadline) == (PRE_CANDIDATE, deadline)
    host.receive(VoteReply(2, "c", "b", granted=True, pre=True))
    deadline = host.raft.deadline
    unreachable(host, "a")
    assert (host.raft.role, host.raft.deadline) == (CANDIDATE, deadline)


@pytest.mark.parametrize("ended", [True, False])
def test_candidate_retries_early_after_split_vote(ended: bool) -> None:
    """Else a split vote after the end of a leader would cost a whole timeout."""
    host = following()
    if ended:
        unreachable(host, "a")
    host.time_out()
    host.receive(VoteReply(2, "c", "b", granted=True, pre=True))
    host.receive(VoteReply(2, "c", "b", granted=False, reason=HAS_VOTED))
    assert host.raft.role == CANDIDATE
    least, most = SETTINGS.failover_delay_max_s, 2 * SETTINGS.failover_delay_max_s
    assert (least <= host.raft.deadline - host.time.now <= most) is ended


def test_retry_delay_doubles_up_to_election_timeout() -> None:
    host = following()
    unreachable(host, "a")
    delays = []
    for term in range(2, 9):
        host.time_out()
        host.receive(VoteReply(term, "c", "b", granted=True, pre=True))
        host.receive(VoteReply(term, "c", "b", granted=False, reason=HAS_VOTED))
        delays.append(host.raft.deadline - host.time.now)
    assert [int(log2(delay / SETTINGS.failover_delay_max_s)) for delay in delays[:3]] == [0, 1, 2]
    assert all(SETTINGS.election_timeout_min_s <= delay <= SETTINGS.election_timeout_max_s for delay in delays[4:])


def test_granting_pre_vote_restores_normal_timeout() -> None:
    host = following()
    timeout = host.raft.timeout_deadline
    unreachable(host, "a")
    host.receive(Vote(2, "c", "b", 1, 0, pre=True))
    assert host.only(VoteReply).granted
    assert host.raft.deadline == timeout


@pytest.mark.parametrize(
    ("id", "rival", "rival_last_index", "role"),
    [("b", "c", 1, PRE_CANDIDATE), ("c", "b", 1, FOLLOWER), ("b", "c", 2, FOLLOWER), ("c", "b", 0, PRE_CANDIDATE)],
)
def test_pre_candidate_tie_is_broken_by_log_then_id(id: str, rival: str, rival_last_index: int, role: str) -> None:
    host = following(id)
    unreachable(host, "a")
    host.time_out()
    host.receive(Vote(2, rival, id, rival_last_index, 0, pre=True))
    assert host.raft.role == role


def test_a_pre_candidate_does_not_yield_after_an_ordinary_timeout() -> None:
    host = following("c")
    host.time_out()
    host.receive(Vote(2, "b", "c", 1, 0, pre=True))
    assert host.raft.role == PRE_CANDIDATE


@pytest.mark.parametrize("servers", [3, 5])
@pytest.mark.parametrize("delay_s", [0.001, 0.04, 0.075, 0.15])
def test_fast_failover_is_not_slower_than_the_timeout_at_any_delay(servers: int, delay_s: float) -> None:
    fast = [failover_s(servers, delay_s, seed, fast=True) for seed in range(7)]
    plain = [failover_s(servers, delay_s, seed, fast=False) for seed in range(7)]
    assert max(fast) <= median(plain)  # virtual time


def test_leader_ignores_unreachable_peers() -> None:
    _, leader = settled("a", "b", "c")
    deadline = leader.raft.deadline
    for peer in "abc":
        unreachable(leader, peer)
    assert (leader.raft.role, leader.raft.deadline, leader.take()) == (LEADER, deadline, [])


def test_fast_failover_can_be_disabled() -> None:
    host = following(settings=Settings(fast_failover=False))
    deadline = host.raft.deadline
    unreachable(host, "a")
    assert (host.raft.leader, host.raft.deadline) == ("a", deadline)
    host.receive(Vote(2, "c", "b", 1, 0, pre=True))
    assert not host.only(VoteReply).granted


def test_non_voter_clears_leader_without_campaigning() -> None:
    host = following("d")
    unreachable(host, "a")
    host.time_out()
    assert (host.raft.role, host.raft.leader, host.took(Vote)) == (FOLLOWER, None, [])


RETRIES = [  # (pre-vote, reason for the rejection, seconds since the last leader contact) -> an early retry
    (True, HEARS_LEADER, 0.49, True),
    (True, HEARS_LEADER, 0.51, False),
    (True, HAS_NEWER_LOG, 0.1, False),
    (True, KNOWS_LATER_TERM, 0.1, False),
    (False, HAS_VOTED, 0.1, True),
    (False, HAS_NEWER_LOG, 0.1, False),
    (False, HEARS_LEADER, 0.1, False),
]


@pytest.mark.parametrize(("pre", "reason", "silent_s", "early"), RETRIES)
def test_only_transient_rejections_trigger_early_retry(pre: bool, reason: str, silent_s: float, early: bool) -> None:
    host = following()
    host.time.now = 10.0
    host.receive(Append(1, "a", "b", 1, 0))
    unreachable(host, "a")
    host.time.now += silent_s
    host.wake()
    if not pre:
        host.receive(VoteReply(2, "c", "b", granted=True, pre=True))
    host.receive(VoteReply(host.raft.term, "c", "b", granted=False, pre=pre, reason=reason))
    assert (host.raft.deadline < host.time.now + SETTINGS.election_timeout_min_s) is early


def test_fast_failover_requires_pre_vote() -> None:
    host = following(settings=Settings(pre_vote=False))
    unreachable(host, "a")
    assert host.raft.leader == "a"


def test_unreachable_peer_with_lower_id_than_leader_is_ignored() -> None:
    host = following()
    host.receive(Append(2, "c", "b", 1, 0))
    unreachable(host, "a")
    assert host.raft.leader == "c"


def test_candidate_keeps_early_retry_after_granting_pre_vote() -> None:
    host = following("c")
    unreachable(host, "a")
    host.time_out()
    host.receive(
        VoteReply(2, "b", "c", granted=True, pre=True), VoteReply(2, "b", "c", granted=False, reason=HAS_VOTED)
    )
    deadline = host.raft.deadline
    host.receive(Vote(3, "b", "c", 1, 0, pre=True))
    assert (host.only(VoteReply).granted, host.raft.role, host.raft.deadline) == (True, CANDIDATE, deadline)


def test_first_election_does_not_retry_early() -> None:
    host = Host("b", log_of(THREE))
    host.time_out()
    host.receive(
        VoteReply(1, "c", "b", granted=True, pre=True), VoteReply(1, "c", "b", granted=False, reason=HAS_VOTED)
    )
    assert host.raft.deadline >= host.time.now + SETTINGS.election_timeout_min_s


# a follower that only lost its own link


def test_false_alarm_does_not_change_leader_or_term() -> None:
    cluster, leader = settled("a", "b", "c")
    cluster.beat("a")
    unreachable(cluster["b"], "a")
    cluster["b"].time_out()
    assert cluster.raft("b").role == PRE_CANDIDATE
    cluster.run()
    assert cluster.raft("c").leader == "a"  # it hears the leader, and refuses
    assert (leader.raft.role, leader.raft.term, cluster.raft("b").term) == (LEADER, 1, 1)
    cluster.beat("a")
    assert [cluster.raft(id).leader for id in "abc"] == ["a", "a", "a"]
    assert [cluster.raft(id).term for id in "abc"] == [1, 1, 1]
    assert not {event.term for id in "abc" for event in cluster[id].events if hasattr(event, "term")} - {0, 1}


def test_follower_partitioned_from_leader_does_not_disrupt_cluster() -> None:
    """Its link to the leader stays down in both directions, so all its pre-votes fail."""
    cluster, leader = settled("a", "b", "c")
    cluster.blocked = {("a", "b"), ("b", "a")}
    unreachable(cluster["b"], "a")
    for number in range(30):
        cluster["b"].wake()
        leader.propose(b"%d" % number)
        cluster.beat("a")
    assert (leader.raft.role, leader.raft.term, leader.raft.commit) == (LEADER, 1, leader.raft.log.last_index)
    assert cluster.raft("b").term == 1


# a leader that has ended


@pytest.mark.parametrize("first", ["b", "c"])
def test_simultaneous_candidates_elect_one_leader(first: str) -> None:
    """Both ask for votes at the same time. Their votes may split once, then one of them is elected."""
    cluster, _ = settled("a", "b", "c")
    cluster.beat("a")
    cluster.down.add("a")
    for id in "bc":
        unreachable(cluster[id], "a")
    for id in (first, "c" if first == "b" else "b"):
        cluster[id].time_out()
    cluster.run()
    for _ in range(3):
        if not any(cluster.raft(id).role == LEADER for id in "bc"):
            min((cluster[id] for id in "bc"), key=lambda host: host.raft.deadline).time_out()
            cluster.run()
    (leader,) = [id for id in "bc" if cluster.raft(id).role == LEADER]
    assert {cluster.raft(id).leader for id in "bc"} == {leader}


def test_first_candidate_is_elected() -> None:
    cluster, _ = settled("a", "b", "c", "d", "e")
    cluster.down.add("a")
    for id in "bcde":
        unreachable(cluster[id], "a")
    gone = cluster.time.now
    first = min("bcde", key=lambda id: cluster.raft(id).deadline)
    cluster[first].time_out()
    cluster.run()
    assert cluster.time.now <= gone + SETTINGS.failover_delay_max_s
    assert [id for id in "bcde" if cluster.raft(id).role == LEADER] == [first]
    assert {cluster.raft(id).leader for id in "bcde"} == {first}


def test_failover_delay_is_rerandomized() -> None:
    delays = set()
    host = following()
    for _ in range(20):
        host.receive(Append(1, "a", "b", 1, 0))
        unreachable(host, "a")
        delays.add(host.raft.deadline - host.time.now)
    assert len(delays) == 20


def test_rejected_candidate_with_newest_log_retries_and_wins() -> None:
    """c still hears the leader when b asks, and b has a newer log when c asks. Neither waits for a timeout."""
    cluster, leader = settled("a", "b", "c")
    cluster.beat("a")
    cluster.blocked = {("a", "c")}
    leader.propose(b"only b has this")
    cluster.run()
    cluster.down.add("a")
    gone = cluster.time.now
    for id in "bc":
        unreachable(cluster[id], "a")
        cluster[id].time_out()
        cluster.run()
    assert not any(cluster.raft(id).role == LEADER for id in "bc")
    cluster["b"].time_out()
    cluster.run()
    assert (cluster.raft("b").role, cluster.raft("c").leader) == (LEADER, "b")
    assert cluster.time.now < gone + SETTINGS.election_timeout_min_s


def test_partitioned_follower_falls_back_to_normal_timeout() -> None:
    cluster, _ = settled("a", "b", "c")
    cluster.beat("a")
    cluster.blocked = {("a", "b"), ("b", "a")}
    unreachable(cluster["b"], "a")
    cut = cluster.time.now
    while cluster.time.now < cut + SETTINGS.election_timeout_min_s:
        cluster["b"].time_out()
        cluster.beat("a")
    asked = cluster.time.now
    assert cluster.raft("b").deadline >= asked + SETTINGS.election_timeout_min_s
