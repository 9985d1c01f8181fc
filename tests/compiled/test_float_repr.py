"""The compiled build formats timestamps exactly as `repr` does, because they're part of the swarm's digest."""

from __future__ import annotations

from math import inf, nextafter
from random import Random

from hypothesis import given
from hypothesis import strategies as st

from raftsim.compiled import float_repr


@given(st.floats() | st.floats(1, 1e6))
def test_any_float(number: float) -> None:
    assert float_repr.repr(number) == repr(number)


def test_timestamps_of_every_magnitude_and_their_neighbors() -> None:
    rng = Random(1)
    numbers = [2.0**exponent for exponent in range(22)]
    numbers += [2 ** rng.uniform(0, 20) for _ in range(500)]
    numbers += [round(number, rng.randrange(8)) for number in numbers]  # short decimals
    numbers += [round(number * 1024) / 1024 for number in numbers]  # short binary fractions
    numbers += [nextafter(number, direction) for number in numbers for direction in (0, inf)]
    assert [float_repr.repr(number) for number in numbers] == [repr(number) for number in numbers]


def test_a_tie_in_the_last_digit_rounds_to_even() -> None:
    numbers = [(1 << 19) + numerator / (1 << 11) for numerator in range(1, 200, 2)]
    assert [float_repr.repr(number) for number in numbers] == [repr(number) for number in numbers]
