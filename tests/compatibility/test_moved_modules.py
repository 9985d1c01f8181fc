"""The old name of a moved module imports the same module object."""

from __future__ import annotations

import sys
from collections.abc import Iterator
from importlib import import_module

import pytest

import raftsim.machine.locks
from raftsim.moved_modules import MOVED, MovedModules


@pytest.fixture
def _moved(monkeypatch: pytest.MonkeyPatch) -> Iterator[None]:
    """Invented old names, in a package that does not exist and in one that does."""
    moved = {"raftsim.gone.deep.locks": "raftsim.machine.locks", "raftsim.machine.latches": "raftsim.machine.locks"}
    monkeypatch.setattr(sys, "meta_path", [*sys.meta_path, MovedModules(moved)])
    yield
    for name in [name for name in sys.modules if name.startswith(("raftsim.gone", "raftsim.machine.latches"))]:
        del sys.modules[name]


@pytest.mark.usefixtures("_moved")
@pytest.mark.parametrize("name", ["raftsim.gone.deep.locks", "raftsim.machine.latches"])
def test_old_name_imports_same_module(name: str) -> None:
    spec = raftsim.machine.locks.__spec__
    assert import_module(name) is raftsim.machine.locks
    assert raftsim.machine.locks.__spec__ is spec
    assert raftsim.machine.locks.__name__ == "raftsim.machine.locks"


@pytest.mark.usefixtures("_moved")
def test_unknown_names_are_not_found() -> None:
    for name in ("raftsim.gone.shallow", "raftsim.never", "raftsim.machine.latch"):
        with pytest.raises(ModuleNotFoundError):
            import_module(name)


def test_all_moved_modules_can_be_imported() -> None:
    for old, new in MOVED.items():
        assert import_module(old) is import_module(new)
