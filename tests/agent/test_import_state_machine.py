"""Tests for `raftsim.machine`: import errors, and logs that contain another state machine's commands."""

import sys
from functools import partial
from importlib import import_module
from pathlib import Path

import pytest

from raftsim.agent import ConfigError
from raftsim.agent.config_schema import check_value
from raftsim.agent.import_state_machine import (
    NamedMachine,
    absolute,
    import_state_machine,
    is_machine_name,
    name_of,
    relative_to,
    resolve_from,
)
from raftsim.check.violation import InvariantViolated
from raftsim.machine.locks import acquire_command, lock_service
from raftsim.machine.sessions import Sessions
from raftsim.machine.standard import standard_machine
from raftsim.server.requests import OK, Command
from raftsim.sim.world import World


@pytest.mark.parametrize("path", ["raftsim.machine.standard:standard_machine", "raftsim.machine.locks:lock_service"])
def test_built_in_machines(path: str) -> None:
    assert check_value("file", "raftsim.machine", path) == path
    assert isinstance(import_state_machine(path), Sessions)


@pytest.mark.parametrize("path", ["", "locks", "a:", ":a", "a.b", "a b:c", "a:b:c", "a..b:c", ".py:a", "../a:b", 3])
def test_invalid_machine_names(path: object) -> None:
    with pytest.raises(ConfigError, match=r"^file: raftsim\.machine: "):
        check_value("file", "raftsim.machine", path)


@pytest.mark.parametrize(
    ("path", "why"),
    [
        ("no_such_module:x", "No module named 'no_such_module'"),
        ("mine:nothing", "factory named nothing"),
        ("mine:number", "factory named number"),
        ("mine:fails", "ZeroDivisionError: division by zero"),
        ("mine:half", "check_command, query, snapshot, restore, replace"),
        ("broken:x", "broken: RuntimeError: no good"),
        ("script:x", "script: SystemExit: 0"),
    ],
)
def test_import_errors(tmp_path: Path, monkeypatch: pytest.MonkeyPatch, path: str, why: str) -> None:
    monkeypatch.syspath_prepend(tmp_path)
    (tmp_path / "broken.py").write_text("raise RuntimeError('no good')")
    (tmp_path / "script.py").write_text("import sys\nsys.exit(0)")
    (tmp_path / "mine.py").write_text(
        "number = 3\ndef fails(): 1 / 0\nclass Half:\n    def apply(self): pass\ndef half(): return Half()\n"
    )
    with pytest.raises(ConfigError) as raised:
        import_state_machine(path)
    assert str(raised.value).startswith("raftsim.machine: ")
    assert why in str(raised.value)


def test_import_from_working_directory(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(sys, "path", [path for path in sys.path if path])
    monkeypatch.chdir(tmp_path)
    (tmp_path / "own_machine.py").write_text("from raftsim.machine.locks import lock_service\n")
    (tmp_path / "colorsys.py").write_text("raise RuntimeError('not the module that was meant')\n")
    assert isinstance(import_state_machine("own_machine:lock_service"), Sessions)
    monkeypatch.delitem(sys.modules, "colorsys", raising=False)
    assert import_module("colorsys").rgb_to_hls  # The working directory doesn't shadow the standard library.


def test_foreign_command_in_the_log_stops_the_server() -> None:
    """The server must report a clear error rather than an internal error with a traceback."""
    machines = iter([lock_service(), standard_machine()])
    world = World(1, seed=1, machine=lambda: next(machines))
    assert world.request("n1", Command(acquire_command("door", "ann"))).kind == OK
    world.crash("n1")
    world.restart("n1")
    with pytest.raises(InvariantViolated, match=r"UnreadableState: .*index \d+ .*invalid command"):
        world.run(5.0)


MACHINE = """
from raftsim.machine.sessions import Sessions

class Counter:
    sample_requests = [b"1", ("2",)]
    apply = snapshot = restore = replace = print
    def check_command(self, command): int(command)
    def query(self, query): int(query[0])

class Wrapped(Sessions):
    def __init__(self): super().__init__(Counter())

class BadCommand(Counter): sample_requests = [b"1", b"x"]
class BadQuery(Counter): sample_requests = [b"1", ("x",)]
class OnlyQueries(Counter): sample_requests = [("2",)]
class OnlyCommands(Counter): sample_requests = [b"1"]

def factory(): return Counter()
"""


@pytest.fixture
def file(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    monkeypatch.setattr(sys, "path", [*sys.path])
    (tmp_path / "counter_machine.py").write_text(MACHINE)
    return tmp_path / "counter_machine.py"


@pytest.mark.parametrize(("name", "kind"), [("Counter", "Sessions"), ("Wrapped", "Wrapped"), ("factory", "Counter")])
def test_only_a_plain_class_from_a_file_gets_sessions(file: Path, name: str, kind: str) -> None:
    assert type(import_state_machine(f"{file}:{name}")).__name__ == kind


def test_file_is_cached_only_after_a_successful_import(file: Path) -> None:
    file.write_text("raise KeyError")
    with pytest.raises(ConfigError, match="KeyError"):
        import_state_machine(f"{file}:factory")
    file.write_text(MACHINE)
    assert type(import_state_machine(f"{file}:factory")) is type(import_state_machine(f"{file}:factory"))
    assert sys.path.count(str(file.parent)) == 1


@pytest.mark.parametrize(
    ("name", "why"), [("BadCommand", "ValueError"), ("BadQuery", "ValueError"), ("OnlyQueries", "no commands")]
)
def test_clients_need_valid_sample_commands(file: Path, name: str, why: str) -> None:
    NamedMachine(f"{file}:OnlyCommands").check_for_clients()
    with pytest.raises(ConfigError, match=why):
        NamedMachine(f"{file}:{name}").check_for_clients()


def test_paths_are_converted_but_module_names_are_not() -> None:
    directory = Path("a/b")
    assert is_machine_name("../m.py:M")
    assert is_machine_name("my-dir/m.py:M")
    assert resolve_from(directory, "../m.py:M") == "a/m.py:M"
    assert relative_to(directory, "a/m.py:M") == "../m.py:M"
    assert absolute("m.py:M") == f"{Path.cwd()}/m.py:M"
    assert resolve_from(directory, "p.m:M") == relative_to(directory, "p.m:M") == absolute("p.m:M") == "p.m:M"


def test_only_a_top_level_factory_has_a_name(file: Path) -> None:
    assert name_of("p.m:M") == "p.m:M"
    assert name_of(type(import_state_machine(f"{file}:factory"))) == f"{file}:Counter"
    with pytest.raises(ConfigError, match="top level"):
        name_of(lambda: None)


def test_a_partial_has_no_name():
    with pytest.raises(ConfigError, match="can't import a partial object"):
        name_of(partial(dict))
