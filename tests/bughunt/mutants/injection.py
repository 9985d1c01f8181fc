"""Inject a mutant into the real package, for tests that run their own simulations."""

import sys
from inspect import getattr_static
from types import ModuleType
from typing import Any

import pytest

from raftsim.bughunt.mutants.catalogue import CATALOGUE
from raftsim.bughunt.mutants.mutant import references
from raftsim.bughunt.mutants.run_with_mutant import PACKAGE
from raftsim.sim.workload import Script


def inject(id: str, patch: pytest.MonkeyPatch) -> None:
    """Inject the mutant until `patch` is undone."""

    def replace(owner: Any, name: str, by: Any) -> None:
        old = getattr_static(owner, name)
        if not isinstance(owner, ModuleType):
            patch.setattr(owner, name, by)
            return
        for place, key in references(PACKAGE, old):
            patch.setitem(place, key, by)

    mutant = CATALOGUE[id]
    for module in (mutant.inject.__module__, "raftsim.bughunt.mutants.mutant"):  # `edit` uses the latter
        patch.setattr(sys.modules[module], "replace", replace, raising=False)
    mutant.inject()


def force_stale_reads(patch: pytest.MonkeyPatch) -> None:
    """Make simulated clients send stale reads but record them as linearizable."""
    original = Script.next

    def stale(script: Script, now: float) -> object:
        operation, request = original(script, now)
        if hasattr(request, "stale"):
            request.stale = True
        return operation, request

    patch.setattr(Script, "next", stale)
