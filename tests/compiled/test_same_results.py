"""The compiled build and pure Python produce the same digests for every scenario and 200 swarm seeds.

The first run compiles into the state directory, which takes minutes. Later runs reuse it until the sources change.
"""

import json
import subprocess
import sys
from pathlib import Path
from typing import Any

import pytest

from benchmarks.compiled_form import CompiledForm
from benchmarks.simulation import measure
from raftsim.cli.compiled_form import builds_directory
from raftsim.compiled import build as building
from tests.cli.terminal import environment

pytestmark = [pytest.mark.compiled, pytest.mark.timeout(1800)]

SEEDS = range(200)
FREED = """
import gc, weakref
from raftsim.cli.compiled_form import use_compiled_build
from raftsim.compiled.import_hook import is_used
use_compiled_build()
assert is_used()
from raftsim.machine.standard import standard_machine
from raftsim.server.requests import ReadState
from raftsim.sim.clients import Clients, Load
from raftsim.sim.world import World

class Inner:
    def __init__(self):
        self.machine = standard_machine()
        machines.append(weakref.ref(self))
    def __getattr__(self, name):
        return getattr(self.machine, name)

machines = []
world = World(machine=Inner)
clients = Clients(world, Load(clients=5), 1)
world.run(3.0)
taken = world.submit("n1", ReadState(stale=True))
world.run(0.01)
assert taken.outcome.kind == "ok" and clients.in_flight
del world, clients, taken
gc.collect()
print(sum(machine() is not None for machine in machines), "of", len(machines))
"""
STORM = "1s"


@pytest.fixture(scope="module")
def home() -> Path:
    """Return the state directory, which contains the compiled build."""
    try:
        building._check_tools()
    except building.CannotBuild as missing:
        pytest.skip(str(missing))
    done = subprocess.run([sys.executable, "-m", "raftsim", "compile"], capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr
    return builds_directory().parent


def raftsim(*args: str, home: Path) -> str:
    """Run a command in a new process and return its output. A forked one would already have imported the sources."""
    return subprocess.run(
        [sys.executable, "-m", "raftsim", *args],
        check=True,
        capture_output=True,
        text=True,
        env=environment(RAFTSIM_HOME=str(home)),
    ).stdout


def test_scenario_digests_match(home: Path, tmp_path: Path) -> None:
    def digests(home: Path) -> dict[str, str]:
        reports = map(json.loads, raftsim("run", "all", "-seed=7", "-json", home=home).splitlines())
        return {report["name"]: report["digest"] for report in reports}

    assert json.loads(raftsim("version", "-json", home=home))["Simulations"] == "compiled"
    assert digests(home) == digests(tmp_path)


def test_swarm_results_match(home: Path, tmp_path: Path) -> None:
    def results(home: Path, folder: Path) -> list[dict[str, Any]]:
        seeds = f"{SEEDS[0]}..{SEEDS[-1]}"
        raftsim("sweep", "swarm", f"-seeds={seeds}", f"-storm={STORM}", "-keep=all", f"-dir={folder}", home=home)
        found = [json.loads((folder / f"seed-{seed}.json").read_text()) for seed in SEEDS]
        return [{key: value for key, value in result.items() if key != "wall_s"} for result in found]

    assert results(home, tmp_path / "compiled") == results(tmp_path / "none", tmp_path / "sources")


def test_unreferenced_simulation_is_garbage_collected(home: Path) -> None:
    """The garbage collector does not visit some compiled objects."""
    command = [sys.executable, "-c", FREED]
    done = subprocess.run(command, capture_output=True, text=True, env=environment(RAFTSIM_HOME=str(home)), check=False)
    assert done.stdout == "0 of 3\n", done.stderr


@pytest.mark.usefixtures("home")
def test_benchmark_measures_compiled_build() -> None:
    with CompiledForm() as compiled:
        row = compiled.call(measure, servers=3, checkers=True, for_s=1.0)
    assert (row["servers"], row["judges"]) == (3, True)
    assert row["events"] > 100


@pytest.mark.parametrize("bounds", [("-terms=2", "-crashes=0"), ("-terms=1", "-crashes=1", "-reachable")])
def test_exploration_results_match(bounds: tuple[str, ...], home: Path, tmp_path: Path) -> None:
    def result(home: Path) -> dict[str, Any]:
        found = json.loads(raftsim("explore", "-entries=0", "-json", *bounds, home=home))
        return {key: value for key, value in found.items() if key != "Seconds"}

    assert result(home) == result(tmp_path)
    assert result(home)["Complete"]
