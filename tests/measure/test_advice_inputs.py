"""Parsing, measuring, and validating the inputs for a timeout recommendation."""

from random import Random
from statistics import fmean
from typing import Any

import pytest

from raftsim.measure.advice_inputs import (
    MIN_SAMPLES,
    NoAdvice,
    Requirements,
    long_tail,
    parse_latency,
    parse_pause,
    parse_span,
    read_measurements,
)
from raftsim.server.faults.delays import LongTail, Uniform


def test_latency_formats() -> None:
    assert parse_latency("2ms").delay == Uniform(0.002, 0.002)
    assert parse_latency("1ms..4ms").delay == Uniform(0.001, 0.004)
    assert parse_latency("1ms..4ms").mean_s == pytest.approx(0.0025)
    assert parse_latency("p50=2ms,p99=8ms").delay == LongTail(0.002, 0.008)
    assert parse_span("write", "500us..1ms") == pytest.approx((0.0005, 0.001))
    assert parse_span("write", "0ms") == (0, 0)
    assert parse_pause("1m") == parse_pause("60") == 60
    assert parse_latency("0.001..0.004") == parse_latency("1ms..4ms")


@pytest.mark.parametrize("text", ["1ms..4ms", "p50=2ms,p99=9ms"])
def test_mean_latency_matches_the_sample_mean(text: str) -> None:
    latency, rng = parse_latency(text), Random(1)
    drawn = [latency.delay.draw(rng) for _ in range(20_000)]
    assert fmean(drawn) == pytest.approx(latency.mean_s, rel=0.03)
    assert sum(latency.fast_s <= way_s <= latency.slow_s for way_s in drawn) > 0.97 * len(drawn)


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("", "not a valid duration"),
        ("5", "more than 1 s"),
        ("-1ms", "not a valid duration"),
        ("1ms..", "not a valid duration"),
        ("0ms", "greater than zero"),
        ("0ms..4ms", "greater than zero"),
        ("4ms..1ms", "lower bound first"),
        ("2s", "more than 1 s"),
        ("p50=2ms", "also needs p99"),
        ("p50=2ms,p99=x", "not a valid duration"),
        ("p50=2ms,p99=1ms", "0 < p50 <= p99"),
        ("p50=0ms,p99=1ms", "0 < p50 <= p99"),
    ],
)
def test_invalid_latency_is_rejected(text: str, message: str) -> None:
    with pytest.raises(NoAdvice, match=message):
        parse_latency(text)


@pytest.mark.parametrize(
    ("changes", "message"),
    [
        ({"servers": 1}, "2 to 25 servers"),
        ({"servers": 26}, "2 to 25 servers"),
        ({"failed": 0}, "must fail to trigger an election"),
        ({"failed": -1}, "must fail to trigger an election"),
        ({"servers": 2, "failed": 1}, "no leader can be elected"),
        ({"failed": 3}, "no leader can be elected"),
        ({"pause_s": 61.0}, "between 0 and 60 s"),
    ],
)
def test_invalid_cluster_is_rejected(changes: dict[str, Any], message: str) -> None:
    with pytest.raises(NoAdvice, match=message):
        Requirements(
            **{"servers": 5, "failed": 2, "latency": parse_latency("1ms"), "write_s": (0, 0), "pause_s": 0, **changes}
        )


def times(count: int, *quantiles_ms: float) -> dict[str, Any]:
    names = ("min_ms", "median_ms", "p90_ms", "p99_ms", "max_ms")
    return {"count": count, **dict(zip(names, quantiles_ms, strict=True))}


NEVER = {"count": 0} | dict.fromkeys(("min_ms", "median_ms", "p90_ms", "p99_ms", "max_ms"))


def status(syncs: dict[str, Any], *trips: dict[str, Any]) -> dict[str, Any]:
    return {
        "name": "n1.global",
        "configuration": {"servers": [{"voter": True}, {"voter": True}, {"voter": True}, {"voter": False}]},
        "measured": {"syncs": syncs, "round_trips": list(trips)},
    }


def test_one_way_latency_is_half_the_slowest_round_trip() -> None:
    fast, slow = times(MIN_SAMPLES, 1, 2, 3, 4, 5), times(MIN_SAMPLES, 2, 4, 8, 16, 30)
    result = read_measurements(status(times(9, 1, 3, 5, 6, 40), fast, slow, NEVER))
    assert result.latency is not None
    assert result.latency.delay == long_tail(0.002, 0.008).delay
    assert (result.latency.fast_s, result.latency.slow_s) == (0.001, 0.008)
    assert result.write_s == (0.001, 0.005)  # centered on the median
    assert (result.server, result.voters, result.longest_s) == ("n1.global", 3, 0.04)


def test_too_few_round_trips_give_no_latency() -> None:
    result = read_measurements(status(NEVER, times(MIN_SAMPLES - 1, 1, 2, 3, 4, 5), NEVER))
    assert (result.latency, result.samples, result.write_s) == (None, MIN_SAMPLES - 1, (0, 0))
    assert read_measurements(status(NEVER)).samples == 0
