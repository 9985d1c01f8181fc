"""Steps from the web UI, mixed with changes that other commands make."""

from __future__ import annotations

from contextlib import closing

from raftsim.faults.partition_shapes import links_around
from raftsim.local_cluster.cluster import LocalCluster
from raftsim.local_cluster.cluster_faults import link_faults
from raftsim.local_cluster.cluster_spec import ClusterSpec
from raftsim.scenario.interactive.live_steps import LiveInteractiveSteps


def test_server_that_another_command_healed_is_not_isolated_again(tmp_path):
    cluster = LocalCluster.create(tmp_path / "cluster", ClusterSpec(faults=True, http_port=0, rpc_port=0), tied=True)
    try:
        cluster.start()
        with closing(LiveInteractiveSteps(cluster)) as steps:
            steps.do({"isolate": "n1"}).result()
            cluster.heal()
            cluster.isolate("n2")
            steps.do({"link": {"from": "n3", "to": "n2", "loss": "10%"}}).result()
            assert set(link_faults(cluster)) == links_around(["n2"], cluster.nodes)
    finally:
        cluster.destroy()
