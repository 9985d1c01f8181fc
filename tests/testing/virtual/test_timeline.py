"""A monotonic timestamp from real time or from an earlier run is in the past, although each run's clock starts at 0."""

import asyncio
import json
import marshal
import pickle
import random
import statistics
import time
import weakref
from collections.abc import Callable

import pytest

from raftsim.testing import SimulationWarning, VirtualCluster, simulate
from raftsim.virtual.timeline import Seconds, Timeline

# Each clock, with its units per second
CLOCKS: dict[str, tuple[Callable[[], float], int]] = {
    "monotonic": (time.monotonic, 1),
    "perf_counter": (time.perf_counter, 1),
    "monotonic_ns": (time.monotonic_ns, 10**9),
}


class RateLimiter:
    """Allows one call every ten seconds."""

    def __init__(self, clock: Callable[[], float], per_second: int) -> None:
        self.clock = clock
        self.per_second = per_second
        self.last_call = clock()

    def delay_s(self) -> float:
        return max(10 - (self.clock() - self.last_call) / self.per_second, 0)

    async def call_three_times(self, cluster: VirtualCluster) -> float:
        for _ in range(3):
            await asyncio.sleep(self.delay_s())
            self.last_call = self.clock()
        return cluster.now


@pytest.mark.parametrize("name", CLOCKS)
def test_rate_limiter_works_before_during_and_after_runs(name: str) -> None:
    limiter = RateLimiter(*CLOCKS[name])
    first, second, third = (simulate(limiter.call_three_times, limit_s=31) for _ in range(3))
    assert first == pytest.approx(30)
    assert 20 < second == third < 21
    assert limiter.delay_s() == 0


def test_sliding_window_on_the_loop_clock_forgets_earlier_runs() -> None:
    calls: list[float] = []

    async def count_recent_calls(_: VirtualCluster) -> int:
        now = asyncio.get_running_loop().time()
        calls.append(now)
        return sum(call > now - 60 for call in calls)

    assert [simulate(count_recent_calls) for _ in range(2)] == [1, 1]


def test_deadline_from_an_earlier_run_has_passed() -> None:
    deadlines: list[float] = []

    async def set_deadline(_: VirtualCluster) -> None:
        deadlines.append(time.monotonic() + 60)

    async def wait_for_deadline(cluster: VirtualCluster) -> float:
        (deadline,) = deadlines
        assert deadline < time.monotonic()
        is_due, start = asyncio.Event(), cluster.now
        asyncio.get_running_loop().call_at(deadline, is_due.set)
        await is_due.wait()
        return cluster.now - start

    simulate(set_deadline)
    assert simulate(wait_for_deadline) == 0


def test_lease_from_real_time_expires_and_is_reported() -> None:
    expires_at = time.monotonic() + 40

    async def main(_: VirtualCluster) -> list[bool]:
        was_valid = time.monotonic() < expires_at
        await asyncio.sleep(41)
        return [was_valid, time.monotonic() < expires_at]

    with pytest.warns(SimulationWarning, match="a deadline that was set in real time"):
        assert simulate(main) == [True, False]


def test_readings_from_finished_runs_are_ordinary_numbers() -> None:
    started = time.monotonic()

    async def read_clock(_: VirtualCluster) -> float:
        return max(time.monotonic(), started)

    first, second = simulate(read_clock), simulate(read_clock)
    assert type(first) is Seconds
    assert second - first == 0
    assert first >= second
    assert statistics.mean([first, second]) <= first
    assert json.loads(json.dumps(first)) == first
    assert type(pickle.loads(pickle.dumps(first))) is float


@pytest.mark.parametrize(
    ("seconds", "is_real"),
    [
        (299.123456789, True),
        (299.123456789 + 0.1, True),
        (320 + 1 / 3, True),
        (4000 + 1 / 3, False),
        (300.0, False),
        (299.5, False),
        (299.1234567894321, False),
        (0.123456789, False),
        (1.7e9 + 0.123, False),
    ],
)
def test_real_timestamps_are_recognized_soon_after_boot(
    seconds: float, is_real: bool, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("raftsim.virtual.timeline._IMPORTED_S", 290.0)
    assert Timeline(limit_s=310, real_start_s=300).is_real(seconds) == is_real


def test_readings_are_plain_numbers_unless_the_program_holds_an_old_timestamp() -> None:
    """Serializers such as orjson and PyYAML reject subclasses, and `marshal` stands in for them."""

    async def main(_: VirtualCluster) -> bytes:
        started = time.monotonic()
        await asyncio.sleep(1)
        return marshal.dumps([started, time.perf_counter(), time.monotonic_ns(), asyncio.get_running_loop().time()])

    assert simulate(main) == simulate(main)


def test_lease_from_earlier_run_has_expired() -> None:
    class Lease:
        duration_s = 60.0
        expires_at = 0.0

        async def try_acquire(self, _: VirtualCluster) -> bool:
            if time.monotonic() < self.expires_at:
                return False
            self.expires_at = time.monotonic() + self.duration_s
            return self.expires_at - time.monotonic() == pytest.approx(60, abs=0.01)

    lease = Lease()
    assert [simulate(lease.try_acquire) for _ in range(3)] == [True, True, True]


def test_duration_from_earlier_run_is_unchanged() -> None:
    class FailureDetector:
        timeout_s = 5.0

        async def suspects_after_one_second(self, _: VirtualCluster) -> bool:
            last_heartbeat = time.monotonic()
            await asyncio.sleep(1)
            is_suspected = last_heartbeat < time.monotonic() - self.timeout_s
            self.timeout_s = random.uniform(4, 6)
            return is_suspected

    detector = FailureDetector()
    assert [simulate(detector.suspects_after_one_second, seed) for seed in range(3)] == [False] * 3


@pytest.mark.parametrize("name", CLOCKS)
def test_long_lease_is_not_mistaken_for_a_real_timestamp(name: str) -> None:
    clock, per_second = CLOCKS[name]
    uptime_s = round(time.monotonic())

    def remaining_s(deadline: float) -> float:
        return (deadline - clock()) / per_second

    async def main(_: VirtualCluster) -> float:
        await asyncio.sleep(random.random())
        return remaining_s(clock() + uptime_s * per_second)

    assert simulate(main, limit_s=10) == pytest.approx(uptime_s)


def test_reading_a_clock_does_not_keep_local_variables_alive() -> None:
    async def main(_: VirtualCluster) -> bool:
        event = asyncio.Event()
        reference = weakref.ref(event)
        time.monotonic()
        del event
        return reference() is None

    assert simulate(main)


def test_busy_wait_on_the_loop_clock_ends() -> None:
    async def main(_: VirtualCluster) -> bool:
        loop = asyncio.get_running_loop()
        deadline = loop.time() + 0.01
        return any(loop.time() > deadline for _ in range(10_000))

    assert simulate(main)


def test_integer_that_is_too_large_for_a_float_is_not_a_timestamp() -> None:
    class Signer:
        async def rotate(self, _: VirtualCluster) -> bool:
            self.rotated_ns = time.monotonic_ns()
            self.key = random.getrandbits(2048)
            return time.monotonic_ns() < self.key

    signer = Signer()
    assert simulate(signer.rotate)
    assert simulate(signer.rotate)
