"""The summary's figures and targets."""

from dataclasses import asdict, replace

from tests.trials.cluster import Json
from tests.trials.outages import summarize, violations
from tests.trials.outages.examples import answer, finding, record, truth


def healthy_trial(health: str) -> Json:
    return asdict(replace(record({}, truth()), answers=[answer(health, queried=[0]), answer(health)]))


def test_one_healthy_cluster_in_twenty_may_be_unknown() -> None:
    lines, passed = summarize([healthy_trial("healthy")] * 19 + [healthy_trial("unknown")])
    rows = [" ".join(line.split()) for line in lines]
    assert passed
    assert "Healthy cluster called healthy 19/20 19/20 38/40 (95.0%) 95%" in rows
    assert "Health unknown 1/20 1/20 2/40 (5.0%)" in rows


def test_more_unknowns_miss_the_target() -> None:
    lines, passed = summarize([healthy_trial("healthy")] * 18 + [healthy_trial("unknown")])
    assert not passed
    assert [line[:15] for line in lines if line.endswith("MISSED")] == ["Healthy cluster"]


def test_single_false_claim_misses_the_target() -> None:
    overstated = answer("degraded", finding("down", 2), Tolerance=1)
    trial = asdict(replace(record({"killed": [2]}, truth(behind=[2])), answers=[overstated]))
    assert violations(trial) == ["from all, false healthy: Tolerance is 1 instead of 0"]
    assert not summarize([healthy_trial("healthy")] * 200 + [trial])[1]
