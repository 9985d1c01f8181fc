"""Tests for the variable table, which behaves like a sorted dict and never changes a block that a reader holds."""

from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from raftsim.machine import variable_table
from raftsim.machine.variable_records import Key, Variable
from raftsim.machine.variable_table import MAX_CACHED_RESULTS, VariableTable

SPACES = st.sampled_from(["a", "a-b", "b"])
PATHS = st.text(alphabet="a/~", min_size=1, max_size=4)
KEYS = st.tuples(SPACES, PATHS)
PREFIXES = st.sampled_from(["", "", "", "a", "/", "~", "a/", "~~"])


@pytest.fixture(autouse=True)
def _short_blocks(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(variable_table, "BLOCK", 4)


def variable(key: Key, index: int = 2) -> Variable:
    return Variable(*key, {}, index, 1, index, 1)


def names(listed: Any) -> list[Key]:
    return [(metadata["Namespace"], metadata["Path"]) for metadata in listed]


@given(
    st.lists(st.tuples(st.sampled_from([True, True, False]), KEYS), min_size=20, max_size=60),
    st.sampled_from(["*", "a", "b", "c"]),
    PREFIXES,
)
def test_lists_match_a_sorted_dict(steps: list[tuple[bool, Key]], space: str, prefix: str) -> None:
    table, model, taken = VariableTable(), dict[Key, int](), []
    for index, (puts, key) in enumerate(steps, 2):
        if puts:
            table.put(variable(key, index))
            model[key] = index
        elif model:
            nearest = min((each for each in model if each >= key), default=max(model))
            del model[nearest]
            table.remove(nearest)
        expected = [key for key in sorted(model) if space in ("*", key[0]) and key[1].startswith(prefix)]
        taken.append((table.listed(space, prefix), expected, [model[key] for key in expected]))
    assert [(each.namespace, each.path) for each in table] == sorted(model)
    for listed, expected, indexes in taken:
        assert names(listed) == expected
        assert len(listed) == len(expected)
        assert [metadata["ModifyIndex"] for metadata in listed] == indexes


@given(st.sets(KEYS, min_size=15, max_size=30), st.sampled_from(["*", "a", "b"]), PREFIXES, KEYS)
def test_parts_can_start_anywhere(keys: set[Key], space: str, prefix: str, start: Key) -> None:
    table = VariableTable()
    for _ in table.fill([variable(key) for key in sorted(keys)]):
        pass
    listed = table.listed(space, prefix)
    parts = list(listed.parts(start))
    assert all(len(part) == len(part.metadata()) <= 4 for part in parts)
    assert names(metadata for part in parts for metadata in part.metadata()) == [
        key for key in names(listed) if key >= start
    ]


def test_results_are_cached_until_the_block_changes() -> None:
    table = VariableTable()
    for number in range(12):
        table.put(variable(("a", f"{number:02}")))
    for part in table.listed("a", "").parts():
        part.keep("names", names(part.metadata()))
    table.put(variable(("a", "03"), 5))
    known = [part.result("names") for part in table.listed("a", "").parts()]
    assert known.count(None) == 1
    assert known[0] == [("a", "00"), ("a", "01")]
    first = next(table.listed("a", "").parts())
    for number in range(MAX_CACHED_RESULTS):
        first.keep(number, number)
    assert [first.result(key) for key in ("names", 0, MAX_CACHED_RESULTS - 1)] == [None, 0, MAX_CACHED_RESULTS - 1]


def table_of(namespaces: str, count: int) -> VariableTable:
    table = VariableTable()
    for namespace in namespaces:
        for number in range(count):
            table.put(variable((namespace, f"{number:02}")))
    return table


def test_listing_skips_blocks_outside_its_range() -> None:
    parts = list(table_of("abc", 20).listed("b", "11").parts())
    assert names(metadata for part in parts for metadata in part.metadata()) == [("b", "11")]
    assert len(parts) <= 2


def test_block_is_split_in_half_when_it_overflows() -> None:
    assert [len(part) for part in table_of("a", 4).listed("a", "").parts()] == [4]
    assert sorted(len(part) for part in table_of("a", 5).listed("a", "").parts()) == [2, 3]


@pytest.mark.parametrize("count", [1, 2, 3, 9])
def test_namespaces_ignore_the_list_filters(count: int) -> None:
    assert list(table_of("dbeac", count).listed("b", "unknown").namespaces()) == ["a", "b", "c", "d", "e"]


def test_listing_compares_like_a_list() -> None:
    listed = table_of("a", 1).listed("a", "")
    metadata = variable(("a", "00")).metadata()
    assert listed == [metadata]
    assert listed not in ([], [metadata, metadata], None)


def test_filled_blocks_are_copied_on_write() -> None:
    table = VariableTable()
    variables = [variable(("a", str(number))) for number in range(9)]
    assert [len(table) for _ in table.fill(variables)] == [4, 8]
    reader = iter(table)
    assert table.overwrite(("a", "5"), {"k": "v"}, 7, 70)
    assert table.get(("a", "5")) == Variable("a", "5", {"k": "v"}, 2, 1, 7, 70)
    assert list(reader) == variables
