"""Two toy libraries, and stand-ins for the `go` and `uv` commands that fetch them without a network."""

import sys
from pathlib import Path

import pytest

from raftsim.grader import libraries as libraries_package
from raftsim.grader.libraries import catalog, forks, pinning, python_packages
from raftsim.grader.libraries.catalog import GoAdapter, GoModule, Library, PythonAdapter
from raftsim.grader.libraries.known_issues import KnownIssue, Symptom
from raftsim.grader.libraries.versions import Versions
from raftsim.grader.simulating.trial_runs import load_and_probe

# A one-server Raft. Both of its bugs raise the same exception, and only the log tells them apart.
TOY_RAFT = """
class Raft:
    def __init__(self, node, saved):
        self.node = node
        self.cause = node.random.choice(["known", "new"])
        node.set_timer(0.2)

    def receive(self, sender, message):
        pass

    def request(self, command):
        return False

    def timeout(self):
        print(f"ERROR {self.cause} cause")
        raise KeyError("log")
"""
ISSUE = KnownIssue(
    "toy#1",
    "https://example.com/1",
    "The log is missing",
    (Symptom(("no exception",), (r"^n\d ERROR known cause$", "KeyError")),),
    Versions(before="3.0"),
)

# Each script logs its arguments, and fails with the text in the file `COMMAND.error`, if there is one.
_PROLOGUE = """#!/bin/sh
PATH=/usr/bin:/bin
tools=$(dirname "$0")
echo "$*" >> "$tools/calls"
if [ -f "$tools/$1.error" ]; then cat "$tools/$1.error" >&2; exit 1; fi
for last; do :; done
"""
_GO = """
version=${last##*@}
case $version in latest) version=v2.1.0;; abc*) version=v2.1.1-0.20260101000000-abcdef012345;; esac
case $1 in
env) echo /goroot; cat "$tools/go-version";;
list|mod) echo "{\\"Version\\": \\"$version\\", \\"Dir\\": \\"$tools/module\\"}";;
build) for flag; do case $flag in -o=*) cat go.mod main.go > "${flag#-o=}";; esac; done;;
esac
"""
_UV = """
for flag; do [ "$previous" = --target ] && target=$flag; previous=$flag; done
case $last in *==*) version=${last##*==};; *) version=2.0;; esac
mkdir "$target/toyraft" "$target/toyraft-$version.dist-info"
cp "$tools/toyraft.py" "$target/toyraft/__init__.py"
printf 'Name: toyraft\\nVersion: %s\\n' "$version" > "$target/toyraft-$version.dist-info/METADATA"
"""


class Tools:
    """The only directory on the PATH."""

    def __init__(self, directory: Path) -> None:
        self.directory = directory
        write_files(directory, {"go": _PROLOGUE + _GO, "uv": _PROLOGUE + _UV, "go-version": "go1.27.0", "calls": ""})
        write_files(directory, {"toyraft.py": TOY_RAFT, "module/raft.go": "type PreVote struct{}"})
        for name in ("go", "uv"):
            (directory / name).chmod(0o755)

    def fail(self, command: str, message: str) -> None:
        (self.directory / f"{command}.error").write_text(message)

    def remove(self, name: str) -> None:
        (self.directory / name).unlink()

    def calls(self, command: str = "") -> list[str]:
        return [line for line in (self.directory / "calls").read_text().splitlines() if line.startswith(command)]


def write_files(directory: Path, files: dict[str, str]) -> Path:
    for name, text in files.items():
        (directory / name).parent.mkdir(parents=True, exist_ok=True)
        (directory / name).write_text(text)
    return directory


def install(directory: Path, monkeypatch: pytest.MonkeyPatch) -> Tools:
    """Replace the catalog, the tools, and the state directory."""
    adapters = {"go_toy/main.go": 'import "example.com/raft/v2/pb"\n', "py_toy/adapter.py": "from toyraft import Raft"}
    write_files(directory / "adapters", adapters)
    modules = (
        GoModule("example.com/raft/v2", Versions(since="v2.0.0")),
        GoModule("example.com/old", Versions(before="v2.0.0"), subdirectory="raft"),
    )
    toys = (
        Library("go/toy", directory / "adapters/go_toy", GoAdapter(modules, {"prevote": "PreVote", "x": "X"}), ("gt",)),
        Library("PyToy", directory / "adapters/py_toy", PythonAdapter("toyraft", "toyraft"), known_issues=(ISSUE,)),
    )
    for module in (catalog, forks, pinning):
        monkeypatch.setattr(module, "libraries", lambda: toys)
    monkeypatch.setattr(libraries_package, "__path__", [*libraries_package.__path__, str(directory / "adapters")])
    monkeypatch.setattr(python_packages, "find_spec", lambda _: None)  # hides pip
    monkeypatch.setenv("PATH", str(directory / "tools"))
    monkeypatch.setenv("RAFTSIM_HOME", str(directory / "home"))
    monkeypatch.delitem(sys.modules, "toyraft", raising=False)
    load_and_probe.cache_clear()
    return Tools(directory / "tools")
