"""Additions to section 5.2 from the dissertation: pre-vote (9.6), stickiness (4.2.3), check-quorum (6.2)."""

from dataclasses import replace

import pytest

from raftsim.raft.config import Server, initial, of
from raftsim.raft.log import HardState
from raftsim.raft.messages import Append, AppendReply, Message, TimeoutNow, Vote, VoteReply
from raftsim.raft.roles import CANDIDATE, FOLLOWER, LEADER, PRE_CANDIDATE
from raftsim.raft.settings import Settings
from raftsim.raft.vote_refusals import HEARS_LEADER
from tests.raft.harness import Cluster, Host, log_of

THREE = of("a", "b", "c")
SETTINGS = Settings()
PRE_VOTE = Settings(stickiness=False, check_quorum=False)


def server(id: str = "a", *terms: int, hard: HardState | None = None, settings: Settings | None = None) -> Host:
    return Host(id, log_of(THREE, *terms), hard=hard, settings=settings or SETTINGS)


# pre-vote


def test_pre_candidate_does_not_increment_term() -> None:
    host = server()
    host.time_out()
    assert (host.raft.role, host.raft.term, host.raft.vote) == (PRE_CANDIDATE, 0, None)
    assert [(vote.term, vote.pre) for vote in host.took(Vote)] == [(1, True), (1, True)]
    assert host.disk.hard == HardState()
    host.receive(VoteReply(1, "b", "a", granted=True, pre=True))
    assert (host.raft.role, host.raft.term) == (CANDIDATE, 1)
    assert [(vote.term, vote.pre) for vote in host.took(Vote)] == [(1, False), (1, False)]


def test_pre_vote_does_not_change_term_or_vote() -> None:
    """A pre-vote must not be recorded: the server may have voted for another candidate in this term."""
    host = server(hard=HardState(2, "c"))
    host.receive(Vote(3, "b", "a", 1, 0, pre=True), Vote(3, "c", "a", 1, 0, pre=True))
    assert [(reply.term, reply.granted, reply.pre) for reply in host.took(VoteReply)] == [(3, True, True)] * 2
    assert (host.raft.term, host.raft.vote, host.disk.hard) == (2, "c", HardState(2, "c"))


def test_pre_votes_do_not_count_as_votes() -> None:
    """If pre-votes stayed counted, they would win the election that follows."""
    host = server()
    host.time_out()
    host.receive(VoteReply(1, "b", "a", granted=True, pre=True), VoteReply(1, "c", "a", granted=True, pre=True))
    assert host.raft.role == CANDIDATE
    host.receive(VoteReply(1, "b", "a", granted=True))
    assert host.raft.role == LEADER


PRE_VOTES = [  # asked at term 2 with the log 1 1: (term, last index, last term) -> (granted, term of the reply)
    ((3, 3, 1), (True, 3)),
    ((3, 4, 1), (True, 3)),
    ((3, 2, 1), (False, 2)),
    ((9, 2, 2), (True, 9)),
    ((2, 3, 1), (False, 2)),
    ((1, 3, 1), (False, 2)),  # the reply has the voter's term, or a stale candidate would retry indefinitely
]


@pytest.mark.parametrize(("asked", "answer"), PRE_VOTES)
def test_pre_vote_table(asked: tuple[int, int, int], answer: tuple[bool, int]) -> None:
    host = server("a", 1, 1, hard=HardState(2))
    term, last_index, last_term = asked
    host.receive(Vote(term, "b", "a", last_index, last_term, pre=True))
    reply = host.only(VoteReply)
    assert (reply.granted, reply.term, reply.pre) == (*answer, True)


def test_server_with_newest_log_and_lower_term_is_elected() -> None:
    """Requests of a lower term must be answered. Otherwise the server with the best log would never learn the higher
    term of the others, and no server could be elected."""
    cluster = Cluster("a", "b", "c", logs={"a": [1, 1]})
    for id in "bc":
        cluster[id].disk.hard = HardState(5)
        cluster[id].restart()
    cluster["a"].time_out()
    cluster.run()
    assert (cluster.raft("a").role, cluster.raft("a").term) == (FOLLOWER, 5)
    cluster.elect("a")


def test_stale_append_is_rejected_with_current_term() -> None:
    host = server(hard=HardState(5))
    host.receive(Append(3, "b", "a", 1, 0))
    reply = host.only(AppendReply)
    assert (reply.term, reply.ok) == (5, False)


def test_pre_candidate_clears_its_leader() -> None:
    """Pre-candidates that still follow a dead leader would refuse each other's pre-votes."""
    cluster = Cluster("a", "b", "c")
    cluster.elect("a")
    cluster.down.add("a")
    cluster["b"].time_out()
    assert cluster.raft("b").leader is None
    cluster["b"].receive(Vote(2, "c", "b", 2, 1, pre=True))
    assert cluster["b"].took(VoteReply)[-1].granted


def test_late_rejections_fail_at_most_one_more_pre_vote() -> None:
    """Replies that take longer than an election timeout count in the next pre-vote. Refusals end with the last leader:
    once the voters grant, late grants win as punctual ones do.
    """
    host = Host("a", log_of(of(*"abcde")))
    refusals = [VoteReply(0, id, "a", granted=False, pre=True, reason=HEARS_LEADER) for id in "bcd"]
    grants = [replace(refusal, term=1, granted=True, reason="") for refusal in refusals]
    host.time_out()
    for late in (refusals, grants):
        host.time_out()
        assert host.raft.role == PRE_CANDIDATE
        host.receive(*late)
    assert host.raft.role == CANDIDATE


def test_rejected_pre_candidate_retries_after_timeout() -> None:
    host = server()
    host.time_out()
    host.receive(VoteReply(0, "b", "a", granted=False, pre=True), VoteReply(0, "c", "a", granted=False, pre=True))
    assert (host.raft.role, host.raft.term) == (FOLLOWER, 0)
    host.take()
    host.time_out()
    assert len(host.took(Vote)) == 2


def test_rejoining_server_does_not_increase_term() -> None:
    """Without pre-vote, a server that was isolated would return with a high term and depose a working leader."""
    cluster = Cluster("a", "b", "c")
    leader = cluster.elect("a")
    cluster.down.add("c")
    for _ in range(30):
        cluster.beat("a")
        cluster["c"].wake()
        cluster["c"].take()
    leader.propose(b"x")
    cluster.run()
    cluster.down.clear()
    cluster.run()
    cluster.beat("a")
    assert (leader.raft.role, leader.raft.term, cluster.raft("c").term) == (LEADER, 1, 1)


@pytest.mark.parametrize(("term", "role"), [(5, PRE_CANDIDATE), (6, CANDIDATE), (7, PRE_CANDIDATE)])
def test_pre_vote_counts_only_for_the_next_term(term: int, role: str) -> None:
    host = server(hard=HardState(5))
    host.time_out()
    host.receive(VoteReply(term, "b", "a", granted=True, pre=True))
    assert host.raft.role == role


@pytest.mark.parametrize("message", [Append(5, "c", "a", 1, 0), Vote(5, "c", "a", 1, 0)])
def test_pre_candidate_stops_campaigning_after_following_or_voting(message: Message) -> None:
    host = server(hard=HardState(5))
    host.time_out()
    host.receive(message, VoteReply(6, "b", "a", granted=True, pre=True))
    assert (host.raft.role, host.raft.term) == (FOLLOWER, 5)


def test_repeated_vote_does_not_clear_the_leader() -> None:
    host = server(hard=HardState(5), settings=PRE_VOTE)
    host.time.now += SETTINGS.election_timeout_max_s
    host.receive(Vote(5, "c", "a", 1, 0))
    host.take()
    host.receive(Append(5, "c", "a", 1, 0), Vote(5, "c", "a", 1, 0))
    assert (host.only(VoteReply).granted, host.raft.leader) == (True, "c")


# stickiness


def test_follower_with_active_leader_rejects_votes_and_keeps_term() -> None:
    """Taking over the higher term of the request would depose the leader, even without the vote."""
    host = server()
    host.receive(Append(1, "b", "a", 1, 0))
    host.take()
    host.time.now += SETTINGS.election_timeout_min_s * 0.9
    for pre in (True, False):
        host.receive(Vote(7, "c", "a", 9, 6, pre=pre))
        reply = host.only(VoteReply)
        assert (reply.granted, reply.term, host.raft.term) == (False, 1, 1)
    host.receive(Vote(7, "c", "a", 9, 6, force=True))
    assert host.only(VoteReply).granted


def test_stickiness_expires_after_minimum_election_timeout() -> None:
    host = server()
    host.receive(Append(1, "b", "a", 1, 0))
    host.take()
    host.time.now += SETTINGS.election_timeout_min_s
    host.receive(Vote(7, "c", "a", 9, 6))
    assert host.only(VoteReply).granted


@pytest.mark.parametrize(("check_quorum", "deposed"), [(True, False), (False, True)])
def test_leader_stickiness_requires_check_quorum(check_quorum: bool, deposed: bool) -> None:
    """A leader with stickiness but without check-quorum could neither commit nor be replaced."""
    cluster = Cluster("a", "b", "c", settings=Settings(check_quorum=check_quorum))
    leader = cluster.elect("a")
    leader.receive(Vote(5, "c", "a", 9, 4))
    assert (leader.raft.role != LEADER) is deposed


# check-quorum


def silent_until(cluster: Cluster, leader: Host, time: float) -> None:
    """Let the leader send heartbeats until `time`, and lose all of them."""
    while leader.raft.role == LEADER and leader.raft.deadline <= time:
        leader.time_out()
        leader.take()
    cluster.time.now = time


def test_leader_without_quorum_steps_down_within_election_timeout() -> None:
    cluster = Cluster("a", "b", "c")
    leader = cluster.elect("a")
    silent_until(cluster, leader, cluster.time.now + SETTINGS.election_timeout_max_s)
    assert leader.raft.role == LEADER
    silent_until(cluster, leader, cluster.time.now + 2 * SETTINGS.heartbeat_interval_s)
    assert (leader.raft.role, leader.raft.leader, leader.raft.term) == (FOLLOWER, None, 1)
    assert leader.raft.deadline >= leader.time.now + SETTINGS.election_timeout_min_s - 0.1


def test_leader_keeps_quorum_with_one_of_two_followers() -> None:
    cluster = Cluster("a", "b", "c")
    leader = cluster.elect("a")
    cluster.down.add("c")
    for _ in range(50):
        cluster.beat("a")
    assert leader.raft.role == LEADER


def test_delayed_reply_does_not_satisfy_check_quorum() -> None:
    """A delayed reply doesn't prove that the follower is still reachable."""
    cluster = Cluster("a", "b", "c")
    leader = cluster.elect("a")
    leader.time_out()
    cluster.deliver()
    delayed = [message for message in cluster.collect() if isinstance(message, AppendReply)]
    assert delayed
    end = cluster.time.now + SETTINGS.election_timeout_max_s
    silent_until(cluster, leader, end)
    leader.receive(*delayed)
    silent_until(cluster, leader, end + 2 * SETTINGS.heartbeat_interval_s)
    assert leader.raft.role == FOLLOWER


def test_partially_connected_leader_does_not_block_election() -> None:
    """The old leader of five servers reaches only one, whose vote the other three need. With stickiness and without
    check-quorum, that one would stay with the old leader, and no other could be elected."""
    cluster = Cluster("a", "b", "c", "d", "old")
    old = cluster.elect("old")
    cluster.down.add("d")
    cluster.blocked = {pair for id in "ab" for pair in ((id, "old"), ("old", id))}
    end = cluster.time.now + 2 * SETTINGS.election_timeout_max_s + SETTINGS.election_timeout_min_s
    while cluster.time.now < end and cluster.raft("a").role != LEADER:
        next(iter(sorted((cluster[id] for id in ("a", "c", "old")), key=lambda host: host.raft.deadline))).time_out()
        cluster.run()
    assert cluster.raft("a").role == LEADER or cluster.raft("c").role == LEADER
    assert old.raft.role == FOLLOWER


def test_leader_sends_no_heartbeat_when_it_steps_down() -> None:
    leader = Cluster("a", "b", "c").elect("a")
    round = leader.raft.round
    leader.time.now += 1.1
    leader.wake()
    assert (leader.raft.role, leader.raft.round, leader.take()) == (FOLLOWER, round, [])


@pytest.mark.parametrize(("incarnation", "role"), [(6, FOLLOWER), (7, LEADER), (8, FOLLOWER)])
def test_check_quorum_counts_only_the_voting_incarnation(incarnation: int, role: str) -> None:
    cluster = Cluster("a", "b", config=initial([Server("a", "a"), Server("b", "b"), Server("c", "c", 7)]))
    leader = cluster.elect("a")
    for _ in range(8):
        leader.time.now += 0.15
        leader.wake()
        leader.receive(AppendReply(1, "c", "a", ok=True, index=2, round=leader.raft.round, incarnation=incarnation))
    assert leader.raft.role == role


# hashicorp/raft's election timer

OWN_TIMEOUT = Settings(own_timeout=True)


@pytest.mark.parametrize(("silent_s", "role"), [(0.49, FOLLOWER), (0.51, PRE_CANDIDATE)])
def test_own_timeout_checks_last_contact_when_timer_expires(silent_s: float, role: str) -> None:
    host = server(settings=OWN_TIMEOUT)
    deadline = host.raft.deadline
    host.time.now = deadline - silent_s
    host.receive(Append(1, "b", "a", 1, 0))
    assert host.raft.deadline == deadline
    host.time_out()
    assert host.raft.role == role


def test_own_timeout_rejects_votes_until_timer_expires() -> None:
    host = server(settings=OWN_TIMEOUT)
    host.receive(Append(1, "b", "a", 1, 0))
    host.time.now = host.raft.deadline - 0.001
    host.receive(Vote(2, "c", "a", 1, 0))
    assert host.only(VoteReply).reason == HEARS_LEADER
    host.time_out()
    host.receive(Vote(2, "c", "a", 1, 0))
    assert host.only(VoteReply).granted


AS_VAULT = replace(OWN_TIMEOUT, initial_timeout_multiplier=3)


def test_restarted_follower_keeps_its_leader_until_its_initial_timeouts_end() -> None:
    host = server(hard=HardState(1), settings=AS_VAULT)
    end = host.raft.initial_timeouts_end
    assert 1.5 <= host.raft.deadline <= end <= 3
    host.time.now = host.raft.deadline - 1.49
    host.receive(Append(1, "b", "a", 1, 0))
    while host.raft.deadline < end:
        host.time_out()
    host.receive(Vote(2, "c", "a", 1, 0))
    assert host.only(VoteReply).reason == HEARS_LEADER
    assert host.raft.deadline == end
    host.time_out()
    assert host.raft.role == PRE_CANDIDATE
    assert host.raft.deadline <= end + 1


def test_transfer_ends_the_initial_timeouts() -> None:
    host = server(hard=HardState(1), settings=AS_VAULT)
    host.receive(TimeoutNow(1, "b", "a"))
    assert host.raft.role == CANDIDATE
    assert host.raft.deadline <= host.time.now + 1


def test_initial_timeouts_need_own_timeout_and_an_existing_cluster() -> None:
    assert server(settings=AS_VAULT).raft.deadline <= 1
    assert server(hard=HardState(1), settings=replace(AS_VAULT, own_timeout=False)).raft.deadline <= 1


@pytest.mark.parametrize("pre_vote", [True, False])
def test_own_timeout_restarts_when_a_candidate_steps_down(pre_vote: bool) -> None:
    host = server(settings=replace(OWN_TIMEOUT, pre_vote=pre_vote))
    host.time_out()
    host.time.now = host.raft.deadline - 0.001
    host.receive(Append(1, "b", "a", 1, 0))
    assert host.raft.deadline >= host.time.now + OWN_TIMEOUT.election_timeout_min_s
