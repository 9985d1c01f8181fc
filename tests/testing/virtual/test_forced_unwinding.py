"""A run ends even if the program's retry loop swallows every exception."""

import asyncio
import queue
import sys
import time
from collections.abc import Callable
from contextlib import suppress

import pytest

from raftsim.testing import SimulationStalled, VirtualCluster, simulate

ATTEMPTS = 5000  # A real retry loop has no limit, but a failing test must not hang.


def send_request(attempts: list[None]) -> None:
    try:
        time.sleep(1)
    finally:
        attempts.append(None)


def retry_with_except(attempts: list[None]) -> None:
    while len(attempts) < ATTEMPTS:
        try:
            send_request(attempts)
        except BaseException:  # noqa: BLE001
            continue


def retry_with_suppress(attempts: list[None]) -> None:
    while len(attempts) < ATTEMPTS:
        with suppress(BaseException):
            send_request(attempts)


@pytest.mark.parametrize("retry", [retry_with_except, retry_with_suppress])
def test_retry_loop_cannot_swallow_the_time_limit(retry: Callable[[list[None]], None]) -> None:
    async def main(_: VirtualCluster) -> None:
        retry(attempts)

    attempts: list[None] = []
    trace_function = sys.gettrace()
    with pytest.raises(SimulationStalled, match="didn't finish within 3 s"):
        simulate(main, limit_s=3)
    assert len(attempts) < ATTEMPTS
    assert sys.gettrace() is trace_function


def test_interrupted_loop_leaves_no_exception_context_behind() -> None:
    def poll() -> None:
        for _ in range(ATTEMPTS):
            with suppress(BaseException):
                try:
                    queue.Queue().get_nowait()
                except queue.Empty:
                    time.sleep(1)

    async def main(_: VirtualCluster) -> None:
        asyncio.get_running_loop().call_soon(poll)
        await asyncio.sleep(9)

    with pytest.raises(SimulationStalled):
        simulate(main, limit_s=3)
    assert sys.exception() is None
