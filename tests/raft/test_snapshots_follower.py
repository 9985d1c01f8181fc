"""Section 7, a follower that receives a snapshot: its replies, and its log and configuration afterwards."""

from dataclasses import replace

import pytest

from raftsim.raft.config import Config, of, simple
from raftsim.raft.errors import ProtocolViolation
from raftsim.raft.log import CONFIG, Entry, HardState, SnapshotMeta
from raftsim.raft.messages import Append, AppendReply, Install, InstallReply, Vote
from raftsim.raft.output import Committed, ConfigChanged
from raftsim.raft.roles import CANDIDATE, FOLLOWER
from raftsim.raft.settings import Settings
from tests.raft.harness import Host, command, log_of, terms_of
from tests.raft.members import add, listen, settled

THREE = of("a", "b", "c")
FOUR = simple(THREE, [listen("d")])
STATE = b"one|two|x"  # nine bytes: chunks of 4, 4 and 1
META = SnapshotMeta(5, 2, THREE, 1)


def follower(*terms: int, commit: int = 0, slow_disk: bool = False, config: Config = THREE) -> Host:
    """`b` in term 2, whose log has these terms from index 2 on."""
    host = Host("b", log_of(config, *terms), hard=HardState(2), slow_disk=slow_disk)
    if commit:
        host.receive(Append(2, "a", "b", commit, host.raft.log.term_at(commit) or 0, [], commit, 1))
        host.take()
    return host


def chunk(offset: int, *, meta: SnapshotMeta = META, term: int = 2, src: str = "a", size: int = 4) -> Install:
    data = STATE[offset : offset + size]
    return Install(term, src, "b", meta, offset, data, offset + size >= len(STATE), 3)


def whole(meta: SnapshotMeta = META, *, term: int = 2, src: str = "a") -> Install:
    return chunk(0, meta=meta, term=term, src=src, size=len(STATE))


def answers(host: Host) -> list[tuple[int, bool]]:
    """(offset, done) of each InstallReply that was sent since the last call."""
    return [(reply.offset, reply.done) for reply in host.took(InstallReply)]


# the chunks that it accepts, and its replies

# chunks


def test_in_order_chunks_install_snapshot() -> None:
    host = follower()
    for offset, answer in ((0, (4, False)), (4, (8, False)), (8, (9, True))):
        host.receive(chunk(offset))
        assert answers(host) == [answer]
    assert (host.restored, host.state) == ([META], [b"one", b"two", b"x"])
    raft = host.raft
    assert (raft.commit, raft.log.last_index, raft.log.last_term, raft.log.base_index) == (5, 5, 2, 5)
    assert (raft.snapshot, raft.durable.index, raft.incoming, raft.installing) == (META, 5, None, None)
    assert host.events[-1] == Committed(5, FOLLOWER, 2)


OTHERS = [META, SnapshotMeta(6, 2, THREE, 1), SnapshotMeta(5, 1, THREE, 1), SnapshotMeta(5, 2, FOUR, 4)]

SEQUENCES = [  # chunks: (offset, which of OTHERS, term) -> the answer to each: (offset of the next, done)
    ([(4, 0, 2)], [(0, False)]),  # the beginning is missing
    ([(0, 0, 2), (8, 0, 2)], [(4, False), (4, False)]),  # a chunk is missing
    ([(0, 0, 2), (0, 0, 2)], [(4, False), (4, False)]),  # the same chunk twice
    ([(0, 0, 2), (4, 0, 2), (0, 0, 2), (8, 0, 2)], [(4, False), (8, False), (8, False), (9, True)]),
    ([(0, 0, 2), (4, 1, 2)], [(4, False), (0, False)]),  # a different snapshot must start at 0
    ([(0, 0, 2), (4, 2, 2)], [(4, False), (0, False)]),
    ([(0, 0, 2), (4, 3, 2)], [(4, False), (0, False)]),
    ([(0, 0, 2), (4, 0, 3)], [(4, False), (0, False)]),  # another leader may have a different snapshot at this index
    ([(0, 0, 2), (0, 1, 2), (4, 1, 2), (8, 1, 2)], [(4, False), (4, False), (8, False), (9, True)]),
    ([(0, 0, 2), (4, 0, 2), (8, 0, 2), (8, 0, 2)], [(4, False), (8, False), (9, True), (0, True)]),
]


@pytest.mark.parametrize(("sent", "expected"), SEQUENCES)
def test_only_next_chunk_of_same_snapshot_is_accepted(
    sent: list[tuple[int, int, int]], expected: list[tuple[int, bool]]
) -> None:
    """If only the offset counted, chunks of two snapshots could be joined to a state that no server ever had."""
    host = follower()
    for (offset, which, term), answer in zip(sent, expected, strict=True):
        host.receive(chunk(offset, meta=OTHERS[which], term=term, src="a" if term == 2 else "c"))
        assert answers(host) == [answer]
    assert host.state in ([], STATE.split(b"|"))


def test_chunks_of_one_turn_share_a_write() -> None:
    host = follower(slow_disk=True)
    host.receive(chunk(0), chunk(4), chunk(4), chunk(8), chunk(8))
    assert [write.chunk.data for write in host.unsynced] == [STATE]
    host.sync()
    assert answers(host) == [(4, False), (8, False), (8, False), (9, True), (9, True)]
    assert host.state == STATE.split(b"|")


def test_overlapping_chunk_adds_only_its_new_bytes() -> None:
    host = follower()
    host.receive(chunk(0))
    host.receive(chunk(2, size=7))
    assert answers(host) == [(4, False), (9, True)]
    assert host.state == STATE.split(b"|")


@pytest.mark.parametrize(("old", "new", "offset"), [(b"x", b"x", 8), (b"x", b"y", 0), (b"", b"", 0), (b"x", b"", 0)])
def test_transfer_continues_in_a_new_term_only_with_the_same_digest(old, new, offset) -> None:
    host = follower()
    host.receive(replace(chunk(0), digest=old))
    host.receive(replace(chunk(4, term=3, src="c"), digest=new))
    assert answers(host) == [(4, False), (offset, False)]


def test_chunks_of_two_transfers_in_one_turn_are_not_joined() -> None:
    host = follower(slow_disk=True)
    host.receive(chunk(0), chunk(0, term=3, src="c"))
    assert [write.chunk.data for write in host.unsynced] == [STATE[:4]]
    host.sync()
    assert answers(host) == [(4, False), (0, False)]


def test_empty_snapshot_is_installed() -> None:
    host = follower()
    host.receive(Install(2, "a", "b", META, 0, b"", last=True))
    assert (answers(host), host.restored, host.raft.commit) == ([(0, True)], [META], 5)


def test_deferred_empty_snapshot_is_not_reported_as_done() -> None:
    """While a chunk of another snapshot is being written, the follower asks for this chunk again."""
    host = follower(slow_disk=True)
    empty = SnapshotMeta(6, 2, THREE, 1)
    host.receive(chunk(0), Install(2, "a", "b", empty, 0, b"", last=True))
    host.sync()
    assert [(reply.index, reply.done) for reply in host.took(InstallReply)] == [(5, False), (6, False)]


# terms and leaders


def test_snapshot_from_stale_term_is_rejected() -> None:
    host = follower()
    host.receive(whole(term=1))
    reply = host.only(InstallReply)
    assert (reply.term, reply.offset, reply.done, reply.round) == (2, 0, False, 0)
    assert (host.raft.commit, host.restored, host.raft.leader) == (0, [], None)


def test_chunk_resets_election_timer() -> None:
    """A chunk resets the election timer. Otherwise the follower would start an election during a long transfer."""
    host = follower()
    host.time_out()
    assert host.raft.role != FOLLOWER
    host.take()
    host.receive(chunk(0, term=3))
    assert (host.raft.role, host.raft.leader, host.raft.term) == (FOLLOWER, "a", 3)
    assert host.raft.deadline >= host.time.now + host.settings.election_timeout_min_s
    host.receive(Vote(9, "c", "b", 9, 8))
    assert host.raft.term == 3


def test_snapshot_from_second_leader_in_term_is_a_violation() -> None:
    _, leader = settled("a", "b", "c")
    with pytest.raises(ProtocolViolation):
        leader.raft.receive(Install(1, "b", "a", META, 0, STATE, last=True), 0.0)


def test_reply_echoes_request_round() -> None:
    host = follower()
    host.receive(chunk(0))
    reply = host.only(InstallReply)
    assert (reply.term, reply.index, reply.round) == (2, META.index, 3)


# the disk


def test_chunk_is_durable_before_acknowledgment_or_install() -> None:
    host = follower(slow_disk=True)
    host.receive(chunk(0, size=8))
    assert answers(host) == []
    host.sync()
    assert answers(host) == [(8, False)]
    host.receive(chunk(8))
    assert (answers(host), host.raft.commit, host.restored) == ([], 0, [])
    host.sync()
    assert (answers(host), host.raft.commit, host.restored) == ([(9, True)], 5, [META])


@pytest.mark.parametrize(("surviving", "commit"), [(0, 0), (1, 5)])
def test_install_is_atomic_across_crash(surviving: int, commit: int) -> None:
    host = follower(1, 1, 1, 1, 1, 1, slow_disk=True)
    host.receive(chunk(0, size=8))
    host.sync()
    host.receive(chunk(8, size=8))
    host.restart(surviving_writes=surviving)
    host.turn()
    assert (host.raft.commit, host.raft.incoming) == (commit, None)
    assert terms_of(host.raft) == ([] if surviving else [0, 1, 1, 1, 1, 1, 1])
    host.receive(chunk(8))
    assert answers(host)[0][1] == bool(surviving)


def test_transfer_starts_over_after_restart() -> None:
    host = follower()
    host.receive(chunk(0))
    host.restart()
    host.receive(chunk(4))
    assert answers(host) == [(0, False)]
    for offset in (0, 4, 8):
        host.receive(chunk(offset))
    assert host.state == STATE.split(b"|")


def test_inflight_write_does_not_mark_replaced_log_durable() -> None:
    """The end of an older write must not make the entries durable that the log has now at the same indexes."""
    host = follower(slow_disk=True)
    host.receive(whole(term=3))
    old = [command(1, index) for index in range(2, 9)]
    host.receive(Append(3, "a", "b", 1, 0, old, 0, 4))  # still being written, and in conflict with the snapshot
    host.sync_one()
    assert (host.raft.log.last_index, host.raft.durable.index) == (5, 5)
    host.receive(Append(3, "a", "b", 5, 2, [command(3, 6), command(3, 7)], 0, 5))
    host.take()
    host.sync_one()
    assert host.raft.durable.index == 5
    host.sync_one()
    assert (host.raft.durable.index, host.took(AppendReply)[-1].index) == (7, 7)


def test_second_snapshot_is_deferred_during_install() -> None:
    host = follower(slow_disk=True)
    host.receive(whole())
    newer = SnapshotMeta(9, 2, THREE, 1)
    host.receive(whole(newer))
    assert [write.chunk.meta for write in host.unsynced if write.chunk] == [META]
    host.sync()
    assert answers(host) == [(9, True), (0, False)]
    assert (host.raft.commit, host.restored) == (5, [META])
    host.receive(whole(newer))
    host.sync()
    assert (host.raft.commit, host.restored) == (9, [META, newer])


def test_install_does_not_abort_election() -> None:
    host = follower(slow_disk=True)
    host.settings = host.raft.settings = Settings(pre_vote=False)
    host.receive(whole())
    host.time_out()
    assert host.raft.role == CANDIDATE
    host.sync()
    assert (host.raft.role, host.raft.commit, host.restored) == (CANDIDATE, 5, [META])


# its log and configuration afterwards

LOGS = [  # terms from index 2 on, snapshot (index, term) -> (base, terms above it)
    ((), (5, 2), (5, [])),
    ((1, 1), (5, 2), (5, [])),
    ((1, 1, 2, 2), (5, 2), (5, [])),
    ((1, 1, 2, 2, 2, 2), (5, 2), (5, [2, 2])),  # the log agrees at 5: entries after it are kept
    ((1, 1, 1, 1, 1, 1), (5, 2), (5, [])),  # the log differs at 5: no entry is kept
    ((1, 1, 1, 1, 2, 2), (5, 2), (5, [])),
    ((1, 1, 2, 2, 2, 2), (3, 1), (3, [2, 2, 2, 2])),
]


@pytest.mark.parametrize(("terms", "place", "expected"), LOGS)
def test_entries_after_snapshot_are_kept_only_if_log_matches(
    terms: tuple[int, ...], place: tuple[int, int], expected: tuple[int, list[int]]
) -> None:
    """If entries that contradict the snapshot were kept, they could be applied, or all later Appends be rejected."""
    host = follower(*terms)
    host.receive(whole(SnapshotMeta(*place, THREE, 1), term=3))
    raft = host.raft
    assert ((raft.log.base_index, terms_of(raft)), raft.commit) == (expected, place[0])
    assert raft.log.last_index == raft.durable.index == place[0] + len(expected[1])
    assert (raft.log.base_term, host.state, host.applied) == (place[1], STATE.split(b"|"), [])
    host.take()
    host.receive(Append(3, "a", "b", raft.log.last_index, raft.log.last_term, [command(3, 99)], 0, 1))
    assert host.only(AppendReply).ok
    host.restart()
    assert (host.raft.commit, host.raft.log.last_index) == (place[0], raft.log.last_index)
    assert terms_of(host.raft)[-len(expected[1]) - 1 :] == [*expected[1], 3]


@pytest.mark.parametrize("index", [2, 3, 4])
def test_stale_snapshot_is_ignored(index: int) -> None:
    """If a late snapshot replaced a newer state, it would undo applied entries."""
    host = follower(1, 1, 2, 2, commit=4)
    before = terms_of(host.raft), list(host.state)
    host.receive(whole(SnapshotMeta(index, host.raft.log.term_at(index), FOUR, 1)))
    assert answers(host) == [(0, True)]  # the follower holds all entries that it covers
    assert (terms_of(host.raft), host.state) == before
    assert (host.raft.commit, host.restored, host.raft.config, host.raft.snapshot) == (4, [], THREE, None)


def test_install_preserves_entries_committed_during_transfer() -> None:
    host = follower(1, 1, 2, 2, slow_disk=True)
    host.receive(whole(SnapshotMeta(3, 1, FOUR, 2)))
    host.receive(Append(2, "a", "b", 5, 2, [], 5, 4))
    host.sync()
    assert (host.raft.commit, host.restored, host.raft.config, len(host.applied)) == (5, [], THREE, 5)
    assert (host.raft.incoming, host.raft.installing) == (None, None)
    newest = host.raft.snapshot
    assert newest is not None
    assert newest.index == 3  # it is the newest on the disk, and an older one does not replace it
    host.raft.compacted(SnapshotMeta(2, 1, THREE, 1), 0)
    assert (host.raft.snapshot, host.raft.log.base_index) == (newest, 0)


def test_received_snapshot_does_not_replace_newer_local_snapshot() -> None:
    host = follower(1, 1, 2, 2, slow_disk=True)
    host.receive(whole(SnapshotMeta(3, 1, FOUR, 2)))
    host.receive(Append(2, "a", "b", 5, 2, [], 5, 4))
    own = host.snapshot()
    host.sync()  # the received snapshot is durable only now
    assert (own.index, host.raft.snapshot, host.restored) == (5, own, [])


def test_entries_are_not_reapplied_after_install() -> None:
    host = follower(1, 1, 2, 2, commit=3)
    host.receive(whole())
    host.receive(Append(2, "a", "b", 5, 2, [command(2, 6)], 6, 4))
    assert [entry.data for entry in host.applied[3:]] == [b"2.6"]
    assert host.state == [*STATE.split(b"|"), b"2.6"]


def test_entries_received_during_install_are_written_after_snapshot() -> None:
    host = follower(slow_disk=True)
    host.receive(whole())
    entries = [command(1, 2), command(1, 3), command(2, 4), command(2, 5), command(2, 6)]
    host.raft.receive(Append(2, "a", "b", 1, 0, entries, 0, 4), host.time.now)
    host.raft.persisted(host.disk.keep_write(), host.time.now)
    host.turn()
    assert (host.raft.log.base_index, terms_of(host.raft), host.raft.durable.index) == (5, [2], 5)
    (write,) = host.unsynced
    assert (write.first_index, [entry.term for entry in write.entries]) == (6, [2])
    host.sync()
    host.restart()
    assert (host.raft.log.base_index, terms_of(host.raft)) == (5, [2])


def test_snapshot_at_commit_index_replaces_older_snapshot_without_restore() -> None:
    host = follower(1, 1, 2, 2, commit=2, slow_disk=True)
    host.snapshot()
    host.receive(whole(), Append(2, "a", "b", 5, 2, commit=5))
    host.sync()
    assert (host.raft.snapshot, host.restored) == (META, [])


def test_entries_from_a_later_term_than_the_snapshot_are_discarded() -> None:
    host = follower(2, 2, 2)
    host.receive(whole(SnapshotMeta(3, 1, THREE, 1), term=3))
    assert (host.raft.log.last_index, host.raft.log.last_term) == (3, 1)


@pytest.mark.parametrize(("last_index", "written"), [(4, []), (5, []), (7, [(6, 2)])])
def test_entries_covered_by_snapshot_are_not_written(last_index: int, written: list[tuple[int, int]]) -> None:
    host = follower(slow_disk=True)
    host.receive(whole())
    entries = [command(2, index) for index in range(2, last_index + 1)]
    host.raft.receive(Append(2, "a", "b", 1, 0, entries), host.time.now)
    host.sync_one()
    assert [(write.first_index, len(write.entries)) for write in host.unsynced] == written


def test_install_waits_for_its_own_write() -> None:
    host = follower(slow_disk=True)
    host.receive(chunk(0, size=8))
    host.receive(chunk(8))
    host.receive(chunk(8))
    host.sync_one()
    assert (answers(host), host.restored) == ([(8, False)], [])
    host.sync_one()
    assert (answers(host), host.restored) == ([(9, True), (9, True)], [META])


# the configuration


def test_snapshot_configuration_takes_effect() -> None:
    """If the server kept its old configuration, it would count servers that were removed."""
    host = follower(1)
    host.receive(whole(SnapshotMeta(5, 2, FOUR, 3)))
    assert (host.raft.config, host.raft.config_index, host.raft.configs) == (FOUR, 3, [(3, FOUR)])
    assert ConfigChanged(3, FOUR) in host.events
    host.restart()
    assert (host.raft.config, host.raft.config_index) == (FOUR, 3)


def test_snapshot_replaces_conflicting_uncommitted_configuration() -> None:
    """The configuration with the higher index may belong to an entry that the snapshot has replaced."""
    dead = simple(FOUR, [add("d")])
    entries = [*log_of(THREE), command(1, 2), command(1, 3), command(1, 4), command(1, 5), Entry(1, CONFIG, dead)]
    host = Host("b", entries, hard=HardState(2))
    assert (host.raft.config, host.raft.config_index) == (dead, 6)
    host.receive(whole(SnapshotMeta(5, 2, FOUR, 3)))
    assert (host.raft.config, host.raft.config_index) == (FOUR, 3)
    assert host.events[-2:] == [ConfigChanged(3, FOUR), Committed(5, FOLLOWER, 2)]


@pytest.mark.parametrize("index", [2, 3])
def test_configuration_after_matching_snapshot_is_kept(index: int) -> None:
    later = simple(FOUR, [add("d")])
    entries = [*log_of(THREE), Entry(1, CONFIG, FOUR), command(1, 3), Entry(1, CONFIG, later)]
    host = Host("b", entries, hard=HardState(2))
    host.turn()
    host.events.clear()
    host.receive(whole(SnapshotMeta(index, 1, FOUR, 2)))
    assert (host.raft.configs, host.raft.config) == ([(2, FOUR), (4, later)], later)
    assert not any(isinstance(event, ConfigChanged) for event in host.events)
    host.receive(Append(3, "a", "b", 3, 1, [command(3, 4)], 0, 4))
    assert host.raft.config == FOUR


def test_new_server_learns_membership_from_snapshot() -> None:
    host = Host("d", [])
    host.receive(Install(2, "a", "d", SnapshotMeta(5, 2, FOUR, 3), 0, STATE, last=True))
    assert (host.raft.config, host.only(InstallReply).done) == (FOUR, True)
