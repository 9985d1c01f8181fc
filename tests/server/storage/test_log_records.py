"""Tests of grouping, encoding, and replaying log records."""

import msgpack
import pytest

from raftsim.raft.log import HardState, Restored
from raftsim.raft.output import Write
from raftsim.server.storage.log_records import BadRecord, NotCovered, Position, encode, replay, split
from tests.server.storage.helpers import chunks, model, put, vote
from tests.server.storage.lives import meta_of


def with_terms(first: int, *terms: int) -> Write:
    return Write(0, None, first, [put(first, "x", term=term).entries[0] for term in terms])


def record(first: int, *terms: int, base_term: int | None = None) -> memoryview:
    return memoryview(msgpack.packb([(None, first, [(term, 1, b"x") for term in terms], base_term)]))


@pytest.mark.parametrize("terms", [(1, 2), (1, 3, 3)])
def test_first_appended_term_must_not_decrease(terms: tuple[int, ...]) -> None:
    with pytest.raises(AssertionError, match="term decreases"):
        Position(5, 2).advance(with_terms(6, *terms))


@pytest.mark.parametrize("first", [1, 5])
def test_replacement_may_start_with_lower_term(first: int) -> None:
    position = Position(5, 2)
    assert position.advance(with_terms(first, 1, 3, 4)) is None
    assert position == Position(first + 2, 4)


def test_log_restarts_only_after_two_latest_snapshots() -> None:
    position = Position()
    for index, term in ((10, 1), (20, 2), (30, 3)):
        position.offer(meta_of(index, term))
    assert encode([with_terms(21, 4)], position.copy()) == record(21, 4, base_term=2).tobytes()
    assert encode([with_terms(31, 4)], position.copy()) == record(31, 4, base_term=3).tobytes()
    for first in (11, 20, 22):
        with pytest.raises(AssertionError, match="gap"):
            position.advance(with_terms(first, 4))


def test_log_that_ends_at_snapshot_does_not_restart() -> None:
    position = Position(10, 2)
    position.offer(meta_of(10, 2))
    assert position.advance(with_terms(11, 2)) is None


@pytest.mark.parametrize(("max_bytes", "counts"), [(1, [1, 1, 1, 1, 1]), (2500, [2, 2, 1]), (9000, [5])])
def test_writes_are_grouped_by_size(max_bytes: int, counts: list[int]) -> None:
    writes = [put(index, "x" * 1000) for index in range(1, 6)]
    assert [len(group) for group in split(writes, max_bytes)] == counts


@pytest.mark.parametrize("write", [vote(1, "a"), put(1, *[""] * 50)], ids=["vote", "empty entries"])
def test_writes_without_data_count_toward_group_size(write: Write) -> None:
    for group in split([write] * 200, 1000):
        payload = encode(group, Position())
        assert payload is not None
        assert len(payload) <= 1000


def test_chunk_ends_its_group() -> None:
    writes = [vote(1, "a"), *chunks(meta_of(5, 1), b"state"), put(6, "x"), put(7, "y")]
    assert list(split(writes, 9000)) == [writes[:2], writes[2:]]


@pytest.mark.parametrize("first", [4, 5])
def test_replay_into_compacted_prefix_uses_first_entry_as_base(first: int) -> None:
    restored = Restored(HardState(), [], 5, 1, meta_of(6, 3))
    replay(record(first, 2, 3, 4), restored)
    assert (restored.base_index, restored.base_term) == (first, 2)
    assert [entry.term for entry in restored.entries] == [3, 4]


@pytest.mark.parametrize(
    ("first", "terms", "reason"),
    [(7, [2], "index 7 follows 5"), (6, [1], "from 2 to 1 at index 6"), (6, [3, 4, 3], "from 4 to 3 at index 8")],
)
def test_replay_validates_entries_after_base(first: int, terms: list[int], reason: str) -> None:
    with pytest.raises(BadRecord, match=reason):
        replay(record(first, *terms), Restored(HardState(), [], 5, 2, meta_of(5, 2)))


def test_replay_compares_term_with_last_entry() -> None:
    with pytest.raises(BadRecord, match="from 3 to 2"):
        replay(record(4, 2), model([with_terms(1, 1, 2, 3)]))


def test_restart_just_past_snapshot_is_rejected() -> None:
    with pytest.raises(NotCovered, match="index 6"):
        replay(record(7, 2, base_term=2), Restored(snapshot=meta_of(5, 2)))


def test_replay_truncates_compacted_log() -> None:
    restored = Restored(HardState(), with_terms(6, 2, 2, 2).entries, 5, 2, meta_of(5, 2))
    replay(record(7, 3), restored)
    assert [entry.term for entry in restored.entries] == [2, 3]
