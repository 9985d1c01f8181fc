"""The fixtures' faults accumulate, and their roles select members."""

from __future__ import annotations

import aiohttp
import pytest

from raftsim.testing import ClusterError, simulate


def test_second_isolation_loses_quorum_in_virtual_time():
    async def main(cluster):
        first = cluster.isolate("leader")
        second = cluster.isolate(await cluster.wait_for_leader(other_than=first))
        with pytest.raises(ClusterError, match="no leader"):
            await cluster.wait_for_leader(other_than=second)
        cluster.heal()
        await cluster.wait_for_leader()

    simulate(main, seed=1)


@pytest.mark.live
def test_second_isolation_loses_quorum_on_live_servers(raftsim_cluster):
    first = raftsim_cluster.isolate(raftsim_cluster.leader)
    second = raftsim_cluster.isolate(raftsim_cluster.wait_for_leader(other_than=first))
    with pytest.raises(ClusterError, match="no leader"):
        raftsim_cluster.wait_for_leader(other_than=second, timeout_s=4)


def test_removed_server_is_not_selected_in_virtual_time():
    async def main(cluster):
        url = f"{cluster.address}/v1/operator/raft/peer"
        address = cluster.rpc_address("follower")
        async with aiohttp.request("DELETE", url, params={"address": address}) as response:
            assert response.status == 200
        assert [status.rpc_address for status in cluster.status() if status.membership == "removed"] == [address]
        assert cluster.rpc_address("follower") != address

    simulate(main, seed=1)
