"""Tests for `LocalCluster` with live servers."""

import shutil
import signal
import socket
import stat
from collections.abc import Iterator
from contextlib import closing
from http.client import HTTPConnection
from pathlib import Path
from threading import Thread

import pytest

from raftsim.agent.process import DEAD, PAUSED, RUNNING
from raftsim.base.log_markers import STARTING, STOPPING_PREFIX
from raftsim.local_cluster.cluster import LocalCluster, leader_of
from raftsim.local_cluster.cluster_spec import ClusterSpec
from raftsim.local_cluster.errors import ClusterError
from raftsim.local_cluster.state_dir import cluster_dir
from tests.agent.processes import PATIENCE_S, alive
from tests.polling import wait_until

pytestmark = pytest.mark.live


@pytest.fixture
def cluster(tmp_path: Path) -> Iterator[LocalCluster]:
    cluster = LocalCluster.create(tmp_path / "c", ClusterSpec(http_port=0, rpc_port=0), tied=True)
    try:
        yield cluster
    finally:
        cluster.destroy()


def test_only_the_owner_can_read_the_token(tmp_path: Path) -> None:
    cluster = LocalCluster.create(tmp_path / "c", ClusterSpec(1, 0, 0, acl=True))
    secret = tmp_path / "c" / "token"
    assert cluster.credentials.headers == {"X-Nomad-Token": secret.read_text()}
    assert stat.S_IMODE(secret.stat().st_mode) == 0o600
    assert stat.S_IMODE(secret.parent.stat().st_mode) == 0o700
    others = [path for path in secret.parent.rglob("*") if path.is_file() and path != secret]
    assert not [path for path in others if secret.read_text() in path.read_text()]


def test_cross_origin_requests_are_rejected_unless_configured(tmp_path: Path) -> None:
    evil, board = "http://evil.example", "http://board.example"
    config = {"http_api_response_headers": {"Access-Control-Allow-Origin": board}}
    cluster = LocalCluster.create(tmp_path / "c", ClusterSpec(1, 0, 0, config=config), tied=True)
    try:
        cluster.start()
        with closing(HTTPConnection(cluster.plan.nodes[0].http_address, timeout=PATIENCE_S)) as client:
            for headers, status in (
                ({}, 200),
                ({"Host": "localhost:8000"}, 200),
                ({"Origin": board}, 200),
                ({"Origin": evil}, 403),
                ({"Host": "evil.example"}, 403),
            ):
                client.request("GET", "/v1/regions", headers=headers)
                answer = client.getresponse()
                answer.read()
                assert answer.status == status, headers
    finally:
        cluster.destroy()


def states(cluster: LocalCluster) -> list[str]:
    return [status.process for status in cluster.status()]


def test_inject_faults_and_recover(cluster: LocalCluster) -> None:
    assert states(cluster) == [DEAD] * 3
    assert cluster.start() == ["n1", "n2", "n3"]
    assert cluster.start() == []
    first = cluster.await_leader(PATIENCE_S)
    assert first is not None
    assert cluster.select("leader").plan.name == first.name
    follower = cluster.pause("follower:1")
    assert follower == next(name for name in cluster.nodes if name != first.name)
    cluster.resume(follower)

    assert cluster.kill("leader") == first.name
    assert sorted(states(cluster)) == [DEAD, RUNNING, RUNNING]
    with pytest.raises(ClusterError, match=f"{first.name} is not running"):
        cluster.kill(first.name)
    second = cluster.await_leader(PATIENCE_S)
    assert second is not None
    assert second.name != first.name
    assert second.term > first.term

    assert cluster.pause(second.name) == second.name
    with pytest.raises(ClusterError, match=f"{second.name} is paused, not running"):
        cluster.pause(second.name)
    assert sorted(states(cluster)) == [DEAD, PAUSED, RUNNING]
    assert leader_of(cluster.status()) is None
    assert cluster.resume(second.name) == second.name
    with pytest.raises(ClusterError, match=f"{second.name} is running, not paused"):
        cluster.resume(second.name)

    cluster.restart(first.name)
    assert states(cluster) == [RUNNING] * 3
    before = cluster.nodes["n1"].process()
    cluster.pause("n1")
    cluster.restart("n1")  # also works for a paused node
    assert cluster.nodes["n1"].process() != before

    cluster.stop()
    assert states(cluster) == [DEAD] * 3
    with pytest.raises(ClusterError, match="no leader"):
        cluster.select("leader")
    with pytest.raises(ClusterError, match=r"'n9'.*n1, n2, n3, leader, follower"):
        cluster.kill("n9")


def test_another_process_can_inspect_and_break_the_cluster(cluster: LocalCluster) -> None:
    cluster.start()
    other = LocalCluster.open(cluster.directory)
    assert [status.pid for status in other.status()] == [status.pid for status in cluster.status()]
    assert other.kill("n2") == "n2"
    assert states(cluster)[1] == DEAD
    assert cluster.nodes["n2"].describe_exit() == "killed by SIGKILL"


def test_failed_node_start_stops_the_other_nodes(cluster: LocalCluster) -> None:
    port = cluster.plan.nodes[1].http_port
    with (
        socket.create_server(("127.0.0.1", port)),
        pytest.raises(ClusterError, match=f"^n2 failed to start: .*127.0.0.1:{port}: ") as raised,
    ):
        cluster.start()
    assert "\n" not in str(raised.value)
    assert states(cluster) == [DEAD] * 3
    assert cluster.start() == ["n1", "n2", "n3"]


def test_port_conflict_with_another_cluster_is_explained(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("RAFTSIM_HOME", str(tmp_path))
    demo = LocalCluster.create(cluster_dir("demo"), ClusterSpec(1, http_port=0, rpc_port=0), tied=True)
    port = demo.plan.nodes[0].http_port
    second = LocalCluster.create(cluster_dir("second"), ClusterSpec(1, http_port=port, rpc_port=0))
    try:
        demo.start()
        with pytest.raises(ClusterError, match=f"^port {port} .*cluster demo.*Ctrl-C"):
            second.start()
        demo.stop()
        assert second.start() == ["n1"]
    finally:
        second.destroy()
        demo.destroy()


@pytest.mark.parametrize("is_removal_finished", [True, False])
def test_restart_reports_that_the_cluster_has_shut_down(tmp_path, monkeypatch, is_removal_finished):
    def remove_only_the_request(directory):
        next(directory.glob("requests*/n1")).unlink()

    if not is_removal_finished:
        monkeypatch.setattr("raftsim.local_cluster.cluster.remove_directory", remove_only_the_request)
    owned = LocalCluster.create(tmp_path / "c", ClusterSpec(1, http_port=0, rpc_port=0), tied=True)

    def end() -> None:
        wait_until((tmp_path / "c" / "requests" / "n1").exists)
        owned.destroy()

    ending = Thread(target=end)
    ending.start()
    with pytest.raises(ClusterError, match="cluster c has shut down"):
        LocalCluster.open(tmp_path / "c").restart("n1")
    ending.join()


def test_node_with_another_servers_data_reports_it(cluster: LocalCluster) -> None:
    cluster.start()
    wait_until(lambda: all(status.term for status in cluster.status()))
    cluster.stop()
    data = [Path(node.data_dir) for node in cluster.plan.nodes]
    shutil.rmtree(data[0])
    shutil.copytree(data[1], data[0])
    with pytest.raises(ClusterError, match=r"^n1 failed to start: .*belongs to server"):
        cluster.restart("n1")


def test_stopped_cluster_resumes_with_its_state(tmp_path: Path) -> None:
    spec = ClusterSpec(nodes=1, http_port=0, rpc_port=0, raft_protocol=3, data_dir=str(tmp_path / "data"))
    cluster = LocalCluster.create(tmp_path / "c", spec, tied=True)
    for term in (1, 2):
        cluster.start()
        wait_until(lambda: leader_of(cluster.status()))
        assert cluster.status()[0].term == term
        pid = cluster.status()[0].pid
        cluster.stop()
        assert pid is not None
        assert not alive(pid)
    cluster.destroy()
    assert not (tmp_path / "c").exists()
    assert (tmp_path / "data" / "n1" / "server" / "node-id").read_text() == cluster.plan.nodes[0].id


def test_node_that_does_not_stop_in_time_is_killed(cluster: LocalCluster, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("raftsim.local_cluster.cluster.STOP_TIMEOUT_S", 0.0)
    cluster.start()
    cluster.nodes["n1"].signal(signal.SIGSTOP)
    cluster.stop()
    assert states(cluster) == [DEAD] * 3


@pytest.mark.parametrize("who", ["leader", "follower"])
def test_server_configured_to_leave_is_removed_from_the_configuration(cluster: LocalCluster, who: str) -> None:
    for node in cluster.nodes.values():
        node.write_config(cluster.plan.agent_config(node.plan) | {"leave_on_terminate": True})
    cluster.start()
    first = cluster.await_leader(PATIENCE_S)
    assert first is not None
    name = first.name if who == "leader" else next(name for name in cluster.nodes if name != first.name)
    leaving = cluster.nodes[name]
    assert leaving.signal(signal.SIGTERM)
    assert leaving.wait(PATIENCE_S)
    assert leaving.describe_exit().startswith("exit 0")

    def members() -> set[str]:
        leader = leader_of(cluster.status())
        return {server["id"] for server in leader.raft["configuration"]["servers"]} if leader and leader.raft else set()

    wait_until(lambda: members() == {node.id for node in cluster.plan.nodes if node.name != name})


@pytest.mark.parametrize("marker", [STOPPING_PREFIX, "this server stops: "], ids=["current", "earlier release"])
def test_stop_reason_is_read_from_the_log(tmp_path: Path, marker: str) -> None:
    node = LocalCluster.create(tmp_path / "c", ClusterSpec(1, http_port=0, rpc_port=0)).nodes["n1"]
    node.log_path.write_text(f"{STARTING}\n2026-11-23T07:00:01.123Z [ERROR] raftsim.agent: {marker}disk full\n")
    assert node.stop_reason() == "disk full"
