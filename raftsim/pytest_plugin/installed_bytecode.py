"""Keeps pytest from recompiling raftsim.

pytest rewrites the assertions in every module of a distribution that has a plugin, and ignores the bytecode that the
installer wrote. For a simulation, that means parsing hundreds of modules in each new environment.
"""

import sys
from collections.abc import Sequence
from contextlib import suppress
from importlib.machinery import ModuleSpec
from types import ModuleType

import pytest


class _WithoutRewriting:
    """Finds raftsim's modules with every later finder except pytest's, so the compiled build still works."""

    def find_spec(
        self, fullname: str, path: Sequence[str] | None, target: ModuleType | None = None
    ) -> ModuleSpec | None:
        # pytest warns if it's asked to load a plugin that was imported without it.
        if not fullname.startswith("raftsim.") or fullname.startswith("raftsim.pytest_plugin"):
            return None
        for finder in sys.meta_path[sys.meta_path.index(self) + 1 :]:
            is_usable = hasattr(finder, "find_spec") and not type(finder).__module__.startswith("_pytest.")
            if is_usable and (spec := finder.find_spec(fullname, path, target)):
                return spec
        return None

    def remove(self) -> None:
        with suppress(ValueError):  # A test may have replaced the list.
            sys.meta_path.remove(self)


@pytest.hookimpl(tryfirst=True)  # A conftest.py may import raftsim.
def pytest_load_initial_conftests(early_config: pytest.Config) -> None:
    finder = _WithoutRewriting()
    sys.meta_path.insert(0, finder)
    early_config.add_cleanup(finder.remove)
