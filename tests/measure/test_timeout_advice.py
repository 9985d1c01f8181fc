"""The recommended timeouts are the shortest suitable ones, and the closed form agrees with simulated elections."""

from concurrent.futures import Executor
from dataclasses import replace
from math import sqrt

import pytest

from raftsim.measure.advice_inputs import NoAdvice, Requirements, parse_latency
from raftsim.measure.timeout_advice import (
    LATENCY_FACTOR,
    MAX_SPLIT_RATE,
    SIGMAS,
    STEPS_S,
    advise,
    objection,
    pause_s,
    row,
    timing,
)
from raftsim.raft.settings import Settings
from raftsim.server.faults.link_model import NetworkModel
from raftsim.sim.world import World


def wanted(
    latency: str, servers: int = 5, failed: int = 1, *, write_ms: float = 0, pause_ms: float = 0
) -> Requirements:
    return Requirements(servers, failed, parse_latency(latency), (write_ms / 1000, write_ms / 1000), pause_ms / 1000)


def quiet(timeout_s: float) -> None:
    assert timeout_s in STEPS_S


@pytest.mark.integration
@pytest.mark.parametrize(("servers", "failed"), [(3, 1), (5, 2)])
def test_closed_form_agrees_with_simulation_for_a_constant_latency(
    servers: int, failed: int, executor: Executor
) -> None:
    """Split vote rates agree within sampling error. Failover times get an extra 10% tolerance."""
    result = row(wanted("10ms", servers, failed), 0.1, 300, 0, executor)
    assert abs(result.simulated_split - result.split) <= SIGMAS * sqrt(result.split * (1 - result.split) / 300)
    assert result.agrees


@pytest.mark.integration
@pytest.mark.parametrize(
    "of",
    [
        wanted("5ms..15ms", 5, 1, write_ms=2),
        wanted("p50=5ms,p99=20ms", 5, 2),
        wanted("p50=5ms,p99=20ms", 9, 4, write_ms=2),
    ],
    ids=["uniform", "long tail", "many servers"],
)
def test_closed_form_is_close_for_random_latencies(of: Requirements, executor: Executor) -> None:
    assert row(of, 0.15, 200, 0, executor).agrees


def test_disagreement_with_the_closed_form_is_reported(executor: Executor) -> None:
    result = row(wanted("10ms", 3, 1), 0.1, 100, 0, executor)
    assert result.agrees
    assert not replace(result, failover_s=2 * result.failover_s).agrees


def test_shortest_acceptable_row_is_recommended(executor: Executor) -> None:
    of = wanted("10ms", 3, 1)
    advice = advise(of, 50, 0, executor, quiet)
    assert [result.timeout_s for result in advice.rows] == sorted(result.timeout_s for result in advice.rows)
    for result in advice.rows:
        split = max(result.split, result.simulated_split)
        assert bool(objection(of, result.timeout_s, split)) == (result.timeout_s < advice.best.timeout_s)
    assert len(advice.rows) - advice.rows.index(advice.best) == 3
    assert advice.best.timeout_s >= LATENCY_FACTOR * 0.01
    assert max(advice.best.split, advice.best.simulated_split) <= MAX_SPLIT_RATE


def test_required_pause_lengthens_timeouts_and_appears_in_the_reason(executor: Executor) -> None:
    short, long = (advise(wanted("1ms", 3, pause_ms=pause), 50, 0, executor, quiet) for pause in (0, 100))
    assert short.best.timeout_s < 0.1 < long.best.timeout_s
    assert long.best.pause_s >= 0.1
    assert "100 ms" in long.reason
    assert "80 ms" in long.reason  # the pause that the next shorter timeouts tolerate
    assert "pause" not in short.reason.partition(". ")[0]


def test_tolerated_pause_allows_for_the_heartbeat_interval_and_jitter() -> None:
    assert pause_s(wanted("10ms..30ms"), 0.5) == pytest.approx(0.5 - 0.1 - 0.02)
    assert pause_s(wanted("10ms..900ms"), 0.5) == 0


@pytest.mark.parametrize(("share", "stays"), [(0.98, True), (2.5, False)])
@pytest.mark.parametrize("seed", range(3))
def test_leader_survives_exactly_the_tolerated_pause(seed: int, share: float, stays: bool) -> None:
    """Pause the leader at the worst possible time, just before its next heartbeat."""
    of = wanted("10ms", 3)
    settings = Settings(election_timeout_min_s=0.3, election_timeout_max_s=0.6, heartbeat_interval_s=0.06)
    world = World(3, seed=seed, settings=settings, network=NetworkModel(of.latency.delay))
    world.run(5)
    leader = world.leader()
    assert leader is not None
    node = world.hosts[leader].node
    assert node is not None
    term = node.raft.term
    world.run(node.raft.heartbeat_deadline - world.now - 1e-6)
    world.pause(leader)
    world.run(share * pause_s(of, 0.3))
    world.resume(leader)
    world.run(1)
    assert (node.raft.term == term and world.leader() == leader) == stays


def test_longer_timeouts_split_less_and_take_longer(executor: Executor) -> None:
    advice = advise(wanted("10ms"), 50, 0, executor, quiet)
    assert [result.split for result in advice.rows] == sorted((result.split for result in advice.rows), reverse=True)
    assert advice.rows[0].failover_s < advice.rows[-1].failover_s
    assert all(result.p99_s > result.simulated_s for result in advice.rows)
    assert all(result.heartbeat_s == result.timeout_s / 5 for result in advice.rows)


def test_same_seed_gives_the_same_advice(executor: Executor) -> None:
    of = wanted("5ms..15ms", 3)
    first, again = (row(of, 0.1, 60, 3, executor) for _ in range(2))
    assert first == again
    assert row(of, 0.1, 60, 4, executor) != first


def test_worst_valid_inputs_have_an_acceptable_timeout() -> None:
    """Use the worst valid inputs: the largest cluster, the most failed servers, and the highest latency."""
    worst = wanted("1s", 25, 12, write_ms=1000, pause_ms=60_000)
    assert any(not objection(worst, step_s, timing(worst, step_s).split) for step_s in STEPS_S)
    with pytest.raises(NoAdvice):
        wanted("1s", 25, 13)
