"""Commands that start a cluster reach only that cluster, wherever the shell's variables point."""

import json
import shlex
import shutil
import subprocess

import pytest

from raftsim.local_cluster.cluster import LocalCluster
from raftsim.local_cluster.cluster_spec import ClusterSpec
from raftsim.products.programs import find_program
from raftsim.scenario.live.on_product import product_of
from tests import forked
from tests.cli.pseudo_terminal import PseudoTerminal
from tests.cli.terminal import COMMAND
from tests.isolation.decoy import Decoy
from tests.ops.plan.live.models import model
from tests.ops.plan.live.test_rehearse import ONE_DOWN, rehearsed

pytestmark = [pytest.mark.integration, pytest.mark.live, pytest.mark.linux]

SCENARIO = "name: writes\nsteps: [{until: {leader: one}, within: 60s}, {put: 3}]\nexpect: {acked: present}\n"


@pytest.fixture(
    params=[
        "raftsim",
        *(pytest.param(name, marks=pytest.mark.products) for name in ("nomad", "etcd")),
        *(pytest.param(name, marks=[pytest.mark.products, pytest.mark.soak]) for name in ("consul", "vault")),
    ]
)
def product(request):
    if request.param != "raftsim" and not shutil.which(request.param):
        pytest.skip(f"{request.param} isn't installed")
    return request.param


@pytest.fixture(autouse=True)
def _operators_shell(monkeypatch, tmp_path):
    monkeypatch.setenv("RAFTSIM_HOME", str(tmp_path))
    with Decoy() as decoy:
        for name, value in decoy.environment().items():
            monkeypatch.setenv(name, value)
        yield
    assert decoy.contacts == []


def on(product):
    return [] if product == "raftsim" else [f"-on={product}"]


def test_live_run(product, tmp_path):
    (tmp_path / "writes.yaml").write_text(SCENARIO)
    output = subprocess.check_output([*COMMAND, "run", tmp_path / "writes.yaml", "-live", *on(product)], text=True)
    assert "PASS" in output


def test_plan_rehearsal(product, socket_directory):
    version = {} if product == "raftsim" else {"version": product_of(find_program(product)).version}
    _, result = rehearsed(socket_directory, model(product, 4, ONE_DOWN, **version), "remove n4")
    assert result["rehearsal"]["steps"], result["rehearsal"]["reason"]
    assert result["rehearsal"]["steps"][-1]["measured"]["voters"] == ["n1", "n2", "n3"]
    assert any(step["commands"] for step in result["rehearsal"]["steps"])


def test_commands_after_a_drills_export_line(product, tmp_path):
    LocalCluster.create(tmp_path / "clusters" / "default", ClusterSpec(nodes=1, http_port=0, rpc_port=0))
    drill = [*COMMAND, "drill", "lost-quorum", "-seed=1", "-http-port=0", "-rpc-port=0", *on(product)]
    with PseudoTerminal(drill, columns=1000) as terminal:
        export = terminal.wait_for(r"(export .*)\n +raftsim why")[1]

        def trainee(command):
            script = f"{export}; {shlex.join(forked.command())} {command}"
            return subprocess.run(["sh", "-c", script], stdout=subprocess.PIPE, text=True, check=False).stdout

        try:
            servers = json.loads(trainee("cluster status -json"))
            assert len(servers) == 3
            diagnosis = trainee("why -json")
            assert any(server[key] in diagnosis for server in servers for key in ("http_address", "rpc_address"))
        finally:
            terminal.type("\x03")
            terminal.wait()
