"""Tests for leases (dissertation 6.4.1), which let reads skip a round after a recent reply from a quorum."""

from collections.abc import Callable
from dataclasses import replace
from typing import Any

import pytest

from raftsim.raft.config import of, simple
from raftsim.raft.log import CONFIG, Entry, SnapshotMeta
from raftsim.raft.messages import Append, AppendReply, Install, InstallReply, TimeoutNow, Vote, VoteReply
from raftsim.raft.roles import FOLLOWER, LEADER
from raftsim.raft.settings import Settings
from tests.raft.harness import Cluster, Host, log_of
from tests.raft.members import add, change, listen, remove, settled

LEASED = Settings(lease_reads=True, max_clock_drift=0.25, fast_failover=False, check_quorum=False)
LEASE_S = 0.4
PROMISE_S = LEASED.election_timeout_min_s


def serves_lease_read(host: Host) -> bool:
    """Request a read, and return whether it was served without a round."""
    round = host.raft.round
    host.reads.clear()
    host.read(7)
    assert (host.raft.round == round) is bool(host.reads)
    assert host.reads in ([], [(7, host.raft.commit)])
    return bool(host.reads)


def start_round(host: Host) -> int:
    """Start a round and return its number."""
    host.time_out()
    host.take()
    return host.raft.round


def leading(*ids: str) -> Host:
    """Set up leader `a` in term 1 with up-to-date followers. Its leases have expired, and its messages are dropped."""
    cluster, host = settled(*ids, settings=LEASED)
    cluster.down = {*ids} - {"a"}
    cluster.time.now += 1.0
    host.wake()
    host.take()
    assert not serves_lease_read(host)
    return host


def reply(src: str, round: int, *, ok: bool = True) -> AppendReply:
    return AppendReply(1, src, "a", ok=ok, index=2, round=round)


# the replies that a lease needs


QUORUMS = [  # (servers, servers that reply) -> a lease
    ("a", "", True),
    ("ab", "", False),
    ("ab", "b", True),
    ("abc", "", False),
    ("abc", "c", True),
    ("abcd", "b", False),
    ("abcd", "bd", True),
    ("abcde", "c", False),
    ("abcde", "ce", True),
]


@pytest.mark.parametrize(("ids", "answering", "lease"), QUORUMS)
def test_quorum_of_replies_grants_a_lease(ids: str, answering: str, lease: bool) -> None:
    if ids == "a":
        _, host = settled("a", settings=LEASED)
    else:
        host = leading(*ids)
    round = start_round(host)
    host.receive(*[reply(src, round) for src in answering])
    assert serves_lease_read(host) is lease


def test_wiped_server_does_not_count_toward_a_lease() -> None:
    """A server that lost its disk has no record of hearing from the leader, so it may vote for another server."""
    host = leading("a", "b", "c")
    lost = replace(reply("b", start_round(host)), incarnation=7)
    host.receive(lost)
    assert not serves_lease_read(host)
    host.receive(reply("c", start_round(host)))
    assert serves_lease_read(host)


@pytest.mark.parametrize("ok", [True, False])
def test_rejected_append_counts_as_a_reply(ok: bool) -> None:
    host = leading("a", "b", "c")
    host.receive(reply("b", start_round(host), ok=ok))
    assert serves_lease_read(host)


def test_snapshot_chunk_reply_counts_as_a_reply() -> None:
    host = leading("a", "b", "c")
    host.receive(InstallReply(1, "b", "a", 2, 0, done=False, round=start_round(host)))
    assert serves_lease_read(host)


AGES = [(0.0, True), (0.2, True), (0.399, True), (0.4, False), (0.6, False), (2.0, False)]  # age of round -> lease


@pytest.mark.parametrize(("age_s", "lease"), AGES)
@pytest.mark.parametrize("answered_after_s", [0.0, 0.15])
def test_lease_starts_at_the_start_of_the_round(age_s: float, answered_after_s: float, lease: bool) -> None:
    """A lease measured from the replies would outlast the voters' wait by one round trip."""
    host = leading("a", "b", "c")
    round = start_round(host)
    began = host.time.now
    host.time.now = began + min(answered_after_s, age_s)
    host.receive(reply("b", round))
    host.time.now = began + age_s
    assert serves_lease_read(host) is lease


def test_oldest_contact_in_the_quorum_determines_the_lease() -> None:
    host = leading("a", "b", "c", "d", "e")
    first = start_round(host)
    began = host.time.now
    host.receive(reply("b", first), reply("c", first))
    second = start_round(host)
    host.receive(reply("b", second))
    host.time.now = began + LEASE_S
    assert not serves_lease_read(host)
    host.receive(reply("e", second))
    assert serves_lease_read(host)


def test_slow_reply_grants_no_lease() -> None:
    host = leading("a", "b", "c")
    round = start_round(host)
    host.time.now += 2.0
    host.wake()
    host.receive(reply("b", round))
    assert not serves_lease_read(host)


DRIFTS = [(0.01, 0.5 / 1.01), (0.25, 0.4), (1.0, 0.25), (3.0, 0.125)]


@pytest.mark.parametrize(("drift", "lease_s"), DRIFTS)
def test_more_clock_drift_shortens_the_lease(drift: float, lease_s: float) -> None:
    assert replace(LEASED, max_clock_drift=drift).lease_s == pytest.approx(lease_s)
    assert replace(LEASED, max_clock_drift=drift).scaled(5).lease_s == pytest.approx(5 * lease_s)


def test_leases_are_disabled_by_default() -> None:
    _, host = settled("a", "b", "c")
    assert not Settings().lease_reads
    assert not serves_lease_read(host)


# no lease


def test_votes_do_not_grant_a_lease() -> None:
    """The grace period that check-quorum gives a new leader's followers doesn't grant a lease either."""
    cluster = Cluster("a", "b", "c", settings=LEASED)
    host = cluster.elect("a")
    assert host.raft.ready
    assert not serves_lease_read(host)


def test_new_member_that_has_not_replied_does_not_count() -> None:
    """Check-quorum treats it as in contact, so that the leader isn't deposed. Leases must not do the same."""
    _, host = settled("a", "b", settings=LEASED)
    host.time.now += 1.0
    host.receive(AppendReply(1, "b", "a", ok=True, index=change(host, listen("c"))))
    progress = host.raft.progress["c"]
    progress.catch_up.last_was_short, progress.incarnation, progress.current_at = True, 0, host.time.now
    assert host.raft.progress["c"].contact == host.time.now
    change(host, add("c"))
    assert not serves_lease_read(host)


HALVES = [("bc", False), ("de", False), ("b", False), ("bd", True)]  # servers that replied -> a lease


@pytest.mark.parametrize(("answering", "lease"), HALVES)
def test_both_halves_of_a_joint_configuration_must_reply(answering: str, lease: bool) -> None:
    _, host = settled(*"abcde", config=simple(simple(of("a", "b", "c"), [listen("d")]), [listen("e")]), settings=LEASED)
    host.raft.progress["d"].catch_up.last_was_short = host.raft.progress["e"].catch_up.last_was_short = True
    change(host, remove("b"), remove("c"), add("d"), add("e"))
    assert host.raft.config.joint
    host.time.now += 1.0
    host.wake()
    host.take()
    host.receive(*[reply(src, host.raft.round) for src in answering])
    assert serves_lease_read(host) is lease


def test_no_lease_before_the_first_commit_of_the_term() -> None:
    """A new leader doesn't know the commit index yet, so a lease read could return a stale value."""
    cluster = Cluster("a", "b", "c", settings=LEASED)
    cluster.blocked = {("b", "a"), ("c", "a")}
    host = cluster["a"]
    cluster.time.now += 1.0
    host.time_out()
    cluster.run()
    host.receive(VoteReply(1, "b", "a", granted=True, pre=True), VoteReply(1, "b", "a", granted=True))
    assert host.raft.role == LEADER
    round = start_round(host)
    host.receive(AppendReply(1, "b", "a", ok=False, index=1, round=round))
    assert not serves_lease_read(host)


def test_no_lease_for_a_leader_deposed_in_the_same_turn() -> None:
    host = leading("a", "b", "c")
    host.receive(reply("b", start_round(host)))
    host.reads.clear()
    host.raft.read(7)
    host.receive(AppendReply(2, "c", "a", ok=False, index=2))
    assert (host.raft.role, host.reads) == (FOLLOWER, [])


# leadership transfer


def test_no_lease_for_the_rest_of_the_term_after_timeout_now() -> None:
    """This applies even to a failed transfer, because TimeoutNow may arrive late and its election ignores leases."""
    cluster, host = settled("a", "b", "c", settings=LEASED)
    assert serves_lease_read(host)
    cluster.blocked = {("a", "c")}
    host.raft.transfer("c", host.time.now)
    assert not serves_lease_read(host)
    for _ in range(20):
        cluster.beat("a")
    assert host.raft.transfer_target is None
    assert not serves_lease_read(host)


def test_the_next_term_has_leases_again() -> None:
    cluster, host = settled("a", "b", "c", settings=LEASED)
    host.raft.transfer("c", host.time.now)
    host.turn()
    cluster.run()
    assert cluster.raft("c").role == LEADER
    cluster.beat("c")
    assert serves_lease_read(cluster["c"])
    cluster.elect("a")
    cluster.beat("a")
    assert serves_lease_read(host)


def test_lease_holds_until_a_lagging_target_is_sent_timeout_now() -> None:
    cluster, host = settled("a", "b", "c", settings=LEASED)
    cluster.down = {"c"}
    host.propose(b"x")
    cluster.beat("a")
    host.raft.transfer("c", host.time.now)
    host.turn()
    assert host.took(TimeoutNow) == []
    assert serves_lease_read(host)


# the voters


def hearing(settings: Settings = LEASED) -> Host:
    """Set up `b`, which has just heard from leader `a` in term 1."""
    host = Host("b", log_of(of("a", "b", "c")), settings=settings)
    host.time.now = 10.0
    host.receive(Append(1, "a", "b", 1, 0))
    host.take()
    return host


def votes_for_c(host: Host, *, force: bool = False) -> bool:
    host.receive(Vote(host.raft.term + 1, "c", "b", 9, 1, force=force))
    return host.only(VoteReply).granted


def forget_by_a_refusal(host: Host) -> None:
    host.receive(VoteReply(2, "c", "b", granted=False, pre=True))


def forget_by_an_old_leader(host: Host) -> None:
    host.receive(AppendReply(2, "c", "b", ok=False, index=0))


def forget_by_a_restart(host: Host) -> None:
    host.restart()


def forget_nothing(_: Host) -> None:
    pass


WAYS = [forget_nothing, forget_by_a_refusal, forget_by_an_old_leader, forget_by_a_restart]


@pytest.mark.parametrize("forget", WAYS)
def test_vote_is_withheld_for_an_election_timeout_even_if_the_leader_is_cleared(forget: Callable[[Host], None]) -> None:
    """A voter that restarts or adopts a higher term must not elect another leader during a lease."""
    host = hearing()
    forget(host)
    host.take()
    host.time.now = 10.0 + PROMISE_S - 0.001
    assert host.raft.role == FOLLOWER
    assert not votes_for_c(host)
    host.time.now = 10.0 + PROMISE_S
    assert votes_for_c(host)


@pytest.mark.parametrize("forget", WAYS)
def test_voter_does_not_campaign_during_a_lease(forget: Callable[[Host], None]) -> None:
    host = hearing()
    forget(host)
    host.take()
    assert host.raft.deadline >= 10.0 + PROMISE_S


def peers_json(host: Host) -> None:
    """An operator makes `b` the only member."""
    host.disk.entries.append(Entry(1, CONFIG, of("b")))


def removals(host: Host) -> None:
    """The leader removes `c` and then itself. Only `b` has to agree to the second change."""
    both = simple(host.raft.config, [remove("c")])
    host.receive(Append(1, "a", "b", 1, 0, [Entry(1, CONFIG, both), Entry(1, CONFIG, simple(both, [remove("a")]))]))


def snapshot(host: Host) -> None:
    """The leader sends a snapshot in which `b` is the only member."""
    meta = SnapshotMeta(9, 1, of("b"), 8)
    host.receive(Install(1, "a", "b", meta, 0, b"state", last=True))
    assert host.raft.snapshot == meta


@pytest.mark.parametrize("become_single", [peers_json, removals, snapshot])
def test_a_single_voter_that_restarts_does_not_elect_itself_during_a_lease(
    become_single: Callable[[Host], None],
) -> None:
    """The leader may still hold a lease from this server, not knowing that it's the only voter left."""
    for settings, wait_s in ((LEASED, PROMISE_S), (replace(LEASED, lease_reads=False), 0.0)):
        host = hearing(settings)
        become_single(host)
        assert host.raft.deadline >= 10.0 + PROMISE_S
        host.restart()
        assert host.raft.config.voters == ("b",)
        assert host.raft.deadline == 10.0 + wait_s
        host.time_out()
        assert host.raft.role == LEADER


@pytest.mark.parametrize("forget", WAYS[1:])
def test_without_leases_the_vote_is_available_immediately(forget: Callable[[Host], None]) -> None:
    host = hearing(Settings(check_quorum=False))
    forget(host)
    host.take()
    assert votes_for_c(host)


def test_forced_vote_request_overrides_the_lease() -> None:
    assert votes_for_c(hearing(), force=True)


# settings that contradict each other

CONTRADICTIONS: list[tuple[dict[str, Any], str]] = [
    ({"stickiness": False}, "lease_reads.*stickiness"),
    ({"fast_failover": True}, "lease_reads.*fast_failover"),
    ({"max_clock_drift": 4.0}, r"max_clock_drift 4.* 0\.1 s.*heartbeat_interval_s"),
    ({"max_clock_drift": 0.0}, "max_clock_drift must be positive, got 0"),
    ({"max_clock_drift": 9.0}, r"max_clock_drift 9.* 0\.05 s.*heartbeat_interval_s"),
]


@pytest.mark.parametrize(("settings", "why"), CONTRADICTIONS)
def test_settings_that_make_leases_unsafe_are_rejected(settings: dict[str, Any], why: str) -> None:
    with pytest.raises(ValueError, match=why):
        Settings(**{"lease_reads": True, "fast_failover": False, **settings})
