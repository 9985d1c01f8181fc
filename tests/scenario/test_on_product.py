"""`-on` names the steps that a product cannot do before anything starts. Scripts stand for the programs."""

from __future__ import annotations

import json
import re

import pytest

from raftsim.agent.cluster.local_cluster import LocalCluster
from raftsim.agent.cluster.plan import ClusterSpec
from raftsim.agent.cluster.products import product_node
from raftsim.machine.variables import put_command
from raftsim.scenario.language.load import parse
from raftsim.scenario.live_clients import ask_product
from raftsim.scenario.on_product import as_simulated, impossible, on_product, settings_on
from raftsim.server.requests import Command
from tests.cli.terminal import run

pytestmark = pytest.mark.linux

VERSIONS = {
    "nomad": "Nomad v1.11.3",
    "consul": "Consul v1.7.3",
    "vault": "Vault v2.0.1",
    "etcd": "etcd Version: 3.4.23",
}


@pytest.fixture(scope="module")
def programs(tmp_path_factory):
    folder = tmp_path_factory.mktemp("programs")
    for name, version in {**VERSIONS, "nomad-other": "cat 9.1.0"}.items():
        (folder / name).write_text(f"#!/bin/sh\necho '{version}'\n")
        (folder / name).chmod(0o755)
    return folder


def scenario_on(program, steps="{put: 1}", head=""):
    return on_product(parse(f"name: x\n{head}\nsteps: [{steps}]", "x"), str(program))


@pytest.mark.parametrize(
    ("product", "steps", "keys"),
    [
        ("nomad", "{crash: n1}, {restart: n1}, {transfer: n2}, {link: {from: n1, to: n2, delay: 1s}}, {join: 1}", []),
        ("nomad", "{repeat: 2, steps: [{disk: {node: n1, slow: 2}}]}", ["disk"]),
        ("nomad", "{link: {from: n1, to: n2, loss: 5%}}", ["link: loss"]),
        ("nomad", "{operator: {node: n1, get: /v1/raftsim/status}}", ["operator: /v1/raftsim/status"]),
        ("nomad", "{demote: n1}", ["change"]),
        ("consul", "{transfer: n2}, {operator: {node: n1, get: /v1/var/x}}", ["transfer", "operator: /v1/var/x"]),
        ("vault", "{transfer: n2}", ["transfer"]),
        ("etcd", "{until: {node: n1, role: candidate}}", ["role: candidate"]),
        ("etcd", "{check: {committed: '>= leader.last_index'}}", ["last_index"]),
        ("nomad", "{until: {node: n1, role: candidate, last_index: 5}}", []),
    ],
)
def test_impossible_steps_are_named(programs, product, steps, keys):
    assert impossible(scenario_on(programs / product, steps)) == keys


def test_impossible_parts_of_the_head_are_named(programs):
    head = "network: {loss: 1%}\nclients: [{name: a, retry: same_id}]\nsettings: {autopilot: true}"
    assert impossible(scenario_on(programs / "etcd", head=head)) == [
        "settings.autopilot",
        "clients: same_id",
        "network.loss",
    ]


def test_the_simulation_gets_the_timeouts_that_the_product_has(programs):
    scenario = scenario_on(programs / "consul", head="cluster: {election: [500ms, 1s]}\nsettings: {dead_after: 2s}")
    assert settings_on(scenario).endswith("1 to 2 s, every 'within' times 5; it keeps its own dead_after, prevote")
    settings = as_simulated(scenario).cluster.settings
    assert (settings.election_timeout_min_s, settings.election_timeout_max_s, settings.pre_vote) == (1, 2, False)


@pytest.mark.parametrize(
    ("words", "message"),
    [
        ("run leader-crash -live -on=/nowhere/nomad", "is no program. Install it:\n  micromamba create"),
        ("run leader-crash -live -on=zookeeper", "expected nomad, consul, vault, etcd"),
        ("run leader-crash -live -on=nomad-other", "is not nomad"),
        ("run leader-crash -on=nomad", "-on needs -live"),
        ("run slow-disks -live -on=nomad", "cannot be done on Nomad 1.11.3"),
        ("demo -on=etcd -tls", "-tls is of raftsim's own servers"),
    ],
)
def test_bad_input_starts_nothing(programs, words, message):
    ended = run(*words.split(), PATH=str(programs))
    assert (bool(ended.code), ended.out) == (True, "")
    assert message in ended.err


@pytest.mark.parametrize("product", VERSIONS)
def test_a_configuration_names_only_loopback(programs, product, tmp_path):
    spec = ClusterSpec(http_port=0, rpc_port=0, raft_protocol=3, program=str(programs / product))
    configuration = LocalCluster.create(tmp_path / "c", spec).nodes["n2"].configuration()
    assert set(re.findall(r"\d+\.\d+\.\d+\.\d+", json.dumps(configuration))) == {"127.0.0.1", "127.0.0.2"}
    assert configuration.get("disable_update_check", product in ("vault", "etcd"))
    assert not {"client", "telemetry"} & configuration.keys()


def test_a_server_inherits_no_proxy_and_no_address(monkeypatch):
    for name in ("HTTPS_PROXY", "VAULT_ADDR", "CONSUL_HTTP_ADDR"):
        monkeypatch.setenv(name, "http://127.0.0.1:1")
    assert "127.0.0.1" not in str(product_node._environment())


@pytest.mark.parametrize(
    ("error", "kind"), [(ConnectionRefusedError, "refused"), (TimeoutError, "unknown"), (KeyError, "unknown")]
)
def test_only_a_write_that_was_not_sent_is_refused(error, kind):
    class Node:
        def put(self, *_):
            raise error

    assert ask_product(Node(), Command(put_command("default", "k", {"value": "v"}, None, 1))).kind == kind
