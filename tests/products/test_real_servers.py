"""Scenarios, the pytest fixture, and cleanup on real servers, each in a network namespace that has only loopback.

The election timeouts are long, so that a busy machine causes no election. tests/acceptance/products has the drills.
"""

import json
import subprocess
import sys

import pytest

from raftsim.agent.process import DEAD, ProcessId
from raftsim.products.registry import PRODUCTS, REAL_PRODUCTS
from tests.cli.terminal import COMMAND, environment
from tests.http.acl.nomad import APART, obstacle
from tests.polling import wait_until

pytestmark = [pytest.mark.products, pytest.mark.live, pytest.mark.linux, pytest.mark.timeout(600)]

# This omits OpenBao, whose support is based on its documentation.
VERIFIED_PRODUCTS = [name for name in REAL_PRODUCTS if PRODUCTS[name].verified_on]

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
  - crash: follower
    as: dead
  - remove: dead
    retry: 1s
  - until: {leader: one, voters: 2}
    within: 30s
  - put: 1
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


def run_isolated(*command, directory):
    variables = environment(TMPDIR=str(directory))
    return subprocess.run([*APART, *command], capture_output=True, text=True, cwd=directory, env=variables, check=False)


@pytest.mark.parametrize("product", VERIFIED_PRODUCTS)
def test_failover_and_peer_removal_under_load(product, tmp_path):
    needs(product)
    (tmp_path / "x.yaml").write_text(SCENARIO)
    done = run_isolated(*COMMAND, "run", "x.yaml", "-live", f"-on={product}", "-slack=3", "-json", directory=tmp_path)
    assert done.returncode == 0, done.stdout + done.stderr
    report = json.loads(done.stdout)
    assert [fault["fault"][:5] for fault in report["faults"] if fault["effect_count"]] == ["isola", "crash", "crash"]
    assert "No leader for" in report["story"]
    assert "Traceback" not in done.stderr
    assert [path.name for path in tmp_path.iterdir()] == ["x.yaml"]


@pytest.mark.parametrize("product", VERIFIED_PRODUCTS)
def test_bundled_remove_dead_peer(product, tmp_path):
    needs(product)
    options = ["-live", f"-on={product}", "-seed=1", "-slack=6", "-set=cluster.election=[3s, 6s]"]
    done = run_isolated(*COMMAND, "run", "remove-dead-peer", *options, directory=tmp_path)
    assert done.returncode == 0, done.stdout + done.stderr


def test_servers_join_etcd_one_learner_at_a_time(tmp_path):
    needs("etcd")
    steps = "[{until: {leader: one}}, {put: 1}, {join: 2}, {until: {voters: 5}}]"
    (tmp_path / "x.yaml").write_text(f"name: x\ncluster: {{election: [3s, 6s]}}\nsteps: {steps}")
    done = run_isolated(*COMMAND, "run", "x.yaml", "-live", "-on=etcd", "-slack=3", directory=tmp_path)
    assert done.returncode == 0, done.stdout + done.stderr


def test_consul_leader_leaves_without_leadership_transfer(tmp_path):
    """With this slack a wait for the transfer would outlast the test's timeout."""
    needs("consul")
    steps = "[{until: {leader: one}}, {leave: leader, retry: 1s}]"
    (tmp_path / "x.yaml").write_text(f"name: x\ncluster: {{election: [3s, 6s]}}\nsteps: {steps}")
    done = run_isolated(*COMMAND, "run", "x.yaml", "-live", "-on=consul", "-slack=20", directory=tmp_path)
    assert done.returncode == 0, done.stdout + done.stderr


@pytest.mark.parametrize("product", ["nomad", "consul", "vault", "etcd"])
def test_next_leader_does_not_add_back_a_server_that_left(tmp_path, product):
    needs(product)
    steps = [{"put": 1}, {"leave": "leader", "as": "old"}, {"until": {"leader": "one"}, "within": "30s"}, {"run": "3s"}]
    if product in ("nomad", "consul"):
        removal = {"delete": "/v1/operator/raft/peer?id=${old}"}
        steps.append({"operator": removal, "status": 500, "body": "was not found in the Raft configuration"})
    scenario = {"name": "x", "steps": steps, "expect": {"voters": 2, "acked": "present"}}
    (tmp_path / "x.yaml").write_text(json.dumps(scenario))
    done = run_isolated(*COMMAND, "run", "x.yaml", "-live", f"-on={product}", "-slack=4", directory=tmp_path)
    assert done.returncode == 0, done.stdout + done.stderr


def test_pytest_option_runs_fixture_on_nomad(tmp_path):
    needs("nomad")
    (tmp_path / "test_mine.py").write_text(TEST)
    done = run_isolated(
        sys.executable, "-m", "pytest", "-p", "no:schemathesis", "--raftsim-on=nomad", directory=tmp_path
    )
    assert "1 passed" in done.stdout, done.stdout + done.stderr


def test_killing_demo_removes_servers_and_data(home):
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


@pytest.mark.parametrize(
    "product", [name if name == "etcd" else pytest.param(name, marks=pytest.mark.soak) for name in VERIFIED_PRODUCTS]
)
@pytest.mark.parametrize(("threshold", "verdict"), [(30, "pass"), (100_000, "vacuous")])
def test_snapshot_scenario_is_vacuous_without_a_snapshot(product, threshold, verdict, tmp_path):
    needs(product)
    settings = [f"-set=settings.snapshot_threshold_entries={threshold}", "-set=cluster.election=[3s, 6s]"]
    done = run_isolated(
        *COMMAND, "run", "snapshot-catch-up", "-live", f"-on={product}", *settings, "-json", directory=tmp_path
    )
    report = json.loads(done.stdout)
    assert report["verdict"] == verdict, done.stdout
    assert (report["checked"]["snapshot_installs"] > 0) == (verdict == "pass")
