"""`injecting` makes faults strike during the requests of a program in `simulate`."""

import asyncio

import pytest
import requests

from raftsim.scenario import BadScenario
from raftsim.testing import VacuousTestWarning, simulate


async def write_until_leader_fails(cluster):
    """Return whether the write that failed was stored anyway."""
    url, body = cluster.address, {"Items": {"value": "x"}}
    with cluster.injecting([{"crash": "leader"}]):
        for number in range(100):
            try:
                await asyncio.to_thread(requests.put, f"{url}/v1/var/{number}", json=body, timeout=1)
            except requests.RequestException:
                break
        else:
            pytest.fail("no request failed")
    assert all(cluster.status(name) for name in cluster.names)
    await cluster.wait_for_leader()
    return await cluster.value(str(number)) is not None


def test_fault_can_lose_a_request_or_its_response():
    stored = [simulate(write_until_leader_fails, seed) for seed in range(8)]
    assert set(stored) == {False, True}
    assert simulate(write_until_leader_fails, 3) == stored[3]


def test_block_without_a_request_is_reported():
    async def main(cluster):
        with cluster.injecting({"crash": "leader"}):
            await asyncio.sleep(2)

    with pytest.warns(VacuousTestWarning, match="injecting: no server got a request"):
        simulate(main)


def test_invalid_step_fails_the_run():
    async def main(cluster):
        with cluster.injecting([{"crsh": "leader"}]):
            await asyncio.sleep(2)

    with pytest.raises(BadScenario, match="unknown step 'crsh'"):
        simulate(main)
