"""Test that an install hint fits the environment and never asks an index for raftsim."""

import runpy
import sys
import tomllib
from pathlib import Path

import pytest
from packaging.markers import Marker

from raftsim.base import extras

ROOT = Path(__file__).parents[2]


@pytest.mark.parametrize(("system", "machine"), [("linux", "x86_64"), ("darwin", "arm64"), ("darwin", "x86_64")])
def test_the_requirements_match_the_extras(monkeypatch: pytest.MonkeyPatch, system: str, machine: str) -> None:
    declared = tomllib.loads((ROOT / "pyproject.toml").read_text())["project"]["optional-dependencies"]
    with monkeypatch.context() as patches:
        patches.setattr(sys, "platform", system)
        patches.setattr("platform.machine", lambda: machine)
        requirements = runpy.run_path(extras.__file__)["REQUIREMENTS"]
    environment = {"sys_platform": system, "platform_machine": machine}
    for extra, requirement in requirements.items():
        entries = (entry.partition(";") for entry in declared[extra])
        assert [text for text, _, marker in entries if not marker or Marker(marker).evaluate(environment)] == [
            requirement
        ]


@pytest.mark.parametrize(
    ("directory", "tools", "command"),
    [
        ("venv", "pip uv", "'/a b/python' -m pip install 'cryptography>=46'"),
        ("venv", "", "'/a b/python' -m ensurepip && '/a b/python' -m pip install 'cryptography>=46'"),
        ("uv/tools/raftsim", "uv", "uv pip install --python '/a b/python' 'cryptography>=46'"),
        ("uv/archive-v0/x", "uv", "uvx --with 'cryptography>=46' --from file:///src raftsim tls ca create"),
        ("pipx/venvs/raftsim", "pip pipx", "pipx inject raftsim 'cryptography>=46'"),
    ],
)
def test_install_hint_matches_the_environment(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, directory: str, tools: str, command: str
) -> None:
    environment = tmp_path / directory
    environment.mkdir(parents=True)
    if "pipx" in directory:
        (environment / "pipx_metadata.json").touch()
    monkeypatch.setattr(sys, "prefix", str(environment))
    monkeypatch.setattr(sys, "executable", "/a b/python")
    monkeypatch.setattr(sys, "argv", ["raftsim", "tls", "ca", "create"])
    monkeypatch.setattr("shutil.which", lambda name: name in tools.split())
    monkeypatch.setitem(extras.REQUIREMENTS, "tls", "cryptography>=46")
    monkeypatch.setattr(extras, "find_spec", lambda name: name in tools.split())
    monkeypatch.setattr(extras, "_source", lambda: "file:///src")
    assert extras.install_hint("tls").splitlines()[1] == f"    {command}"


def test_uvx_needs_the_extra_in_both_commands(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(sys, "prefix", "/cache/uv/archive-v0/x")
    monkeypatch.setattr(sys, "argv", ["raftsim", "sweep", "swarm"])
    monkeypatch.setattr(extras, "_source", lambda: "file:///src")
    uvx = "uvx --with 'mypy[mypyc]>=2.5' --from file:///src raftsim"
    assert extras.setup_commands("compiled", "compile", is_installed=False) == [f"{uvx} compile", f"{uvx} sweep swarm"]


def test_a_command_doesnt_rely_on_the_path_that_uv_run_sets(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(sys, "prefix", str(tmp_path))
    monkeypatch.setattr(sys, "executable", "python")
    monkeypatch.setattr("shutil.which", lambda name: str(tmp_path / "bin" / name))
    monkeypatch.delenv("UV", raising=False)
    assert extras.setup_commands("compiled", "compile", is_installed=True) == ["raftsim compile"]
    monkeypatch.setenv("UV", "/usr/bin/uv")
    assert extras.setup_commands("compiled", "compile", is_installed=True) == ["python -m raftsim compile"]


def test_the_manual_never_installs_an_extra_by_name() -> None:
    pages = [ROOT / "README.md", *(ROOT / "docs").rglob("*.md")]
    assert [page.name for page in pages if "raftsim[" in page.read_text(encoding="utf-8")] == []
