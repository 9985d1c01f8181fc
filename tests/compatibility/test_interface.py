"""This version has all commands, options, routes, parameters and Python names of earlier releases."""

from __future__ import annotations

import inspect
import sys
from importlib import import_module
from operator import attrgetter
from pathlib import Path
from pkgutil import resolve_name

import pytest

from tests.compatibility.documented import DOCUMENTED
from tests.compatibility.interface import Interface, commands, python_parameters, routes
from tests.compatibility.stored import HERE, read

RELEASES = sorted(path.parent for path in HERE.glob("**/commands.json"))


def missing(was: Interface, now: Interface) -> list[str]:
    """Missing names, and missing options or parameters of the others."""
    gone = [name for name in was if name not in now]
    return gone + [f"{name} {word}" for name in was.keys() & now.keys() for word in was[name] if word not in now[name]]


@pytest.mark.parametrize("release", RELEASES, ids=lambda path: path.name)
def test_commands_and_routes_are_backward_compatible(release: Path) -> None:
    assert not missing(read(release / "commands.json"), commands())
    assert not missing(read(release / "routes.json"), routes())


@pytest.mark.parametrize("file", sorted(HERE.glob("**/python.json")), ids=lambda path: path.parent.name)
def test_python_reference_is_backward_compatible(file: Path) -> None:
    stored = read(file)
    assert not missing(stored, {name: python_parameters(resolve_name(name)) for name in stored})


@pytest.mark.parametrize("module", DOCUMENTED)
def test_python_api_is_backward_compatible(module: str) -> None:
    found = import_module(module)
    for name, call in DOCUMENTED[module].items():
        documented = attrgetter(name)(found)
        if call is not None:
            args, kwargs = call
            inspect.signature(documented).bind(*args, **kwargs)


def test_testing_star_import_works_without_hypothesis(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setitem(sys.modules, "hypothesis", None)
    monkeypatch.delitem(sys.modules, "raftsim.testing.strategies", raising=False)
    found: dict[str, object] = {}
    exec("from raftsim.testing import *", found)
    assert {"ClusterError", "RaftsimCluster"} <= found.keys()
