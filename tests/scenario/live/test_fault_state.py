"""Sending faults to live servers."""

import pytest

from raftsim.agent.process import RUNNING
from raftsim.local_cluster.cluster import LocalCluster
from raftsim.local_cluster.cluster_spec import ClusterSpec
from raftsim.local_cluster.fault_file import faults_file_of
from raftsim.scenario.live.fault_state import DesiredFaults, LiveFaultState

pytestmark = pytest.mark.live


def test_every_file_is_current_when_a_relay_reloads(tmp_path, monkeypatch):
    """A product's relays read all the files, but only a running server makes them reload."""
    cluster = LocalCluster.create(tmp_path / "cluster", ClusterSpec(nodes=2, http_port=0, rpc_port=0))
    running, down = cluster.nodes.values()
    seen = []
    monkeypatch.setattr(running, "state", lambda: RUNNING)
    monkeypatch.setattr(running, "change_faults", lambda *_: seen.append(faults_file_of(down)))
    state = LiveFaultState(cluster, {})
    state.desired.update(n1=DesiredFaults(), n2=DesiredFaults(cuts={("a", "b")}))
    state.push(["n1", "n2"], "links")
    assert seen == [faults_file_of(down)]
