"""The highlighted button's requests repair a local cluster, even if a repair needs more than scenario steps."""

import json
import shutil
from contextlib import closing, suppress
from http.client import HTTPConnection
from urllib.parse import urlsplit

import pytest

from raftsim.cli.page.repair_actions import repair
from raftsim.local_cluster.cluster_spec import ClusterSpec
from raftsim.local_cluster.errors import ClusterError
from tests.polling import wait_until
from tests.web.local_clusters import controls, fork_history, running, write

pytestmark = [pytest.mark.integration, pytest.mark.live, pytest.mark.timeout(300)]

MAX_PRESSES = 8


def ask(url, path, body=None, *, has_token=True):
    parts = urlsplit(url)
    headers = {"Authorization": f"Bearer {parts.fragment.removeprefix('token=')}"} if has_token else {}
    with closing(HTTPConnection(parts.netloc, timeout=200)) as connection:
        data = body and json.dumps(body)
        connection.request(
            "POST" if body else "GET", f"/ui/{path}", data, headers | {"Content-Type": "application/json"}
        )
        return json.load(connection.getresponse())


def next_verdict(url, previous=None):
    """Wait for a verdict that's healthy or has a button, other than the one that was just pressed."""

    def read():
        verdict = ask(url, "verdict")["verdict"]
        step = verdict and verdict["next"]
        is_ready = verdict and (not step or ((step["actions"] or step["choices"]) and step != previous))
        return verdict if is_ready else None

    return wait_until(read, within_s=60, interval_s=0.2)


def follow_to_health(url, keep=""):
    """Press the button and confirm each question. Return the actions that ran, and how often it asked."""
    ran, questions, step = [], 0, None
    for _ in range(MAX_PRESSES):
        if not (step := next_verdict(url, step)["next"]):
            return ran, questions
        chosen = next((choice for choice in step["choices"] if keep in choice["label"]), step)
        request = {"label": chosen["label"], "confirmed": []}
        while "question" in (answer := ask(url, "next", request)):
            request["confirmed"].append(answer["question"]["key"])
            questions += 1
        assert "error" not in answer or "has changed" in answer["error"], answer
        ran += [action["command"] for action in chosen["actions"]]
    raise AssertionError(ran)


def paths(cluster):
    node = cluster.nodes[cluster.await_leader(60).name]
    return [entry["Path"] for entry in node.exchange("/v1/vars", None, cluster.credentials)]


def test_rejected_files_are_moved_aside(tmp_path):
    with running(tmp_path, ClusterSpec(3, 0, 0, faults=True)) as cluster:
        cluster.stop()
        n1, _, n3 = cluster.nodes.values()
        for node, path in ((n1, n1.raft_dir / "peers.json"), (n3, n3.faults_path)):
            path.write_text('{"disk": 5}')
            with suppress(ClusterError):
                cluster.restart(node.plan.name)
        with controls(cluster) as (url, _):
            assert tmp_path.name in next_verdict(url)["next"]["command"]
            assert tmp_path.name not in json.dumps(ask(url, "verdict", has_token=False))
            follow_to_health(url)
        assert len(list(cluster.directory.rglob("*.rejected"))) == 2


def test_finished_repair_is_not_offered_again(tmp_path, monkeypatch):
    monkeypatch.setattr("raftsim.ops.why.monitor.INTERVAL_S", 4)  # The repair ends between two rounds.
    with running(tmp_path, ClusterSpec(3, 0, 0, faults=True)) as cluster:
        cluster.stop()
        node = cluster.nodes["n1"]
        (node.raft_dir / "peers.json").write_text(json.dumps([node.plan.rpc_address]))
        with controls(cluster) as (url, _):
            step = next_verdict(url)["next"]
            assert "peers.json" in step["command"]
            assert "told" in ask(url, "next", {"label": step["label"]})
            assert "peers.json" not in json.dumps(ask(url, "verdict")["verdict"]["next"])


def test_moved_servers_are_announced(tmp_path):
    with running(tmp_path, ClusterSpec(3, 0, 0, faults=True, raft_protocol=3)) as cluster:
        cluster.stop()
        for name in cluster.nodes:
            cluster.readdress(name)
        with controls(cluster) as (url, _):
            ran, questions = follow_to_health(url)
        assert (any("server join" in command for command in ran), questions) == (True, 0)


@pytest.mark.unforked
def test_only_copy_is_backed_up_and_restored_with_acls_and_tls(tmp_path):
    with running(tmp_path, ClusterSpec(1, 0, 0, faults=True, acl=True, tls=True)) as cluster:
        write(cluster, "n1", "kept")
        shutil.rmtree(cluster.nodes["n1"].plan.data_dir)
        with controls(cluster) as (url, _):
            wait_until(lambda: next_verdict(url)["next"], within_s=60, interval_s=0.2)
            ran, questions = follow_to_health(url)
            assert (any("snapshot restore" in command for command in ran), questions) == (True, 1)
            assert paths(cluster) == ["kept"]


@pytest.mark.parametrize(("keep", "kept"), [("n3", "recovered"), pytest.param("n1", "old", marks=pytest.mark.soak)])
def test_user_chooses_the_history(tmp_path, keep, kept):
    with running(tmp_path, ClusterSpec(3, 0, 0, faults=True)) as cluster:
        fork_history(cluster)
        with controls(cluster) as (url, _):
            assert "has changed" in ask(url, "next", {"label": next_verdict(url)["next"]["label"]})["error"]
            assert follow_to_health(url, keep)[1]
            assert paths(cluster) == [kept]


def test_canceled_recovery_keeps_the_recording(tmp_path):
    with running(tmp_path, ClusterSpec(3, 0, 0, faults=True)) as cluster, controls(cluster) as (url, _):
        for name in ("n2", "n3"):
            ask(url, "do", {"wipe": name})
        label = wait_until(lambda: (step := next_verdict(url)["next"]) and step["kind"] == "recover" and step["label"])
        assert "question" in ask(url, "next", {"label": label})
        assert "wipe: n2" in ask(url, "do", {"pause": "n1"})["script"]


def test_owners_token_stays_in_the_cluster(tmp_path):
    with running(tmp_path, ClusterSpec(1, 0, 0)) as cluster:
        command = f"raftsim server join -address=http://{cluster.plan.nodes[0].rpc_address} other"
        with pytest.raises(ClusterError, match="isn't in this local cluster"):
            repair(cluster, [{"kind": "command", "server": "", "command": command}])
