"""`-on` reports a product's unsupported steps before anything starts. Stub scripts stand in for the programs."""

import json
import re
import socket
import sys
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing

import pytest

from raftsim.agent.process import DEAD, ProcessId
from raftsim.cli.commands.fidelity import _cells
from raftsim.local_cluster import product_node
from raftsim.local_cluster.cluster import LocalCluster
from raftsim.local_cluster.cluster_spec import ClusterSpec
from raftsim.local_cluster.errors import ClusterError
from raftsim.machine.variable_commands import put_command
from raftsim.measure.product_fidelity import RunSummary
from raftsim.products.programs import adapter_of
from raftsim.scenario.language.load import resolve_vary
from raftsim.scenario.live.live_clients import LiveClients, request_from_product
from raftsim.scenario.live.on_product import as_simulated, impossible
from raftsim.scenario.live.premises import settings_on
from raftsim.scenario.live_runner import run_live
from raftsim.scenario.model.client_group import ClientGroup
from raftsim.server.requests import Command, Query
from tests.cli.terminal import run
from tests.polling import wait_until
from tests.scenario.live.stub_programs import VERSIONS, cluster_of, programs, scenario_on

__all__ = ["programs"]
pytestmark = pytest.mark.linux


@pytest.mark.parametrize(
    ("product", "steps", "keys"),
    [
        ("nomad", "{crash: n1}, {restart: n1}, {transfer: n2}, {link: {from: n1, to: n2, delay: 1s}}, {join: 1}", []),
        ("nomad", "{repeat: 2, steps: [{disk: {node: n1, slow: 2}}]}", ["disk: slow"]),
        ("nomad", "{link: {from: n1, to: n2, loss: 5%}}", ["link: loss"]),
        ("nomad", "{operator: {node: n1, get: /v1/raftsim/status}}", ["operator: /v1/raftsim/status"]),
        ("nomad", "{demote: n1}", ["change"]),
        ("consul", "{transfer: n2}, {operator: {node: n1, get: /v1/var/x}}", ["transfer", "operator: /v1/var/x"]),
        ("vault", "{transfer: n2}", ["transfer"]),
        ("etcd", "{until: {node: n1, role: candidate}}", ["role: candidate"]),
        ("etcd", "{check: {committed: '>= leader.last_index'}}", ["last_index"]),
        ("nomad", "{until: {node: n1, role: candidate, last_index: 5}}", []),
        ("nomad", "{check: {exactly_once: true}}", ["exactly_once"]),
        ("vault", "{run: 1s, throughout: {node: n1, term: unchanged}}", ["term without role: leader"]),
        ("vault", "{check: {node: n1, disturbs: none}}", ["term without role: leader"]),
        ("vault", "{run: 1s, throughout: [{node: n1, role: leader, term: unchanged}, {term: unchanged}]}", []),
        ("etcd", "{run: 1s, throughout: {node: n1, role: follower, term: unchanged}}", []),
    ],
)
def test_unsupported_steps_are_reported(programs, product, steps, keys):
    assert impossible(scenario_on(programs / product, steps)) == keys


def test_unsupported_top_level_keys_are_reported(programs):
    head = "network: {loss: 1%}\nclients: [{name: a, retry: same_id}]\nsettings: {autopilot: true}"
    assert impossible(scenario_on(programs / "etcd", head=head)) == [
        "settings.autopilot",
        "clients: same_id",
        "network.loss",
    ]


def test_follower_role_is_unsupported_on_etcd_without_pre_vote(programs):
    scenario = scenario_on(programs / "etcd", "{check: {node: n1, role: follower}}", "cluster: {prevote: false}")
    assert impossible(scenario) == ["role: follower without pre-vote"]


def test_unsupported_vary_value_is_reported(programs):
    scenario = scenario_on(programs / "etcd", head="vary: {loss: {choose: [0%, 5%]}}\nnetwork: {loss: $loss}")
    seed = next(seed for seed in range(99) if resolve_vary(scenario, seed).network.model.loss)
    report = run_live(scenario, seed, 1.0, print)
    assert report.verdict == "invalid"
    assert "network.loss" in report.reason


def test_simulation_uses_the_products_timeouts(programs):
    scenario = scenario_on(programs / "consul", head="cluster: {election: [500ms, 1s]}\nsettings: {dead_after: 2s}")
    message = settings_on(scenario)
    assert "1 to 2 s" in message
    assert "by 5" in message
    assert "dead_after" in message
    settings = as_simulated(scenario).cluster.settings
    assert (settings.election_timeout_min_s, settings.election_timeout_max_s, settings.pre_vote) == (1, 2, False)
    assert (settings.own_timeout, settings.leader_lease, settings.fast_failover) == (True, True, False)
    assert not settings.confirm_changes


@pytest.mark.parametrize(
    ("words", "message"),
    [
        (
            "run leader-crash -live -on=/nowhere/nomad",
            "is not an executable file. To install it, run:\n  micromamba create",
        ),
        ("list -on=/nowhere/consul", "That installs Consul 1.7.3, which is old"),
        ("run leader-crash -live -on=zookeeper", "expected nomad, consul, vault, bao, etcd"),
        ("run leader-crash -live -on=nomad-other", "doesn't appear to be nomad"),
        ("run leader-crash -on=nomad", "-on requires -live"),
        ("run slow-disks -live -on=nomad", "on Nomad 1.11.3, raftsim doesn't support"),
        ("demo -on=etcd -tls", "-tls only applies to raftsim servers"),
    ],
)
def test_bad_input_starts_nothing(programs, words, message):
    ended = run(*words.split(), PATH=str(programs))
    assert (bool(ended.code), ended.out) == (True, "")
    assert message in ended.err


@pytest.mark.parametrize("product", VERSIONS)
def test_configurations_use_only_loopback_addresses(programs, product, tmp_path):
    configuration = cluster_of(programs / product, tmp_path, nodes=3).nodes["n2"].configuration()
    assert set(re.findall(r"\d+\.\d+\.\d+\.\d+", json.dumps(configuration))) == {"127.0.0.1", "127.0.0.2"}
    assert configuration.get("disable_update_check", product in ("vault", "etcd"))
    assert not {"client", "telemetry"} & configuration.keys()


def test_server_does_not_inherit_proxy_or_address_variables(monkeypatch):
    for name in ("HTTPS_PROXY", "VAULT_ADDR", "CONSUL_HTTP_ADDR"):
        monkeypatch.setenv(name, "http://127.0.0.1:1")
    assert "127.0.0.1" not in str(product_node._environment())


@pytest.mark.parametrize(
    ("error", "kind"), [(ConnectionRefusedError, "refused"), (TimeoutError, "unknown"), (KeyError, "unknown")]
)
def test_only_unsent_writes_are_classified_as_refused(error, kind):
    class Node:
        def put(self, *_):
            raise error

    assert request_from_product(Node(), Command(put_command("default", "k", {"value": "v"}, None, 1))).kind == kind


@pytest.mark.parametrize("answer", [b"Content-Length: 90\r\n\r\n", b""], ids=["in the body", "in the headers"])
@pytest.mark.parametrize(
    "asked",
    [Query(("get", "default", "k")), Command(put_command("default", "k", {"value": "v"}, 7, 1))],
    ids=["get", "cas"],
)
def test_truncated_response_is_not_a_missing_key_or_a_conflict(programs, tmp_path, asked, answer):
    node = cluster_of(programs / "nomad", tmp_path).nodes["n1"]
    with socket.create_server(("127.0.0.1", node.plan.http_port)) as server, ThreadPoolExecutor(1) as pool:
        outcome = pool.submit(request_from_product, node, asked)
        with server.accept()[0] as connection:
            connection.sendall(b"HTTP/1.1 200 OK\r\n" + answer)
            connection.shutdown(socket.SHUT_WR)
            assert outcome.result().kind == "unknown"


def test_drill_environment_points_only_at_the_drill_cluster(programs, tmp_path, monkeypatch):
    others = ("VAULT_AGENT_ADDR", "VAULT_NAMESPACE", "NOMAD_ADDR", "CONSUL_HTTP_ADDR")
    for name in (*others, "VAULT_ADDR", "VAULT_TOKEN"):
        monkeypatch.setenv(name, "mine")
    cluster = cluster_of(programs / "vault", tmp_path)
    (cluster.directory / "vault-keys.json").write_text('{"root_token": "root"}')
    address = cluster.plan.nodes[0].http_address
    wanted = {**dict.fromkeys(others, ""), "VAULT_ADDR": f"http://{address}", "VAULT_TOKEN": "root"}
    assert wanted.items() <= cluster.environment(address).items()


def test_foreign_server_on_the_http_port_is_not_contacted(programs, tmp_path):
    cluster = cluster_of(programs / "vault", tmp_path)
    with socket.create_server(("127.0.0.1", cluster.plan.nodes[0].http_port)) as mine:
        with pytest.raises(ClusterError, match=r"Address already in use.*choose free ports"):
            cluster.start()
        mine.setblocking(False)  # noqa: FBT003
        with pytest.raises(BlockingIOError):
            mine.accept()


def test_why_does_not_mistake_a_dead_product_server_for_raftsim(programs, tmp_path):
    spec = ClusterSpec(1, http_port=0, rpc_port=0, raft_protocol=3, program=str(programs / "consul"))
    address = (
        LocalCluster.create(tmp_path / "clusters" / "demo", spec, adapter_of=adapter_of).plan.nodes[0].http_address
    )
    ended = run("why", NOMAD_ADDR=f"http://{address}", RAFTSIM_HOME=str(tmp_path))
    assert "refused" in ended.err, ended.err


def test_table_reports_unknown_data_loss_for_a_failed_run():
    passed, failed = (
        RunSummary("pass", "", ("n1",), 1.0, lost=False),
        RunSummary("violated", "late", ("n1",), 1.0, lost=None),
    )
    cells = [_cells(runs)[-1] for runs in ([passed], [passed, failed], [failed])]
    assert cells == ["nothing", "nothing in 1", "unknown"]


CHILD = """
import json, os, socket, sys, time
port = int(json.load(open(sys.argv[-1]))["listen-client-urls"].rpartition(":")[2])
open(sys.argv[-1] + ".pid", "w").write(str(os.getpid()))
with socket.create_server(("127.0.0.1", port)):
    time.sleep(120)
"""


def test_wrapper_script_without_exec_is_rejected(tmp_path):
    (tmp_path / "child.py").write_text(CHILD)
    (script := tmp_path / "etcd").write_text(f'#!/bin/sh\n"{sys.executable}" "{tmp_path}/child.py" "$@"\nexit\n')
    script.chmod(0o755)
    with pytest.raises(ClusterError, match="runs its server in a separate process"):
        cluster_of(script, tmp_path).start()
    child = ProcessId.of(int((tmp_path / "c/n1/agent.json.pid").read_text()))
    wait_until(lambda: child is None or child.state() == DEAD)


@pytest.mark.parametrize(("program", "role"), [("consul", "candidate"), ("consul-1.22", "pre-candidate")])
def test_only_a_release_with_pre_vote_has_pre_candidates(programs, tmp_path, program, role):
    cluster = cluster_of(programs / program, tmp_path)
    node = cluster.nodes["n1"]
    roles = iter(["follower", "candidate"])
    node.raft_state = lambda _: product_node.RaftState(next(roles), 2, None, (), 1, 1, 1, 2)
    assert [node.status(cluster.credentials)["role"] for _ in range(2)] == ["follower", role]


@pytest.mark.parametrize("product", VERSIONS)
@pytest.mark.parametrize(
    "asked", [Query(("get", "default", "k")), Command(put_command("default", "k", {"value": "v"}, None, 1))]
)
def test_request_timeout_matches_client_timeout(programs, tmp_path, product, asked):
    cluster = cluster_of(programs / product, tmp_path)
    timeouts, outcomes = [], []

    def send(*arguments):
        timeouts.append(arguments[-1])
        raise TimeoutError

    cluster.nodes["n1"].send = send
    with closing(LiveClients(cluster, float, None)) as clients:
        clients.call(lambda: clients.submit("n1", asked, outcomes.append))
        wait_until(lambda: outcomes)
    assert (timeouts, outcomes[0].kind) == ([ClientGroup("app").load().answer_timeout_s], "unknown")


@pytest.mark.parametrize(("error", "kind"), [(b"stream closed", "ok"), (b"EOF", "unknown")])
def test_write_is_only_resent_if_it_was_not_forwarded(programs, tmp_path, error, kind):
    node = cluster_of(programs / "consul", tmp_path).nodes["n1"]
    responses = iter([(500, b"rpc error making call: " + error), (200, b'{"Results": [{"KV": {"ModifyIndex": 9}}]}')])
    node.send = lambda *_: next(responses)
    assert request_from_product(node, Command(put_command("default", "k", {"value": "v"}, None, 1))).kind == kind


def test_write_that_a_vault_standby_redirects_may_have_been_forwarded(programs, tmp_path):
    node = cluster_of(programs / "vault", tmp_path).nodes["n1"]
    node.send = lambda *_: (307, b"")
    outcome = request_from_product(node, Command(put_command("default", "k", {"value": "v"}, None, 1)))
    assert (outcome.kind, outcome.reason) == ("unknown", "n1 is a standby, and couldn't reach the active server (307)")


def test_consul_server_never_queries_the_default_address(programs, tmp_path):
    program = tmp_path / "consul"
    program.write_text(f'{(programs / "consul-1.22").read_text()}echo "address: $CONSUL_HTTP_ADDR"\n')
    program.chmod(0o755)
    server = cluster_of(program, tmp_path).nodes["n1"]
    server.launch()
    assert server.wait(30)
    assert f"address: {server.plan.http_address}" in server.log_path.read_text()
