"""Import a state machine by name, given as `file.py:Class` or `package.module:factory`.

Agents, scenarios, commands, and tests all use this syntax and get the same error messages.

A class loaded from a file is wrapped in `Sessions`, so a retried command is applied only once. A factory's result is
used as is, unless it's a `Replicated` object.
"""

import importlib
import inspect
import os
import sys
from dataclasses import dataclass
from importlib.util import module_from_spec, spec_from_file_location
from pathlib import Path
from types import ModuleType
from typing import Any, Final

from raftsim.agent import ConfigError
from raftsim.base.lazy_imports import finish_imports
from raftsim.machine.base import Machine, sample_requests
from raftsim.machine.plain_class import MachineFactory, PlainClass, adapted, adapter_in
from raftsim.machine.sessions import Sessions
from raftsim.machine.user_errors import CannotReplay

SUFFIX: Final = ".py"
_REQUIRED_METHODS: Final = ("check_command", "apply", "query", "snapshot", "restore", "replace")


@dataclass(frozen=True, slots=True)
class NamedMachine:
    """A factory for the state machine called `name`. The first call imports it, and any call may raise ConfigError.

    A path in the name must be absolute or relative to the working directory.
    """

    name: str

    def __call__(self) -> Machine:
        return import_state_machine(self.name)

    def replay_elsewhere(self, history: list[Any]) -> list[Any]:
        """See `sim.hash_seed_check.Importable`."""
        return _replay(absolute(self.name), history)

    def check_for_clients(self) -> None:
        """Check that the machine provides sample commands for simulated clients. Raises ConfigError."""
        machine = self()
        _check_samples(self.name, machine)
        if not sample_requests(machine)[0]:
            raise ConfigError(
                f"raftsim.machine: {self.name} has no sample_requests, so clients have no commands to send"
            )


@dataclass(frozen=True, slots=True)
class GivenMachine:
    """A factory for the state machine that a program passed as a class or a function."""

    factory: MachineFactory

    def __call__(self) -> Machine:
        return with_sessions(self.factory, self.factory())

    def replay_elsewhere(self, history: list[Any]) -> list[Any]:
        """See `sim.hash_seed_check.Importable`."""
        return _replay(self.factory, history)


def _replay(machine: str | MachineFactory, history: list[Any]) -> list[Any]:
    if sys.platform == "emscripten":
        raise CannotReplay("a browser can't start processes")
    from raftsim.agent.replay_processes import WORKERS  # noqa: PLC0415 - the browser's archive omits it

    return WORKERS.replay(machine, history)


def is_machine_name(name: str) -> bool:
    """Return whether `name` is a syntactically valid state machine name."""
    module, _, factory = name.rpartition(":")
    is_file = module.endswith(SUFFIX) and module != SUFFIX
    return factory.isidentifier() and (is_file or all(part.isidentifier() for part in module.split(".")))


def resolve_from(directory: Path, name: str) -> str:
    """Convert a name whose path is relative to `directory` into one that resolves from the working directory."""
    path, _, factory = name.rpartition(":")
    return f"{os.path.normpath(directory / path)}:{factory}" if path.endswith(SUFFIX) else name


def relative_to(directory: Path, name: str) -> str:
    """Make the path in `name` relative to `directory`. This is the inverse of `resolve_from`."""
    path, _, factory = name.rpartition(":")
    return f"{os.path.relpath(path, directory)}:{factory}" if path.endswith(SUFFIX) else name


def name_of(machine: str | MachineFactory) -> str:
    """Return the name of a module-level class or factory. A string is assumed to be a name already."""
    if isinstance(machine, str):
        return machine
    if not hasattr(machine, "__qualname__"):
        raise ConfigError(
            f"raftsim.machine: servers can't import a {type(machine).__name__} object, so use a class or a function "
            "at the top level of a file"
        )
    file = inspect.getsourcefile(machine)
    if file is None or not machine.__qualname__.isidentifier():
        raise ConfigError(
            f"raftsim.machine: {machine.__qualname__} must be defined at the top level of a file so that servers can "
            "import it"
        )
    return f"{file}:{machine.__qualname__}"


def absolute(name: str) -> str:
    """Make the path in `name` absolute so that other processes can import it."""
    path, _, factory = name.rpartition(":")
    return f"{os.path.abspath(path)}:{factory}" if path.endswith(SUFFIX) else name


def import_state_machine(name: str) -> Machine:
    """Create the named state machine and check that it has all required methods. Raises ConfigError."""
    module_name, _, factory_name = name.rpartition(":")
    module = _import_module(module_name)
    factory: MachineFactory | None = getattr(module, factory_name, None)
    if not callable(factory):
        raise ConfigError(f"raftsim.machine: {module_name} has no class or factory named {factory_name}")
    try:
        machine = adapted(factory())
    except Exception as error:  # user code can raise anything
        raise ConfigError(f"raftsim.machine: {name} failed: {_describe_error(error)}") from error
    if missing := missing_methods(machine):
        kind = type(machine).__name__
        raise ConfigError(
            f"raftsim.machine: {name} returned an object of type {kind}, which is missing {', '.join(missing)}"
        )
    return with_sessions(factory, machine) if module_name.endswith(SUFFIX) else machine


def import_from_file(path: str, name: str) -> Any:
    """Return a top-level name of a Python file. Raises ConfigError or AttributeError."""
    return getattr(_import_module(path), name)


def missing_methods(machine: object) -> list[str]:
    """Return the methods of `Machine` that `machine` doesn't have. A plain class gets them from its adapter."""
    if isinstance(machine, PlainClass):
        return []
    return [method for method in _REQUIRED_METHODS if not callable(getattr(machine, method, None))]


def with_sessions(factory: MachineFactory, machine: Machine | PlainClass) -> Machine:
    """Return `machine`, wrapped in `Sessions` if `factory` is a class and the machine isn't wrapped already."""
    machine = adapted(machine)
    return Sessions(machine) if isinstance(factory, type) and not isinstance(machine, Sessions) else machine


def _import_module(name: str) -> ModuleType:
    finish_imports()  # The module may patch raftsim, or change the import path.
    try:
        if name.endswith(SUFFIX):
            return _import_file(Path(name).absolute())
        if "" not in sys.path:  # the working directory
            sys.path.append("")
        return importlib.import_module(name)
    except (Exception, SystemExit) as error:  # user code can raise anything or call sys.exit()
        raise ConfigError(f"raftsim.machine: can't import {name}: {_describe_error(error)}") from error


def _import_file(path: Path) -> ModuleType:
    """Import the module at `path`, executing it only once. Like a script, it can import modules from its directory."""
    name = f"{path.stem} in {path.parent}"  # two files may have the same stem
    if name in sys.modules:
        return sys.modules[name]
    spec = spec_from_file_location(name, path)
    assert spec is not None
    assert spec.loader is not None
    if str(path.parent) not in sys.path:
        sys.path.append(str(path.parent))
    module = sys.modules[name] = module_from_spec(spec)
    try:
        spec.loader.exec_module(module)
    except BaseException:
        del sys.modules[name]
        raise
    return module


def _check_samples(name: str, machine: Machine) -> None:
    """Check that the machine accepts its own sample requests."""
    try:
        commands, queries = sample_requests(machine)
        for command in commands:
            machine.check_command(command)
        for query in queries if adapter_in(machine) is None else ():  # A derived query may be refused.
            machine.query(query)
    except Exception as error:  # user code can raise anything
        raise ConfigError(
            f"raftsim.machine: {name} rejected one of its sample_requests: {_describe_error(error)}"
        ) from error


def _describe_error(error: BaseException) -> str:
    return f"{type(error).__name__}: {error}"
