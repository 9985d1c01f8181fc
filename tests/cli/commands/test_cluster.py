"""`raftsim cluster` and other commands that change a cluster, tested against live servers."""

import json
import os
import re
import shutil
import signal
import subprocess
from pathlib import Path
from typing import Any

import pytest

from raftsim.local_cluster.cluster import LocalCluster
from raftsim.local_cluster.credentials import NO_CREDENTIALS
from raftsim.local_cluster.faults_in_effect import faults_in_effect
from raftsim.local_cluster.select_cluster import select_cluster
from raftsim.local_cluster.state_dir import existing_cluster
from tests.agent.processes import alive, free_base_ports, get, raftsim
from tests.local_cluster import conftest
from tests.polling import wait_until

pytestmark = pytest.mark.live
home = conftest.home  # every test gets its own state directory


def ok(*args: str) -> str:
    result = raftsim("cluster", *args)
    assert result.returncode == 0, result.stderr
    return result.stdout


def error_of(*args: str) -> str:
    result = raftsim("cluster", *args)
    assert result.returncode == 1
    message = re.sub(r"\AUsing cluster .*\n", "", result.stderr).partition("Hint: ")[0]
    assert message.count("\n") == 1
    return message


def nodes() -> list[dict[str, Any]]:
    found: list[dict[str, Any]] = json.loads(ok("status", "-json"))
    return found


def leader() -> str | None:
    return next((node["name"] for node in nodes() if node["role"] == "leader"), None)


@pytest.mark.integration
def test_status_and_roles_follow_membership_changes() -> None:
    def change(verb: str, server: dict[str, Any]) -> None:
        address = ok("env").strip().partition("=")[2]
        result = raftsim("operator", "raft", verb, f"-address={address}", f"-peer-address={server['rpc_address']}")
        assert result.returncode == 0, result.stderr

    ok("start", "-http-port=0", "-rpc-port=0")
    ok("node", "add")
    wait_until(lambda: [node["membership"] for node in nodes()] == ["voter", "voter", "voter", "none"])
    removed, member, added = (node for node in nodes() if node["role"] != "leader")
    change("add-peer", added)
    ok("node", "kill", "n4")
    change("remove-peer", added)
    change("remove-peer", removed)
    expected = [removed["name"], "n4"]
    wait_until(lambda: [row.split()[0] for row in ok("status").splitlines() if "removed" in row] == expected)
    assert ok("node", "kill", "follower") == f"Killed {member['name']}\n"
    assert {node["membership"] for node in nodes()} == {"unknown"}


@pytest.mark.integration
def test_env_avoids_a_server_that_cannot_reach_the_leader() -> None:
    ok("start", "-http-port=0", "-rpc-port=0")
    local = LocalCluster.open(existing_cluster("default"))
    first, *others = (node.plan for node in local.nodes.values())
    usable = [f"export NOMAD_ADDR=http://{plan.http_address}\n" for plan in others]
    local.isolate("n1")
    assert ok("env") in usable

    # The other servers drop the messages now, so the only evidence is that n1 loses its leader.
    local.heal()
    for plan in others:
        local.nodes[plan.name].block([first.id], NO_CREDENTIALS)
    wait_until(lambda: leader() in {"n2", "n3"} and nodes()[0]["leader"] is None)
    assert ok("env") in usable


@pytest.mark.integration
def test_isolation_outlasts_a_restart_and_covers_later_servers() -> None:
    ok("start", "-http-port=0", "-rpc-port=0")
    local = LocalCluster.open(existing_cluster("default"))
    wait_until(lambda: [node["role"] for node in nodes()].count("follower") == 2)
    followers = [node["name"] for node in nodes() if node["role"] == "follower"]
    assert {local.select("follower").plan.name for _ in range(30)} == set(followers)
    assert ok("node", "resume", "follower:1") == f"No effect: {followers[0]} is not paused\n"
    name = followers[1]
    ok("link", "-delay=1ms")
    assert ok("node", "pause", "follower:2") == f"Paused {name}\n"
    assert ok("node", "pause", name) == f"No effect: {name} is already paused\n"
    ok("node", "isolate", name)
    ok("node", "restart", name)
    ok("node", "add")
    faults = [fault.describe() for fault in faults_in_effect(LocalCluster.open(local.directory))]
    assert faults[0] == f"{name} is isolated"
    assert "delay 1ms" in faults[1]
    wait_until(lambda: any(node["name"] == name and node["role"] == "pre-candidate" for node in nodes()))


@pytest.mark.unforked
def test_cluster_lifecycle(home: Path) -> None:
    http, rpc = free_base_ports(3)
    started = ok("start", f"-http-port={http}", f"-rpc-port={rpc}").splitlines()
    assert started[0].startswith("==> Cluster default: 3 servers started, state in ")
    assert started[2] == f"    n2  http 127.0.0.1:{http + 10}  rpc 127.0.0.1:{rpc + 10}"
    assert started[4].startswith("==> Leader elected: n")
    assert started[5].startswith("export NOMAD_ADDR=http://127.0.0.1:")

    wait_until(lambda: all(node["applied_index"] for node in nodes()))
    before = nodes()
    assert [node["name"] for node in before] == ["n1", "n2", "n3"]
    assert [node["http_address"] for node in before] == [f"127.0.0.1:{http + 10 * i}" for i in range(3)]
    assert [node["rpc_address"] for node in before] == [f"127.0.0.1:{rpc + 10 * i}" for i in range(3)]
    for node in before:
        assert alive(node["pid"])
        assert node["role"] in {"leader", "follower"}
        assert node["term"] >= 1
        assert node["commit_index"] >= node["applied_index"] >= 1
    table = ok("status").splitlines()
    assert " ".join(table[0].split()) == "Name Pid Process HTTP RPC Role Term Commit Applied Member Config"
    assert len(table) == 4

    first = ok("node", "kill", "leader").removeprefix("Killed ").strip()
    dead = next(node for node in nodes() if node["name"] == first)
    assert (dead["pid"], dead["process"], dead["role"], dead["term"]) == (None, "dead", None, None)
    wait_until(lambda: leader() not in {None, first})
    assert "-" in ok("status")
    assert ok("node", "kill", first) == f"No effect: {first} is not running\n"
    assert "not running" in error_of("node", "pause", first)
    running = next(node for node in nodes() if node["pid"])
    assert ok("env") == f"export NOMAD_ADDR=http://{running['http_address']}\n"
    assert ok("node", "restart", first) == f"Restarted {first}\n"
    assert ok("node", "pause", "n2") == "Paused n2\n"
    assert nodes()[1]["process"] == "paused"
    assert ok("start").startswith("==> Cluster default: 2 servers already up, 1 server paused, state")
    assert ok("node", "resume", "n2") == "Resumed n2\n"
    assert "entering leader state" in ok("logs", first)
    message = error_of("logs", "n7")
    assert "'n7'" in message
    assert "n1, n2, n3" in message

    ok("node", "kill", "n3")
    assert ok("start").startswith("==> Cluster default: 1 server started, 2 servers already up, state")
    assert "already exists with different options (-nodes)" in error_of("start", "-nodes=5")

    pids = [node["pid"] for node in nodes()]
    assert ok("stop") == "Stopped cluster default\n"
    assert not any(alive(pid) for pid in pids)
    assert ok("stop") == "Stopped cluster default\n"
    assert "no leader" in error_of("node", "pause", "leader")
    assert ok("start").startswith("==> Cluster default: 3 servers started,")
    assert get(f"127.0.0.1:{http}", "/v1/raftsim/status")[0] == 200
    assert ok("destroy") == "Destroyed cluster default\n"
    assert not list((home / "clusters").iterdir())
    assert "'default' not found" in error_of("status")


@pytest.mark.integration
def test_failed_first_start_leaves_no_cluster(home: Path) -> None:
    http, rpc = free_base_ports(1)
    ok("start", "-name=one", "-nodes=1", f"-http-port={http}", f"-rpc-port={rpc}", "-raft-protocol=3")
    assert get(f"127.0.0.1:{http}", "/v1/operator/raft/configuration")[0] == 200
    assert ok("start", "-name=one").startswith("==> Cluster one: 1 server already up, state")
    message = error_of("start", "-name=two", "-nodes=1", f"-http-port={http}", f"-rpc-port={rpc}")
    assert f"port {min(http, rpc)}" in message
    assert "raftsim cluster stop -name=one" in message
    assert [path.name for path in (home / "clusters").iterdir()] == ["one"]


@pytest.mark.integration
def test_destroy_keeps_a_custom_data_directory(tmp_path: Path) -> None:
    data = tmp_path / "data"
    ok("start", "-nodes=1", "-http-port=0", "-rpc-port=0", f"-data-dir={data}")
    assert str(data) in ok("destroy")
    assert (data / "n1" / "server" / "raft" / "identity.json").exists()


def test_invalid_cluster_name() -> None:
    assert error_of("start", "-name=../x").startswith("invalid cluster name '../x'")


# `raftsim advise`


@pytest.mark.integration
def test_advise_measures_a_running_cluster() -> None:
    """Any server can be queried. The leader's measurements are plausible for a single host, and the advice is valid."""
    ok("start", "-http-port=0", "-rpc-port=0")
    follower = next(node["http_address"] for node in nodes() if node["name"] != leader())
    done = raftsim("advise", f"-address=http://{follower}", "-trials=50", "-json")
    assert done.returncode == 0, done.stderr
    found = json.loads(done.stdout)
    assert (found["Servers"], found["MeasuredBy"]) == (3, f"{leader()}.global")
    assert 0 < found["Latency"]["Fast"] <= found["Latency"]["Mean"] < 1
    assert 0 < found["Write"]["Min"] <= found["Write"]["Max"] < 1
    assert found["Pause"] >= 0.1
    (best,) = (row for row in found["Rows"] if row["Recommended"])
    assert best["ToleratedPause"] >= found["Pause"]
    assert best["Heartbeat"] < best["TimeoutMin"] < best["TimeoutMax"]


# servers that are added to a cluster, and one that lost its disk


def start(raft_protocol: int) -> str:
    ok("start", "-http-port=0", "-rpc-port=0", f"-raft-protocol={raft_protocol}")
    return str(nodes()[0]["http_address"])


def peers(address: str, *words: str) -> subprocess.CompletedProcess[str]:
    return raftsim("operator", "raft", *words, env={"NOMAD_ADDR": f"http://{address}"})


def status(address: str) -> dict[str, Any]:
    found: dict[str, Any] = json.loads(get(address, "/v1/raftsim/status")[1])
    return found


def members(address: str) -> dict[str, bool]:
    """Return whether each member is a voter, keyed by name."""
    code, body = get(address, "/v1/raftsim/members")
    return {server["name"]: server["voter"] for server in json.loads(body)["servers"]} if code == 200 else {}


def why(address: str, *words: str) -> str:
    return raftsim("why", *words, env={"NOMAD_ADDR": f"http://{address}"}).stdout


@pytest.mark.parametrize("raft_protocol", [pytest.param(2, marks=pytest.mark.integration), 3])
def test_add_promote_demote_and_replace_with_a_fourth_server(raft_protocol: int) -> None:
    address = start(raft_protocol)
    started = ok("node", "add").splitlines()
    assert started[0].startswith("Started n4 ")
    waiting = nodes()[3]
    new = waiting["rpc_address"]
    diagnosis = why(waiting["http_address"])
    assert "doesn't belong to a cluster yet" in diagnosis
    assert "n4.global" not in members(address)
    assert "must be added as a non-voter first" in peers(address, "promote-peer", f"-peer-id={waiting['id']}").stderr

    advice = started[1] if raft_protocol == 3 else diagnosis  # both must work
    add = advice.partition(" raftsim ")[2].splitlines()[0].split()
    assert raftsim(*add, env={"NOMAD_ADDR": f"http://{address}"}).returncode == 0
    wait_until(lambda: members(address).get("n4.global") is False)
    wait_until(lambda: peers(address, "promote-peer", "n4").returncode == 0)
    assert members(address)["n4.global"]
    assert peers(address, "demote-peer", f"-peer-address={new}").returncode == 0
    assert not members(address)["n4.global"]
    wait_until(lambda: peers(address, "replace-peers", "-old=n3", "-new=n4").returncode == 0)
    assert members(address) == {"n1.global": True, "n2.global": True, "n4.global": True}

    ok("stop")
    ok("start")  # it is still a member after a restart
    assert members(address) == {"n1.global": True, "n2.global": True, "n4.global": True}
    gone = peers(address, "remove-peer", f"-peer-address={new}")
    assert gone.returncode == 0, gone.stderr
    assert set(members(address)) == {"n1.global", "n2.global"}


def test_wiped_server_is_detected_and_rejoins(home: Path) -> None:
    address = start(2)
    variable = raftsim("var", "put", "app/db", "user=alice", env={"NOMAD_ADDR": f"http://{address}"})
    assert variable.returncode == 0
    victim = next(node for node in nodes() if node["role"] == "follower")
    name, http = victim["name"], victim["http_address"]
    others = [node for node in nodes() if node["name"] != name]

    ok("node", "kill", name)
    shutil.rmtree(home / "clusters" / "default" / name / "data")
    ok("node", "restart", name)
    back = f"{victim['rpc_address']} rejoined without its data and can't vote until it catches up"
    wait_until(lambda: any(back in ok("logs", other["name"]) for other in others))
    wait_until(lambda: "this server has no data" in ok("logs", name))
    wait_until(lambda: members(http).get(f"{name}.global") and status(http)["why"]["memory"] is None)

    ok("node", "kill", others[0]["name"])  # now there is a majority only with its vote
    wait_until(lambda: any(node["role"] == "leader" for node in nodes()))
    found = raftsim("var", "get", "-item=user", "app/db", env={"NOMAD_ADDR": f"http://{http}"})
    assert found.stdout == "alice"


@pytest.mark.integration
def test_why_explains_the_outage_after_losing_two_of_three_disks() -> None:
    start(2)
    assert "'n9'" in error_of("node", "wipe", "n9")
    for name in ("n2", "n3", "n3"):  # wiping an empty disk also succeeds
        assert ok("node", "wipe", name) == f"Wiped {name}\n"
    for name in ("n2", "n3"):
        ok("node", "restart", name)
    kept, lost = nodes()[0]["http_address"], nodes()[1]["http_address"]
    wait_until(lambda: "came back without data" in why(lost))
    wait_until(lambda: "came back without data" in why(kept))
    assert all(node["role"] != "leader" for node in nodes())


@pytest.mark.integration
def test_why_reports_a_full_disk_and_suggests_working_commands() -> None:
    address = start(2)
    full = next(node for node in nodes() if node["http_address"] != address)
    LocalCluster.open(select_cluster(None)).nodes[full["name"]].change_faults({"disk": {"room": 0}}, NO_CREDENTIALS)
    raftsim("var", "put", "a", "b=c", env={"NOMAD_ADDR": f"http://{address}"})  # fails if the leader's disk is full
    wait_until(lambda: next(node for node in nodes() if node["name"] == full["name"])["process"] == "dead")
    diagnosis = why(address)
    assert f"{full['name']} stopped: " in diagnosis
    assert "No space left on device" in diagnosis
    for node in nodes():
        if node["process"] != "dead":
            ok("node", "kill", node["name"])
    ok("node", "restart", "n1")  # it hasn't contacted any peer since the restart
    command = why(nodes()[0]["http_address"]).partition("raftsim cluster ")[2].splitlines()[0]
    assert command.startswith("node restart n")
    ok(*command.split())


# servers that leave, are removed by force, and move to another address


def leader_of_new_cluster(raft_protocol: int) -> str:
    start(raft_protocol)
    leader = next(node for node in nodes() if node["role"] == "leader")
    return str(leader["http_address"])


def get_json(address: str, path: str) -> Any:
    code, body = get(address, path)
    return json.loads(body) if code in (200, 429) else None


def statuses(address: str) -> dict[str, str]:
    return {member["Name"]: member["Status"] for member in get_json(address, "/v1/agent/members")["Members"]}


def configured(address: str) -> dict[str, str]:
    """Return the addresses in the Raft configuration, keyed by name."""
    found = get_json(address, "/v1/operator/raft/configuration")
    return {server["Node"]: server["Address"] for server in found["Servers"]} if found else {}


def a_follower() -> dict[str, Any]:
    return next(node for node in nodes() if node["role"] == "follower")


def test_force_leave_and_graceful_leader_leave(home: Path) -> None:
    address = leader_of_new_cluster(2)
    victim = a_follower()
    name = f"{victim['name']}.global"
    ok("node", "kill", victim["name"])
    wait_until(lambda: statuses(address)[name] == "failed")
    forced = raftsim("server", "force-leave", name, env={"NOMAD_ADDR": f"http://{address}"})
    assert (forced.returncode, forced.stdout, forced.stderr) == (0, "", "")
    wait_until(lambda: name not in configured(address))
    others = [node["http_address"] for node in nodes() if node["process"] == "running"]
    wait_until(lambda: all(statuses(other).get(name) == "left" for other in others))

    staying = next(node for node in nodes() if node["role"] == "leader")
    leaving = a_follower()
    config = next(home.rglob(f"{leaving['name']}/agent.json"))
    config.write_text(json.dumps(json.loads(config.read_text()) | {"leave_on_terminate": True}))
    ok("node", "restart", leaving["name"])
    other = staying["http_address"]
    wait_until(lambda: set(configured(other)) == {f"{node['name']}.global" for node in (staying, leaving)})
    target = f"-peer-address={leaving['rpc_address']}"
    to_leave = raftsim("operator", "raft", "transfer-leadership", target, env={"NOMAD_ADDR": f"http://{other}"})
    assert to_leave.returncode == 0, to_leave.stderr
    wait_until(lambda: get_json(other, "/v1/status/leader") == leaving["rpc_address"])
    os.kill(next(node["pid"] for node in nodes() if node["name"] == leaving["name"]), signal.SIGTERM)
    wait_until(lambda: set(configured(other)) == {f"{staying['name']}.global"})
    wait_until(lambda: statuses(other)[f"{leaving['name']}.global"] == "left")
    assert get_json(other, "/v1/status/leader") == staying["rpc_address"]
    wait_until(lambda: "raftsim.agent: left the cluster" in (config.parent / "agent.log").read_text())


def test_readdressed_server_keeps_its_identity() -> None:
    address = leader_of_new_cluster(3)
    follower = a_follower()
    name, before = f"{follower['name']}.global", configured(address)
    moved = ok("node", "readdress", follower["name"]).split()[-1]
    assert moved != follower["rpc_address"]
    wait_until(lambda: configured(address) == before | {name: moved})
    members = get_json(address, "/v1/agent/members")["Members"]
    assert {f"{member['Addr']}:{member['Port']}" for member in members} == set(configured(address).values())
    found = get_json(address, "/v1/operator/autopilot/health")["Servers"]
    assert {server["Name"]: server["Address"] for server in found} == configured(address)
    assert follower["id"] in {server["ID"] for server in found}
    put = raftsim("var", "put", "a", "b=c", env={"NOMAD_ADDR": f"http://{follower['http_address']}"})
    assert put.returncode == 0, put.stderr
    ok("stop")
    ok("start")
    wait_until(lambda: configured(address) == before | {name: moved})
