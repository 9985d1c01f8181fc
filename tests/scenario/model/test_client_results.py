"""The longest outage and the latencies that a group of clients sees."""

from itertools import pairwise
from math import inf
from random import Random

import pytest

from raftsim.check import Operation
from raftsim.scenario import Cluster
from raftsim.scenario.model.client_results import ClientGroupResults
from tests.call_count import counted_calls


class FakeShift:
    """A shift with responses at these times."""

    idle = True

    def __init__(self, *answers: float) -> None:
        self.operations = [Operation("c", "put", "k", time, None, time - 0.1, time) for time in answers]
        self.failed: list[tuple[float, float]] = []
        self.in_flight: list[float] = []

    def stop(self) -> None: ...

    def unanswered(self, skip: int = 0) -> list[tuple[float, float]]:
        return self.failed[skip:] + [(called, inf) for called in self.in_flight]

    def history(self) -> list[Operation]:
        return self.operations


def test_longest_gap_excludes_stopped_periods() -> None:
    times = iter([0.0, 5.0, 6.0, *[20.0] * 20])
    shifts = iter([FakeShift(1.0, 2.0, 4.5), FakeShift(7.0, 15.0)])
    crowd = ClientGroupResults("c", lambda _: next(shifts), lambda: next(times))
    crowd.stop()
    crowd.start()
    assert crowd.longest_gap(0.0) == 8.0  # between 7 and 15; no client was working from 5 to 6
    assert crowd.longest_gap(15.5) == 4.5
    assert crowd.acked(1.5) == 4


@pytest.mark.parametrize("seed", range(5))
@pytest.mark.parametrize("failure_rate", [0, 0.2, 0.9])
def test_results_match_a_computation_from_the_whole_history(seed: int, failure_rate: float) -> None:
    rng = Random(seed)
    now = 0.0
    shift = FakeShift()
    group = ClientGroupResults("c", lambda _: shift, lambda: now)
    assert (group.longest_gap(0.0), group.latency(0.0, 0.5)) == (0.0, None)
    for _ in range(150):
        now += rng.choice([0, 1, 1, 2, rng.randrange(30)])
        called = max(0.0, now - rng.randrange(9))
        shift.in_flight = [max(0.0, now - rng.randrange(40)) for _ in range(rng.randrange(5))]
        if rng.random() < failure_rate:
            shift.failed.append((called, now))
        else:
            # Clients report in order. Only the timing of failed calls relies on that.
            returned = now if failure_rate else max(called, now - rng.choice([0, 0, 0, 3]))
            shift.operations.append(Operation("c", "put", "k", 1, None, called, returned))
        since, quantile = rng.choice([0.0, min(5.0, now), rng.randint(0, int(now))]), rng.choice([0, 0.5, 0.9, 1])
        responses = sorted(operation.returned for operation in shift.operations)
        times = [*([since] if since else []), *(time for time in responses if time >= since), now]
        assert group.longest_gap(since) == max((after - before for before, after in pairwise(times)), default=0)
        calls = [(operation.called, operation.returned) for operation in shift.operations]
        for start, end in shift.unanswered():
            calls.append((start, min([now, *(time for time in responses if time >= end)])))
        latencies = sorted(end - start for start, end in calls if start >= since)
        expected = latencies[min(len(latencies) - 1, int(quantile * len(latencies)))] if latencies else None
        assert group.latency(since, quantile) == expected


@pytest.mark.parametrize("name", ["unavailable", "latency"])
def test_condition_does_not_examine_earlier_operations_again(name: str) -> None:
    cluster = Cluster.simulated(1, clients=[{"name": "app", "rate": "200/s"}])
    condition = {name: {"client": "app", "max": "5s"}}

    def calls_after(acked: int) -> int:
        cluster.until({"client": "app", "acked": f">= {acked}"})
        assert cluster.holds(condition)
        with counted_calls() as calls:
            assert cluster.holds(condition)
        return calls.total

    early = calls_after(30)
    assert calls_after(300) < 1.2 * early


def test_failed_call_is_timed_until_its_clients_stop() -> None:
    now = 0.0
    first, second = FakeShift(), FakeShift()
    shifts = iter([first, second])
    group = ClientGroupResults("c", lambda _: next(shifts), lambda: now)
    first.failed.append((1.0, 2.0))
    now = 3.0
    assert group.latency(0.0, 1) == 2.0
    now = 4.0
    group.stop()
    group.start()
    first.failed.append((3.5, 5.0))
    second.failed.append((6.0, 7.0))
    now = 20.0
    assert [group.latency(0.0, quantile) for quantile in (0, 0.5, 1)] == [1.5, 3.0, 14.0]


@pytest.mark.parametrize("has_recovered", [False, True])
def test_latency_does_not_examine_failed_calls_again(has_recovered: bool) -> None:
    def calls_after(outage_s: int) -> int:
        cluster = Cluster.simulated(1, clients=[{"name": "app", "count": 32, "rate": "100/s"}])
        cluster.until({"client": "app", "acked": ">= 10"})
        servers = [cluster.kill(name) for name in ("n1", "n2")]
        cluster.run(outage_s)
        if has_recovered:
            for name in servers:
                cluster.restart(name)
            cluster.run(3)
        condition = {"latency": {"client": "app", "p99": "60s"}}
        assert cluster.holds(condition)
        with counted_calls() as calls:
            assert cluster.holds(condition)
        return calls.total

    assert calls_after(20) < 1.3 * calls_after(2)
