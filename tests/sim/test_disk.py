"""Test what the simulated disk contains after syncs and crashes."""

from collections.abc import Iterator

import pytest

from raftsim.raft.log import NOOP, Entry, HardState, Restored
from raftsim.raft.output import Chunk, ChunkRequest, Write
from raftsim.sim.disk import FORMS, DiskModel, Form
from tests.sim.parts import SLOW_SYNCS, DiskRecorder, chunks, log_of, meta, terms


def entry_write(seq: int) -> Write:
    """Return write number `seq`, which puts an entry at index `seq`."""
    return Write(seq, HardState(seq, None), seq, [Entry(seq, NOOP)])


def test_writes_that_arrive_during_a_sync_share_the_next_one() -> None:
    server = DiskRecorder()
    server.submit(*(entry_write(seq) for seq in (1, 2, 3)))
    server.play()
    assert server.seqs == [1, 3]
    assert server.timeline.now == pytest.approx(0.02)
    assert server.disk.restored() == Restored(HardState(3, None), [Entry(seq, NOOP) for seq in (1, 2, 3)])


def test_a_write_truncates_the_log_before_appending() -> None:
    server = DiskRecorder()
    server.submit(*(entry_write(seq) for seq in (1, 2, 3)), Write(4, None, 2, [Entry(9, NOOP)]))
    server.play()
    assert terms(server.disk.restored()) == [1, 9]
    assert server.disk.restored().hard == HardState(3, None)


def test_a_crash_keeps_synced_writes_and_a_prefix_of_the_others() -> None:
    kept = set()
    for seed in range(40):
        server = DiskRecorder(seed)
        server.submit(entry_write(1))
        server.play()
        server.submit(*(entry_write(seq) for seq in (2, 3, 4)))
        last = server.disk.crash()
        server.play()
        assert server.seqs == [1]  # The interrupted sync must not complete after the restart.
        assert len(server.disk.restored().entries) == last
        kept.add(last)
        server.submit(Write(1, None, last + 1, [Entry(9, NOOP)]))
        server.play()
        assert server.seqs == [1, 1]
        assert server.disk.restored().entries[-1] == Entry(9, NOOP)
    assert kept == {1, 2, 3, 4}


@pytest.mark.parametrize("form", FORMS)
def test_a_flush_keeps_everything(form: Form) -> None:
    server = DiskRecorder(model=DiskModel(form=form))
    server.submit(*(entry_write(seq) for seq in (1, 2, 3)))
    assert server.disk.flush() == 3
    assert len(server.disk.restored().entries) == 3


def test_negative_or_reversed_latencies_are_rejected() -> None:
    for wrong in ((0.2, 0.1), (-0.1, 0.1)):
        with pytest.raises(ValueError, match=r"must satisfy 0 <= min <= max, got"):
            DiskModel(*wrong)
        with pytest.raises(ValueError, match=r"must satisfy 0 <= min <= max, got"):
            DiskModel(0, 0, *wrong)


# Snapshots, and how they're reconciled with the log after a crash


def test_a_saved_snapshot_has_the_state_and_is_reported_when_durable() -> None:
    server = DiskRecorder()
    log_of(server, 1, 1, 1)
    began, drawn = server.timeline.now, []

    def state() -> Iterator[bytes]:
        drawn.append(server.timeline.now)
        yield b"ab" * 100
        yield b"c"

    server.disk.save_snapshot(meta(2, 1), state())
    assert server.disk.restored().snapshot is None
    server.play()
    assert drawn == [pytest.approx(began + 0.1)]
    assert server.saved == [meta(2, 1)]
    assert [kept for kept, _ in server.kept] == [meta(2, 1)]
    assert server.disk.restored().snapshot == meta(2, 1)
    assert server.loaded(meta(2, 1)) == b"ab" * 100 + b"c"


def test_a_crash_loses_a_snapshot_that_is_being_saved() -> None:
    server = DiskRecorder()
    log_of(server, 1, 1, 1)
    server.disk.save_snapshot(meta(2, 1), iter([b"state"]))
    server.disk.crash()
    server.play()
    assert server.saved == []
    assert server.disk.restored().snapshot is None


def test_the_two_newest_snapshots_are_kept_and_can_be_read_in_chunks() -> None:
    server = DiskRecorder()
    log_of(server, 1, 1, 1, 1)
    for index in (1, 2, 4):
        server.save(meta(index, 1), f"state {index}".encode())
    for index in (1, 2, 4, 3):
        for offset in (0, 4):
            server.disk.read_chunk(ChunkRequest("n2", index, offset, 4), 4)
    server.play()
    gone, two, four = [(None, False)] * 2, [(b"stat", False), (b"e 2", True)], [(b"stat", False), (b"e 4", True)]
    assert server.chunks == gone + two + four + gone


def test_compacted_entries_are_not_restored() -> None:
    server = DiskRecorder()
    log_of(server, 1, 1, 2, 2)
    server.save(meta(3, 2), b"state")
    server.disk.compact(2)
    restored = server.disk.restored()
    assert (restored.base_index, restored.base_term, terms(restored)) == (2, 1, [2, 2])
    with pytest.raises(AssertionError, match="past the snapshot at 3"):
        server.disk.compact(4)


def test_compaction_waits_for_the_writes_before_it() -> None:
    server = DiskRecorder(model=SLOW_SYNCS)
    log_of(server, 1, 1, 1)
    server.submit(Write(2, None, 2, [Entry(2, NOOP), Entry(2, NOOP)]))
    server.disk.save_snapshot(meta(3, 2), iter([b"state"]))
    server.run(0.05)
    assert server.saved == [meta(3, 2)]
    server.disk.compact(3)
    assert server.disk.restored().base_index == 0
    server.play()
    assert server.disk.restored() == Restored(HardState(1, None), [], 3, 2, meta(3, 2))


def test_a_received_snapshot_counts_once_its_last_chunk_is_durable() -> None:
    server = DiskRecorder()
    log_of(server, 1, 1)
    server.submit(*chunks(2, meta(5, 3), b"one", b"two"))
    server.run(0.015)
    assert server.disk.restored().snapshot is None
    server.play()
    assert server.seqs == [1, 2, 3]
    assert server.loaded(meta(5, 3)) == b"onetwo"


def test_received_and_saved_snapshots_have_the_same_digest() -> None:
    one, other = DiskRecorder(), DiskRecorder()
    for server in (one, other):
        log_of(server, 1, 1, 1)
    one.save(meta(2, 1), b"sta", b"te")
    other.submit(*chunks(2, meta(2, 1), b"s", b"tate"))
    other.play()
    assert one.kept == other.kept


def test_chunks_must_arrive_in_order_but_a_first_chunk_starts_over() -> None:
    server = DiskRecorder()
    log_of(server, 1)
    first, second, _ = chunks(2, meta(5, 3), b"one", b"two", b"three")
    server.submit(first, second, *chunks(4, meta(6, 3), b"other"))
    server.play()
    assert server.disk.restored().snapshot == meta(6, 3)
    assert server.loaded(meta(6, 3)) == b"other"
    server.submit(Write(5, None, chunk=Chunk(meta(5, 3), 6, b"three", last=True)))
    with pytest.raises(AssertionError, match="out-of-order chunk"):
        server.play()


def test_a_crash_loses_a_partly_received_snapshot() -> None:
    server = DiskRecorder()
    log_of(server, 1)
    first, second = chunks(2, meta(5, 3), b"one", b"two")
    server.submit(first)
    server.play()
    server.disk.crash()
    server.submit(Write(1, None, chunk=second.chunk))
    with pytest.raises(AssertionError, match="out-of-order chunk"):
        server.play()


@pytest.mark.parametrize(
    ("log", "base", "suffix"),
    [((1, 1, 2, 2), 0, [1, 1, 2, 2]), ((1, 1, 1, 1), 3, []), ((1, 1), 3, [])],
    ids=["log contains the last entry", "log has a conflicting entry", "log is too short"],
)
def test_a_restart_keeps_the_log_only_if_it_leads_up_to_the_snapshot(
    log: tuple[int, ...], base: int, suffix: list[int]
) -> None:
    server = DiskRecorder()
    log_of(server, *log)
    server.submit(*chunks(2, meta(3, 2), b"state"))
    server.play()
    server.disk.crash()
    restored = server.disk.restored()
    assert (restored.base_index, terms(restored)) == (base, suffix)
    assert restored.snapshot == meta(3, 2)
    assert restored.hard == HardState(2, None)


def test_the_log_continues_after_a_received_snapshot() -> None:
    server = DiskRecorder()
    log_of(server, 1, 1, 1, 1)
    server.submit(*chunks(2, meta(3, 2), b"state"), Write(3, None, 4, [Entry(2, NOOP)]))
    server.play()
    restored = server.disk.restored()
    assert (restored.base_index, restored.base_term, terms(restored)) == (3, 2, [2])


def test_a_saved_snapshot_does_not_separate_a_received_one_from_its_log() -> None:
    server = DiskRecorder(model=SLOW_SYNCS)
    log_of(server, 1)
    server.submit(*chunks(2, meta(3, 2), b"state"))
    server.play()
    server.submit(Write(3, None, 4, [Entry(2, NOOP), Entry(2, NOOP)]))
    server.save(meta(5, 2), b"later state")
    restored = server.disk.restored()
    assert (restored.base_index, terms(restored), restored.snapshot) == (3, [2, 2], meta(5, 2))


def test_the_log_may_continue_an_older_received_snapshot() -> None:
    server = DiskRecorder()
    log_of(server, 1)
    server.submit(*chunks(2, meta(3, 2), b"state"))
    server.submit(*chunks(3, meta(5, 2), b"later state"), Write(4, None, 4, [Entry(2, NOOP)]))
    server.play()
    assert terms(server.disk.restored()) == [2]
    server.disk.crash()
    assert server.disk.restored() == Restored(HardState(2, None), [], 5, 2, meta(5, 2))


def test_a_saved_snapshot_may_overtake_the_writes_that_it_replaces() -> None:
    survived = set()
    for seed in range(10):
        server = DiskRecorder(seed, SLOW_SYNCS)
        log_of(server, 1)
        server.submit(Write(2, HardState(2, None), 2, [Entry(2, NOOP)]))
        server.disk.save_snapshot(meta(2, 2), iter([b"state"]))
        server.run(0.05)
        survived.add(last := server.disk.crash())
        log = Restored(HardState(2, None), [Entry(1, NOOP), Entry(2, NOOP)], snapshot=meta(2, 2))
        assert server.disk.restored() == (log if last == 2 else Restored(HardState(2, None), [], 2, 2, meta(2, 2)))
    assert survived == {1, 2}
