"""Delta debugging: the result still fails, and every item in it is needed."""

from collections.abc import Sequence

from hypothesis import given
from hypothesis import strategies as st

from raftsim.check.ddmin import ddmin

ITEMS = st.lists(st.integers(0, 99), max_size=40, unique=True)


@given(ITEMS, st.data())
def test_result_is_exactly_the_required_items(items: list[int], data: st.DataObject) -> None:
    needed = data.draw(st.sets(st.sampled_from(items)) if items else st.just(set()))
    assert ddmin(items, lambda part: needed <= set(part)) == [item for item in items if item in needed]


@given(
    st.permutations(range(20)),
    st.lists(st.sets(st.integers(0, 19), min_size=2, max_size=5), min_size=1, max_size=6),
    st.integers(2, 50),
)
def test_result_fails_and_is_minimal(items: list[int], causes: list[set[int]], modulus: int) -> None:
    """The predicate isn't monotonic, so a subset of a passing list may fail."""

    def fails(part: Sequence[int]) -> bool:
        return list(part) == items or any(cause <= set(part) for cause in causes) or sum(part) % modulus == modulus - 1

    left = ddmin(items, fails)
    assert fails(left)
    assert left == [item for item in items if item in set(left)]
    assert not any(fails([*left[:place], *left[place + 1 :]]) for place in range(len(left)))


@given(st.integers(1, 400), st.integers(0, 399))
def test_a_single_needed_item_is_found_with_few_calls(size: int, needle: int) -> None:
    asked = 0

    def fails(part: Sequence[int]) -> bool:
        nonlocal asked
        asked += 1
        return needle % size in part

    assert ddmin(range(size), fails) == [needle % size]
    assert asked <= 4 * size.bit_length() + 4
