"""Steps from the web UI, mixed with changes that other commands make."""

from contextlib import closing

from raftsim.faults.partition_shapes import links_around
from raftsim.local_cluster.cluster import LocalCluster
from raftsim.local_cluster.cluster_faults import link_faults
from raftsim.local_cluster.cluster_spec import ClusterSpec
from raftsim.local_cluster.faults_in_effect import faults_in_effect
from raftsim.local_cluster.state_dir import cluster_dir
from raftsim.scenario.interactive.live_steps import LiveInteractiveSteps
from tests.cli.terminal import run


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


def test_record_captures_link_disk_and_clock_faults(tmp_path, monkeypatch):
    monkeypatch.setenv("RAFTSIM_HOME", str(tmp_path))
    path = tmp_path / "faults.yaml"
    cluster = LocalCluster.create(cluster_dir("default"), ClusterSpec(faults=True, http_port=0, rpc_port=0), tied=True)
    try:
        cluster.start()
        leader = cluster.await_leader(30).name
        with closing(LiveInteractiveSteps(cluster)) as steps:
            for step in (
                {"clock": {"node": "leader", "rate": 2}},
                {"clock": {"node": leader, "rate": 1}},
                {"link": {"from": ["n1"], "to": ["n2", "n3"], "delay": "20ms"}},
                {"link": {"from": "n2", "to": "n3", "cut": True}},
                {"partition": [["n1"], ["n2", "n3"]]},
                {"disk": {"node": "n3", "stall": "forever"}},
                {"disk": {"node": "n3", "repair": True}},
                {"heal": "all"},
            ):
                steps.do(step).result()
        assert run("record", f"-o={path}").code == 0
    finally:
        cluster.destroy()
    text = path.read_text()
    for part in (f"node: {leader}, rate: 2", "[n2, n3], delay: 20ms", "cut: true", "partition", "stall", "repair"):
        assert part in text
    ended = run("run", "-seed=1", str(path))
    assert ended.code == 0, ended.out + ended.err


def test_repair_clears_the_faults_of_other_commands_and_starts_only_members(tmp_path, monkeypatch):
    monkeypatch.setenv("RAFTSIM_HOME", str(tmp_path))
    cluster = LocalCluster.create(cluster_dir("default"), ClusterSpec(faults=True, http_port=0, rpc_port=0), tied=True)
    try:
        cluster.start()
        assert cluster.await_leader(60)
        with closing(LiveInteractiveSteps(cluster)) as steps:
            steps.do({"remove": "n3", "retry": "60s"}).result()
            steps.do({"hold": {"kind": "timeout-now"}}).result()
            assert run("cluster", "node", "slow", "n2", "-apply=2s").code == 0
            assert steps.do({"repair": "all"}).result() == "cleared all faults"
            assert (faults_in_effect(cluster), steps.holds) == ([], {})
            cluster.stop()
            assert steps.do({"repair": "all"}).result() == "restarted n1 and n2"
    finally:
        cluster.destroy()
