"""Sections 5.3 and 5.4.1: the class Log."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from raftsim.raft.config import of
from raftsim.raft.log import COMMAND, CONFIG, CONFIG_SIZE, Entry, HardState, Log, Restored, bootstrapped


def entries(*terms: int) -> list[Entry]:
    return [Entry(term, COMMAND, b"%d" % term) for term in terms]


def terms(log: Log) -> list[int]:
    return [entry.term for entry in log.slice(0, log.last_index)]


def test_term_lookup_and_last_entry() -> None:
    log = Log(entries(1, 1, 3))
    assert [log.term_at(index) for index in range(5)] == [0, 1, 1, 3, None]
    assert (log.last_index, log.last_term) == (3, 3)
    assert (Log([]).last_index, Log([]).last_term, Log([]).term_at(0), Log([]).term_at(1)) == (0, 0, 0, None)
    assert [entry.term for entry in log.slice(1, 3)] == [1, 3]


CONFLICTS = [  # log 1 1 2 2; (first index, terms) -> the first index that differs or is new
    (1, [], None),
    (1, [1, 1], None),
    (1, [1, 1, 2, 2], None),
    (3, [2], None),
    (3, [2, 2, 2], 5),
    (5, [3], 5),
    (5, [], None),
    (1, [2], 1),
    (1, [1, 1, 3, 3], 3),
    (4, [3], 4),
    (2, [1, 2, 3], 4),
]


@pytest.mark.parametrize(("first", "new", "conflict"), CONFLICTS)
def test_first_conflict(first: int, new: list[int], conflict: int | None) -> None:
    assert Log(entries(1, 1, 2, 2)).first_conflict(first, entries(*new)) == conflict


HINTS = [  # log 1 1 2 2 5; (index, term) -> the highest place where it may agree
    (5, 5, (5, 5)),
    (9, 5, (5, 5)),
    (5, 4, (4, 2)),
    (4, 5, (4, 2)),
    (4, 1, (2, 1)),
    (5, 2, (4, 2)),
    (1, 1, (1, 1)),
    (5, 0, (0, 0)),
    (0, 3, (0, 0)),
]


@pytest.mark.parametrize(("index", "term", "hint"), HINTS)
def test_agreement_hint(index: int, term: int, hint: tuple[int, int]) -> None:
    assert Log(entries(1, 1, 2, 2, 5)).agreement_hint(index, term) == hint


UP_TO_DATE = [  # own log 1 1 2; (last index, last term) of the other
    (3, 2, True),
    (4, 2, True),
    (2, 2, False),
    (1, 3, True),  # a later term beats a longer log
    (9, 1, False),
    (0, 0, False),
]


@pytest.mark.parametrize(("index", "term", "expected"), UP_TO_DATE)
def test_is_up_to_date(index: int, term: int, expected: bool) -> None:
    assert Log(entries(1, 1, 2)).is_up_to_date(index, term) is expected


BATCHES = [  # five entries of 10 bytes; (after, max entries, max bytes) -> the number of entries
    (0, 9, 999, 5),
    (0, 3, 999, 3),
    (3, 3, 999, 2),
    (0, 9, 30, 3),
    (0, 9, 29, 2),
    (0, 9, 1, 1),  # at least one, or a large entry would never be sent
    (5, 9, 999, 0),
]


@pytest.mark.parametrize(("after", "max_entries", "max_bytes", "count"), BATCHES)
def test_batch_respects_entry_and_byte_limits(after: int, max_entries: int, max_bytes: int, count: int) -> None:
    log = Log([Entry(1, COMMAND, b"0123456789")] * 5)
    assert len(log.batch(after, max_entries, max_bytes)[0]) == count


def test_configuration_entry_counts_toward_batch_size() -> None:
    log = Log([Entry(1, CONFIG, of("a")), Entry(1, COMMAND, b"x")])
    assert len(log.batch(0, 9, CONFIG_SIZE)[0]) == 1
    assert Entry(1, CONFIG, of("a" * 1000, "b" * 1000)).size > 8000


COUNTS = [  # entries 4 to 8 have 10 to 50 bytes; (index, max entries, max bytes) -> the number of entries
    (8, 9, 999, 5),
    (8, 3, 999, 3),
    (8, 0, 999, 0),
    (6, 9, 999, 3),
    (8, 9, 90, 2),
    (8, 9, 89, 1),
    (8, 9, 49, 0),
    (3, 9, 999, 0),
    (1, 9, 999, 0),
]


@pytest.mark.parametrize(("index", "max_entries", "max_bytes", "count"), COUNTS)
def test_count_back_respects_limits_and_base_index(index: int, max_entries: int, max_bytes: int, count: int) -> None:
    log = Log([Entry(1, COMMAND, bytes(size)) for size in (10, 20, 30, 40, 50)], 3, 1)
    assert log.count_back(index, max_entries, max_bytes) == count


def test_compacted_log_keeps_its_indexes() -> None:
    log = Log(entries(2, 3, 4, 5, 6, 7), 1001, 1)
    log.compact(1003)
    assert [log.term_at(index) for index in range(1001, 1009)] == [None, None, 3, 4, 5, 6, 7, None]
    assert log.batch(1003, 3, 99) == (entries(4, 5, 6), 3)
    assert log.agreement_hint(1007, 5) == (1005, 5)
    assert log.agreement_hint(1007, 1) == (1003, 3)
    assert log.agreement_hint(1002, 9) == (1002, 0)
    log.truncate(1008)
    log.truncate(1006)
    assert (log.last_index, log.slice(1003, 1009)) == (1005, entries(4, 5))


@pytest.mark.parametrize("index", [2, 3, 7])
def test_truncation_outside_the_log_is_rejected(index: int) -> None:
    with pytest.raises(AssertionError):
        Log(entries(1, 1), 3, 1).truncate(index)


def test_bootstrapped_log_has_only_the_configuration_in_term_zero() -> None:
    expected = Restored(HardState(0), [Entry(0, CONFIG, of("a"))], base_index=0, base_term=0, incarnation=0)
    assert bootstrapped(of("a")) == expected


operations = st.lists(
    st.tuples(st.sampled_from(["append", "truncate"]), st.integers(1, 12), st.integers(1, 3)), min_size=8, max_size=20
)


@given(operations)
def test_log_matches_list_model(sequence: list[tuple[str, int, int]]) -> None:
    log, model, term = Log([]), list[int](), 1
    for operation, place, amount in sequence:
        if operation == "append":
            term += place % 2
            log.append(entries(*[term] * amount))
            model += [term] * amount
        elif place <= len(model):
            log.truncate(place)
            del model[place - 1 :]
        assert terms(log) == model
        assert log.last_index == len(model)
        assert log.last_term == (model[-1] if model else 0)
        assert log.term_at(place) == (model[place - 1] if place <= len(model) else None)
        assert [entry.term for entry in log.slice(amount, place)] == model[amount:place]


odd, even = (st.lists(st.sampled_from(range(start, 20, 2)), max_size=30).map(sorted) for start in (5, 6))


@given(st.lists(st.integers(1, 4), max_size=5).map(sorted), odd, even)
def test_conflict_hints_find_last_common_entry_in_few_rounds(
    common: list[int], ours: list[int], theirs: list[int]
) -> None:
    """Each round trip skips at least one whole term, and never goes below the last common entry."""
    leader, follower = Log(entries(*common, *ours)), Log(entries(*common, *theirs))
    prev, rounds = leader.last_index, 0
    while follower.term_at(prev) != leader.term_at(prev):
        prev_term = leader.term_at(prev)
        assert prev_term is not None
        hint, _ = leader.agreement_hint(*follower.agreement_hint(prev, prev_term))
        prev, rounds = min(prev - 1, hint), rounds + 1
    assert prev == len(common)
    assert rounds <= min(len(set(ours)), len(set(theirs))) + 1
