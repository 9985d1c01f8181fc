"""An incompatible Python is reported before a run starts, and CI covers every version that's listed as checked."""

import ast
import asyncio
import ctypes
import datetime as dt
import re
import sysconfig
from pathlib import Path

import pytest

from raftsim.testing import simulate
from raftsim.virtual import cpython_internals
from tests.interpreters import ROOT


@pytest.mark.parametrize(
    ("owner", "name", "ability"),
    [
        (asyncio, "_leave_task", "nest event loops"),
        (asyncio.mixins._LoopBoundMixin, "_get_loop", "reuse asyncio locks"),
    ],
)
def test_missing_internal_is_explained(owner: object, name: str, ability: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.delattr(owner, name)
    cpython_internals.check_interpreter.cache_clear()
    with pytest.raises(RuntimeError, match=rf"doesn't support CPython 3\..* can't {ability} .* CPython 3\.15"):
        simulate(lambda _: asyncio.sleep(0))


def test_free_threaded_build_is_rejected(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setitem(sysconfig.get_config_vars(), "Py_GIL_DISABLED", 1)
    cpython_internals.check_interpreter.cache_clear()
    with pytest.raises(RuntimeError, match="can't rely on the global interpreter lock"):
        simulate(lambda _: asyncio.sleep(0))


def test_class_is_left_intact_if_it_cannot_be_patched(monkeypatch: pytest.MonkeyPatch) -> None:
    today = vars(dt.date)["today"]
    monkeypatch.setattr(ctypes, "pythonapi", object())
    cpython_internals.check_interpreter.cache_clear()
    with pytest.raises(RuntimeError, match="can't patch built-in classes"):
        simulate(lambda _: asyncio.sleep(0))
    assert vars(dt.date)["today"] is today


def test_ci_runs_every_checked_version() -> None:
    """noxfile.py runs the versions that the project's classifiers list."""
    versions = re.findall(r'"Programming Language :: Python :: (3\.\d+)"', (ROOT / "pyproject.toml").read_text())
    assert tuple(versions) == cpython_internals.CHECKED_VERSIONS


def test_no_other_module_uses_private_names_of_imported_modules() -> None:
    internals = Path(cpython_internals.__file__)
    private_names = set()
    for path in set(internals.parent.glob("*.py")) - {internals}:
        nodes = list(ast.walk(ast.parse(path.read_text())))
        modules = {alias.asname or alias.name for node in nodes if isinstance(node, ast.Import) for alias in node.names}
        lookups = [
            ast.unparse(node) for node in nodes if isinstance(node, ast.Attribute) and re.match("_[^_]", node.attr)
        ]
        private_names |= {lookup for lookup in lookups if lookup.partition(".")[0] in modules}
    assert private_names == {"sys._current_frames"}  # documented, despite its name
