"""Runs `raftsim cluster` commands at the same time, and kills them in the middle of their work.

After each round, one `cluster start` must bring up exactly the members, with every acknowledged write. The seed picks
the commands and the points at which they're killed. The operating system decides the order in which they run.
"""

import re
import signal
import subprocess
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress
from http.client import HTTPException
from itertools import count
from random import Random
from threading import Event

import pytest

from raftsim.agent.process import RUNNING
from raftsim.local_cluster.cluster import LocalCluster
from raftsim.local_cluster.destroy import servers_of
from raftsim.local_cluster.errors import ClusterError
from raftsim.local_cluster.fault_file import faults_file_of
from raftsim.local_cluster.state_dir import cluster_dir
from tests.cli.terminal import COMMAND
from tests.local_cluster import killed_command
from tests.polling import wait_until

pytestmark = [pytest.mark.live, pytest.mark.integration, pytest.mark.timeout(900)]

CREATE = "start -http-port=0 -rpc-port=0 -raft-protocol=3"
# Roughly how many steps each command takes (see killed_command.py)
STEPS = {
    CREATE: 60,
    "destroy": 12,
    "start": 20,
    "stop": 12,
    "node add -voter": 36,
    "node remove {member}": 30,
    "node restart {member}": 16,
    "node stop {member}": 5,
    "node readdress n1": 26,  # If every server moved while the others were down, they'd need 'cluster recover'.
    "link -delay=1ms": 36,
    "heal": 40,
}
OTHERS = [line for line in STEPS if line not in (CREATE, "destroy")]
ROUNDS = 3
_WRITE_ERRORS = (ClusterError, OSError, HTTPException)


@pytest.mark.parametrize("seed", [1, 2, *(pytest.param(seed, marks=pytest.mark.soak) for seed in range(3, 21))])
def test_one_start_brings_up_the_members_with_every_write(seed):
    rng = Random(seed)
    ended = run_together(rng, [CREATE, CREATE, rng.choice([CREATE, "destroy"])])
    members = start_and_check([])
    assert members == {"n1", "n2", "n3"}

    acknowledged = []
    for number in range(ROUNDS):
        shrinks = len(members) > 3 or (len(members) == 3 and rng.random() < 0.5)
        resize = "node remove {member}" if shrinks else "node add -voter"
        others = [line for line in OTHERS if "remove" not in line]
        target = rng.choice(sorted(members))
        with writing(f"round{number}", acknowledged):
            results = run_together(rng, [resize, *rng.sample(others, 2)], target)
        ended += results
        before, members = members, start_and_check(acknowledged)
        check_changes(results, before, members, target if shrinks else None)
    assert any(result.returncode == -signal.SIGKILL for result in ended)


def run_together(rng, lines, member=""):
    commands = []
    for line in lines:
        arguments = ["cluster", *line.format(member=member).split()]
        step, calls = rng.randint(1, STEPS[line]), rng.choice([0, rng.randrange(10), rng.randrange(300)])
        is_killed = rng.random() < 0.75
        commands.append(killed_command.command(step, calls, *arguments) if is_killed else [*COMMAND, *arguments])
    with ThreadPoolExecutor(len(commands)) as pool:
        results = list(pool.map(run, commands))
    for result in results:
        assert result.returncode in (0, 1, -signal.SIGKILL)
        assert not re.search("Traceback|internal error|cluster destroy|No such file", result.stdout)
    return results


def run(command):
    result = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
    print(f"$ {' '.join(command[3:])}\n{result.stdout}[exit {result.returncode}]")  # noqa: T201
    return result


@contextmanager
def writing(prefix, acknowledged):
    """Write variables through every server in turn, once before the block and then throughout it."""
    numbers, is_done = count(), Event()

    def write():
        number = next(numbers)
        with suppress(*_WRITE_ERRORS):
            cluster = LocalCluster.open(cluster_dir("default"))
            node = [*cluster.nodes.values()][number % len(cluster.nodes)]
            path = f"{prefix}/{number}"
            if node.send("PUT", f"/v1/var/{path}", '{"Items": {"a": "b"}}', cluster.credentials, 1)[0] == 200:
                acknowledged.append(path)
                return True
        return False

    def keep_writing():
        while not is_done.wait(0.1):
            write()

    wait_until(write)
    with ThreadPoolExecutor(1) as pool:
        writer = pool.submit(keep_writing)
        try:
            yield
        finally:
            is_done.set()
        writer.result()


def start_and_check(acknowledged):
    """Start the cluster once, and return the names of its members."""
    assert run([*COMMAND, "cluster", *CREATE.split()]).returncode == 0
    cluster = LocalCluster.open(cluster_dir("default"))
    nodes = cluster.nodes.values()
    assert {node.state() for node in nodes} == {RUNNING}
    assert set(servers_of(cluster.directory)) == {node.process() for node in nodes}
    assert {path.name for path in cluster.directory.glob("n[0-9]*")} == cluster.nodes.keys()

    def read(node, path):
        return wait_until(lambda: [node.exchange(path, None, cluster.credentials)], retry_on=ClusterError)[0]

    for node in nodes:
        members = read(node, "/v1/operator/raft/configuration")["Servers"]
        assert {member["ID"] for member in members} == {node.plan.id for node in nodes}
        assert all(member["Voter"] for member in members)
        assert {variable["Path"] for variable in read(node, "/v1/vars")} >= set(acknowledged)
        status, active = read(node, "/v1/raftsim/status"), read(node, "/v1/raftsim/fault")["active"]
        assert status["address"] == node.plan.rpc_address
        assert active.get("links", {}) == faults_file_of(node).get("links", {})
    return set(cluster.nodes)


def check_changes(results, before, after, removal_target):
    """A command that succeeded has its effect, and the membership only changes as some command asked."""
    adds = [result for result in results if "add" in result.args]
    assert sum(result.returncode == 0 for result in adds) <= len(after - before) <= len(adds)
    assert before - after <= {removal_target}
    if any("remove" in result.args and result.returncode == 0 for result in results):
        assert removal_target not in after
