"""Servers come and go by name, and the removed ones stay down."""

import json
import shutil
import socket
from dataclasses import replace

import pytest

from raftsim.local_cluster import cluster_spec
from raftsim.local_cluster.api_requests import Outcome, Result
from raftsim.local_cluster.cluster import LocalCluster
from raftsim.local_cluster.cluster_spec import load_plan
from raftsim.local_cluster.errors import ClusterError
from raftsim.local_cluster.removed_servers import removed_servers
from raftsim.local_cluster.resize import Resizer
from raftsim.local_cluster.state_dir import cluster_dir
from tests.agent.processes import raftsim
from tests.cli.commands.test_cluster import error_of, nodes, ok
from tests.local_cluster import conftest
from tests.polling import wait_until

pytestmark = pytest.mark.live
home = conftest.home


def start(servers, *options):
    ok("start", f"-nodes={servers}", "-http-port=0", "-rpc-port=0", *options)
    return opened()


def opened():
    return LocalCluster.open(cluster_dir("default"))


def column(key):
    return {node["name"]: node[key] for node in nodes()}


def shell():
    return {"NOMAD_ADDR": ok("env").strip().partition("=")[2]}


class Killed(BaseException):
    pass


def interrupt(monkeypatch, owner, method, change):
    """Run a change up to its first call of a method."""

    def killed(*_):
        raise Killed

    with monkeypatch.context() as patch:
        patch.setattr(owner, method, killed)
        with pytest.raises(Killed):
            change(Resizer(opened(), lambda *_: None))


@pytest.mark.integration
def test_cluster_grows_and_shrinks_and_is_recorded(tmp_path):
    start(2)
    assert raftsim("var", "put", "kept", "a=b", env=shell()).returncode == 0
    *requests, added = ok("node", "add", "-voter").splitlines()
    assert added.startswith("Added n3 as a voter")
    assert all(line.startswith("curl -X PUT ") for line in requests)
    assert ('"op":"non-voter"' in requests[0], '"op":"voter"' in requests[-1]) == (True, True)
    assert column("membership") == dict.fromkeys(("n1", "n2", "n3"), "voter")

    old = next(node for node in nodes() if node["role"] == "leader")
    removal = raftsim("cluster", "node", "remove", "leader", env={"NOMAD_ADDR": f"http://{old['http_address']}"})
    request, removed = removal.stdout.splitlines()
    assert request.startswith("curl -X DELETE ")
    assert f"/v1/operator/raft/peer?address={old['rpc_address']}" in request
    assert removed == f"Removed {old['name']} and deleted its files"
    assert "raftsim cluster env" in removal.stderr
    assert not (cluster_dir("default") / old["name"]).exists()
    assert ok("node", "remove", old["name"]) == f"No effect: {old['name']} is already deleted\n"

    scenario = tmp_path / "recorded.yaml"
    assert raftsim("record", f"-o={scenario}").returncode == 0
    assert f"remove: {old['name']}" in scenario.read_text()
    assert "promote: n3" in scenario.read_text()
    assert raftsim("run", str(scenario)).returncode == 0

    ok("stop")
    assert "2 servers started" in ok("start")
    assert raftsim("var", "get", "-item=a", "kept", env=shell()).stdout == "b"
    assert ok("node", "add").startswith("Started n4 ")
    ok("node", "remove", "n4")  # It never joined.
    assert raftsim("record", f"-o={tmp_path / 'later.yaml'}").returncode == 0
    assert raftsim("run", str(tmp_path / "later.yaml")).returncode == 0


@pytest.mark.integration
def test_removal_with_credentials_keeps_the_users_files(tmp_path):
    data = tmp_path / "data"
    start(1, "-raft-protocol=3", "-acl", "-tls", f"-data-dir={data}")
    printed = ok("node", "add", "-voter")
    assert (cluster_dir("default") / "token").read_text() not in printed
    (data / "n1" / "notes").write_text("mine")
    ok("node", "remove", "n1")
    assert [path.name for path in (data / "n1").rglob("*") if path.is_file()] == ["notes"]
    assert "need at least one voter" in error_of("node", "remove", "n2")
    assert column("membership") == {"n2": "voter"}
    assert load_plan(cluster_dir("default")).leaving == ""


@pytest.mark.integration
def test_start_finishes_or_undoes_an_interrupted_change(monkeypatch):
    start(1)
    interrupt(monkeypatch, LocalCluster, "_start", Resizer.add_voter)
    assert "Finished adding n2" in ok("start")
    assert column("membership") == {"n1": "voter", "n2": "voter"}

    interrupt(monkeypatch, Resizer, "_send", lambda resizer: resizer.remove("n2"))
    assert "Cancelled the removal of n2" in ok("start")
    assert column("membership") == {"n1": "voter", "n2": "voter"}

    interrupt(monkeypatch, Resizer, "_delete", lambda resizer: resizer.remove("n2"))
    assert "Finished the removal of n2" in ok("start")
    assert column("membership") == {"n1": "voter"}


@pytest.mark.integration
def test_same_command_continues_with_the_same_server(monkeypatch):
    start(1)
    interrupt(monkeypatch, Resizer, "_send", Resizer.add_voter)
    assert "Added n2 " in ok("node", "add", "-voter")
    old = opened().select("leader").plan.name
    interrupt(monkeypatch, Resizer, "_delete", lambda resizer: resizer.remove("leader"))
    assert f"Removed {old} " in ok("node", "remove", "leader")
    assert len(nodes()) == 1


@pytest.mark.integration
def test_unfinished_removal_never_takes_the_place_of_another_server(monkeypatch):
    start(3)
    follower = opened().select("follower").plan.name
    interrupt(monkeypatch, Resizer, "_send", lambda resizer: resizer.remove(follower))
    assert "unknown server 'n9'" in error_of("node", "remove", "n9")
    ok("node", "pause", follower)  # so that it can't become the leader
    with monkeypatch.context() as patch:
        patch.setattr(Resizer, "_request_removal", lambda *_: None)
        patch.setattr(Resizer, "_delete", lambda *_: None)
        assert Resizer(opened(), lambda *_: None).remove("leader").name != follower


@pytest.mark.integration
def test_start_keeps_the_files_of_a_server_that_a_recovery_left_out(monkeypatch):
    local = start(2)
    interrupt(monkeypatch, Resizer, "_send", lambda resizer: resizer.remove("n2"))
    local.stop()
    (local.nodes["n1"].raft_dir / "peers.json").write_text(json.dumps([local.nodes["n1"].plan.rpc_address]))
    local.restart("n1")
    wait_until(lambda: local.status()[1].membership == "removed")
    Resizer(opened(), lambda *_: None).finish_changes()
    assert local.nodes["n2"].has_data()
    assert opened().plan.leaving == ""


@pytest.mark.integration
@pytest.mark.parametrize(("command", "membership"), [("remove-peer", "removed"), ("demote-peer", "non-voter")])
def test_unfinished_addition_does_not_undo_a_later_change(monkeypatch, command, membership):
    start(1)
    interrupt(monkeypatch, Resizer, "_save", Resizer.add_voter)
    assert raftsim("operator", "raft", command, "n2", env=shell()).returncode == 0
    assert "Finished adding" not in ok("start")
    assert column("membership") == {"n1": "voter", "n2": membership}
    assert opened().plan.joining == ""


@pytest.mark.integration
def test_server_that_cannot_start_is_not_added(monkeypatch, tmp_path):
    local = start(1)
    with socket.create_server(("127.0.0.1", 0)) as taken, monkeypatch.context() as patch:
        free_ports = cluster_spec.free_ports
        patch.setattr(cluster_spec, "free_ports", lambda host, n: [*free_ports(host, n - 1), taken.getsockname()[1]])
        with pytest.raises(ClusterError, match=r"n2 failed to start.*No server was added"):
            Resizer(local, lambda *_: None).add_voter()
        assert "1 server already up" in ok("start")
    assert "Added n3 " in ok("node", "add", "-voter")
    assert raftsim("record", f"-o={tmp_path / 'recorded.yaml'}").returncode == 0
    assert raftsim("run", str(tmp_path / "recorded.yaml")).returncode == 0


@pytest.mark.integration
def test_refused_retry_does_not_hide_an_unknown_outcome():
    local = start(2)

    class LosesAResponse(Resizer):
        sent = 0

        def _leader(self):
            leader = super()._leader()
            return replace(leader, raft=leader.raft | {"term": leader.term + self.sent})

        def _send(self, request):
            self.sent += 1
            if self.sent > 1:
                return Result(Outcome.REFUSED, "another change is in progress")
            super()._send(request)
            return Result(Outcome.UNKNOWN, "lost the connection")

    LosesAResponse(local, lambda *_: None).remove("follower")
    assert len(nodes()) == 1


@pytest.mark.integration
def test_remaining_servers_bootstrap_again_once_all_are_wiped():
    start(3)
    ok("node", "remove", "n1")
    for name in ("n2", "n3"):
        ok("node", "wipe", name)
    ok("start")
    wait_until(lambda: column("membership") == {"n2": "voter", "n3": "voter"})


@pytest.mark.integration
def test_leader_that_was_just_isolated_is_removed_by_the_next_one():
    local = start(3)
    old = local.select("leader").plan.name

    def isolate_on_request(server, _):
        if server.plan.name == old:
            local.isolate(old)

    Resizer(local, isolate_on_request).remove(old)
    assert [*column("membership").values()] == ["voter", "voter"]


def test_stopped_cluster_is_not_changed():
    start(1)
    ok("stop")
    for arguments in (["add", "-voter"], ["remove", "n1"]):
        assert "raftsim cluster start" in error_of("node", *arguments)
    assert [*column("process")] == ["n1"]


@pytest.mark.integration
def test_removed_server_stays_down_once_a_majority_has_stored_its_removal(tmp_path):
    local = start(3)
    local.stop()
    shutil.copytree(local.nodes["n2"].raft_dir, tmp_path / "before")
    ok("start")
    local.kill("n3")
    removal = ("operator", "raft", "remove-peer", "n3")
    wait_until(lambda: raftsim(*removal, env=shell()).returncode == 0)
    assert removed_servers(local) == ["n3"]  # according to the running servers

    local.stop()
    local.nodes["n3"].removal_path.unlink()
    local.nodes["n2"].raft_dir.rename(tmp_path / "after")
    (tmp_path / "before").rename(local.nodes["n2"].raft_dir)
    assert removed_servers(local) == []  # Only n1 has the removal.

    shutil.rmtree(local.nodes["n2"].raft_dir)
    (tmp_path / "after").rename(local.nodes["n2"].raft_dir)
    assert "n3 stays down" in raftsim("cluster", "start").stderr
    assert column("process") == {"n1": "running", "n2": "running", "n3": "dead"}

    addition = ("operator", "raft", "add-peer", "n3")
    wait_until(lambda: raftsim(*addition, env=shell()).returncode == 0)
    assert "1 server started" in ok("start")


@pytest.mark.integration
def test_server_that_autopilot_removed_starts_and_rejoins():
    local = start(3, "-autopilot")
    local.stop()
    for node in local.nodes.values():
        node.configure({"raftsim.dead_after": "3s"})
    ok("start")
    local.kill("n3")
    wait_until(lambda: local.status()[2].membership == "removed")
    assert "Added n3 back" in ok("start")
    wait_until(lambda: local.status()[2].membership.is_member)


@pytest.mark.integration
def test_status_shows_the_server_that_missed_its_removal():
    local = start(3)
    assert "Voters" not in ok("status")
    local.isolate("n3")
    removal = ("operator", "raft", "remove-peer", "n3")
    wait_until(lambda: raftsim(*removal, env=shell()).returncode == 0)
    wait_until(lambda: column("membership")["n3"] == "removed")
    assert column("voters") == {"n1": ["n1", "n2"], "n2": ["n1", "n2"], "n3": ["n1", "n2", "n3"]}
    indexes = column("config_index")
    assert indexes["n1"] == indexes["n2"] > indexes["n3"]
    assert [row.split()[11] for row in ok("status").splitlines()] == ["Voters", "-", "-", "n1,n2,n3"]

    ok("node", "remove", "n3")
    assert column("faults") == {"n1": [], "n2": []}  # Its isolation is gone with it.


def test_list_shows_every_cluster():
    assert json.loads(ok("list", "-json")) == []
    start(1)
    cluster_dir("broken").mkdir()
    listed = [(one["name"], one["selected"], one["running"]) for one in json.loads(ok("list", "-json"))]
    rows = [row.split()[:4] for row in ok("list").splitlines()[1:]]
    cluster_dir("broken").rmdir()
    assert listed == [("broken", False, None), ("default", True, 1)]
    assert rows == [["broken", "-", "persistent", "-"], ["default", "yes", "persistent", "1/1"]]
