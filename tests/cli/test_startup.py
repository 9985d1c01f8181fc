"""Commands start fast, because they load only the modules that they need."""

from __future__ import annotations

import subprocess
import sys

import pytest

from raftsim.cli.commands.operator import operator
from raftsim.cli.commands.operator_raft import raft
from tests.cli.stub import Stub
from tests.cli.terminal import TIMEOUT_S, environment
from tests.ops.why.test_status_reasons import status

SERVERS_ONLY = ("aiohttp", "asyncio", "msgpack", "ruamel", "hypothesis", "uvloop", "logging")


def imported(*args: str, **variables: str) -> set[str]:
    done = subprocess.run(
        [sys.executable, "-X", "importtime", "-m", "raftsim", *args],
        capture_output=True,
        text=True,
        env=environment(**variables),
        timeout=TIMEOUT_S,
        check=True,
    )
    return {line.rpartition("|")[2].strip() for line in done.stderr.splitlines() if line.startswith("import time:")}


def heavy(modules: set[str]) -> set[str]:
    return {name for name in modules if name.partition(".")[0] in SERVERS_ONLY}


@pytest.mark.parametrize("args", [["version"], ["-v"]])
def test_version_loads_neither_click_nor_http(args: list[str]) -> None:
    modules = imported(*args)
    assert "raftsim.cli.main" in modules
    assert not heavy(modules)
    assert not modules & {"click", "socket", "json"}


@pytest.mark.parametrize(
    "args",
    [["operator", "raft", "list-peers", "-json"], ["var", "list"], ["why"], ["monitor"], ["acl", "policy", "list"]],
)
def test_client_commands_load_nothing_heavy(stub: Stub, args: list[str]) -> None:
    stub.on("GET", "/v1/operator/raft/configuration", {"Servers": []})
    stub.on("GET", "/v1/vars", [])
    stub.on("GET", "/v1/acl/policies", [])
    stub.on("GET", "/v1/raftsim/status", status())
    stub.on("GET", "/v1/agent/monitor", "{}")
    modules = imported(*args, NOMAD_ADDR=stub.address)
    assert "raftsim.api_client.connection" in modules
    assert not heavy(modules)
    assert not modules & {"cryptography", "rich"}


def test_nomad_compatible_commands_do_not_import_terminal_layout(stub: Stub) -> None:
    stub.on("GET", "/v1/operator/raft/configuration", {"Servers": []})
    modules = imported("operator", "raft", "list-peers", NOMAD_ADDR=stub.address)
    assert not modules & {"rich", "raftsim.cli.printing.word_wrap", "raftsim.cli.printing.fitted_table"}


def test_help_loads_no_command() -> None:
    modules = imported("-help")
    assert "raftsim.cli.arguments.go_style_options" in modules
    assert not modules & {
        "raftsim.api_client.client",
        "raftsim.local_cluster",
        "raftsim.scenario",
        "raftsim.agent.main",
    }


def test_command_does_not_import_sibling_commands(stub: Stub) -> None:
    stub.on("GET", "/v1/operator/raft/configuration", {"Servers": []})
    modules = imported("operator", "raft", "list-peers", NOMAD_ADDR=stub.address)
    commands = {name: entry for name, entry in {**operator.lazy, **raft.lazy}.items() if name != "raft"}
    assert "raftsim.api_client.client" in modules
    assert not modules & {entry.target.partition(":")[0] for entry in commands.values()}


def test_plain_run_loads_no_code_for_traces_reports_or_histories() -> None:
    modules = imported("run", "leader-crash", "-seed=1")
    assert "raftsim.sim.world" in modules
    assert not modules & {
        "asyncio",
        "raftsim.check.client_history.linearizable",
        "raftsim.report.read_trace",
        "raftsim.scenario.language.inline_steps",
        "raftsim.trace.file",
        "tempfile",
    }


def test_local_clusters_load_no_server_modules() -> None:
    code = "import sys, raftsim.local_cluster.cluster; print(*sys.modules)"
    done = subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, timeout=TIMEOUT_S, check=True)
    assert not {"asyncio", "aiohttp", "ruamel", "raftsim.server"} & set(done.stdout.split())
