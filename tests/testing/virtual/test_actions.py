"""An action that's scheduled with `after` either runs on time or fails the run."""

import asyncio
import threading
import time
from collections.abc import Callable
from contextlib import suppress

import pytest
import requests

from raftsim.testing import ClusterError, SimulationWarning, VirtualCluster, simulate

WORK: dict[str, Callable[[str], object]] = {
    "request": lambda address: requests.get(f"{address}/v1/status/leader", timeout=5),
    "sleep": lambda _: time.sleep(0.1),
    "yield": lambda _: time.sleep(0),
    "poll": lambda _: threading.Event().wait(0.001),
    "read the clock": lambda _: time.monotonic(),
}


@pytest.mark.parametrize("on_thread", [False, True])
@pytest.mark.parametrize("work", WORK)
def test_action_runs_whatever_the_program_is_doing(work: str, on_thread: bool) -> None:
    async def main(cluster: VirtualCluster) -> bool:
        killed: list[str] = []
        cluster.after(0.005, lambda: killed.append(cluster.kill("follower")))

        def work_until_killed() -> bool:
            for _ in range(2000):
                WORK[work](cluster.address)
                if killed:
                    return True
            return False

        return await asyncio.to_thread(work_until_killed) if on_thread else work_until_killed()

    assert simulate(main)


@pytest.mark.filterwarnings("ignore:.*kept the event loop from running")
def test_action_can_block_and_use_the_event_loop() -> None:
    async def main(cluster: VirtualCluster) -> list[str]:
        steps: list[str] = []

        def slow_action() -> None:
            time.sleep(2)
            asyncio.get_running_loop().call_soon(steps.append, "slow")

        cluster.after(1, slow_action)
        cluster.after(2, steps.append, "quick")
        await asyncio.sleep(4)
        return steps

    assert simulate(main) == ["quick", "slow"]


def test_retry_loop_cannot_swallow_a_failed_action() -> None:
    async def main(cluster: VirtualCluster) -> None:
        cluster.after(1, cluster.kill, "n9")
        for _ in range(5):
            with suppress(BaseException):
                time.sleep(1)  # noqa: ASYNC251

    with pytest.raises(ClusterError, match="unknown server 'n9'"):
        simulate(main)


def test_overdue_action_fails_the_run() -> None:
    async def main(cluster: VirtualCluster) -> None:
        cluster.after(0, cluster.kill, "leader")

    with pytest.raises(RuntimeError, match=r"the action kill, .* was due but never ran"):
        simulate(main)


def test_action_that_is_not_yet_due_is_discarded() -> None:
    calls: list[str] = []

    async def main(cluster: VirtualCluster) -> None:
        cluster.after(0.00001, calls.append, "late")

    simulate(main)
    assert calls == []


def test_async_action_runs_and_can_fail() -> None:
    async def main(cluster: VirtualCluster) -> None:
        cluster.after(1, cluster.wait_until, bool, 1, "still waiting")
        await asyncio.sleep(3)

    with pytest.raises(ClusterError, match="still waiting"):
        simulate(main)


def test_async_action_delayed_by_blocking_call_fails_run() -> None:
    async def main(cluster: VirtualCluster) -> None:
        cluster.after(1, cluster.wait_for_leader)
        time.sleep(2)  # noqa: ASYNC251

    with pytest.raises(RuntimeError, match="event loop was blocked"):
        simulate(main)


def test_failed_future_returned_by_action_fails_run() -> None:
    async def check() -> None:
        raise LookupError("lost write")

    async def main(cluster: VirtualCluster) -> None:
        cluster.after(0, lambda: asyncio.gather(check()))
        await asyncio.sleep(1)

    with pytest.raises(LookupError, match="lost write"):
        simulate(main)


def test_action_that_blocks_the_event_loop_is_reported() -> None:
    async def main(cluster: VirtualCluster) -> None:
        cluster.after(0, time.sleep, 2)
        await asyncio.sleep(1)

    with pytest.warns(SimulationWarning, match="kept the event loop from running"):
        simulate(main)


def test_async_condition_cannot_outlast_its_timeout() -> None:
    with pytest.raises(ClusterError, match="still false after 1 s"):
        simulate(lambda cluster: cluster.wait_until(lambda: asyncio.sleep(60, result=True), timeout_s=1))


def test_condition_can_return_a_pending_future() -> None:
    async def main(cluster: VirtualCluster) -> bool:
        future = asyncio.get_running_loop().create_future()
        await cluster.wait_until(lambda: future, timeout_s=1)
        return future.done()

    with pytest.warns(SimulationWarning, match="treated as true without being awaited"):
        assert not simulate(main, limit_s=5)


@pytest.mark.parametrize("blocked_s", [0, 1])
def test_fault_delayed_by_blocking_call_is_reported(blocked_s: float, recwarn: pytest.WarningsRecorder) -> None:
    async def main(cluster: VirtualCluster) -> None:
        async def kill_later() -> None:
            await asyncio.sleep(0.2)
            await asyncio.sleep(0.01)
            cluster.kill("leader")

        cluster.after(0, kill_later)
        await asyncio.sleep(0.1)
        time.sleep(blocked_s)  # noqa: ASYNC251
        await asyncio.sleep(0.2)

    simulate(main)
    assert any("delayed the action kill_later" in str(warning.message) for warning in recwarn) == bool(blocked_s)
