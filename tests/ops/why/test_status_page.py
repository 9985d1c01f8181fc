"""The verdict that a server's status page gets from its child process."""

import asyncio
import json
import subprocess
import threading
from contextlib import suppress
from pathlib import Path
from unittest.mock import Mock

import pytest

from raftsim.agent import verdict_process
from raftsim.agent.process import DEAD
from raftsim.base.child_interpreter import launching_worker
from raftsim.local_cluster.cluster import LocalCluster
from raftsim.local_cluster.cluster_spec import ClusterSpec
from raftsim.local_cluster.credentials import Credentials
from raftsim.local_cluster.errors import ClusterError
from raftsim.ops.recovery.steps import sole_peer
from raftsim.ops.why.monitor import Monitor, settled_verdict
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


def test_viewer_without_a_token_sees_no_local_paths(tmp_path: Path) -> None:
    cluster = LocalCluster.create(tmp_path / "it's a cluster", ClusterSpec(3, 0, 0), tied=True)
    try:
        cluster.start()
        assert cluster.await_leader(60)
        n1, _, n3 = cluster.nodes.values()
        cluster.stop_node("n3")
        (n3.raft_dir / "peers.json").write_text(sole_peer(cluster, "n3"))
        assert tmp_path.name in settled_verdict(cluster).next.command

        def read() -> str:
            shown = json.dumps(n1.exchange("/ui/verdict", None, cluster.credentials))
            return shown if "peers.json" in shown else ""

        shown = wait_until(read, within_s=60, interval_s=0.3)
        assert tmp_path.name not in shown
        assert json.loads(shown)["verdict"]["next"]["command"] == "raftsim why"
    finally:
        cluster.destroy()


def test_monitor_says_why_it_keeps_failing(tmp_path: Path) -> None:
    cluster = LocalCluster.create(tmp_path / "cluster", ClusterSpec(3, 0, 0), tied=True)
    cluster.destroy()
    with Monitor(cluster) as monitor:
        verdict = wait_until(monitor.latest, within_s=60)
    assert verdict.headline == "Unknown: the cluster can't be checked"
    assert "cluster" in verdict.next.text


async def test_server_neither_waits_for_its_child_nor_hides_its_exit(monkeypatch: pytest.MonkeyPatch) -> None:
    waiters = []
    wait = subprocess.Popen.wait

    def record_waiter(process, timeout=None):
        code = wait(process, timeout)
        waiters.append(threading.current_thread())
        return code

    monkeypatch.setattr(subprocess.Popen, "wait", record_waiter)
    monkeypatch.setattr(verdict_process, "launching_worker", lambda *_: launching_worker("no_such_module:main"))
    config, child = Mock(live_view_file="", tls=Mock(http=False)), verdict_process.VerdictProcess()
    while (verdict := child.latest(config)) is None:  # noqa: ASYNC110 - the page polls too
        await asyncio.sleep(0.05)
    assert "can't run the check" in verdict["headline"]
    wait_until(lambda: waiters)
    assert threading.current_thread() not in waiters


async def test_child_that_cannot_start_is_retried(monkeypatch: pytest.MonkeyPatch) -> None:
    launch = Mock(side_effect=OSError)
    monkeypatch.setattr(verdict_process, "launching_worker", launch)
    monkeypatch.setattr(verdict_process, "_RETRY_S", 0)
    config, child = Mock(live_view_file="", tls=Mock(http=False)), verdict_process.VerdictProcess()
    assert [child.latest(config)["health"] for _ in range(2)] == ["unknown"] * launch.call_count
