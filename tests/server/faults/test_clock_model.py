"""Tests of clocks that drift or jump."""

from math import inf, nan

import pytest

from raftsim.server.faults.clock_model import TRUE_CLOCK, ClockModel


@pytest.mark.parametrize(
    ("clock", "reading"),
    [
        (TRUE_CLOCK, 14),
        (ClockModel(10, 30, 1), 34),
        (ClockModel(10, 3, 1), 7),
        (ClockModel(10, 10, 0.5), 12),
        (ClockModel(10, 10, 2), 18),
        (ClockModel(10, 30, 3), 42),
    ],
)
def test_conversion_between_true_time_and_reading(clock: ClockModel, reading: float) -> None:
    assert clock.reading_at(14) == reading
    assert clock.true_time(reading) == 14


def test_accurate_clock_has_no_rounding_error() -> None:
    assert ClockModel(0.2, 0.2, 1).true_time(0.9) == 0.9


@pytest.mark.parametrize(("jump_s", "reading"), [(0, 42), (0.5, 42.5)])
def test_adjustment_continues_from_current_reading(jump_s: float, reading: float) -> None:
    clock = ClockModel(10, 30, 3).adjusted(14, 0.5, jump_s)
    assert (clock.reading_at(14), clock.reading_at(20)) == (reading, reading + 3)


@pytest.mark.parametrize(("rate", "jump_s"), [(0, 0), (-1, 0), (inf, 0), (nan, 0), (1, -0.001), (1, inf), (1, nan)])
def test_invalid_adjustment_is_rejected(rate: float, jump_s: float) -> None:
    with pytest.raises(ValueError, match="must run forward"):
        TRUE_CLOCK.adjusted(5, rate, jump_s)
