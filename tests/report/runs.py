"""Runs for the tests of reports. Each is simulated once."""

from dataclasses import fields, is_dataclass, replace
from functools import cache
from pathlib import Path
from typing import Any

from raftsim.bughunt.single_run.scenario_report import run_with_report
from raftsim.check import Map, Operation, linearizable
from raftsim.faults.catalog import FAULTS
from raftsim.report.client_results import clients
from raftsim.report.report_model import Clients, Run, Trace
from raftsim.scenario.language.load import load, parse
from raftsim.scenario.model.scenario_model import Scenario
from raftsim.scenario.run_options import RunOptions
from tests.conformance.fault_cases import example

SCENARIOS = Path(__file__).parents[2] / "scenarios"
FAULT_S = 2


STALE_READ = [
    Operation("app-1", "put", "x", "old", None, 1.0, 2.0),
    Operation("app-1", "put", "x", "new", None, 3.0, 4.0),
    Operation("app-2", "get", "x", None, "new", 4.1, 4.9),
    Operation("app-3", "put", "y", "other", None, 4.5, 4.6),
    Operation("app-2", "get", "x", None, "old", 5.0, 6.0),
    Operation("app-1", "put", "x", "newer", None, 5.5, None),
    Operation("app-3", "get", "y", None, "other", 7.0, 8.0),
]


def stale_read_results() -> Clients:
    """A client reads an old value."""
    found = clients({"app": STALE_READ}, linearizable(STALE_READ, Map()), 9.0)
    assert found is not None
    return found


@cache
def played(name: str, seed: int, mutant: str = "") -> Run:
    """Run a bundled scenario, optionally with a mutant."""
    return run(load(str(SCENARIOS / f"{name}.yaml")), seed, mutant)


def broken() -> Run:
    """A run with a violated invariant and an illegal client history, so that its report has every section."""
    return replace(played("figure-8", 17, "commit-prior-term"), clients=stale_read_results(), recording=None)


def from_text(steps: str, seed: int = 7) -> Run:
    """A scenario with these steps."""
    return run(parse(f"name: written\nsteps:\n{steps}", "written.yaml"), seed)


def fault_scenario(name: str, server: str, tier: str) -> Scenario:
    """A scenario that writes while `server` has a fault from the catalog for FAULT_S. The leader is n1."""

    def program(cluster: Any) -> None:
        cluster._context.inject(example(FAULTS[name], server, cluster.names))
        for _ in range(4):
            cluster.attempt({"write": {"key": "x" * 5000}}, wait=False)
            cluster.run(f"{FAULT_S / 4}s")
        cluster.clear_faults()
        cluster.run("2s")

    head = f"name: faults\ntier: {tier}\ncluster: {{leader: n1}}\ndisks: {{form: bytes}}\nrequire_effects: false\n"
    return replace(parse(f"{head}steps: [put: 2, run: 1s]", "faults.yaml"), program=program)


def run(scenario: Scenario, seed: int, mutant: str = "") -> Run:
    found = run_with_report(scenario, seed, RunOptions(mutant=mutant, report="run.html"), lambda _: None).page
    assert found is not None
    return found


def trace(run: Run) -> Trace:
    assert run.trace is not None
    return run.trace


def saying[Plain](value: Plain, text: str) -> Plain:
    """Return a copy with every string replaced by `text`."""
    return _saying(value, text)  # type: ignore[no-any-return]


def _saying(value: Any, text: str) -> Any:
    if isinstance(value, str):
        return text
    if isinstance(value, tuple):
        return tuple(_saying(item, text) for item in value)
    if isinstance(value, dict):
        return {_saying(key, text): item for key, item in value.items()}
    if is_dataclass(value) and not isinstance(value, type):
        names = [field.name for field in fields(value) if field.init]
        return replace(value, **{name: _saying(getattr(value, name), text) for name in names})
    return value
