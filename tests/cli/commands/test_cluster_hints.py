"""Which cluster the commands act on, and whether the advice in their errors and warnings works when it's followed."""

import re
import shlex
import shutil
import signal
import socket
from contextlib import suppress

import pytest

from raftsim.local_cluster.cluster import LocalCluster, remove_abandoned
from raftsim.local_cluster.cluster_spec import ClusterSpec
from raftsim.local_cluster.errors import ClusterError
from raftsim.local_cluster.state_dir import cluster_dir, cluster_names
from tests import forked
from tests.agent.processes import free_base_ports, raftsim, run_to_exit, running
from tests.cli.commands.test_cluster import error_of, nodes, ok
from tests.cli.terminal import run_on_terminal
from tests.local_cluster import conftest
from tests.polling import wait_until

pytestmark = pytest.mark.live
home = conftest.home
SMALL = ("-nodes=1", "-http-port=0", "-rpc-port=0")


def follow(message):
    """Run the commands in a message in one shell."""
    commands = re.findall(r"(?:run '|: |^    )((?:raftsim|eval) [^'\n]+)", message, re.MULTILINE)
    assert commands, message
    result = run_to_exit(["sh", "-ec", "\n".join([f'raftsim() {{ {shlex.join(forked.command())} "$@"; }}', *commands])])
    assert result.returncode == 0, (commands, result.stderr)


def port_flags(message):
    return re.findall(r"-\w+-port=\d+", message)


def change_peers(verb, *args):
    address = ok("env").strip().partition("=")[2]
    wait_until(lambda: raftsim("operator", "raft", verb, f"-address={address}", *args).returncode == 0)


def add_server():
    added = raftsim("cluster", "node", "add")
    follow(added.stderr + added.stdout)


def test_commands_name_the_cluster_and_follow_the_address():
    http, rpc = free_base_ports(2)
    shell = {"NOMAD_ADDR": f"http://localhost:{http + 10}"}
    LocalCluster.create(cluster_dir("b"), ClusterSpec(1, http + 10, rpc + 10))
    assert raftsim("cluster", "stop", env=shell).stderr == ""
    assert raftsim("cluster", "destroy", env=shell).returncode == 1

    LocalCluster.create(cluster_dir("default"), ClusterSpec(1, http, rpc))
    stopped = raftsim("cluster", "stop", env=shell)
    assert (stopped.stdout, stopped.stderr) == ("Stopped cluster b\n", "Using cluster b\n")
    assert raftsim("cluster", "env", env=shell).stderr.startswith("Using cluster b\n")
    elsewhere = raftsim("cluster", "stop", env={"NOMAD_ADDR": "http://127.0.0.1:1"})
    assert "default isn't the one at NOMAD_ADDR" in elsewhere.stderr


def test_default_is_left_alone_while_the_address_is_at_another_cluster():
    ok("start", *SMALL)
    ok("start", "-name=b", *SMALL)
    shell = {"NOMAD_ADDR": ok("env", "-name=b").strip().partition("=")[2]}
    (before,) = nodes()
    for arguments in (["destroy"], ["node", "wipe", "n1"]):
        rejected = raftsim("cluster", *arguments, env=shell)
        assert rejected.returncode == 1
        assert "-name=b or -name=default" in rejected.stderr
    for arguments in (["node", "pause", "n1"], ["heal", "-all"], ["node", "kill", "n1"], ["recover"], ["stop"]):
        result = raftsim("cluster", *arguments, env=shell)
        assert (result.returncode, result.stderr.splitlines()[0]) == (0, "Using cluster b")
    started = raftsim("cluster", "start", env=shell)
    assert "raftsim cluster start -name=b" in started.stderr
    follow(started.stderr)
    (after,) = nodes()
    assert (after["pid"], after["process"]) == (before["pid"], "running")


@pytest.mark.parametrize("is_another_at_address", [False, True])
def test_corrupt_default_is_destroyed_unless_another_cluster_is_at_the_address(is_another_at_address):
    http, rpc = free_base_ports(1)
    for name in ("default", "b") if is_another_at_address else ("default",):
        LocalCluster.create(cluster_dir(name), ClusterSpec(1, http, rpc))
    (cluster_dir("default") / "cluster.json").write_text("garbage")
    destroyed = raftsim("cluster", "destroy", env={"NOMAD_ADDR": f"http://127.0.0.1:{http}"})
    assert cluster_dir("default").exists() == ("NOMAD_ADDR" in destroyed.stderr) == is_another_at_address
    raftsim("cluster", "destroy", "-name=default")


def test_rolling_restart_that_introduces_a_key_says_how_to_require_it() -> None:
    """A running server without a key is emulated by turning its ACLs off, since this release wouldn't start it."""
    cluster = LocalCluster.create(cluster_dir("old"), ClusterSpec(2, 0, 0, acl=True))
    for has_acls in (False, True):
        for node in cluster.nodes.values():
            config = node.read_config()
            config["server"].pop("encrypt", None)
            node.write_config(config | {"acl": {"enabled": has_acls}})
        if not has_acls:
            ok("start", "-name=old")
    ok("node", "restart", "n1")
    warning = raftsim("cluster", "node", "restart", "n2").stderr
    assert "through n1 and" in warning
    follow(warning)
    assert "gossip key" not in raftsim("cluster", "node", "restart", "n2").stderr


def test_port_that_another_program_uses():
    with socket.create_server(("127.0.0.1", 0)) as program:
        error = error_of("start", "-nodes=1", f"-http-port={program.getsockname()[1]}", "-rpc-port=0")
        assert port_flags(error)
        ok("start", "-nodes=1", *port_flags(error))
    ok("stop")
    with socket.create_server(("127.0.0.1", int(nodes()[0]["http_address"].partition(":")[2]))):
        error = error_of("start")
    assert "stop the program" in error
    assert not port_flags(error)
    ok("start")


@pytest.mark.integration
def test_port_that_another_cluster_uses_and_different_options():
    http, rpc = free_base_ports(1)
    options = ("-nodes=1", f"-http-port={http}", f"-rpc-port={rpc}")
    ok("start", "-name=a", *options)
    for name, is_new in (("b", True), ("a", False)):
        error = raftsim("cluster", "start", f"-name={name}", *options).stderr
        assert bool(port_flags(error)) == is_new
        follow(error)
        ok("start", f"-name={name}", *options)
    follow(run_on_terminal("cluster", "start", "-name=a", *SMALL)[1])
    ok("start", "-name=a", *SMALL)


@pytest.mark.integration
def test_port_advice_of_a_drill():
    with socket.create_server(("127.0.0.1", 0)) as program:
        flags = port_flags(raftsim("drill", "lost-quorum", f"-http-port={program.getsockname()[1]}").stderr)
    assert flags
    with running("drill", "lost-quorum", *flags) as drill:
        drill.wait_for("raftsim why")
        drill.end(signal.SIGINT)


@pytest.mark.integration
def test_start_warns_that_the_demo_is_temporary():
    with running("demo", *SMALL) as demo:
        demo.wait_for("Press Ctrl-C")
        refusal = error_of("stop")
        warning = raftsim("cluster", "start", f"-name={cluster_names()[0]}").stderr
        assert "deleted when the demo exits" in warning
        follow(warning)
        pids = [node["pid"] for node in nodes()]
        follow(refusal.replace("NODE", "n1"))
        demo.end(signal.SIGINT)
    assert cluster_names() == ["default"]
    assert [node["pid"] for node in nodes()] == pids


@pytest.mark.parametrize("was_a_demo", [True, False])
def test_demo_does_not_delete_a_cluster_that_start_promised_to_keep(was_a_demo):
    http, rpc = free_base_ports(1)
    directory = cluster_dir(f"demo-{http}")
    LocalCluster.create(directory, ClusterSpec(1, http, rpc))
    if was_a_demo:
        (directory / "owner").write_text("1 0 00000000-0000-0000-0000-000000000000\n")  # from before a reboot
    ok("start", f"-name={directory.name}")
    refused = raftsim("demo", "-nodes=1", f"-http-port={http}", f"-rpc-port={rpc}")
    assert refused.returncode == 1
    assert nodes()[0]["role"] == "leader"
    follow(refused.stderr)
    assert not directory.exists()


def test_start_skips_a_removed_server_and_says_how_to_start_it():
    ok("start", "-nodes=2", "-http-port=0", "-rpc-port=0")
    add_server()
    _, old, new = nodes()
    change_peers("remove-peer", f"-peer-id={old['id']}")
    ok("node", "stop", "n2")
    assert "started" not in ok("start").partition(", state in")[0]

    change_peers("promote-peer", f"-peer-id={new['id']}")
    ok("stop")
    started = raftsim("cluster", "start")
    assert [node["process"] for node in nodes()] == ["running", "dead", "running"]
    wait_until(lambda: raftsim("why", "-check", f"-address=http://{new['http_address']}").returncode == 0)
    follow(started.stderr)
    assert nodes()[1]["process"] == "running"


@pytest.mark.integration
def test_wiped_initial_server_and_an_added_server_with_data():
    ok("start", *SMALL)
    add_server()
    wait_until(lambda: nodes()[1]["applied_index"] == nodes()[0]["applied_index"])
    ok("node", "wipe", "n1")
    assert "raftsim cluster recover" in raftsim("cluster", "node", "restart", "n1").stderr
    follow(error_of("recover"))
    wait_until(lambda: [node["membership"] for node in nodes()] == ["voter", "voter"])


@pytest.mark.integration
def test_added_server_with_a_lost_log(tmp_path):
    ok("start", *SMALL, "-raft-protocol=3")
    add_server()
    wait_until(lambda: nodes()[1]["applied_index"])
    ok("node", "kill", "n2")
    data = cluster_dir("default") / "n2" / "data"
    shutil.rmtree(data / "server" / "raft" / "wal")
    assert "move its data directory aside and restart it" in error_of("node", "start", "n2")
    data.rename(tmp_path / "aside")
    ok("node", "restart", "n2")
    wait_until(lambda: nodes()[1]["applied_index"])


@pytest.mark.integration
def test_recovery_without_any_data():
    ok("start", *SMALL)
    ok("node", "wipe", "n1")
    assert "Stop and start the cluster" in error_of("recover")
    ok("stop")
    ok("start")


@pytest.mark.parametrize("starts", [1, 2])
def test_demo_that_an_older_release_started_again_is_kept(starts):
    directory = cluster_dir("demo-1")
    LocalCluster.create(directory, ClusterSpec(1, *free_base_ports(1)))
    (directory / "owner").write_text("1 0 00000000-0000-0000-0000-000000000000\n")
    (directory / "doings.jsonl").write_text('{"time": 1, "what": "start", "node": "n1"}\n' * starts)
    with suppress(ClusterError):
        remove_abandoned(directory)
    assert directory.exists() == (starts == 2)
