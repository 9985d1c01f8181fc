"""A replicated class on three server processes."""

import httpx
import pytest

from raftsim.client import Client
from tests.replicated.banks import Bank


@pytest.mark.live
@pytest.mark.raftsim(machine=Bank)
async def test_leader_crash_removal_and_restore(raftsim_cluster):
    cluster = raftsim_cluster
    async with Client(map(cluster.rpc_address, cluster.names)) as client, httpx.AsyncClient(timeout=60) as http:
        assert await client.call(Bank.transfer, "alice", "bob", 10) == 90
        backup = (await http.get(f"{cluster.address}/v1/operator/snapshot")).raise_for_status()
        old = cluster.kill("leader")
        assert await client.call(Bank.transfer, "alice", "bob", 10) == 80
        assert cluster.remove_peer(old).ok
        (await http.put(f"{cluster.address}/v1/operator/snapshot", content=backup.content)).raise_for_status()
        assert await client.call(Bank.transfer, "alice", "bob", 1) == 89
    assert cluster.call(Bank.balance, "bob").unwrap() == 111
