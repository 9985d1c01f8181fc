"""Run scenarios in a copy of the package that has a mutant injected.

The copy's modules have distinct names (such as "raftsim_1.raft.raft"), define their own classes, and import only each
other. A bug in the copy therefore can't affect the real package, and the real code doesn't need any switches for bugs.
Only `virtual` is shared, because it patches the whole process, and `base.errors`, because programs catch those.
"""

import importlib
import sys
from collections.abc import Sequence
from dataclasses import fields, is_dataclass
from functools import lru_cache
from importlib.abc import Loader, MetaPathFinder
from importlib.machinery import ModuleSpec, PathFinder
from importlib.util import spec_from_file_location
from itertools import count
from pathlib import Path
from types import CodeType, ModuleType
from typing import Any, ClassVar, Final

from raftsim.scenario.model.scenario_model import Scenario
from raftsim.scenario.runner import ScenarioRunner, run_simulated
from raftsim.scenario.steps.run_context import OnOutput
from raftsim.scenario.steps.run_report import Report

PACKAGE: Final = "raftsim"
_numbers = count(1)


class Copy(MetaPathFinder):
    """A separately imported copy of the package. Call `close` when you're done with it."""

    def __init__(self) -> None:
        self.name = f"{PACKAGE}_{next(_numbers)}"
        sys.meta_path.insert(0, self)

    def module(self, name: str) -> Any:
        """Return the copy's version of a module, given a name such as "raft.raft"."""
        return importlib.import_module(f"{self.name}.{name}")

    def close(self) -> None:
        """Unload the copy's modules.

        Existing objects keep working, but they can't import anything else.
        """
        sys.meta_path.remove(self)
        for name in [name for name in sys.modules if name.partition(".")[0] == self.name]:
            del sys.modules[name]

    def find_spec(
        self, fullname: str, path: Sequence[str] | None, _target: ModuleType | None = None
    ) -> ModuleSpec | None:
        root, _, rest = fullname.partition(".")
        if root != self.name:
            return None
        search_path = [str(Path(__file__).parents[3])] if path is None else path
        real = PathFinder.find_spec(f"{PACKAGE}.{rest}" if rest else PACKAGE, search_path)
        if real is None or real.origin is None:
            return None
        return spec_from_file_location(
            fullname,
            real.origin,
            loader=_Loader(real),  # type: ignore[arg-type]  # The stubs still require `load_module`.
            submodule_search_locations=real.submodule_search_locations,
        )


class _Loader(Loader):
    """A loader that executes the bytecode of module `real`, with its imports redirected to the copy."""

    def __init__(self, real: ModuleSpec) -> None:
        self._real = real

    def exec_module(self, module: ModuleType) -> None:
        loader: Any = self._real.loader  # a file loader or a ZIP importer
        exec(_renamed(loader.get_code(self._real.name), module.__name__.partition(".")[0]), module.__dict__)


def _renamed(code: CodeType, root: str) -> CodeType:
    """Return `code` with its imports pointing to the package `root`.

    Imported module names are stored in `co_names`, and no other name there starts with the package name.
    """
    names = (root + name.removeprefix(PACKAGE) if _is_copied(name) else name for name in code.co_names)
    constants = (_renamed(value, root) if isinstance(value, CodeType) else value for value in code.co_consts)
    return code.replace(co_names=tuple(names), co_consts=tuple(constants))


def _is_copied(name: str) -> bool:
    root, *submodules = name.split(".")
    return root == PACKAGE and submodules[:1] != ["virtual"] and submodules != ["base", "errors"]


class MutatedPackage:
    """A copy of the package with the given mutant injected, or the real package if `id` is empty.

    Loading a copy takes longer than most runs do, so `close` just removes the mutant and keeps the copy for reuse.
    """

    _clean_copies: ClassVar[list[Copy]] = []

    def __init__(self, id: str) -> None:
        self._copy = None
        if id:
            self._copy = self._clean_copies.pop() if self._clean_copies else Copy()
            self.module("bughunt.mutants.catalogue").CATALOGUE[id].inject()

    def module(self, name: str) -> Any:
        """Return a module by name, such as "raft.raft"."""
        return self._copy.module(name) if self._copy else importlib.import_module(f"{PACKAGE}.{name}")

    def close(self) -> None:
        if self._copy:
            self.module("bughunt.mutants.mutant").restore()
            self._clean_copies.append(self._copy)


@lru_cache(maxsize=4)
def package(mutant: str) -> MutatedPackage:
    """Return the package with `mutant` injected, or the real package if `mutant` is empty.

    The most recently used packages are cached.
    """
    return MutatedPackage(mutant)


@lru_cache(maxsize=4)
def mutant_runner(mutant: str) -> ScenarioRunner:
    """Return a function that runs scenarios with `mutant` injected."""
    return runner_in(package(mutant)) if mutant else run_simulated


def runner_in(copy: MutatedPackage) -> ScenarioRunner:
    """Return a function that runs scenarios in `copy`.

    The function accepts and returns objects from the real package.
    """
    parse = lru_cache(maxsize=4)(copy.module("scenario.language.load").parse)

    def run(scenario: Scenario, seed: int, on_output: OnOutput, *args: Any, **kwargs: Any) -> Report:
        copied = parse(scenario.text, scenario.file)
        run_in_copy = copy.module("scenario.runner").run_simulated
        report: Report = _to_real_classes(
            run_in_copy(copied, seed, lambda line: on_output(_to_real_classes(line)), *args, **kwargs)
        )
        return report

    return run


def _to_real_classes(copied: Any) -> Any:
    """Recursively convert instances of the copy's classes to the real classes.

    This is necessary because the copy doesn't exist in other processes.
    """
    if isinstance(copied, list | tuple):
        return type(copied)(map(_to_real_classes, copied))
    if isinstance(copied, dict):
        return type(copied)({key: _to_real_classes(value) for key, value in copied.items()})
    if not is_dataclass(copied):
        return copied
    kind = type(copied)
    module = importlib.import_module(PACKAGE + kind.__module__[kind.__module__.index(".") :])
    return getattr(module, kind.__name__)(
        **{field.name: _to_real_classes(getattr(copied, field.name)) for field in fields(copied) if field.init}
    )
