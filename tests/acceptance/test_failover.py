"""Kill and pause live servers under load. No acknowledged write may be lost, and no read may be stale."""

import asyncio

import pytest

from raftsim.local_cluster.cluster import LocalCluster, leader_of
from raftsim.local_cluster.cluster_status import NodeStatus
from tests.acceptance.load import until_acked, writers
from tests.depth import scaled
from tests.polling import wait_until

pytestmark = [pytest.mark.live, pytest.mark.timeout(300)]

NEW_LEADER_BOUND_S = 15.0  # generous: this machine may be busy; benchmarks.failover measures the usual time


def addresses(cluster: LocalCluster) -> list[str]:
    return [node.plan.http_address for node in cluster.nodes.values()]


async def new_leader(cluster: LocalCluster, old: NodeStatus) -> NodeStatus:
    def successor() -> NodeStatus | None:
        leader = leader_of(cluster.status())
        return leader if leader and leader.term > old.term and leader.name != old.name else None

    return await asyncio.to_thread(wait_until, successor, within_s=NEW_LEADER_BOUND_S)


async def test_acknowledged_writes_survive_leader_kills(cluster: LocalCluster) -> None:
    leaders = scaled(3, at_least=2)
    async with writers(addresses(cluster), count=16) as load:
        for _ in range(leaders):
            await until_acked(load, 50)
            leader = leader_of(await asyncio.to_thread(cluster.status))
            assert leader is not None
            await asyncio.to_thread(cluster.kill, leader.name)
            await new_leader(cluster, leader)
            await asyncio.to_thread(cluster.restart, leader.name)
        await until_acked(load, 50)
        load.stopping = True
        assert await load.lost() == []
    assert len(load.acked) > 50 * leaders


@pytest.mark.unforked
async def test_resumed_leader_serves_no_stale_reads(cluster: LocalCluster) -> None:
    servers = addresses(cluster)
    async with writers(servers, count=8) as load:
        await until_acked(load, 50)
        assert await load.put(servers[0], "watched", "before")
        paused = leader_of(await asyncio.to_thread(cluster.status))
        assert paused is not None
        await asyncio.to_thread(cluster.pause, paused.name)
        leader = await new_leader(cluster, paused)
        assert await load.put(leader.http_address, "watched", "after")
        # The paused server receives these reads when it resumes, before it learns of the new leader.
        reads = [asyncio.create_task(load.get(paused.http_address, "watched")) for _ in range(20)]
        for count in range(100):
            assert await load.put(leader.http_address, f"meanwhile/{count}", "written")
        await asyncio.to_thread(cluster.resume, paused.name)
        assert set(await asyncio.gather(*reads)) == {"after"}
        await until_acked(load, 50)
        load.stopping = True
        assert await load.lost() == []
