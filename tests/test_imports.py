"""The main uses load only what they need. Import contracts can't check that, because they count optional imports."""

import os
import shlex
import subprocess
import sys
import tomllib
from collections.abc import Callable
from pathlib import Path

import pytest

Loaded = Callable[[str], set[str]]

SETTINGS = tomllib.loads((Path(__file__).parents[1] / "pyproject.toml").read_text())
[GROUPS] = (
    contract["layers"] for contract in SETTINGS["tool"]["importlinter"]["contracts"] if contract.get("id") == "groups"
)
_, TOOLS, _, SIMULATION, _ = ({f"raftsim.{name}" for name in group.split(" : ")} for group in GROUPS)
SERVER_INTERNALS = {"raftsim.raft.raft", "raftsim.server.requests", "raftsim.server.storage.wal", "asyncio", "aiohttp"}
PARSERS = {"ruamel.yaml", "tomllib"}

FAILOVER = """
from raftsim.scenario import Cluster

with Cluster.simulated(1) as cluster:
    cluster.wait_for_leader()
    cluster.crash("leader")
    cluster.wait_for_leader()
"""
PROPERTY_TEST = """
from hypothesis import settings
from raftsim.testing import ClusterStateMachine

class Machine(ClusterStateMachine):
    pass

TestMachine = Machine.TestCase
TestMachine.settings = settings(TestMachine.settings, max_examples=2, derandomize=True, database=None)
"""


@pytest.fixture
def loaded(tmp_path: Path) -> Loaded:
    """Return a function that runs a program in a new interpreter, and returns the modules that it loaded."""

    def run(program: str) -> set[str]:
        done = subprocess.run(
            [sys.executable, "-c", f"{program}\nimport sys\nprint(*sys.modules)"],
            cwd=tmp_path,
            env={**os.environ, "RAFTSIM_HOME": str(tmp_path)},
            capture_output=True,
            text=True,
            check=False,
        )
        assert done.returncode == 0, done.stdout + done.stderr
        return set(done.stdout.splitlines()[-1].split())

    return run


def commands(*lines: str) -> str:
    calls = (f"sys.argv[1:] = {shlex.split(line)}; assert main() == 0" for line in lines)
    return "\n".join(["import sys; from raftsim.__main__ import main", *calls])


@pytest.mark.live
def test_local_cluster_loads_neither_a_tool_nor_a_server(loaded: Loaded) -> None:
    try:
        launching = loaded(commands("cluster start -nodes=2 -http-port=0 -rpc-port=0", "cluster status", "cluster env"))
        breaking = loaded(commands("cluster node kill n1", "cluster heal"))
    finally:
        loaded(commands("cluster destroy"))
    assert not launching & (TOOLS | SIMULATION - {"raftsim.compiled"} | SERVER_INTERNALS | PARSERS)
    assert not breaking & (TOOLS | SERVER_INTERNALS)


def test_agent_loads_no_tool_simulator_or_unused_parser(loaded: Loaded) -> None:
    assert not loaded("import raftsim.cli.commands.agent") & (TOOLS | SIMULATION | PARSERS)


def test_demo_loads_only_the_web_ui_and_its_verdict(loaded: Loaded) -> None:
    assert loaded("import raftsim.cli.commands.demo") & TOOLS == {"raftsim.web", "raftsim.ops"}


def test_scripted_failovers_load_no_tool(loaded: Loaded) -> None:
    runs = commands(
        "run -do='crash leader; until leader one; remove follower' -set=cluster.nodes=5 -seed=1 -trace=run.jsonl",
        "run leader-crash -do='put 1' -seed=1 -junit=runs.xml",
    )
    assert not loaded(runs + FAILOVER) & (TOOLS | {"aiohttp"})


def test_property_test_without_a_client_loads_no_virtual_time_or_live_servers(loaded: Loaded) -> None:
    modules = loaded(f"{PROPERTY_TEST}\nTestMachine().runTest()")
    assert not modules & {"aiohttp", "raftsim.http.http_server", "raftsim.virtual", "raftsim.local_cluster.cluster"}


def test_property_test_and_fixtures_load_no_tool(loaded: Loaded, tmp_path: Path) -> None:
    (tmp_path / "test_machine.py").write_text(PROPERTY_TEST)
    program = """
import pytest
assert pytest.main(["--disable-plugin-autoload", "-p", "raftsim.pytest_plugin"]) == 0
from raftsim.pytest_plugin import live_clusters, scenario_items, virtual_runs
"""
    assert not loaded(program) & TOOLS


@pytest.mark.integration
@pytest.mark.parametrize(
    ("option", "needed", "unneeded"),
    [
        ("-report=run.html", "raftsim.report.report_page", "raftsim.bughunt.swarm"),
        ("-mutant=commit-prior-term", "raftsim.bughunt.mutants.catalogue", "raftsim.report"),
    ],
)
def test_option_loads_its_own_tool(loaded: Loaded, option: str, needed: str, unneeded: str) -> None:
    assert loaded(commands(f"run -do='put 1' -seed=1 {option}")) & {needed, unneeded} == {needed}
