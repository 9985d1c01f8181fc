"""Tests for `raftsim.machine`: import errors, and logs that contain another state machine's commands."""

from __future__ import annotations

import sys
from importlib import import_module
from pathlib import Path

import pytest

from raftsim.agent import ConfigError
from raftsim.agent.config_schema import check_value
from raftsim.agent.import_state_machine import import_state_machine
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


@pytest.mark.parametrize("path", ["", "locks", "a:", ":a", "a.b", "a b:c", "a:b:c", "a..b:c", "../a:b", 3])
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
    assert world.ask("n1", Command(acquire_command("door", "ann"))).kind == OK
    world.crash("n1")
    world.restart("n1")
    with pytest.raises(InvariantViolated, match=r"UnreadableState: .*index \d+ .*invalid command"):
        world.run(5.0)
