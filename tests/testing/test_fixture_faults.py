"""The fixtures' faults accumulate, and their roles select members."""

import asyncio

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


async def test_inject_explains_invalid_arguments(virtual_cluster):
    for arguments, parameters, message in [
        (["flood", "n1"], {}, "unknown fault 'flood'"),
        (["slow"], {"apply": "1ms"}, "requires a server"),
        (["loss", "n1"], {"rate": 0.1}, "whole network"),
        (["loss"], {"rate": 2}, "got 2"),
        (["slow", "n1"], {}, "apply"),
        (["pause", "n1"], {"length": 1}, "length"),
        (["clock", "n1"], {}, "'rate' or 'jump'"),
        (["cut", "n1"], {"to": "n9"}, "unknown server 'n9'"),
        (["cut", "n1"], {"delay": "1ms"}, "delay"),
        (["clog", "n1"], {}, "exactly one of 'cut', 'clog'"),
        (["link", "n1"], {"to": "n2"}, "link properties"),
        (["link"], {"loss": 2}, "got 2"),
        (["drift", "n1"], {"drift": "fast"}, "expected a drift"),
        (["rot", "n1"], {"rot": 10**9}, "rot"),
    ]:
        with pytest.raises(ClusterError, match=message):
            virtual_cluster.inject(*arguments, **parameters)
    assert virtual_cluster._context.fault_table.rows == []


async def test_injected_cut_has_one_direction(virtual_cluster):
    follower = virtual_cluster.inject("cut", "follower", to="leader")
    assert (await virtual_cluster.write("a", "b")).ok
    index = virtual_cluster.commit_index()
    status_of = virtual_cluster.status
    await virtual_cluster.wait_until(lambda: status_of(follower)["last_log_index"] >= index)
    await asyncio.sleep(0.1)
    acknowledged = {peer["id"]: peer["match_index"] for peer in status_of(virtual_cluster.leader)["followers"]}
    assert acknowledged[virtual_cluster.raft_id(follower)] < index


async def test_injected_clog_delays_the_client(virtual_cluster):
    end_s = virtual_cluster.now + 2
    virtual_cluster.inject("clog", "client", clog=2)
    async with aiohttp.request("GET", f"{virtual_cluster.address}/v1/status/leader"):
        assert virtual_cluster.now >= end_s


@pytest.mark.virtual(require_effects=False)
async def test_clear_faults_starts_the_servers_that_can_start(virtual_cluster):
    virtual_cluster.inject("partition", split="halves")
    virtual_cluster.kill(virtual_cluster.disk("n1", rot=2))
    virtual_cluster.inject("kill", "n2")
    virtual_cluster.clear_faults()
    with pytest.raises(ClusterError, match="n1 failed to start"):
        virtual_cluster.restart("n1")
    await virtual_cluster.wait_for_leader()
