"""Sections 5.1, 5.2 and 5.4.1: random election timeouts, the rule of terms, and votes.

Pre-vote, stickiness and check-quorum are in test_election_disruption.py.
"""

from __future__ import annotations

import pytest

from raftsim.raft.change_ops import LEARNER
from raftsim.raft.config import Change, of, simple
from raftsim.raft.log import HardState
from raftsim.raft.messages import Append, AppendReply, Message, Vote, VoteReply
from raftsim.raft.output import RoleChanged
from raftsim.raft.roles import CANDIDATE, FOLLOWER, LEADER
from raftsim.raft.settings import Settings
from tests.raft.harness import PLAIN, Cluster, Host, log_of

THREE, FIVE = of("a", "b", "c"), of("a", "b", "c", "d", "e")


def voter(id: str = "a", *, slow_disk: bool = False, hard: HardState | None = None) -> Host:
    return Host(id, log_of(THREE), settings=PLAIN, slow_disk=slow_disk, hard=hard)


def ask(src: str, dst: str = "a", *, term: int = 1, last_index: int = 1, last_term: int = 0) -> Vote:
    return Vote(term, src, dst, last_index, last_term)


def candidate(config: object = THREE, *, slow_disk: bool = False) -> Host:
    """`a`, a candidate in term 1."""
    host = Host("a", log_of(THREE if config is THREE else FIVE), settings=PLAIN, slow_disk=slow_disk)
    host.time_out()
    return host


# timeouts


def test_every_timeout_is_drawn_anew() -> None:
    """With a timeout drawn once per process, two servers could tie in every election for ever."""
    host, settings = voter(), PLAIN
    drawn = []
    for _ in range(20):
        host.time_out()
        drawn.append(host.raft.deadline - host.time.now)
    assert len(set(drawn)) == 20
    assert all(settings.election_timeout_min_s <= timeout <= settings.election_timeout_max_s for timeout in drawn)


@pytest.mark.parametrize(("members", "waits"), [("a", False), ("ab", True), ("abc", True)])
def test_a_server_that_starts_waits_for_a_leader_if_there_can_be_another(members: str, *, waits: bool) -> None:
    host = Host("a", log_of(of(*members)), settings=PLAIN)
    assert (host.raft.deadline >= PLAIN.election_timeout_min_s) is waits
    host.wake()
    assert (host.raft.role == FOLLOWER) is waits


def test_waking_early_does_nothing() -> None:
    host = voter()
    host.time.now = host.raft.deadline - 0.001
    host.wake()
    assert (host.raft.role, host.raft.term, host.take()) == (FOLLOWER, 0, [])


TIMER = [  # a message to a follower of b in term 2 that has not voted -> whether it resets the election timer
    (Append(2, "b", "a", 1, 0), True),
    (Append(2, "b", "a", 7, 2), True),  # refused: the logs differ
    (Append(1, "c", "a", 1, 0), False),
    (ask("c", term=1), False),
    (ask("c", term=3, last_index=0), False),  # refused: its log is behind
    (ask("c", term=3), True),  # granted
    (Vote(3, "c", "a", 1, 0, pre=True), False),
    (VoteReply(1, "c", "a", granted=True), False),
    (AppendReply(1, "c", "a", ok=True, index=1), False),
]


@pytest.mark.parametrize(("message", "reset"), TIMER)
def test_what_resets_the_election_timer(message: Message, reset: bool) -> None:
    """A refused vote must not reset the timer: a server that cannot be elected would keep the others from standing. A
    rejected Append must reset it, or a follower that is catching up would depose its leader. A granted vote must, too,
    or the voter would compete with its candidate."""
    host = voter(hard=HardState(2))
    host.receive(Append(2, "b", "a", 1, 0))
    before = host.raft.deadline
    host.time.now += 0.3
    host.receive(message)
    assert (host.raft.deadline != before) is reset


def test_a_deposed_leader_waits_a_whole_timeout() -> None:
    """Its election timer is from before its own election. Without a reset it would campaign at once against the new
    leader."""
    cluster = Cluster("a", "b", "c", settings=PLAIN)
    leader = cluster.elect("a")
    for _ in range(20):
        cluster.beat("a")
    leader.receive(VoteReply(2, "b", "a", granted=False))
    assert leader.raft.role == FOLLOWER
    assert leader.raft.deadline >= leader.time.now + PLAIN.election_timeout_min_s


# the rule of terms

HIGHER: list[Message] = [
    VoteReply(9, "b", "a", granted=True),
    VoteReply(9, "b", "a", granted=False),
    VoteReply(9, "b", "a", granted=False, pre=True),
    AppendReply(9, "b", "a", ok=True, index=1),
    AppendReply(9, "b", "a", ok=False, index=1),
    Append(9, "b", "a", 1, 0),
    ask("b", term=9),
]


@pytest.mark.parametrize("message", HIGHER)
@pytest.mark.parametrize("role", [CANDIDATE, LEADER])
def test_a_higher_term_in_any_message_ends_a_candidacy_or_a_leadership(role: str, message: Message) -> None:
    host = candidate()
    if role == LEADER:
        host.receive(VoteReply(1, "b", "a", granted=True))
    assert host.raft.role == role
    host.receive(message)
    assert (host.raft.role, host.raft.term) == (FOLLOWER, 9)
    assert host.disk.hard.term == 9


def test_a_candidate_follows_the_leader_of_its_own_term() -> None:
    host = candidate()
    host.receive(Append(1, "c", "a", 1, 0))
    assert (host.raft.role, host.raft.term, host.raft.leader) == (FOLLOWER, 1, "c")


def test_a_requests_lower_term_is_answered_with_ours() -> None:
    host = voter(hard=HardState(5))
    host.receive(ask("b", term=3))
    reply = host.only(VoteReply)
    assert (reply.term, reply.granted) == (5, False)


# A server votes once per term, its vote is durable before it is sent, and votes are counted by voter.

# votes


def test_one_vote_per_term() -> None:
    host = voter()
    host.receive(ask("b"))
    host.receive(ask("c"))
    assert [(reply.dst, reply.granted) for reply in host.took(VoteReply)] == [("b", True), ("c", False)]
    host.receive(ask("c", term=2))
    assert host.only(VoteReply).granted


def test_a_vote_is_durable_before_the_candidate_hears_of_it() -> None:
    """If the grant were sent before, the server could forget it in a crash and vote again."""
    host = voter(slow_disk=True)
    host.receive(ask("b", term=4))
    assert host.take() == []
    assert host.unsynced[0].hard == HardState(4, "b")
    host.sync()
    assert host.only(VoteReply).granted
    host.restart()
    host.receive(ask("c", term=4))
    host.sync()
    assert not host.only(VoteReply).granted


def test_term_and_vote_are_one_record() -> None:
    """With two writes, a crash between them would leave the vote of the old term in the new one."""
    host = voter(slow_disk=True, hard=HardState(3, "c"))
    host.receive(ask("b", term=4))
    assert [write.hard for write in host.unsynced] == [HardState(4, "b")]


def test_the_same_candidate_is_granted_again() -> None:
    """If the first grant was lost, refusing the same candidate would cost a whole election."""
    host = voter()
    host.receive(ask("b"), ask("b"))
    assert [reply.granted for reply in host.took(VoteReply)] == [True, True]


def test_a_voter_that_knows_the_leader_of_the_term_votes_for_nobody_else() -> None:
    host = voter()
    host.receive(Append(1, "b", "a", 1, 0))
    host.take()
    host.receive(ask("c"))
    assert not host.only(VoteReply).granted


def test_a_step_down_in_the_same_term_keeps_the_vote() -> None:
    """If a step-down cleared the vote, the server could vote for two leaders in one term."""
    host = candidate()
    host.receive(Append(1, "b", "a", 1, 0))
    assert (host.raft.role, host.raft.vote) == (FOLLOWER, "a")
    host.take()
    host.receive(ask("c"))
    assert not host.only(VoteReply).granted


def test_a_lost_election_keeps_the_vote() -> None:
    host = candidate()
    host.receive(VoteReply(1, "b", "a", granted=False), VoteReply(1, "c", "a", granted=False))
    assert (host.raft.role, host.raft.vote) == (FOLLOWER, "a")
    host.take()
    host.receive(ask("c"))
    assert not host.only(VoteReply).granted


# counting


def test_an_election_is_won_by_a_majority_and_told_at_once() -> None:
    host = candidate()
    assert [(vote.term, vote.dst, vote.last_index, vote.last_term) for vote in host.took(Vote)] == [
        (1, "b", 1, 0),
        (1, "c", 1, 0),
    ]
    host.receive(VoteReply(1, "b", "a", granted=True))
    assert host.raft.role == LEADER
    assert [message.dst for message in host.took(Append)] == ["b", "c"]
    assert host.events[-1] == RoleChanged(LEADER, 1, "a")


def test_votes_are_counted_by_voter() -> None:
    """If replies were counted, a duplicated grant would make a leader with the votes of two servers of five."""
    host = candidate(FIVE)
    for _ in range(3):
        host.receive(VoteReply(1, "b", "a", granted=True))
    assert host.raft.role == CANDIDATE
    host.receive(VoteReply(1, "c", "a", granted=True))
    assert host.raft.role == LEADER


def test_votes_of_strangers_do_not_count() -> None:
    host = candidate(FIVE)
    for stranger in "xyz":
        host.receive(VoteReply(1, stranger, "a", granted=True))
    assert host.raft.role == CANDIDATE


def test_votes_of_an_older_term_do_not_count() -> None:
    """Late grants of the last election could make a second leader in this term."""
    host = candidate()
    host.time_out()
    host.receive(VoteReply(1, "b", "a", granted=True))
    assert (host.raft.role, host.raft.term) == (CANDIDATE, 2)
    host.receive(VoteReply(2, "b", "a", granted=True))
    assert host.raft.role == LEADER


def test_a_grant_stands_whatever_refusals_arrive_before_it() -> None:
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


def test_the_own_vote_counts_only_when_it_is_durable() -> None:
    """If it counted before, the candidate could forget it in a crash and vote for another in the same term."""
    host = candidate(slow_disk=True)
    host.receive(VoteReply(1, "b", "a", granted=True))
    assert host.raft.role == CANDIDATE
    host.sync()
    assert host.raft.role == LEADER


def test_a_vote_of_a_lost_election_that_becomes_durable_late_does_not_count_for_the_next() -> None:
    host = candidate(slow_disk=True)
    host.time_out()
    host.receive(VoteReply(2, "b", "a", granted=True))
    host.sync_one()
    assert (host.raft.role, host.raft.term) == (CANDIDATE, 2)
    host.sync()
    assert host.raft.role == LEADER


def test_a_vote_is_asked_for_only_with_what_a_crash_cannot_take_back() -> None:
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


def test_a_single_voter_elects_itself_but_not_before_its_vote_is_durable() -> None:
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


def test_a_server_without_a_log_waits_to_be_invited() -> None:
    host = Host("a", [])
    host.time_out()
    assert (host.raft.role, host.raft.term, host.take()) == (FOLLOWER, 0, [])


@pytest.mark.parametrize("pre", [True, False])
def test_who_believes_itself_no_voter_votes_all_the_same(pre: bool) -> None:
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
def test_a_vote_goes_only_to_a_log_that_is_up_to_date(
    terms: list[int], last: tuple[int, int], granted: bool, pre: bool
) -> None:
    """If only the length counted, a server without committed entries could win. If term and index each had to be
    higher, no server might win."""
    host = Host("a", log_of(of("a", "b", "c"), *terms), settings=PLAIN)
    host.receive(Vote(7, "b", "a", *last, pre=pre))
    assert host.only(VoteReply).granted is granted
