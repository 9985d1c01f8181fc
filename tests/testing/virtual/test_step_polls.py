"""A waiting step doesn't keep the program's event loop busy, and behaves as if it polled by itself."""

import asyncio

import pytest

from raftsim.testing import ClusterError, VirtualCluster, simulate
from tests.call_count import counted_calls


def test_waiting_step_costs_about_as_much_as_sleeping() -> None:
    async def main(cluster: VirtualCluster) -> tuple[int, int]:
        with counted_calls() as sleeping:
            await asyncio.sleep(10)
        with counted_calls() as waiting:
            await cluster.run("10s")
        return sleeping.total, waiting.total

    sleeping, waiting = simulate(main)
    assert waiting < 4 * sleeping


def test_concurrent_steps_each_end_on_time() -> None:
    async def main(cluster: VirtualCluster) -> list[float]:
        start = cluster.now

        async def run(seconds: float) -> float:
            await cluster.run(seconds)
            return cluster.now - start

        in_thread = asyncio.to_thread(asyncio.run, run(0.5))
        return list(await asyncio.gather(run(1.0), run(0.0123), in_thread))

    assert simulate(main) == pytest.approx([1.0, 0.0123, 0.5], abs=1e-5)


def test_canceled_step_is_no_longer_polled() -> None:
    async def main(cluster: VirtualCluster) -> None:
        polled_at = []
        with pytest.raises(TimeoutError):
            async with asyncio.timeout(1):
                await cluster._context.spend(lambda _: bool(polled_at.append(cluster.now)), 60)
        canceled_at = cluster.now
        await asyncio.sleep(1)
        assert canceled_at - 0.01 < polled_at[-1] <= canceled_at

    simulate(main)


def test_error_in_a_poll_is_raised_by_the_step() -> None:
    async def main(cluster: VirtualCluster) -> None:
        errors = [ClusterError("only raised once")]
        due = cluster.now + 1

        def holds(_: object) -> bool:
            if errors and cluster.now > due:
                raise errors.pop()
            return False

        with pytest.raises(ClusterError, match="only raised once"):
            await cluster._context.spend(holds, 60)
        assert cluster.now < due + 0.01

    simulate(main)
