"""Forked agents end in the same ways as agents in new interpreters."""

from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from raftsim.local_cluster.cluster import LocalCluster
from raftsim.local_cluster.cluster_spec import ClusterSpec
from tests.agent.processes import PATIENCE_S

pytestmark = [pytest.mark.live, pytest.mark.linux]


@pytest.mark.parametrize("module", ["tests.forked.server", pytest.param("raftsim", marks=pytest.mark.unforked)])
def test_tied_agent_dies_with_the_thread_that_started_it(tmp_path, module):
    cluster = LocalCluster.create(tmp_path / "c", ClusterSpec(1, http_port=0, rpc_port=0), tied=True)
    node = cluster.nodes["n1"]
    try:
        with ThreadPoolExecutor(1) as thread:
            thread.submit(cluster.start).result()
            assert module in Path(f"/proc/{node.process().pid}/cmdline").read_text().split("\0")
        assert node.wait(PATIENCE_S)
        assert node.describe_exit() == "killed by SIGKILL"
    finally:
        cluster.destroy()
