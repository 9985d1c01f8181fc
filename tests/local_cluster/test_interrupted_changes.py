"""A command that's killed, can't write, or meets another command leaves nothing half changed."""

import json
import os
import resource
import signal
import subprocess
from dataclasses import replace
from math import inf

import pytest

from raftsim.agent.process import RUNNING
from raftsim.local_cluster import destroy, local_node, node_faults
from raftsim.local_cluster.cluster import LocalCluster
from raftsim.local_cluster.cluster_lock import cluster_lock
from raftsim.local_cluster.cluster_spec import ClusterSpec, Plan, load_plan
from raftsim.local_cluster.faults_in_effect import faults_in_effect
from raftsim.local_cluster.local_node import ClusterNode
from raftsim.local_cluster.state_dir import cluster_dir
from tests import forked
from tests.cli.terminal import COMMAND, run

pytestmark = pytest.mark.live

ANY_PORTS = ("-http-port=0", "-rpc-port=0")


class Killed(BaseException):
    pass


def kill_in(owner, name, action):
    """Run `action` until it calls this function."""

    def killed(*_, **__):
        raise Killed

    with pytest.MonkeyPatch.context() as patch, pytest.raises(Killed):  # noqa: PT012
        patch.setattr(owner, name, killed)
        action()


def create(nodes=2):
    spec = ClusterSpec(nodes=nodes, http_port=0, rpc_port=0, raft_protocol=3, faults=True)
    return LocalCluster.create(cluster_dir("default"), spec)


def ok(*args):
    ended = run("cluster", *args)
    assert ended.code == 0, ended.err
    return ended.out


def on_full_disk(*args):
    def forbid_writes():
        resource.setrlimit(resource.RLIMIT_FSIZE, (0, 0))

    return subprocess.run(
        [*COMMAND, "cluster", *args], capture_output=True, text=True, preexec_fn=forbid_writes, check=False
    )


def listed(cluster):
    return [fault.describe() for fault in faults_in_effect(cluster)]


@pytest.mark.parametrize("args", [("start",), ("status",), ("destroy",)])
def test_command_waits_for_a_creation_and_says_so(args):
    with cluster_lock(cluster_dir("default"), makes_directory=True):
        second = subprocess.Popen(
            [*forked.command(), "cluster", *args], stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True
        )
        assert second.stderr.readline() == "Waiting for another command to finish with cluster default\n"
        create(nodes=1)
    _, errors = second.communicate()
    assert (second.returncode, errors) == (0, "")


def test_lock_adopts_the_changes_of_its_last_holder():
    stale = create()
    replace(stale.plan, nodes=stale.plan.nodes[:1]).save(stale.directory)
    with stale.locked(), stale.locked():
        assert list(stale.nodes) == ["n1"]


def test_wait_for_a_leader_ends_if_the_cluster_is_stopped():
    assert create().await_leader(inf) is None


def test_start_replaces_a_half_deleted_cluster():
    old = create()
    kill_in(destroy, "_remove", lambda: destroy.destroy_cluster(old.directory))
    assert "is incomplete" in run("cluster", "status").err
    ok("start", "-nodes=1", *ANY_PORTS)
    assert not (old.directory / "n2").exists()


def test_start_keeps_the_files_of_a_cluster_that_has_lost_its_plan():
    cluster = create()
    (cluster.directory / "cluster.json").unlink()
    assert run("cluster", "start").code == 1
    assert cluster.nodes["n1"].has_config()
    ok("destroy")


def test_start_restarts_a_server_that_was_left_stopping():
    cluster = create(nodes=1)
    cluster.start()
    before = cluster.nodes["n1"].process()
    kill_in(ClusterNode, "signal", cluster.stop)
    assert cluster.start() == ["n1"]
    assert cluster.nodes["n1"].process() != before
    assert cluster.start() == []


def test_start_restarts_a_server_that_was_left_starting(monkeypatch):
    cluster = create(nodes=1)

    def stall(node):
        node.signal(signal.SIGSTOP)
        os.close(node._ready)

    monkeypatch.setattr(ClusterNode, "abandon", stall)
    kill_in(ClusterNode, "await_ready", cluster.start)
    assert cluster.start() == ["n1"]
    assert cluster.nodes["n1"].state() == RUNNING


@pytest.mark.unforked
def test_stop_ends_a_server_whose_process_was_never_recorded():
    cluster = create(nodes=1)
    kill_in(local_node, "write_atomically", cluster.start)
    child = cluster.nodes["n1"]._child
    child.send_signal(signal.SIGSTOP)
    try:
        LocalCluster.open(cluster.directory).stop()
        assert child.poll() == -signal.SIGKILL
    finally:
        child.kill()
        child.wait()


def test_move_that_is_not_in_the_plan_is_undone():
    cluster = create(nodes=1)
    kill_in(Plan, "save", lambda: cluster.readdress("n1"))
    ok("start")
    assert cluster.nodes["n1"].read_config()["ports"]["rpc"] == load_plan(cluster.directory).nodes[0].rpc_port


def test_new_server_only_gets_files_once_it_is_in_the_plan():
    cluster = create(nodes=1)
    cluster.start()
    kill_in(Plan, "save", cluster.add)
    assert not (cluster.directory / "n2").exists()
    kill_in(ClusterNode, "write_config", cluster.add)
    assert cluster.start() == ["n2"]
    assert cluster.status()[1].raft["id"] == load_plan(cluster.directory).nodes[1].id


def test_start_finishes_a_wipe():
    cluster = create(nodes=1)
    cluster.start()
    kill_in(ClusterNode, "wipe", lambda: cluster.wipe("n1"))
    (cluster.nodes["n1"].raft_dir / "identity.json").unlink()
    assert cluster.start() == ["n1"]


def test_failed_move_changes_nothing():
    cluster = create(nodes=1)
    cluster.start()
    node = cluster.nodes["n1"]
    before = node.read_config(), node.process()
    failed = on_full_disk("node", "readdress", "n1")
    assert (failed.returncode, "agent.json" in failed.stderr) == (1, True), failed.stderr
    assert (node.read_config(), node.process(), node.state()) == (*before, RUNNING)


def test_faults_on_a_full_disk():
    cluster = create()
    cluster.start()
    assert on_full_disk("node", "isolate", "n1").returncode == 1
    assert listed(cluster) == []
    for heal in (["heal"], ["heal", "-all"]):
        cluster.isolate("n1")
        assert on_full_disk(*heal).returncode == 0
        assert listed(cluster) == []
        assert not any(node.faults_path.exists() for node in cluster.nodes.values())

    # The file still has another fault, so it can't be deleted.
    cluster.isolate("n1")
    ok("node", "slow", "n1", "-apply=1ms")
    failed = on_full_disk("heal")
    assert (failed.returncode, "will return" in failed.stderr) == (1, True), failed.stderr
    assert listed(cluster) == ["slow n1: apply 1ms"]


def test_server_gets_the_faults_that_it_missed_and_keeps_its_others():
    cluster = create()
    cluster.start()
    node = cluster.nodes["n1"]
    node.change_faults({"apply_s": 0.001}, cluster.credentials)
    kill_in(node_faults, "send_faults", lambda: cluster.isolate("n1"))
    assert listed(cluster) == ["slow n1: apply 1ms"]
    cluster.start()
    assert listed(cluster) == ["n1 is isolated", "n2 is isolated", "slow n1: apply 1ms"]

    node.block([cluster.nodes["n2"].plan.id], cluster.credentials)
    cluster.pause("n1")
    cluster.heal()
    assert listed(cluster) == []
    cluster.resume("n1")
    assert listed(cluster) == ["slow n1: apply 1ms"]
    assert json.loads(node.faults_path.read_text())["unsent"] == []
    assert [path.name for path in node.directory.glob("*.json")] == ["agent.json"]
