"""This version has the commands, options, routes, parameters, and Python names of the latest release."""

import inspect
import sys

import pytest

from tests.compatibility.interface import Interface, commands, python_names, python_objects, routes
from tests.compatibility.stored import HERE, read

[RELEASE] = (path.parent for path in HERE.glob("**/commands.json"))
# Each of these has its replacement in the changelog. A class stands for its members too.
REMOVED = {
    "raftsim.bughunt.swarm.swarm_run:Ending",
    "raftsim.bughunt.swarm.swarm_run:RunResult judge",
    "raftsim.bughunt.swarm.swarm_run:RunResult.judge",
    "raftsim.bughunt.swarm.swarm_run:play",
    "raftsim.check:Judgement",
    "raftsim.machine:at_once",
    "raftsim.scenario:Cluster.calm",
    "raftsim.scenario:Cluster.live tell",
    "raftsim.scenario:Cluster.simulated tell",
    "raftsim.scenario:Ended judge",
    "raftsim.scenario:Ended.judge",
    "raftsim.sim.world:World judges",
    "raftsim.sim.world:World.ask",
    "raftsim.sim.world:World.reach",
    "raftsim.sim.world:World.readdress told",
    "raftsim.testing:StandsStill",
}


def missing(was: Interface, now: Interface) -> list[str]:
    """Missing names, and missing options or parameters of the others."""
    gone = [name for name in was if name not in now]
    return gone + [f"{name} {word}" for name in was.keys() & now.keys() for word in was[name] if word not in now[name]]


def test_commands_and_routes_are_backward_compatible() -> None:
    assert not missing(read(RELEASE / "commands.json"), commands())
    assert not missing(read(RELEASE / "routes.json"), routes())


def test_python_reference_only_lacks_the_removed_names() -> None:
    gone = missing(read(RELEASE / "python.json"), python_names())
    assert {name for name in gone if name.rpartition(".")[0] not in REMOVED} == REMOVED


def test_public_functions_have_annotations_that_evaluate():
    """`inspect.signature` evaluates them, so it fails for a name that's shadowed or only imported for type checking."""
    failures = {}
    for name, value in python_objects().items():
        if inspect.isfunction(value) or inspect.ismethod(value):
            try:
                inspect.signature(value)
            except (AttributeError, NameError, TypeError) as error:
                failures[name] = error
    assert not failures


def test_testing_star_import_works_without_hypothesis(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setitem(sys.modules, "hypothesis", None)
    monkeypatch.delitem(sys.modules, "raftsim.testing.strategies", raising=False)
    found: dict[str, object] = {}
    exec("from raftsim.testing import *", found)
    assert {"ClusterError", "RaftsimCluster"} <= found.keys()
