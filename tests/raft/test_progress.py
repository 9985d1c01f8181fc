"""Section 5.3, the leader: match and next index of each follower, and pipelined Appends."""

import pytest

from raftsim.raft.config import of
from raftsim.raft.end_of_turn import has_output
from raftsim.raft.log import SnapshotMeta
from raftsim.raft.messages import Append, AppendReply
from raftsim.raft.progress import PROBE, REPLICATE, SNAPSHOT, CatchUp, Progress, Transfer
from raftsim.raft.roles import LEADER
from raftsim.raft.settings import Settings
from tests.raft.harness import Cluster, Host, terms_of


def leader_of_three(**settings: int) -> tuple[Cluster, Host]:
    """Leader `a`, whose followers b and c hold its log. From now on the test makes their replies."""
    cluster = Cluster("a", "b", "c", settings=Settings(**settings))  # type: ignore[arg-type]
    host = cluster.elect("a")
    cluster.beat("a")
    assert {progress.state for progress in host.raft.progress.values()} == {REPLICATE}
    cluster.down = {"b", "c"}
    return cluster, host


def to(dst: str, host: Host) -> list[tuple[int, int]]:
    """(prev_index, number of entries) of every Append that was sent to `dst` since the last call."""
    return [(message.prev_index, len(message.entries)) for message in host.took(Append) if message.dst == dst]


def ok(index: int, src: str = "b", round: int = 0) -> AppendReply:
    return AppendReply(1, src, "a", ok=True, index=index, round=round)


def no(index: int, hint: tuple[int, int], src: str = "b", round: int = 0) -> AppendReply:
    return AppendReply(1, src, "a", ok=False, index=index, hint_index=hint[0], hint_term=hint[1], round=round)


def test_new_leader_resets_match_indexes() -> None:
    """If it assumed that the followers had its entries, it would immediately commit its whole log."""
    cluster = Cluster("a", "b", "c", logs={"a": [1, 1]}, term=1)
    cluster["a"].time_out()
    for _ in range(4):  # pre-votes and votes, there and back
        cluster.deliver()
    raft = cluster.raft("a")
    assert raft.role == LEADER
    assert [(progress.match, progress.next) for progress in raft.progress.values()] == [(0, 4), (0, 4)]
    assert raft.commit == 0


# what replies do to match and next


def test_match_index_never_decreases() -> None:
    """Two acknowledgements may arrive in the wrong order. The older one must not lower the match index."""
    _, host = leader_of_three()
    host.propose(b"1", b"2", b"3")
    host.receive(ok(5))
    host.receive(ok(3))
    assert host.raft.progress["b"].match == 5
    host.receive(no(4, (4, 1)))
    progress = host.raft.progress["b"]
    assert (progress.match, progress.state) == (5, REPLICATE)


def test_stale_rejection_is_ignored_while_probing() -> None:
    progress = Progress(10, 0.0)
    progress.sent(10, 1, 0, 0.0)
    progress.refused(7, 3, 0, 1)
    assert (progress.next, progress.probing) == (10, True)
    progress.refused(9, 3, 0, 1)
    assert (progress.next, progress.probing) == (4, False)
    progress.matched(3, 0)
    assert (progress.state, progress.match, progress.next) == (REPLICATE, 3, 4)


def test_rejection_lowers_next_index_but_keeps_it_above_match() -> None:
    """A rejection must lower the next index, even if its hint is not lower than the rejected index."""
    progress = Progress(10, 0.0)
    progress.refused(9, 9, 0, 1)
    assert progress.next == 9
    progress.match = 5
    progress.refused(8, 0, 0, 1)
    assert progress.next == 6


def test_backtracking_skips_whole_terms() -> None:
    """600 conflicting entries of three terms take a few messages, not 600."""
    ours, theirs = [1] + [5] * 300 + [7] * 300, [1] + [2] * 200 + [3] * 200 + [4] * 200
    refusals = 0
    cluster = Cluster("a", "b", "c", logs={"a": ours, "b": theirs, "c": ours}, term=8)
    cluster["a"].time_out()
    while cluster.collect():
        refusals += sum(1 for message in cluster.net if isinstance(message, AppendReply) and not message.ok)
        cluster.deliver()
    assert terms_of(cluster.raft("b")) == terms_of(cluster.raft("a")) == [0, *ours, 9]
    assert refusals <= 3


# pipelining


def test_proposals_in_one_turn_are_batched() -> None:
    _, host = leader_of_three()
    host.propose(b"1", b"2", b"3")
    assert to("b", host) == [(2, 3)]


@pytest.mark.parametrize("window", [{"max_inflight_appends": 2}, {"max_inflight_bytes": 10}], ids=["appends", "bytes"])
def test_appends_are_pipelined_up_to_the_window(window: dict[str, int]) -> None:
    _, host = leader_of_three(**window)
    for data in (b"12345", b"12345", b"1", b"2"):
        host.propose(data)
    assert to("b", host) == [(2, 1), (3, 1)]
    host.receive(ok(3))
    assert to("b", host) == [(4, 2)]
    host.receive(ok(6))
    assert not host.raft.progress["b"].window.inflight


def test_full_window_produces_no_output_until_acknowledged() -> None:
    _, host = leader_of_three(max_inflight_appends=2)
    for data in (b"1", b"2", b"3"):
        host.propose(data)
    assert not has_output(host.raft)
    host.raft.receive(ok(3), host.time.now)
    assert has_output(host.raft)


def test_compaction_triggers_snapshot_despite_full_window() -> None:
    _, host = leader_of_three(max_inflight_appends=1)
    for data in (b"1", b"2"):
        host.propose(data)
        host.receive(ok(host.raft.log.last_index, "c"))
    host.snapshot()
    host.turn()
    assert host.raft.progress["b"].state == SNAPSHOT


def test_heartbeat_recovers_from_lost_window() -> None:
    """Heartbeats continue while the window is full. Otherwise, a follower that lost the window would be stuck."""
    cluster, host = leader_of_three(max_inflight_appends=2)
    for data in (b"1", b"2", b"3"):
        host.propose(data)
    host.take()
    host.time_out()
    assert to("b", host) == [(4, 0)]
    cluster.down.clear()
    cluster.beat("a")
    assert terms_of(cluster.raft("b")) == terms_of(host.raft)
    assert host.raft.progress["b"].match == 5


def test_lost_append_is_resent_from_match_index() -> None:
    _, host = leader_of_three()
    host.propose(b"1")
    host.propose(b"2")
    host.take()
    host.receive(no(3, (2, 1)))  # 3 was lost, the Append after it arrived
    assert host.raft.progress["b"].state == PROBE
    assert to("b", host) == [(2, 2)]
    host.receive(ok(4, round=host.raft.round))
    assert host.raft.progress["b"].state == REPLICATE


def gap(**settings: int) -> tuple[Cluster, Host, int]:
    """Appends 4 to 8 arrived before Append 3, and the leader has the first rejection. The int is their round."""
    cluster, host = leader_of_three(max_append_entries=1, **settings)
    for number in range(6):
        host.propose(b"%d" % number)
    round = host.raft.round
    assert to("b", host) == [(prev, 1) for prev in range(2, 8)]
    host.receive(no(3, (2, 1), round=round))
    assert to("b", host) == [(2, 1)]
    return cluster, host, round


def test_rejected_window_is_resent_once() -> None:
    """If each rejection made the leader send the window again, each Append in it would be rejected and send it again.

    Late acknowledgements of old Appends count, but only a reply to the probe opens the window.
    """
    _, host, round = gap()
    for answer in (no(4, (2, 1), round=round), ok(3, round=round), no(5, (3, 1), round=round), ok(3, round=round)):
        host.receive(answer)
    assert to("b", host) == []
    progress = host.raft.progress["b"]
    assert (progress.state, progress.match, progress.next) == (PROBE, 3, 4)
    host.receive(ok(3, round=host.raft.round))
    assert to("b", host) == [(prev, 1) for prev in range(3, 8)]
    host.receive(no(6, (3, 1), round=round), no(7, (3, 1), round=round))
    assert (to("b", host), progress.state) == ([], REPLICATE)


def test_new_gap_is_not_treated_as_stale_rejection() -> None:
    _, host, _ = gap()
    host.receive(ok(3, round=host.raft.round))
    assert len(to("b", host)) == 5
    host.receive(no(5, (3, 1), round=host.raft.round))
    assert to("b", host) == [(3, 1)]


def test_heartbeat_recovers_from_lost_probe_after_gap() -> None:
    cluster, host, _ = gap()
    cluster.down.clear()
    cluster.beat("a")
    assert terms_of(cluster.raft("b")) == terms_of(host.raft)


def test_rejection_at_matched_index_is_ignored() -> None:
    """A rejection at an index that is known to match is an old or repeated one, and must not send anything again."""
    _, host, _ = gap()
    host.receive(no(2, (1, 0), round=host.raft.round))
    assert to("b", host) == []


def test_read_concurrent_with_rejection_starts_new_round() -> None:
    """The round that a rejection starts goes to only one follower, so a read needs a separate round."""
    _, host, _ = gap()
    host.receive(ok(3, round=host.raft.round))
    host.take()
    host.raft.read(7)
    host.receive(no(5, (3, 1), round=host.raft.round))
    assert {message.dst for message in host.took(Append) if message.round == host.raft.round} == {"b", "c"}
    host.receive(ok(3, src="c", round=host.raft.round))
    assert host.reads == [(7, host.raft.commit)]


def test_heartbeat_recovers_from_lost_probe() -> None:
    cluster = Cluster("a", "b", "c")
    cluster.blocked.add(("a", "b"))
    cluster.blocked.add(("b", "a"))
    host = cluster.elect("a")
    assert (host.raft.progress["b"].state, host.raft.progress["b"].probing) == (PROBE, True)
    host.propose(b"1", b"2")
    assert to("b", host) == []  # one probe is unanswered, so no other is sent
    cluster.blocked.clear()
    cluster.beat("a")
    assert terms_of(cluster.raft("b")) == terms_of(host.raft)


def test_batches_respect_limits_and_oversized_entry_is_sent_alone() -> None:
    _, host = leader_of_three(max_append_entries=3)
    host.propose(*[b"x"] * 7)
    assert to("b", host) == [(2, 3), (5, 3), (8, 1)]
    _, host = leader_of_three(max_append_bytes=10)
    host.propose(b"12345", b"12345", b"123", b"12345678901234567890", b"1")
    assert to("b", host) == [(2, 2), (4, 1), (5, 1), (6, 1)]


def test_discarded_window_frees_its_whole_capacity() -> None:
    progress = Progress(1, 0.0)
    for round in (1, 2):
        progress.matched(0, round)
        progress.sent(1, 10, 0, 0.0)
        assert [progress.may_send(9, max_bytes) for max_bytes in (9, 10, 11)] == [False, False, True]
        assert progress.refused(1, 0, round, round + 1)


@pytest.mark.parametrize(("index", "state"), [(4, SNAPSHOT), (5, REPLICATE), (6, REPLICATE)])
def test_snapshot_state_lasts_until_follower_reaches_its_index(index: int, state: str) -> None:
    progress = Progress(4, 0.0)
    progress.begin_snapshot(Transfer(SnapshotMeta(5, 1, of("a"), 1)))
    assert not progress.refused(3, 0, 0, 1)
    assert (progress.state, progress.next) == (SNAPSHOT, 4)
    progress.matched(index, 0)
    assert (progress.state, progress.next) == (state, index + 1)


def test_rejection_above_the_probe_is_ignored() -> None:
    progress = Progress(10, 0.0)
    assert not progress.refused(12, 3, 0, 1)
    assert progress.next == 10


def test_catch_up_expires_when_the_next_round_takes_too_long() -> None:
    catch_up = CatchUp(goal=5, began=10.0)
    catch_up.matched(6, 9, now=11.0, limit_s=2.0)
    assert [catch_up.keeps_up(now, 2.0) for now in (12.9, 13.1, 23.0)] == [True, False, False]


# a follower that refuses an index which it has acknowledged


def loss_notices(host: Host) -> list[tuple[str, int, int | None]]:
    return [(told.dst, told.prev_index, told.lost_by) for told in host.took(Append) if told.lost_by is not None]


def test_rejection_after_acknowledgment_indicates_data_loss() -> None:
    _, leader = leader_of_three()
    index = leader.raft.log.last_index
    leader.receive(no(index, hint=(1, 0), round=leader.raft.round))
    assert loss_notices(leader) == [], "the refusal may be older than the acknowledgement"
    leader.time_out()
    leader.receive(no(index, hint=(1, 0), round=leader.raft.round))
    assert loss_notices(leader) == [("b", index, 0)]


def test_delayed_rejections_do_not_indicate_data_loss() -> None:
    """The follower refused two Appends that overtook the entries before them."""
    _, leader = leader_of_three()
    index = leader.raft.log.last_index
    leader.receive(no(index, hint=(1, 0), round=leader.raft.round))
    leader.time_out()
    late = leader.raft.round
    leader.propose(b"x")
    leader.receive(ok(index + 1, round=late))
    leader.receive(no(index + 1, hint=(index, 1), round=late))
    assert loss_notices(leader) == []


def test_stale_term_rejection_does_not_indicate_data_loss() -> None:
    """The follower answered the leader's older term with its own one, in which the leader has been elected since."""
    _, leader = leader_of_three()
    leader.receive(no(0, hint=(0, 0)))
    assert loss_notices(leader) == []


def test_a_leader_that_has_compacted_the_lost_entries_sends_a_snapshot() -> None:
    _, leader = leader_of_three()
    index = leader.raft.log.last_index
    leader.receive(no(index, hint=(1, 0), round=leader.raft.round))
    leader.time_out()
    leader.propose(b"x")
    leader.receive(ok(index + 1, src="c"))
    leader.snapshot()
    leader.receive(no(index, hint=(1, 0), round=leader.raft.round))
    assert loss_notices(leader) == []
    leader.receive(no(index + 1, hint=(1, 0), round=leader.raft.round))
    assert leader.raft.progress["b"].state == SNAPSHOT


def test_legacy_follower_is_notified_of_data_loss_once_per_round() -> None:
    """Release 0.1.0 ignores `lost_by` and rejects the Append again, so an immediate retry would loop forever."""
    cluster = Cluster("a", "b", "c")
    leader = cluster.elect("a")
    leader.propose(b"1", b"2")
    cluster.beat("a")
    del cluster["b"].disk.entries[-2:]
    cluster["b"].restart()

    def messages_of_a_round() -> int:
        leader.time_out()
        delivered = 0
        while on_their_way := cluster.collect():
            for message in on_their_way:
                if isinstance(message, Append):
                    message.lost_by = None
            delivered += cluster.deliver()
            assert delivered < 100, "it never gets quiet"
        return delivered

    assert [messages_of_a_round() for _ in range(4)] == [4, 6, 6, 6]


@pytest.mark.parametrize(("index", "lost"), [(0, False), (1, True), (5, True), (6, False)])
def test_data_loss_requires_second_rejection_of_acknowledged_index(index: int, lost: bool) -> None:
    progress = Progress(1, 0.0)
    progress.matched(5, 0)
    for round in (3, 3, 2):
        assert not progress.has_lost_entries(index, round, next_round=4)
    assert progress.has_lost_entries(index, 6, next_round=7) is lost
    progress.begin_snapshot(Transfer(SnapshotMeta(9, 1, of("a"), 1)))
    assert not progress.has_lost_entries(index, 7, next_round=8)
