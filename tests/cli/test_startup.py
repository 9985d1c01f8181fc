"""Light commands don't import the server or the simulator."""

import subprocess
import sys

import pytest

from tests.cli.stub import Stub
from tests.cli.terminal import TIMEOUT_S, environment
from tests.ops.why.test_status_reasons import status

HEAVY = {"aiohttp", "asyncio", "cryptography", "markdown_it", "msgspec", "raftsim.sim.world", "ruamel.yaml"}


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


@pytest.mark.parametrize("args", [["version"], ["-help"]])
def test_local_commands_load_nothing_heavy(args: list[str]) -> None:
    modules = imported(*args)
    assert "raftsim.cli.main" in modules
    assert not modules & HEAVY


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
    assert "raftsim.api_client.client" in modules
    assert not modules & HEAVY


@pytest.mark.parametrize("args", [["run", "leader-crash", "-seed=1"], ["cluster", "status", "-help"]])
def test_commands_that_serve_nothing_do_not_load_the_http_server(args: list[str]) -> None:
    assert "aiohttp" not in imported(*args)


def test_simulated_run_loads_no_live_servers() -> None:
    assert not {"asyncio", "ssl"} & imported("run", "leader-crash", "-seed=1")
