"""The compiled build formats timestamps exactly as `repr` does, because they're part of the swarm's digest."""

import sys
from collections.abc import Callable
from importlib import import_module
from math import inf, nextafter
from random import Random
from types import SimpleNamespace

import pytest
from hypothesis import given
from hypothesis import strategies as st

FloatRepr = Callable[[float], str]


@pytest.fixture(scope="module")
def float_repr() -> FloatRepr:
    """Load the function without the `compiled` extra. In code that isn't compiled, `i64` is just `int`."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setitem(sys.modules, "mypy_extensions", SimpleNamespace(i64=int))
        return import_module("raftsim.compiled.float_repr").repr


@given(number=st.floats() | st.floats(1, 1e6))
def test_matches_builtin_repr(float_repr: FloatRepr, number: float) -> None:
    assert float_repr(number) == repr(number)


def test_timestamps_of_every_magnitude_and_their_neighbors(float_repr: FloatRepr) -> None:
    rng = Random(1)
    numbers = [2.0**exponent for exponent in range(22)]
    numbers += [2 ** rng.uniform(0, 20) for _ in range(500)]
    numbers += [round(number, rng.randrange(8)) for number in numbers]  # short decimals
    numbers += [round(number * 1024) / 1024 for number in numbers]  # short binary fractions
    numbers += [nextafter(number, direction) for number in numbers for direction in (0, inf)]
    assert [float_repr(number) for number in numbers] == [repr(number) for number in numbers]


def test_tie_in_the_last_digit_rounds_to_even(float_repr: FloatRepr) -> None:
    numbers = [(1 << 19) + numerator / (1 << 11) for numerator in range(1, 200, 2)]
    assert [float_repr(number) for number in numbers] == [repr(number) for number in numbers]
