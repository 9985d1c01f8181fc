"""Keep documented import paths from earlier releases working.

Importing an old name returns the same module object as the new name, so classes are identical no matter which name a
program uses. raftsim itself only uses the new names. docs/reference/compatibility.md describes which names are
supported.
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
    "raftsim.grader.client_commands": "raftsim.grader.loading.client_commands",
    "raftsim.grader.contract": "raftsim.grader.loading.contract",
    "raftsim.grader.message_forms": "raftsim.grader.loading.message_forms",
    "raftsim.http.filter_expressions": "raftsim.http.filters.expressions",
    "raftsim.node.requests": "raftsim.server.requests",
    "raftsim.swarm.run": "raftsim.bughunt.swarm.swarm_run",
}


class MovedModules:
    """An import hook that redirects old module names to new ones.

    It belongs at the end of `sys.meta_path`, so that Python only consults it for names that it can't find elsewhere.
    """

    def __init__(self, moved: dict[str, str]) -> None:
        self._moved = moved

    def find_spec(
        self, fullname: str, _path: Sequence[str] | None, _target: ModuleType | None = None
    ) -> ModuleSpec | None:
        if fullname in self._moved:
            return ModuleSpec(fullname, self)  # type: ignore[arg-type]  # importlib.abc.Loader is slow to import
        if any(old.startswith(f"{fullname}.") for old in self._moved):
            return ModuleSpec(fullname, None, is_package=True)  # an empty stand-in for the old package
        return None

    def create_module(self, _spec: ModuleSpec) -> None:
        """Let Python create a default module, which `exec_module` then replaces."""

    def exec_module(self, module: ModuleType) -> None:
        sys.modules[module.__name__] = import_module(self._moved[module.__name__])
