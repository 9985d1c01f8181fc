"""A run reports the wall-clock timestamps that the program took before it."""

import asyncio
import datetime as dt
import logging
import time
from collections.abc import Callable
from typing import Any

import pytest
import requests

from raftsim.testing import SimulationWarning, VirtualCluster, simulate

CLOCKS = {
    "seconds": time.time,
    "milliseconds": lambda: time.time_ns() // 10**6,
    "datetime": lambda: dt.datetime.now(dt.UTC),
}


class Heartbeats:
    def __init__(self, clock: Callable[[], Any]) -> None:
        self.clock = clock
        self.times: dict[str, Any] = {}

    def beat(self) -> None:
        self.times["worker"] = self.clock()

    async def beat_twice(self, _: VirtualCluster) -> None:
        self.beat()
        await asyncio.sleep(1)
        logging.getLogger(__name__).warning("Log records have timestamps too.")
        self.beat()


@pytest.mark.parametrize("name", CLOCKS)
def test_timestamp_from_real_time_is_reported(name: str) -> None:
    heartbeats = Heartbeats(CLOCKS[name])
    heartbeats.beat()
    with pytest.warns(SimulationWarning, match=r"self .*from real time"):
        simulate(heartbeats.beat_twice)


@pytest.mark.parametrize("name", CLOCKS)
def test_timestamp_from_an_earlier_run_is_reported(name: str) -> None:
    heartbeats = Heartbeats(CLOCKS[name])
    simulate(heartbeats.beat_twice)
    with pytest.warns(SimulationWarning, match=r"self .*from an earlier run"):
        simulate(heartbeats.beat_twice)


def test_stalled_rate_limiter_is_explained() -> None:
    next_call = time.time() + 1

    async def main(_: VirtualCluster) -> None:
        await asyncio.sleep(next_call - time.time())

    with pytest.raises(RuntimeError, match=r"next_call .*from real time"):
        simulate(main, limit_s=5)


def test_object_that_is_reset_is_not_reported(recwarn: pytest.WarningsRecorder) -> None:
    heartbeats = Heartbeats(time.time)
    for _ in range(2):
        heartbeats.times.clear()
        simulate(heartbeats.beat_twice)
    assert not recwarn


def test_shared_http_session_is_not_reported(recwarn: pytest.WarningsRecorder) -> None:
    session = requests.Session()

    async def main(cluster: VirtualCluster) -> None:
        await asyncio.sleep(2)
        session.get(f"{cluster.address}/v1/status/leader").raise_for_status()

    with session:
        for seed in range(2):
            simulate(main, seed)
    assert not recwarn
