"""Tests the pytest plugin by running another project's tests in a separate process."""

import os
import socket
import sys
from pathlib import Path

import pytest

pytest_plugins = ["pytester"]
pytestmark = pytest.mark.live

OPTIONS = ("-p", "no:cacheprovider", "-p", "no:asyncio", "-p", "no:schemathesis")  # the other project's options

BASIC_USAGE = """
import nomad
import pytest
from raftsim.testing import ClusterError, RaftsimCluster

def client(cluster: RaftsimCluster, name: str = "leader") -> nomad.Nomad:
    return nomad.Nomad(address=cluster.http_address(name), timeout=30)

pids = []

def seen(cluster):
    pids.append([status.pid for status in cluster.status()])
    return pids[-1]

def test_three_servers_and_a_leader(raftsim_cluster):
    seen(raftsim_cluster)
    assert raftsim_cluster.names == ["n1", "n2", "n3"]
    assert raftsim_cluster.address == raftsim_cluster.http_address("leader")
    peers = client(raftsim_cluster).status.peers.get_peers()
    assert sorted(peers) == sorted(raftsim_cluster.rpc_address(name) for name in raftsim_cluster.names)

def test_an_unchanged_cluster_is_reused(raftsim_cluster):
    assert seen(raftsim_cluster) == pids[0]
    client(raftsim_cluster).variable.create_variable("a", {"Items": {"b": "c"}})

def test_a_written_cluster_is_replaced(raftsim_cluster):
    assert seen(raftsim_cluster) != pids[0]
    assert client(raftsim_cluster).variables.get_variables() == []
    killed = raftsim_cluster.kill("leader")
    assert raftsim_cluster.wait_for_leader(other_than=killed) != killed
    raftsim_cluster.restart(killed)
    assert client(raftsim_cluster, killed).status.leader.get_leader()

def test_a_partition_and_a_pause(raftsim_cluster):
    old = raftsim_cluster.isolate("leader")
    new = raftsim_cluster.wait_for_leader(other_than=old)
    paused = raftsim_cluster.pause(next(name for name in raftsim_cluster.names if name not in (old, new)))
    raftsim_cluster.heal()
    client(raftsim_cluster, new).variable.create_variable("x", {"Items": {"y": "z"}})
    raftsim_cluster.resume(paused)
    raftsim_cluster.wait_until(lambda: len({s.raft["commit_index"] for s in raftsim_cluster.status()}) == 1)

@pytest.mark.raftsim(nodes=1, raft_protocol=3)
def test_another_kind_of_cluster(raftsim_cluster):
    assert raftsim_cluster.names == ["n1"]
    [server] = client(raftsim_cluster).operator.get_configuration()["Servers"]
    assert (server["ID"], server["RaftProtocol"]) == (raftsim_cluster.raft_id("n1"), "3")
    with pytest.raises(ClusterError, match="unknown server 'n9'"):
        raftsim_cluster.kill("n9")
    with pytest.raises(ClusterError, match="there is no leader other than n1 after 0.1 s"):
        raftsim_cluster.wait_for_leader(other_than="n1", timeout_s=0.1)
"""


def test_cluster_fixture_supports_reuse_faults_and_options(pytester: pytest.Pytester, monkeypatch) -> None:
    pytester.makepyfile(BASIC_USAGE)
    monkeypatch.setenv("PYTHONPATH", str(Path(__file__).parents[1]), prepend=os.pathsep)
    pytester.runpytest_subprocess("-x", "-p", "tests.forked.plugin", *OPTIONS).assert_outcomes(passed=5)


FAILS = """
from contextlib import suppress
from urllib.request import Request, urlopen
import pytest
from raftsim.testing import ClusterError

def put(cluster, name):
    return urlopen(Request(f"{cluster.http_address(name)}/v1/var/app", b'{"Items": {"a": "b"}}', method="PUT"))

def test_no_quorum(raftsim_cluster):
    leader = raftsim_cluster.leader
    raftsim_cluster.kill("follower")
    raftsim_cluster.kill("follower")
    with pytest.raises(ClusterError, match="there is no leader after 1 s"):
        raftsim_cluster.wait_for_leader(timeout_s=1)
    put(raftsim_cluster, leader)

def test_a_broken_disk(raftsim_cluster):
    raftsim_cluster.clock("follower", rate=1.5)
    broken = raftsim_cluster.disk("leader", fail="sync")
    with suppress(OSError):  # the server exits
        put(raftsim_cluster, broken)
    raftsim_cluster.wait_for_leader(other_than=broken)
    assert not broken

@pytest.mark.raftsim(nodes=1, machine="tickets.py:Tickets", reuse=True)
@pytest.mark.parametrize("number", [1, 2])
def test_a_custom_machine_is_reused(raftsim_cluster, number):
    import asyncio
    from raftsim.client import Client

    async def sell():
        async with Client([raftsim_cluster.rpc_address("n1")]) as client:
            return await client.command(b"sell")

    assert asyncio.run(sell()) == number
    raftsim_cluster.kill("n1")
"""


@pytest.mark.integration
def test_failure_report_lists_servers_and_events(pytester: pytest.Pytester) -> None:
    pytester.makepyfile(FAILS)
    tickets = Path(__file__).parent / "machine" / "tickets.py"
    (pytester.path / "tickets.py").write_text(tickets.read_text())
    result = pytester.runpytest_subprocess(*OPTIONS)
    result.assert_outcomes(failed=2, passed=2)
    result.stdout.re_match_lines(
        [
            r"-+ raftsim cluster -+",
            r"n\d  down",
            r" +\d+\.\d{3}s  crash follower = n\d",
            r" +\d+\.\d{3}s  n\d responds with (unknown|refused): .*",
            r"Full trace: .*test_no_quorum\.jsonl",
            r"n\d  down: .*: Input/output error .*",
            r" +\d+\.\d{3}s  clock \{node: follower, rate: 1.5\} = n\d",
            r" +\d+\.\d{3}s  disk \{node: leader, fail: sync\} = n\d",
            r" +\d+\.\d{3}s  n\d is the leader in term \d+",
        ]
    )


IN_PROCESS = """
import threading
import nomad
import pytest
from raftsim.testing import ClusterError

pytestmark = pytest.mark.raftsim(in_process=True)

def client(cluster, name="leader"):
    return nomad.Nomad(address=cluster.http_address(name), timeout=30)

def servers():
    return [thread for thread in threading.enumerate() if thread.name == "raftsim servers"]

def test_a_leader_that_crashes_and_restarts(raftsim_cluster):
    assert len(servers()) == 1
    client(raftsim_cluster).variable.create_variable("a", {"Items": {"b": "c"}})
    killed = raftsim_cluster.kill("leader")
    leader = raftsim_cluster.wait_for_leader(other_than=killed)
    assert client(raftsim_cluster, leader).variable.get_variable("a")["Items"] == {"b": "c"}
    raftsim_cluster.restart(killed)
    assert client(raftsim_cluster, killed).variable.get_variable("a")["Items"] == {"b": "c"}
    with pytest.raises(ClusterError, match="because it runs inside the test process"):
        raftsim_cluster.pause(killed)

def test_partition(raftsim_cluster):
    assert client(raftsim_cluster).variables.get_variables() == []
    old = raftsim_cluster.isolate("leader")
    assert raftsim_cluster.wait_for_leader(other_than=old) != old

@pytest.mark.raftsim(in_process=False, nodes=1)
def test_another_kind(raftsim_cluster):
    assert raftsim_cluster.leader == "n1"
    assert not servers()
"""


def test_in_process_servers(pytester: pytest.Pytester) -> None:
    pytester.makepyfile(IN_PROCESS)
    pytester.runpytest_subprocess("-x", "-W", "error", *OPTIONS).assert_outcomes(passed=3)


BEHIND_A_PROXY = """
import os
from urllib.request import urlopen
import pytest

@pytest.mark.raftsim(nodes=1, in_process=True)
def test_with_cluster(raftsim_cluster):
    assert urlopen(f"{raftsim_cluster.address}/v1/status/leader").status == 200
    assert os.environ["NO_PROXY"] == "corp.example,127.0.0.1,localhost"

def test_without_cluster():
    assert os.environ["NO_PROXY"] == "corp.example"
"""


@pytest.mark.integration
def test_requests_to_the_cluster_bypass_the_proxy(pytester: pytest.Pytester, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("NO_PROXY", "corp.example")
    pytester.makepyfile(BEHIND_A_PROXY)
    with socket.socket() as proxy:
        proxy.bind(("127.0.0.1", 0))  # It doesn't listen, so any request through it fails.
        monkeypatch.setenv("http_proxy", f"http://127.0.0.1:{proxy.getsockname()[1]}")
        pytester.runpytest_subprocess(*OPTIONS).assert_outcomes(passed=2)


INVALID_MARKERS = """
import pytest

@pytest.mark.raftsim(5)
def test_a(raftsim_cluster): pass

@pytest.mark.raftsim(node=5)
def test_b(raftsim_cluster): pass

@pytest.mark.raftsim(nodes=0)
def test_c(raftsim_cluster): pass

@pytest.mark.raftsim(nodes="3")
def test_d(raftsim_cluster): pass

@pytest.mark.raftsim(raft_protocol=1)
def test_e(raftsim_cluster): pass
"""


def test_invalid_marker_is_an_error(pytester: pytest.Pytester) -> None:
    pytester.makepyfile(INVALID_MARKERS)
    result = pytester.runpytest_subprocess(*OPTIONS)
    result.assert_outcomes(errors=5)
    names = "E *only accepts*autopilot*in_process*nodes*raft_protocol*reuse*"
    values = ["E *nodes=0*1 to 25*", "E *nodes='3'*an integer*", "E *raft_protocol=1*between 2 and 3*"]
    result.stdout.fnmatch_lines([names, names, *values])


def test_run_without_the_fixture_imports_nothing(pytester: pytest.Pytester) -> None:
    """Once raftsim is installed, every pytest run loads the plugin."""
    pytester.makepyfile("import sys\ndef test(): assert not {'raftsim.local_cluster', 'msgpack'} & set(sys.modules)\n")
    pytester.runpytest_subprocess(*OPTIONS).assert_outcomes(passed=1)
    assert not list(Path(pytester.path).glob("raftsim*"))


LOADERS = """
import sys

def is_rewritten(name):
    return "@pytest_ar" in vars(sys.modules[name])

def test_loaders():
    import raftsim.server.requests

    assert is_rewritten("raftsim") and is_rewritten(__name__)
    assert not is_rewritten("raftsim.raft.config")
    assert not is_rewritten("raftsim.server.requests")
"""
TWO_SESSIONS = """
import sys
import pytest

for _ in range(2):
    assert pytest.main(["-W", "error", *sys.argv[1:]]) == 0
    assert not [finder for finder in sys.meta_path if "pytest_plugin" in type(finder).__module__]
"""


def test_pytest_uses_the_installed_bytecode(pytester: pytest.Pytester) -> None:
    # pytest rewrites the packages in a distribution's list of files, which an editable installation omits.
    distribution = pytester.mkdir("raftsim-0.dist-info")
    (distribution / "METADATA").write_text("Name: raftsim\nVersion: 0\n")
    (distribution / "entry_points.txt").write_text("[pytest11]\nraftsim = raftsim.pytest_plugin\n")
    (distribution / "RECORD").write_text("raftsim/__init__.py,,\n")
    (pytester.path / "raftsim").symlink_to(Path(__file__).parents[1] / "raftsim")
    pytester.makeconftest("import raftsim.raft.config")
    test = pytester.makepyfile(LOADERS)
    assert pytester.run(sys.executable, "-c", TWO_SESSIONS, test, *OPTIONS).ret == 0
