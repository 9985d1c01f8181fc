"""An attachment notices what other processes do to a cluster's directory."""

import pytest

from raftsim.local_cluster.attachment import Attachment, ClusterDestroyed
from raftsim.local_cluster.cluster import LocalCluster
from raftsim.local_cluster.cluster_spec import ClusterSpec


@pytest.fixture
def attachment(tmp_path):
    return Attachment(LocalCluster.create(tmp_path / "c", ClusterSpec(raft_protocol=3)), "http://ui#token=secret")


def test_added_and_moved_servers_are_adopted(attachment):
    cluster = attachment.cluster
    cluster.plan.with_added_node(cluster.directory).with_new_rpc_port("n1", 5000).save(cluster.directory)
    attachment.catch_up()
    assert [node.plan.rpc_port for node in cluster.nodes.values()] == [5000, 4657, 4667, 4677]


def test_corrupt_plan_is_ignored(attachment):
    (attachment.cluster.directory / "cluster.json").write_text("{")
    attachment.catch_up()
    assert list(attachment.cluster.nodes) == ["n1", "n2", "n3"]


def test_new_cluster_with_the_same_name_is_not_mistaken_for_the_old_one(attachment):
    attachment.cluster.destroy()
    LocalCluster.create(attachment.cluster.directory, ClusterSpec())
    with pytest.raises(ClusterDestroyed):
        attachment.catch_up()


def test_deleted_link_is_not_recreated_during_a_destroy(attachment):
    link = attachment.cluster.directory / "live-view"
    with attachment:
        assert link.read_text() == "http://ui\nc\n"
        link.unlink()
        attachment.catch_up()
    assert not link.exists()


def test_only_the_owner_serves_restart_requests(attachment):
    request = attachment.cluster.directory / "requests" / "n1"
    request.parent.mkdir()
    request.touch()
    attachment.cluster.serve_requests()
    assert request.exists()
