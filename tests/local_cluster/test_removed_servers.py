"""Another product's removed servers, which only its running servers can reveal."""

from dataclasses import replace

import pytest

from raftsim.agent.process import RUNNING
from raftsim.local_cluster.cluster import LocalCluster
from raftsim.local_cluster.cluster_spec import ClusterSpec
from raftsim.local_cluster.cluster_status import Membership, NodeStatus
from raftsim.local_cluster.removed_servers import note_removals, removed_servers


def round_of_statuses(cluster, members):
    """Return the statuses while n1 leads these members."""
    servers = [{"id": cluster.nodes[name].plan.id, "voter": name == "n1"} for name in members]
    id = servers[0]["id"]
    raft = {"id": id, "leader": id, "term": 1, "configuration": {"index": 1, "committed": True, "servers": servers}}
    second = Membership.NON_VOTER if "n2" in members else Membership.REMOVED
    return [
        NodeStatus("n1", 1, RUNNING, "", "", raft, Membership.VOTER),
        NodeStatus("n2", 2, RUNNING, "", "", None, second),
    ]


@pytest.mark.parametrize(("autopilot", "expected"), [(False, ["n2"]), (True, [])])
def test_removal_is_remembered_while_the_cluster_is_down(tmp_path, monkeypatch, autopilot, expected):
    cluster = LocalCluster.create(tmp_path / "cluster", ClusterSpec(2, 0, 0, autopilot=autopilot))
    cluster.plan = replace(cluster.plan, spec=replace(cluster.plan.spec, program="nomad"))
    monkeypatch.setattr(cluster.nodes["n1"], "has_data", lambda: True)
    assert removed_servers(cluster) == []
    note_removals(cluster, round_of_statuses(cluster, ["n1"]))
    assert removed_servers(cluster) == expected
    note_removals(cluster, round_of_statuses(cluster, ["n1", "n2"]))
    assert removed_servers(cluster) == []
