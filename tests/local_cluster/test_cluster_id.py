"""Every local cluster has a unique cluster ID."""

from pathlib import Path

import pytest

from raftsim.agent.stored_state import stored_identity
from raftsim.local_cluster import cluster_spec as plan_module
from raftsim.local_cluster.cluster import LocalCluster
from raftsim.local_cluster.cluster_spec import ClusterSpec, load_plan
from raftsim.local_cluster.errors import ClusterError
from raftsim.local_cluster.state_dir import cluster_dir
from raftsim.raft.config import of
from raftsim.raft.log import bootstrapped
from raftsim.server.storage.data_dir import DataDir
from raftsim.server.storage.file_system import OS_FILES
from tests.agent.processes import PATIENCE_S
from tests.polling import wait_until


def test_clusters_on_the_same_ports_get_different_ids(tmp_path: Path) -> None:
    first, second = (LocalCluster.create(tmp_path / name, ClusterSpec()) for name in ("first", "second"))
    assert first.plan.cluster_id != second.plan.cluster_id
    assert load_plan(first.directory).cluster_id == first.plan.cluster_id


def test_existing_data_directories_keep_the_majority_id(tmp_path: Path) -> None:
    for name, cluster_id in {"n1": "stale", "n2": "kept", "n3": "kept"}.items():
        DataDir.open(tmp_path / "data" / name / "server", cluster_id=cluster_id, server_id=name).close()
    spec = ClusterSpec(data_dir=str(tmp_path / "data"))
    assert LocalCluster.create(tmp_path / "c", spec).plan.cluster_id == "kept"


def leave_data(root: Path, names: list[str], members: list[str]) -> None:
    for name in names:
        data = DataDir.open(root / name / "server", cluster_id="earlier", server_id=name)
        data.bootstrap(bootstrapped(of(*members)))
        data.close()


@pytest.mark.parametrize("nodes", [2, 3, 5])
def test_minority_of_leftover_directories_is_rejected(tmp_path: Path, nodes: int) -> None:
    leave_data(tmp_path, ["n2"], ["n1", "n2", "n3"])
    with pytest.raises(ClusterError, match=r"earlier cluster .* no majority") as error:
        LocalCluster.create(tmp_path / "c", ClusterSpec(nodes=nodes, data_dir=str(tmp_path)))
    assert str(tmp_path / "n2") in str(error.value)


@pytest.mark.parametrize(
    ("before", "after", "cluster_id"), [(3, 5, "earlier"), (5, 3, "earlier"), (1, 3, ""), (2, 4, ""), (3, 7, "")]
)
def test_whole_cluster_restarts_with_a_different_node_count(
    tmp_path: Path, before: int, after: int, cluster_id: str
) -> None:
    names = [f"n{number}" for number in range(1, before + 1)]
    leave_data(tmp_path, names, names)
    spec = ClusterSpec(nodes=after, data_dir=str(tmp_path))
    assert LocalCluster.create(tmp_path / "c", spec).plan.cluster_id == cluster_id


def test_minority_can_be_recovered_with_peers_json(tmp_path: Path) -> None:
    leave_data(tmp_path, ["n2"], ["n1", "n2", "n3"])
    (tmp_path / "n2" / "server" / "raft" / "peers.json").write_text("[]")
    assert LocalCluster.create(tmp_path / "c", ClusterSpec(data_dir=str(tmp_path))).plan.cluster_id == ""


def test_single_server_generates_its_own_id(tmp_path: Path) -> None:
    plan = LocalCluster.create(tmp_path / "c", ClusterSpec(nodes=1)).plan
    assert "cluster_id" not in plan.agent_config(plan.nodes[0])["raftsim"]


@pytest.mark.live
@pytest.mark.integration
def test_server_with_stale_data_does_not_start_and_keeps_the_data(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    spec = ClusterSpec(http_port=0, rpc_port=0)
    earlier = LocalCluster.create(cluster_dir("default"), spec)
    earlier.start()
    assert earlier.await_leader(PATIENCE_S)
    earlier.stop()
    leftover = earlier.nodes["n3"].raft_dir.rename(tmp_path / "leftover")
    earlier.destroy()

    same_ports = [(node.http_port, node.rpc_port) for node in earlier.plan.nodes]
    monkeypatch.setattr(plan_module, "_ports", lambda _: same_ports)
    current = LocalCluster.create(cluster_dir("default"), spec)
    current.start()
    assert current.await_leader(PATIENCE_S)
    current.wipe("n3")
    raft_dir = leftover.rename(current.nodes["n3"].raft_dir)
    with pytest.raises(ClusterError, match=r"^n3 failed to start: .*earlier cluster"):
        current.restart("n3")
    assert list((raft_dir / "wal").glob("*.wal"))
    current.destroy()  # only this object can reap the processes that it started


@pytest.mark.live
@pytest.mark.parametrize(("nodes", "raft_protocol"), [(1, 2), (2, 3)])
@pytest.mark.integration
def test_wiped_initial_servers_only_bootstrap_again_once_no_added_server_has_data(
    tmp_path: Path, nodes: int, raft_protocol: int
) -> None:
    spec = ClusterSpec(nodes=nodes, http_port=0, rpc_port=0, raft_protocol=raft_protocol)
    cluster = LocalCluster.create(tmp_path / "c", spec, tied=True)
    initial_names = list(cluster.nodes)
    try:
        cluster.start()
        leader = cluster.await_leader(PATIENCE_S)
        added = cluster.add()
        path = f"/v1/agent/join?address={added.rpc_address}"
        cluster.nodes[leader.name].exchange(path, {}, cluster.credentials)
        wait_until(lambda: cluster.status()[-1].term)
        cluster.kill(added.name)
        for name in initial_names:
            cluster.wipe(name)
        cluster.start_together(initial_names)
        assert all(status.raft["why"]["waits_for_join"] for status in cluster.status()[:nodes])
        assert cluster.last_holders_of_data() == [added.name]

        for name in cluster.nodes:
            cluster.wipe(name)
        cluster.start()
        assert cluster.await_leader(PATIENCE_S).raft["history_id"] != leader.raft["history_id"]
    finally:
        cluster.kill_all()


@pytest.mark.live
def test_start_waits_for_agreement_on_history(tmp_path: Path) -> None:
    cluster = LocalCluster.create(tmp_path / "c", ClusterSpec(http_port=0, rpc_port=0), tied=True)
    try:
        cluster.start()
        identities = [stored_identity(node.raft_dir.parent, OS_FILES) for node in cluster.nodes.values()]
        (history,) = {identity.known_history for identity in identities}
        assert history.id != cluster.plan.cluster_id
    finally:
        cluster.kill_all()
