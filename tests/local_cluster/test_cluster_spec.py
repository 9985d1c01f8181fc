"""Tests for cluster plans and cluster directories."""

import uuid
from dataclasses import replace
from pathlib import Path

import pytest

from raftsim.agent.config import load
from raftsim.agent.identity import identify
from raftsim.agent.startup import StoredState
from raftsim.local_cluster.cluster import LocalCluster
from raftsim.local_cluster.cluster_spec import ClusterSpec, load_plan, make_plan
from raftsim.local_cluster.errors import ClusterError
from raftsim.local_cluster.select_cluster import select_cluster
from raftsim.local_cluster.state_dir import cluster_dir, cluster_names, existing_cluster
from raftsim.server.storage.file_system import OS_FILES


def test_node_ports_are_spaced_by_ten(tmp_path: Path) -> None:
    nodes = make_plan(ClusterSpec(), tmp_path).nodes
    assert [node.name for node in nodes] == ["n1", "n2", "n3"]
    assert [node.http_address for node in nodes] == ["127.0.0.1:4646", "127.0.0.1:4656", "127.0.0.1:4666"]
    assert [node.id for node in nodes] == ["127.0.0.1:4647", "127.0.0.1:4657", "127.0.0.1:4667"]


def test_automatic_ports_are_unique(tmp_path: Path) -> None:
    nodes = make_plan(ClusterSpec(nodes=25, http_port=0, rpc_port=0), tmp_path).nodes
    assert len({port for node in nodes for port in (node.http_port, node.rpc_port)}) == 50


def test_protocol_3_ids_are_persistent_uuids(tmp_path: Path) -> None:
    spec = ClusterSpec(raft_protocol=3, data_dir=str(tmp_path / "data"))
    plan = make_plan(spec, tmp_path)
    assert len({uuid.UUID(node.id) for node in plan.nodes}) == 3
    kept = tmp_path / "data" / "n2" / "server"
    kept.mkdir(parents=True)
    (kept / "node-id").write_text(plan.nodes[1].id)
    again = make_plan(spec, tmp_path)
    assert again.nodes[1].id == plan.nodes[1].id
    assert again.nodes[0].id != plan.nodes[0].id


@pytest.mark.parametrize("raft_protocol", [2, 3])
def test_nodes_agree_on_the_initial_configuration(tmp_path: Path, raft_protocol: int) -> None:
    spec = ClusterSpec(raft_protocol=raft_protocol, election_timeout_min_s=0.2, heartbeat_interval_s=0.05, faults=True)
    cluster = LocalCluster.create(tmp_path / "c", spec)
    found = []
    for node in cluster.plan.nodes:
        config = load([tmp_path / "c" / node.name / "agent.json"], {}, dev=False)
        assert config.settings.election_timeout_min_s == 0.2
        assert config.settings.heartbeat_interval_s == 0.05
        assert config.faults
        assert not config.node_settings.autopilot
        assert not config.warnings
        assert config.data_dir is not None
        config.data_dir.mkdir(parents=True)
        found.append(identify(config, config.data_dir, StoredState(), OS_FILES))
    assert [own.id for own, _ in found] == [node.id for node in cluster.plan.nodes]
    assert len({(settings.cluster_id, settings.plan) for _, settings in found}) == 1


@pytest.mark.parametrize(
    ("spec", "expected"),
    [
        (ClusterSpec(nodes=0), "1 to 25 servers, got 0"),
        (ClusterSpec(nodes=26), "1 to 25 servers, got 26"),
        (ClusterSpec(raft_protocol=1), "raft_protocol must be 2 or 3, got 1"),
        (ClusterSpec(http_port=65530), "HTTP port 65550 is out of range"),
        (
            ClusterSpec(http_port=5000, rpc_port=5010),
            r"5000 \(HTTP\) and 5010 \(RPC\)",
        ),
        (ClusterSpec(http_port=-3), "positive"),
    ],
)
def test_invalid_spec_leaves_no_files(tmp_path: Path, spec: ClusterSpec, expected: str) -> None:
    with pytest.raises(ClusterError, match=expected):
        LocalCluster.create(tmp_path / "c", spec)
    assert not (tmp_path / "c").exists()


def test_plan_can_be_reloaded(tmp_path: Path) -> None:
    plan = make_plan(ClusterSpec(nodes=2, http_port=0, rpc_port=0), tmp_path)
    plan.save(tmp_path)
    assert load_plan(tmp_path) == plan


@pytest.mark.parametrize("content", ["", "{}", "[]", '{"spec": {"x": 1}, "nodes": []}', '{"spec": {}, "nodes": 3}'])
def test_corrupt_plan_is_reported(tmp_path: Path, content: str) -> None:
    (tmp_path / "cluster.json").write_text(content)
    with pytest.raises(ClusterError, match=r"cluster\.json: corrupt file: "):
        load_plan(tmp_path)


def test_clusters_are_found_by_name_or_default_to_the_only_one() -> None:
    with pytest.raises(ClusterError, match="cluster 'default' not found"):
        select_cluster(None)
    one = cluster_dir("one")
    LocalCluster.create(one, ClusterSpec())
    assert select_cluster(None) == existing_cluster("one") == one
    LocalCluster.create(cluster_dir("two"), ClusterSpec())
    with pytest.raises(ClusterError, match="cluster 'default' not found \\(existing clusters: one, two\\)"):
        select_cluster(None)
    LocalCluster.create(cluster_dir("default"), ClusterSpec())
    assert select_cluster(None) == cluster_dir("default")
    assert cluster_names() == ["default", "one", "two"]


@pytest.mark.parametrize("name", ["", ".", "..", "a/b", "-x", "a" * 64])
def test_names_cannot_escape_the_directory(name: str) -> None:
    with pytest.raises(ClusterError, match="invalid cluster name"):
        cluster_dir(name)


def test_moved_node_changes_only_its_rpc_port(tmp_path: Path) -> None:
    plan = make_plan(ClusterSpec(nodes=2, raft_protocol=3), tmp_path)
    moved = plan.with_new_rpc_port("n2")
    assert moved.nodes[0] == plan.nodes[0]
    assert moved.nodes[1] == replace(plan.nodes[1], rpc_port=moved.nodes[1].rpc_port) != plan.nodes[1]


def test_protocol_2_address_cannot_change(tmp_path: Path) -> None:
    plan = make_plan(ClusterSpec(nodes=2, raft_protocol=2), tmp_path)
    with pytest.raises(ClusterError, match="its ID"):
        plan.with_new_rpc_port("n2")
