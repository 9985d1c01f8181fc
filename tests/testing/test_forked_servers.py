"""The live fixture's forked servers behave like servers in new interpreters."""

import signal
import subprocess
import sys
from contextlib import closing
from pathlib import Path

import pytest

from raftsim.agent.process import DEAD, PAUSED, ProcessId, poll_until
from raftsim.base import system
from raftsim.local_cluster import forked_node
from raftsim.testing.cluster_reuse import Pool
from tests.agent.processes import PATIENCE_S

pytestmark = [pytest.mark.live, pytest.mark.linux, pytest.mark.unforked]
ONE = {"name": "test", "cluster": {"nodes": 1}}

# The fork of the owner outlives it, as a process pool's worker may.
OWNER = """
import os, sys
from pathlib import Path
from raftsim.testing.cluster_reuse import Pool

cluster = Pool(Path(sys.argv[1])).acquire({"name": "test"})
cluster.pause("n1")
if os.fork():
    print(*(node.process().pid for node in cluster._local.nodes.values()), flush=True)
sys.stdin.read()
os._exit(0)
"""
BUSY_OWNER = """
import os, resource, sys
from pathlib import Path
from raftsim.base import system
from raftsim.testing.cluster_reuse import Pool

resource.setrlimit(resource.RLIMIT_NOFILE, (2048, resource.getrlimit(resource.RLIMIT_NOFILE)[1]))
files = [os.open(os.devnull, os.O_RDONLY) for _ in range(1024)]
cluster = Pool(Path(sys.argv[1])).acquire({"name": "test", "cluster": {"nodes": 1}})
print(*system.command_line(cluster._local.nodes["n1"].process().pid), flush=True)
os._exit(0)
"""
MACHINE = """
import os
from pathlib import Path
from raftsim.machine.variables import Variables

class Machine(Variables):
    pass

Path(__file__).with_name(f"hash-{os.getpid()}").write_text(str(hash("text")))
"""


@pytest.fixture
def pool(tmp_path):
    with closing(Pool(tmp_path)) as pool:
        yield pool


def process_of(cluster, name="n1"):
    return cluster._local.nodes[name].process()


def is_forked(process):
    return "raftsim.base.fork_server" in system.command_line(process.pid)


def parent_of(pid):
    return int(Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[1])


def test_servers_and_the_warm_process_die_with_their_owner(tmp_path):
    command = [sys.executable, "-c", OWNER, str(tmp_path)]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as owner:
        servers = [ProcessId.of(int(pid)) for pid in owner.stdout.readline().split()]
        assert [is_forked(server) for server in servers] == [True] * 3
        assert poll_until(lambda: servers[0].state() == PAUSED, PATIENCE_S, 0.01)
        warm = ProcessId.of(parent_of(parent_of(servers[0].pid)))
        owner.kill()
        assert all(process.wait(PATIENCE_S) for process in (*servers, warm))


def test_server_is_forked_even_if_its_owner_has_many_open_files(tmp_path):
    assert "raftsim.base.fork_server" in subprocess.check_output(
        [sys.executable, "-c", BUSY_OWNER, tmp_path], text=True
    )


def test_server_gets_the_current_directory_and_environment(pool, tmp_path, monkeypatch):
    cluster = pool.acquire(ONE)
    cluster.kill("n1")
    assert cluster._local.nodes["n1"].describe_exit() == "killed by SIGKILL"
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("PYTHONFAULTHANDLER", "1")  # Python only reads it when it starts.
    cluster.restart("n1")
    server = process_of(cluster)
    assert is_forked(server)
    assert Path(f"/proc/{server.pid}/cwd").readlink() == tmp_path
    assert b"PYTHONFAULTHANDLER=1" in Path(f"/proc/{server.pid}/environ").read_bytes()


def test_servers_survive_the_warm_process_and_it_is_replaced(pool):
    cluster = pool.acquire(ONE)
    warm = ProcessId.of(parent_of(parent_of(process_of(cluster).pid)))
    warm.signal(signal.SIGKILL)
    assert warm.wait(PATIENCE_S)
    assert cluster.write("a", "b").kind == "ok"
    cluster.kill("n1")
    cluster.restart("n1")
    assert is_forked(process_of(cluster))


def test_server_starts_in_a_new_interpreter_if_the_warm_process_fails(pool, monkeypatch):
    monkeypatch.setattr(forked_node, "_PROGRAM", ("missing:main",))
    monkeypatch.setenv("LC_TEST", "1")
    assert "agent" in system.command_line(process_of(pool.acquire(ONE)).pid)


def test_server_without_a_pid_file_is_still_killed(pool):
    cluster = pool.acquire(ONE)
    server = process_of(cluster)
    (cluster._local.nodes["n1"].directory / "pid").unlink()
    pool.close()
    assert server.state() == DEAD


def test_custom_machine_gets_a_different_hash_seed_on_each_server(pool, tmp_path, monkeypatch):
    monkeypatch.delenv("PYTHONHASHSEED", raising=False)
    monkeypatch.setattr(sys, "path", list(sys.path))
    (tmp_path / "hashing.py").write_text(MACHINE)
    cluster = pool.acquire({"name": "test", "machine": f"{tmp_path / 'hashing.py'}:Machine"})
    hashes = {(tmp_path / f"hash-{process_of(cluster, name).pid}").read_text() for name in cluster.names}
    assert len(hashes) == 3
