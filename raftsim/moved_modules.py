"""Documented module names from earlier releases: importing one gives the module at its new place.

The same module object, so that classes are equal whichever name a program imports. raftsim itself uses new names only.
docs/reference/compatibility.md says which names are kept.
"""

from __future__ import annotations

import sys
from collections.abc import Sequence
from importlib import import_module
from importlib.machinery import ModuleSpec
from types import ModuleType
from typing import Final

MOVED: Final[dict[str, str]] = {  # old name: new name
    "raftsim.cli.runs.compiled_form": "raftsim.cli.compiled_form",
    "raftsim.cli.runs.compiled_worker": "raftsim.cli.compiled_form",
    "raftsim.experiments.swarm.final_repair": "raftsim.bughunt.swarm.final_repair",
    "raftsim.experiments.swarm.swarm_run": "raftsim.bughunt.swarm.swarm_run",
    "raftsim.node.requests": "raftsim.server.requests",
    "raftsim.swarm.run": "raftsim.bughunt.swarm.swarm_run",
}


class MovedModules:
    """An import hook for the end of `sys.meta_path`, where Python asks only for names that it finds nowhere else."""

    def __init__(self, moved: dict[str, str]) -> None:
        self._moved = moved

    def find_spec(
        self, fullname: str, _path: Sequence[str] | None, _target: ModuleType | None = None
    ) -> ModuleSpec | None:
        if fullname in self._moved:
            return ModuleSpec(fullname, self)  # type: ignore[arg-type]  # importlib.abc.Loader is slow to import
        if any(old.startswith(f"{fullname}.") for old in self._moved):
            return ModuleSpec(fullname, None, is_package=True)  # the old package, empty
        return None

    def create_module(self, _spec: ModuleSpec) -> None:
        """Python's own way: `exec_module` replaces this module."""

    def exec_module(self, module: ModuleType) -> None:
        sys.modules[module.__name__] = import_module(self._moved[module.__name__])
