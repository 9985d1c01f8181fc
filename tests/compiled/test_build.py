"""Test creating the compiled build, and that it's only used with matching sources that aren't imported yet."""

import importlib
import os
import shlex
import subprocess
import sys
from pathlib import Path

import pytest

from raftsim.cli.printing.compile_hint import compile_hint
from raftsim.compiled import build as building
from raftsim.compiled import import_hook, modules

LOAD_BUILD = f"""
import sys
from raftsim.cli.compiled_form import use_compiled_build
from raftsim.compiled.import_hook import is_used
use_compiled_build()
import {modules.PACKAGE}.raft.raft
print(is_used())
"""


def test_build_is_not_used_after_sources_are_imported(tmp_path: Path) -> None:
    (tmp_path / modules.fingerprint()).mkdir()
    importlib.import_module("raftsim.raft.raft")
    assert not import_hook.use_compiled(tmp_path)


def test_build_is_keyed_by_source_fingerprint(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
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


@pytest.mark.integration
def test_corrupt_build_is_reported_and_ignored(tmp_path: Path) -> None:
    directory = tmp_path / "compiled" / modules.fingerprint()
    directory.mkdir(parents=True)
    environment = {**os.environ, "RAFTSIM_HOME": str(tmp_path)}
    done = subprocess.run(
        [sys.executable, "-c", LOAD_BUILD], capture_output=True, text=True, env=environment, check=True
    )
    assert done.stdout == "False\n"
    assert "raftsim compile" in done.stderr
    command = [sys.executable, "-m", "raftsim", "compile"]
    again = subprocess.run(command, capture_output=True, text=True, env=environment | {"CC": "nocc"}, check=False)
    assert (again.returncode, again.stdout) == (1, "")  # it attempts a rebuild
    assert "'nocc' not found" in again.stderr


def test_clang_is_not_detected_as_gcc(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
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


@pytest.mark.parametrize(("profile_guided", "passes"), [(False, ["built"]), (True, ["instrumented", "built"])])
def test_only_a_profile_guided_build_compiles_twice(tmp_path, monkeypatch, profile_guided, passes) -> None:
    compiled = []

    def compile_into(work_dir, directory, *_):
        compiled.append(directory)
        Path(work_dir, directory).mkdir()

    for name in ("_check_tools", "_has_gcc", "_copy_sources", "_run"):
        monkeypatch.setattr(building, name, lambda *_: True)
    monkeypatch.setattr(building, "_compile", compile_into)
    building.build(tmp_path, print, profile_guided=profile_guided)
    assert (compiled, building.is_profile_guided(tmp_path)) == (passes, profile_guided)


def test_profile_guided_build_requires_gcc(tmp_path, monkeypatch) -> None:
    for name in ("_check_tools", "_has_gcc"):
        monkeypatch.setattr(building, name, lambda: False)
    with pytest.raises(building.CannotBuild, match="GCC"):
        building.build(tmp_path, print, profile_guided=True)


@pytest.mark.parametrize("progress", [(1.0, 1000, 1.0), (600.0, 10, 1.0), (600.0, 1000, 0.0)])
def test_compiling_is_not_suggested_without_a_long_remaining_time(progress) -> None:
    assert compile_hint(*progress) == ""


def test_suggested_commands_use_this_environment(monkeypatch) -> None:
    monkeypatch.setattr("raftsim.cli.printing.compile_hint.has_mypyc", lambda: False)
    monkeypatch.setenv("PATH", "")
    advice, install, command = compile_hint(20.0, 600, 1.0).splitlines()
    assert "10 minutes" in advice
    assert "mypy[mypyc]" in install
    assert shlex.split(command) == [sys.executable, "-m", "raftsim", "compile"]


@pytest.mark.parametrize(("missing", "hint"), [("mypyc", "mypy[mypyc]>="), ("compiler", "'nocc' not found")])
def test_missing_tools_are_reported(tmp_path: Path, monkeypatch: pytest.MonkeyPatch, missing: str, hint: str) -> None:
    monkeypatch.setattr(building, "has_mypyc", lambda: missing != "mypyc")
    monkeypatch.setenv("CC", "nocc")
    with pytest.raises(building.CannotBuild) as problem:
        building.build(tmp_path / "builds", lambda _: None)
    assert hint in str(problem.value)
    assert not (tmp_path / "builds").exists()


def test_missing_mypyc_prints_install_hint(tmp_path: Path) -> None:
    program = "import sys; sys.modules['mypyc'] = None; from raftsim.cli.main import main; sys.exit(main(['compile']))"
    environment = {**os.environ, "RAFTSIM_HOME": str(tmp_path)}
    done = subprocess.run([sys.executable, "-c", program], env=environment, capture_output=True, text=True, check=False)
    assert done.returncode == 1
    assert "mypy[mypyc]>=" in done.stderr
