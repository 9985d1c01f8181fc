"""On both fixtures, isolating a second server leaves the first one isolated."""

from __future__ import annotations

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
