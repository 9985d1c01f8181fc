"""The compiled event queue's binary search returns the same index as `bisect`."""

from bisect import bisect_left
from math import inf, nextafter

from hypothesis import given
from hypothesis import strategies as st

from raftsim.compiled import float_bisect

NUMBERS = st.sampled_from([-2.5, -1.0, 0.0, 0.1, 7.0]) | st.floats(allow_nan=False)  # the samples cause duplicates
LONG_LISTS = st.lists(NUMBERS, min_size=float_bisect._END + 1)  # the search checks the end of these first


@given(LONG_LISTS | st.lists(NUMBERS), NUMBERS)
def test_matches_standard_bisect(numbers: list[float], other: float) -> None:
    numbers.sort()
    targets = [other, *numbers, *(nextafter(number, inf) for number in numbers)]
    for target in targets:
        assert float_bisect.bisect_left(numbers, target) == bisect_left(numbers, target)
