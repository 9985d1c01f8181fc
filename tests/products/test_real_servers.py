"""Scenarios, the fixture and the end after kill -9 on real servers, each in a network namespace with loopback alone.

The election timeouts are long, so that a busy machine causes no election. tests/acceptance/products has the drills.
"""

from __future__ import annotations

import json
import subprocess
import sys

import pytest

from raftsim.agent.process import DEAD, ProcessId
from raftsim.products.registry import REAL_PRODUCTS
from tests.agent.processes import wait_until
from tests.cli.terminal import COMMAND, environment
from tests.http.acl.nomad import APART, obstacle

pytestmark = [pytest.mark.live, pytest.mark.linux, pytest.mark.timeout(600)]

SCENARIO = """
name: cut-and-kill
cluster: {nodes: 3, election: [3s, 6s]}
clients: [{name: app, count: 2, keys: 2, rate: 10/s, mix: {get: 4, put: 3, cas: 2, delete: 1}}]
steps:
  - until: {leader: one}
    as: old
  - until: {client: app, acked: ">= 5"}
  - isolate: old
  - until: {leader: one, not: [old]}
    within: 30s
    as: new
  - put: {count: 3, clients: 1}
    via: new
    acked: ">= 1"
  - heal: all
  - crash: old
  - restart: old
  - until: {node: old, role: follower, committed: ">= 5"}
    within: 30s
expect: [{acked: present}, {linearizable: true}]
"""

TEST = """
from urllib.request import urlopen

def test_unchanged(raftsim_cluster):
    killed = raftsim_cluster.kill("leader")
    raftsim_cluster.wait_for_leader(other_than=killed, timeout_s=120)
    with urlopen(f"{raftsim_cluster.address}/v1/agent/self") as answer:
        assert b"goroutines" in answer.read()
"""


def needs(product):
    if reason := obstacle(product):
        pytest.skip(reason)


def apart(*command, folder):
    variables = environment(TMPDIR=str(folder))
    return subprocess.run([*APART, *command], capture_output=True, text=True, cwd=folder, env=variables, check=False)


@pytest.mark.parametrize("product", REAL_PRODUCTS)
def test_a_scenario_with_clients_passes(product, tmp_path):
    needs(product)
    (tmp_path / "x.yaml").write_text(SCENARIO)
    done = apart(*COMMAND, "run", "x.yaml", "-live", f"-on={product}", "-slack=3", "-json", folder=tmp_path)
    assert done.returncode == 0, done.stdout + done.stderr
    report = json.loads(done.stdout)
    assert [fault["fault"][:5] for fault in report["faults"] if fault["felt"]] == ["isola", "crash"]
    assert "No leader for" in report["story"]
    assert "Traceback" not in done.stderr
    assert [path.name for path in tmp_path.iterdir()] == ["x.yaml"]


def test_servers_join_etcd_one_learner_at_a_time(tmp_path):
    needs("etcd")
    steps = "[{until: {leader: one}}, {put: 1}, {join: 2}, {until: {voters: 5}}]"
    (tmp_path / "x.yaml").write_text(f"name: x\ncluster: {{election: [3s, 6s]}}\nsteps: {steps}")
    done = apart(*COMMAND, "run", "x.yaml", "-live", "-on=etcd", "-slack=3", folder=tmp_path)
    assert done.returncode == 0, done.stdout + done.stderr


def test_the_leader_of_consul_leaves_without_waiting_for_a_transfer_that_it_lacks(tmp_path):
    """With this slack a wait for the transfer would outlast the test's timeout."""
    needs("consul")
    steps = "[{until: {leader: one}}, {leave: leader, retry: 1s}]"
    (tmp_path / "x.yaml").write_text(f"name: x\ncluster: {{election: [3s, 6s]}}\nsteps: {steps}")
    done = apart(*COMMAND, "run", "x.yaml", "-live", "-on=consul", "-slack=20", folder=tmp_path)
    assert done.returncode == 0, done.stdout + done.stderr


def test_a_test_with_the_fixture_runs_on_nomad_by_one_option(tmp_path):
    needs("nomad")
    (tmp_path / "test_mine.py").write_text(TEST)
    done = apart(sys.executable, "-m", "pytest", "-p", "no:schemathesis", "--raftsim-on=nomad", folder=tmp_path)
    assert "1 passed" in done.stdout, done.stdout + done.stderr


def test_nothing_is_left_after_kill_9(home):
    needs("nomad")
    command = [*APART, *COMMAND, "demo", "-on=nomad"]
    with subprocess.Popen(command, stdout=subprocess.DEVNULL, env=environment(RAFTSIM_HOME=str(home))) as demo:
        try:
            wait_until(lambda: len([*home.glob("clusters/*/*/pid")]) == 3)
            servers = [ProcessId.parse(path.read_text()) for path in home.glob("clusters/*/*/pid")]
            wait_until(lambda: all(path.stat().st_size for path in home.glob("clusters/*/*/agent.log")))
        finally:
            demo.kill()
    wait_until(lambda: {server.state() for server in servers} == {DEAD} and not [*home.glob("clusters/*")])


@pytest.mark.parametrize("product", REAL_PRODUCTS)
@pytest.mark.parametrize(("threshold", "verdict"), [(30, "pass"), (100_000, "vacuous")])
def test_a_snapshot_scenario_only_passes_with_a_snapshot(product, threshold, verdict, tmp_path):
    needs(product)
    settings = [f"-set=settings.snapshot_threshold_entries={threshold}", "-set=cluster.election=[3s, 6s]"]
    done = apart(*COMMAND, "run", "snapshot-catch-up", "-live", f"-on={product}", *settings, "-json", folder=tmp_path)
    report = json.loads(done.stdout)
    assert (report["verdict"], report["checked"]["snapshot_installs"] > 0) == (verdict, verdict == "pass"), report
