"""The compiled form is used for the sources that it was made of, and only in processes that have none of them."""

from __future__ import annotations

import importlib
import os
import subprocess
import sys
from pathlib import Path

import pytest

from raftsim.compiled import build as building
from raftsim.compiled import import_hook, modules

DAMAGED = f"""
import sys
from raftsim.cli.compiled_form import use_compiled_form
from raftsim.compiled.import_hook import is_used
use_compiled_form()
import {modules.PACKAGE}.raft.raft
print(is_used())
"""


def test_a_process_with_the_sources_keeps_them(tmp_path: Path) -> None:
    (tmp_path / modules.fingerprint()).mkdir()
    importlib.import_module("raftsim.raft.raft")
    assert not import_hook.use_compiled(tmp_path)


def test_a_build_belongs_to_its_sources(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    assert import_hook.existing_build(tmp_path / "none") is None
    assert import_hook.existing_build(tmp_path) is None
    (tmp_path / modules.fingerprint()).mkdir()
    assert import_hook.existing_build(tmp_path) is not None
    package = tmp_path / "raftsim"
    (package / "raft").mkdir(parents=True)
    (package / "bughunt").mkdir()
    (package / "bughunt" / "__init__.py").touch()
    monkeypatch.setattr(modules, "SOURCES", package)
    found = {modules.fingerprint()}
    for name, text in (("one.py", "a"), ("raft/two.py", "a"), ("raft/two.py", "b")):
        (package / name).write_text(text)
        found.add(modules.fingerprint())
    assert len(found) == 4


def test_a_damaged_build_is_reported_and_not_used(tmp_path: Path) -> None:
    folder = tmp_path / "compiled" / modules.fingerprint()
    folder.mkdir(parents=True)
    environment = {**os.environ, "RAFTSIM_HOME": str(tmp_path)}
    done = subprocess.run([sys.executable, "-c", DAMAGED], capture_output=True, text=True, env=environment, check=True)
    assert done.stdout == "False\n"
    assert "Run 'raftsim compile' to rebuild it" in done.stderr
    command = [sys.executable, "-m", "raftsim", "compile"]
    again = subprocess.run(command, capture_output=True, text=True, env=environment | {"CC": "nocc"}, check=False)
    assert (again.returncode, again.stdout) == (1, "")  # it tries to
    assert "'nocc' not found" in again.stderr


def test_only_gcc_builds_with_counts(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Clang calls itself gcc on some systems."""
    found = {}
    for about in (
        "Apple clang version 17.0.0",
        "gcc (Debian 12.2.0-14) 12.2.0 (C) 2022 Free Software Foundation, Inc.",
    ):
        compiler = tmp_path / "gcc"
        compiler.write_text(f"#!/bin/sh\necho '{about}'\n")
        compiler.chmod(0o755)
        monkeypatch.setenv("CC", f"env {compiler}")  # as in CC="ccache gcc"
        found[about.split()[0]] = building._has_gcc()
    assert found == {"Apple": False, "gcc": True}


def test_without_counts_the_build_goes_on(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    def fail(*_: object) -> None:
        raise building.CannotBuild("cannot find -lgcov")

    monkeypatch.setattr(building, "_compile", fail)
    assert building._collect_profile(str(tmp_path), lambda _: None) == ()


@pytest.mark.parametrize(("missing", "hint"), [("mypyc", "mypy[mypyc]>="), ("compiler", "'nocc' not found")])
def test_missing_tools_are_named(tmp_path: Path, monkeypatch: pytest.MonkeyPatch, missing: str, hint: str) -> None:
    if missing == "mypyc":
        monkeypatch.setattr(building, "find_spec", lambda _: None)
    monkeypatch.setenv("CC", "nocc")
    with pytest.raises(building.CannotBuild) as problem:
        building.build(tmp_path / "builds", lambda _: None)
    assert hint in str(problem.value)
    assert not (tmp_path / "builds").exists()


@pytest.mark.slow
def test_without_mypyc_the_command_says_how_to_install_it(tmp_path: Path) -> None:
    program = "import sys; sys.modules['mypyc'] = None; from raftsim.cli.main import main; sys.exit(main(['compile']))"
    environment = {**os.environ, "RAFTSIM_HOME": str(tmp_path)}
    done = subprocess.run([sys.executable, "-c", program], env=environment, capture_output=True, text=True, check=False)
    assert done.returncode == 1
    assert "mypy[mypyc]>=" in done.stderr
