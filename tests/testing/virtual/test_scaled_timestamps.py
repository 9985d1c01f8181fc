"""A monotonic timestamp that an earlier run stored in another unit is reported."""

import asyncio
import time

import pytest

from raftsim.testing import SimulationWarning, simulate

CLOCKS = {
    "divided": lambda: time.monotonic_ns() // 1_000_000,
    "multiplied": lambda: time.monotonic() * 1000,
    "microseconds": lambda: int(time.perf_counter() * 1e6),
}


class CallLog:
    def __init__(self, clock):
        self.clock = clock
        self.calls = []

    async def record(self, cluster):
        await asyncio.sleep(1.234567 - cluster.now)
        self.calls.append(self.clock())


@pytest.mark.parametrize("name", CLOCKS)
def test_shared_timestamp_is_reported(name):
    log = CallLog(CLOCKS[name])
    simulate(log.record)
    with pytest.warns(SimulationWarning, match="CallLog.record .* self seems to hold a timestamp"):
        simulate(log.record)


def test_setting_that_equals_a_reading_is_not_reported(recwarn):
    log = CallLog(time.monotonic)
    log.interval_ms = 1234
    simulate(log.record)
    simulate(log.record)
    assert not recwarn


def test_coincidental_match_with_clock_reading_is_not_reported(recwarn):
    class Connection:
        async def poll(self, _):
            for _ in range(400):
                time.monotonic()
                self.body_length = 646
                await asyncio.sleep(0.001)

    connection = Connection()
    simulate(connection.poll, seed=0)
    simulate(connection.poll, seed=0)
    assert not recwarn


def test_cache_hit_does_not_hide_the_timestamp():
    class Cache:
        fetched_ms = None

        async def use_twice(self, cluster):
            await asyncio.sleep(1.234567 - cluster.now)
            for _ in range(2):
                now_ms = int(time.monotonic() * 1000)
                self.fetched_ms = self.fetched_ms or now_ms
                await asyncio.sleep(0.1)

    cache = Cache()
    simulate(cache.use_twice)
    with pytest.warns(SimulationWarning, match="seems to hold a timestamp"):
        simulate(cache.use_twice)
