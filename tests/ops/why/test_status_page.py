"""The verdict that a server's status page gets from its child process."""

import json
from contextlib import suppress
from pathlib import Path

import pytest

from raftsim.agent.process import DEAD
from raftsim.local_cluster.cluster import LocalCluster
from raftsim.local_cluster.cluster_spec import ClusterSpec
from raftsim.local_cluster.credentials import Credentials
from raftsim.local_cluster.errors import ClusterError
from raftsim.ops.why.monitor import settled_verdict
from tests.polling import wait_until

pytestmark = [pytest.mark.integration, pytest.mark.live]


def test_viewer_without_a_token_sees_no_logs_or_faults(tmp_path: Path) -> None:
    spec = ClusterSpec(3, 0, 0, faults=True, acl=True, tls=True)
    cluster = LocalCluster.create(tmp_path / "cluster", spec, tied=True)
    try:
        cluster.start()
        assert cluster.await_leader(60)
        n1, n2, n3 = cluster.nodes.values()
        n3.change_faults({"disk": {"room": 0}}, cluster.credentials)
        n2.change_faults({"disk": {"room": 1 << 30}}, cluster.credentials)
        with suppress(ClusterError):  # n3 may be the leader.
            n1.exchange("/v1/var/a", {"Items": {"a": "b"}}, cluster.credentials)
        wait_until(lambda: n3.state() == DEAD, within_s=60)
        owners = settled_verdict(cluster)
        assert owners.faults
        assert "No space left" in " ".join(owners.problems)

        def read() -> str:
            shown = json.dumps(n1.exchange("/ui/verdict", None, Credentials(cluster.credentials.tls, "")))
            return shown if "n3 stopped" in shown else ""

        shown = wait_until(read, within_s=60, interval_s=0.3)
        assert "No space left" not in shown
        assert not any(fault in shown for fault in owners.faults)
    finally:
        cluster.destroy()
