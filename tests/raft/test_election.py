"""Sections 5.1, 5.2 and 5.4.1: random election timeouts, the rule of terms, and votes.

Pre-vote, stickiness and check-quorum are in test_election_disruption.py.
"""

import pytest

from raftsim.raft.config import Change, Config, enter_joint, of, simple
from raftsim.raft.log import HardState
from raftsim.raft.messages import Append, AppendReply, Message, Vote, VoteReply
from raftsim.raft.output import RoleChanged
from raftsim.raft.roles import CANDIDATE, FOLLOWER, LEADER, LEARNER
from raftsim.raft.settings import Settings
from raftsim.raft.vote_refusals import HAS_VOTED, LOST_DISK
from tests.raft.harness import PLAIN, Cluster, Host, log_of
from tests.raft.members import remove

THREE, FIVE = of("a", "b", "c"), of("a", "b", "c", "d", "e")


def voter(id: str = "a", *, slow_disk: bool = False, hard: HardState | None = None) -> Host:
    return Host(id, log_of(THREE), settings=PLAIN, slow_disk=slow_disk, hard=hard)


def vote_request(src: str, dst: str = "a", *, term: int = 1, last_index: int = 1, last_term: int = 0) -> Vote:
    return Vote(term, src, dst, last_index, last_term)


def candidate(config: object = THREE, *, slow_disk: bool = False) -> Host:
    """`a`, a candidate in term 1."""
    host = Host("a", log_of(THREE if config is THREE else FIVE), settings=PLAIN, slow_disk=slow_disk)
    host.time_out()
    return host


# timeouts


def test_election_timeout_is_rerandomized() -> None:
    """If the timeout were chosen once per process, two servers could split the vote indefinitely."""
    host, settings = voter(), PLAIN
    drawn = []
    for _ in range(20):
        host.time_out()
        drawn.append(host.raft.deadline - host.time.now)
    assert len(set(drawn)) == 20
    assert all(settings.election_timeout_min_s <= timeout <= settings.election_timeout_max_s for timeout in drawn)


@pytest.mark.parametrize(("members", "waits"), [("a", False), ("ab", True), ("abc", True)])
def test_only_single_voter_campaigns_immediately_on_startup(members: str, *, waits: bool) -> None:
    host = Host("a", log_of(of(*members)), settings=PLAIN)
    assert (host.raft.deadline >= PLAIN.election_timeout_min_s) is waits
    host.wake()
    assert (host.raft.role == FOLLOWER) is waits


def test_tick_before_deadline_is_noop() -> None:
    host = voter()
    host.time.now = host.raft.deadline - 0.001
    host.wake()
    assert (host.raft.role, host.raft.term, host.take()) == (FOLLOWER, 0, [])


TIMER = [  # a message to a follower of b in term 2 that has not voted -> whether it resets the election timer
    (Append(2, "b", "a", 1, 0), True),
    (Append(2, "b", "a", 7, 2), True),  # refused: the logs differ
    (Append(1, "c", "a", 1, 0), False),
    (vote_request("c", term=1), False),
    (vote_request("c", term=3, last_index=0), False),  # refused: its log is behind
    (vote_request("c", term=3), True),  # granted
    (Vote(3, "c", "a", 1, 0, pre=True), False),
    (VoteReply(1, "c", "a", granted=True), False),
    (AppendReply(1, "c", "a", ok=True, index=1), False),
]


@pytest.mark.parametrize(("message", "reset"), TIMER)
def test_election_timer_reset_by_message_type(message: Message, reset: bool) -> None:
    """A rejected vote must not reset the timer, or an unelectable server could keep the others from campaigning.

    A rejected Append must reset it, or a follower that is catching up would depose its leader. So must a granted vote,
    or the voter would compete with its candidate.
    """
    host = voter(hard=HardState(2))
    host.receive(Append(2, "b", "a", 1, 0))
    before = host.raft.deadline
    host.time.now += 0.3
    host.receive(message)
    assert (host.raft.deadline != before) is reset


def test_heartbeats_are_one_interval_apart_from_the_election() -> None:
    leader = Cluster("a", "b", "c", settings=Settings(commit_delay_s=1)).elect("a")
    for _ in range(2):
        assert leader.raft.deadline == pytest.approx(leader.time.now + 0.1)
        leader.time_out()


def test_deposed_leader_resets_election_timer() -> None:
    """Its timer predates its election. Without a reset, it would immediately campaign against the new leader."""
    cluster = Cluster("a", "b", "c", settings=PLAIN)
    leader = cluster.elect("a")
    for _ in range(20):
        cluster.beat("a")
    leader.receive(VoteReply(2, "b", "a", granted=False))
    assert leader.raft.role == FOLLOWER
    assert leader.raft.deadline >= leader.time.now + PLAIN.election_timeout_min_s


def test_election_timeouts_span_the_configured_range() -> None:
    host = Host("a", log_of(THREE), settings=Settings(election_timeout_min_s=3, election_timeout_max_s=10))
    timeouts = set()
    for _ in range(100):
        host.time_out()
        timeouts.add(int(host.raft.deadline - host.time.now))
    assert timeouts == set(range(3, 10))


@pytest.mark.parametrize("config", [of("a"), of("c"), enter_joint(of("a", "b"), [remove("a")])])
def test_server_that_needs_another_vote_waits_on_startup(config: Config) -> None:
    assert Host("b", log_of(config)).raft.deadline >= PLAIN.election_timeout_min_s


# the rule of terms

HIGHER: list[Message] = [
    VoteReply(9, "b", "a", granted=True),
    VoteReply(9, "b", "a", granted=False),
    VoteReply(9, "b", "a", granted=False, pre=True),
    AppendReply(9, "b", "a", ok=True, index=1),
    AppendReply(9, "b", "a", ok=False, index=1),
    Append(9, "b", "a", 1, 0),
    vote_request("b", term=9),
]


@pytest.mark.parametrize("message", HIGHER)
@pytest.mark.parametrize("role", [CANDIDATE, LEADER])
def test_higher_term_forces_step_down(role: str, message: Message) -> None:
    host = candidate()
    if role == LEADER:
        host.receive(VoteReply(1, "b", "a", granted=True))
    assert host.raft.role == role
    host.receive(message)
    assert (host.raft.role, host.raft.term) == (FOLLOWER, 9)
    assert host.disk.hard.term == 9


def test_candidate_steps_down_for_leader_in_same_term() -> None:
    host = candidate()
    host.receive(Append(1, "c", "a", 1, 0))
    assert (host.raft.role, host.raft.term, host.raft.leader) == (FOLLOWER, 1, "c")


def test_stale_vote_request_is_rejected_with_current_term() -> None:
    host = voter(hard=HardState(5))
    host.receive(vote_request("b", term=3))
    reply = host.only(VoteReply)
    assert (reply.term, reply.granted) == (5, False)


# A server votes once per term, its vote is durable before it is sent, and votes are counted by voter.

# votes


def test_one_vote_per_term() -> None:
    host = voter()
    host.receive(vote_request("b"))
    host.receive(vote_request("c"))
    assert [(reply.dst, reply.granted) for reply in host.took(VoteReply)] == [("b", True), ("c", False)]
    host.receive(vote_request("c", term=2))
    assert host.only(VoteReply).granted


def test_vote_is_persisted_before_reply() -> None:
    """If the grant were sent before, the server could forget it in a crash and vote again."""
    host = voter(slow_disk=True)
    host.receive(vote_request("b", term=4))
    assert host.take() == []
    assert host.unsynced[0].hard == HardState(4, "b")
    host.sync()
    assert host.only(VoteReply).granted
    host.restart()
    host.receive(vote_request("c", term=4))
    host.sync()
    assert not host.only(VoteReply).granted


def test_term_and_vote_are_written_atomically() -> None:
    """With two writes, a crash between them would leave the vote of the old term in the new one."""
    host = voter(slow_disk=True, hard=HardState(3, "c"))
    host.receive(vote_request("b", term=4))
    assert [write.hard for write in host.unsynced] == [HardState(4, "b")]


def test_repeated_vote_request_is_granted() -> None:
    """If the first grant was lost, refusing the same candidate would cost a whole election."""
    host = voter()
    host.receive(vote_request("b"), vote_request("b"))
    assert [reply.granted for reply in host.took(VoteReply)] == [True, True]


def test_vote_is_rejected_if_term_already_has_a_leader() -> None:
    host = voter()
    host.receive(Append(1, "b", "a", 1, 0))
    host.take()
    host.receive(vote_request("c"))
    assert not host.only(VoteReply).granted


@pytest.mark.parametrize(
    "messages",
    [[Append(1, "b", "a", 1, 0)], [VoteReply(1, id, "a", granted=False) for id in "bc"]],
    ids=["new leader", "lost election"],
)
def test_a_step_down_in_the_same_term_keeps_the_vote(messages: list[Message]) -> None:
    """If a step-down cleared the vote, the server could vote for two leaders in one term."""
    host = candidate()
    host.receive(*messages)
    assert (host.raft.role, host.raft.vote) == (FOLLOWER, "a")
    host.take()
    host.receive(vote_request("c"))
    assert not host.only(VoteReply).granted


def test_follower_adopts_new_term_of_same_leader() -> None:
    host = voter()
    host.receive(Append(1, "b", "a", 1, 0), Append(3, "b", "a", 1, 0))
    assert (host.disk.hard.term, host.events[-1]) == (3, RoleChanged(FOLLOWER, 3, "b"))


def test_vote_is_not_given_to_a_second_candidate_with_a_lower_id() -> None:
    host = voter(hard=HardState(1, "c"))
    host.receive(vote_request("b"))
    assert host.only(VoteReply).reason == HAS_VOTED


def test_candidate_records_rejections_from_voters_only() -> None:
    host = candidate(FIVE)
    host.receive(
        VoteReply(1, "b", "a", granted=True),
        VoteReply(1, "c", "a", granted=False, reason=HAS_VOTED),
        VoteReply(1, "d", "a", granted=True, incarnation=7),
        VoteReply(1, "stranger", "a", granted=False, reason=HAS_VOTED),
    )
    assert (host.raft.role, host.raft.refusals) == (CANDIDATE, {"c": HAS_VOTED, "d": LOST_DISK})


def test_late_rejection_does_not_revoke_a_vote() -> None:
    host = candidate(FIVE)
    host.receive(VoteReply(1, "b", "a", granted=True), VoteReply(1, "b", "a", granted=False))
    host.receive(VoteReply(1, "c", "a", granted=True))
    assert host.raft.role == LEADER


# counting


def test_candidate_wins_with_majority_and_sends_appends() -> None:
    host = candidate()
    assert [(vote.term, vote.dst, vote.last_index, vote.last_term) for vote in host.took(Vote)] == [
        (1, "b", 1, 0),
        (1, "c", 1, 0),
    ]
    host.receive(VoteReply(1, "b", "a", granted=True))
    assert host.raft.role == LEADER
    assert [message.dst for message in host.took(Append)] == ["b", "c"]
    assert host.events[-1] == RoleChanged(LEADER, 1, "a")


def test_duplicate_votes_count_once() -> None:
    """If replies were counted, a duplicated grant would make a leader with the votes of two servers of five."""
    host = candidate(FIVE)
    for _ in range(3):
        host.receive(VoteReply(1, "b", "a", granted=True))
    assert host.raft.role == CANDIDATE
    host.receive(VoteReply(1, "c", "a", granted=True))
    assert host.raft.role == LEADER


def test_non_member_votes_are_ignored() -> None:
    host = candidate(FIVE)
    for stranger in "xyz":
        host.receive(VoteReply(1, stranger, "a", granted=True))
    assert host.raft.role == CANDIDATE


def test_stale_term_votes_are_ignored() -> None:
    """Late grants of the last election could make a second leader in this term."""
    host = candidate()
    host.time_out()
    host.receive(VoteReply(1, "b", "a", granted=True))
    assert (host.raft.role, host.raft.term) == (CANDIDATE, 2)
    host.receive(VoteReply(2, "b", "a", granted=True))
    assert host.raft.role == LEADER


def test_granted_vote_overrides_earlier_rejection() -> None:
    """A voter that has granted its vote in term 2 refuses a late request of term 1, with term 2 in the reply. If this
    refusal arrives first, the grant must still count."""
    host, other = candidate(), voter("b")
    (old,) = [vote for vote in host.took(Vote) if vote.dst == "b"]
    host.time_out()
    (new,) = [vote for vote in host.took(Vote) if vote.dst == "b"]
    other.receive(new, old)
    grant, refusal = other.take()
    host.receive(refusal, grant)
    assert host.raft.role == LEADER


def test_self_vote_counts_only_when_durable() -> None:
    """If it counted before, the candidate could forget it in a crash and vote for another in the same term."""
    host = candidate(slow_disk=True)
    host.receive(VoteReply(1, "b", "a", granted=True))
    assert host.raft.role == CANDIDATE
    host.sync()
    assert host.raft.role == LEADER


def test_late_sync_of_self_vote_does_not_elect_a_follower() -> None:
    host = candidate(slow_disk=True)
    host.receive(VoteReply(1, "b", "a", granted=True), Append(1, "c", "a", 1, 0))
    host.sync()
    assert (host.raft.role, host.raft.leader) == (FOLLOWER, "c")


def test_late_sync_of_self_vote_does_not_count_in_next_term() -> None:
    host = candidate(slow_disk=True)
    host.time_out()
    host.receive(VoteReply(2, "b", "a", granted=True))
    host.sync_one()
    assert (host.raft.role, host.raft.term) == (CANDIDATE, 2)
    host.sync()
    assert host.raft.role == LEADER


def test_vote_request_waits_for_log_and_term_to_be_durable() -> None:
    """If a vote request were sent before, the candidate could crash and repeat it in the same term with a shorter log.
    The votes for the first request would then elect a server that has lost a committed entry."""
    host = Host("a", log_of(THREE), settings=PLAIN, slow_disk=True)
    host.receive(Append(1, "b", "a", 1, 0, log_of(THREE, 1)[1:]))
    host.time_out()
    assert host.raft.term == 2
    assert host.take() == []
    host.sync_one()  # the entry is durable, the candidate's term and vote are not
    assert host.took(Vote) == []
    host.sync()
    votes = host.took(Vote)
    assert host.disk.hard == HardState(2, "a")
    assert [vote.last_index for vote in votes] == [len(host.disk.entries)] * 2


def test_single_voter_becomes_leader_after_persisting_its_vote() -> None:
    host = Host("a", log_of(of("a")), slow_disk=True, settings=Settings())
    host.time_out()
    assert host.raft.role == CANDIDATE
    host.sync()
    assert (host.raft.role, host.raft.term, host.raft.leader) == (LEADER, 1, "a")


# Non-voters never campaign, and every server that is asked for its vote votes.

SETTINGS = Settings()
PRE_VOTE = Settings(stickiness=False, check_quorum=False)


LISTENING = simple(THREE, [Change(LEARNER, "d", "d")])


@pytest.mark.parametrize("settings", [PLAIN, SETTINGS])
@pytest.mark.parametrize("id", ["d", "stranger"])
def test_only_a_voter_campaigns(id: str, settings: Settings) -> None:
    """A non-voter that campaigns could be elected by a configuration in which it has no vote."""
    host = Host(id, log_of(LISTENING), settings=settings)
    for _ in range(5):
        host.time_out()
    assert (host.raft.role, host.raft.term, host.take()) == (FOLLOWER, 0, [])


def test_server_with_empty_log_does_not_campaign() -> None:
    host = Host("a", [])
    host.time_out()
    assert (host.raft.role, host.raft.term, host.take()) == (FOLLOWER, 0, [])


@pytest.mark.parametrize("pre", [True, False])
def test_non_voter_grants_votes(pre: bool) -> None:
    """A server that has not received its promotion yet must vote: the others may need its vote to elect a leader."""
    host = Host("d", log_of(LISTENING), settings=PRE_VOTE)
    host.receive(Vote(3, "a", "d", 5, 2, pre=pre))
    assert host.only(VoteReply).granted


# 5.4.1: only a server with an up-to-date log is elected

UP_TO_DATE = [  # the voter's log after the configuration at 1, the candidate's (last index, last term), granted
    ([1, 1, 1], (4, 1), True),
    ([1, 1, 1], (5, 1), True),
    ([1, 1, 1], (3, 1), False),
    ([1, 1, 1], (2, 2), True),  # 5.4.1: the later term wins, however short the log
    ([1, 2], (9, 1), False),  # and the longer log with the earlier term loses
    ([1, 2], (3, 2), True),
    ([1, 2], (2, 3), True),
    ([], (1, 0), True),
    ([], (0, 0), False),
]


@pytest.mark.parametrize(("terms", "last", "granted"), UP_TO_DATE)
@pytest.mark.parametrize("pre", [False, True])
def test_vote_requires_up_to_date_log(terms: list[int], last: tuple[int, int], granted: bool, pre: bool) -> None:
    """If only the length counted, a server without committed entries could win. If term and index each had to be
    higher, no server might win."""
    host = Host("a", log_of(of("a", "b", "c"), *terms), settings=PLAIN)
    host.receive(Vote(7, "b", "a", *last, pre=pre))
    assert host.only(VoteReply).granted is granted
