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


async def follows(cluster, name):
    """Return whether a server gets a new write within a second."""
    assert (await cluster.write("a", "b", via="n1")).ok
    await asyncio.sleep(1)
    return cluster.status(name)["commit_index"] == cluster.commit_index()


@pytest.mark.parametrize("is_concurrent", [False, True])
@pytest.mark.parametrize("fault", [{"cut": True}, {"clog": "1m"}, {"delay": "1m"}], ids=str)
def test_only_the_blocks_own_link_faults_end(fault, is_concurrent):
    async def main(cluster):
        own, injected = ({"from": "n1", "to": name, **fault} for name in ("n4", "n5"))
        if not is_concurrent:
            cluster.link(own)
        with cluster.injecting([{"link": injected}, {"run": "5s"}]):
            await asyncio.to_thread(requests.get, f"{cluster.address}/v1/status/leader", timeout=1)
            await asyncio.sleep(4)
            if is_concurrent:
                cluster.link(own)
            assert not await follows(cluster, "n5")
        return [await follows(cluster, name) for name in ("n4", "n5")]

    assert simulate(main, cluster={"nodes": 5, "leader": "n1"}) == [False, True]


def test_server_that_the_test_killed_stays_down():
    async def main(cluster):
        cluster.kill("n3")
        with cluster.injecting([{"wipe": "n3"}, {"pause": "n2"}]):
            await asyncio.to_thread(requests.get, f"{cluster.http_address('n1')}/v1/status/leader", timeout=1)
            await asyncio.sleep(4)
        return [name for name in cluster.names if cluster.status(name)]

    assert simulate(main) == ["n1", "n2"]
