"""`-library` pins a version or a fork, builds it once, and explains what's missing."""

import os
import re
import subprocess
import sys

import pytest

from raftsim.cli.main import main
from raftsim.grader.libraries import build_cache
from raftsim.grader.libraries.go_modules import PROGRAM
from raftsim.grader.libraries.loading import build_library, load_library
from raftsim.grader.libraries.pinning import pin
from raftsim.grader.loading.implementation import BadImplementation
from tests.grader.libraries.stand_ins import TOY_RAFT, write_files

pytestmark = pytest.mark.usefixtures("tools")

GO_FORK = {"go.mod": "module example.com/raft/v2\n", "raft.go": "package raft"}
PYTHON_FORK = {"toyraft/__init__.py": TOY_RAFT}
OFFLINE = "dial tcp: lookup proxy.example.com: no such host"


def build(value):
    return build_library(pin(str(value), pytest.fail)).directory


def error_of(value, capsys) -> str:
    assert main(["test", f"-library={value}"]) == 2
    output = capsys.readouterr()
    assert not output.out
    return " ".join(output.err.split())


@pytest.mark.parametrize(
    ("value", "exact"),
    [
        ("gt", "go/toy@v2.1.0"),
        ("GO/TOY@latest", "go/toy@v2.1.0"),
        ("gt@2.0.3", "go/toy@v2.0.3"),
        ("gt@abcdef0", "go/toy@v2.1.1-0.20260101000000-abcdef012345"),
        ("pytoy", "PyToy@2.0"),
        ("pytoy@1.5", "PyToy@1.5"),
    ],
)
def test_pinned_version_is_reused_without_running_tools(value, exact, tools) -> None:
    assert str(pin(value, pytest.fail)) == exact
    directory = build(value)
    calls = tools.calls()
    assert build(exact) == directory
    assert tools.calls() == calls


def test_adapter_imports_and_tags_match_release(tools) -> None:
    assert '"example.com/raft/v2/pb"' in (build("gt") / PROGRAM).read_text()
    assert '"example.com/old/raft/pb"' in (build("gt@v1.0.0") / PROGRAM).read_text()
    assert " -tags=prevote " in tools.calls("build")[0]


def test_newest_cached_release_is_used_offline(tools) -> None:
    for version in ("v2.0.10", "v2.0.9", "abcdef0"):
        build(f"gt@{version}")
    tools.fail("list", OFFLINE)
    notes: list[str] = []
    assert pin("gt", notes.append).version == "v2.0.10"
    (note,) = notes
    assert "v2.0.10" in note


@pytest.mark.parametrize("files", [GO_FORK, PYTHON_FORK], ids=["go", "python"])
def test_fork_is_rebuilt_when_it_changes(files, tmp_path) -> None:
    fork = write_files(tmp_path / "my fork", files)
    pinned = pin(str(fork), pytest.fail)
    first = build(fork)
    write_files(fork, {".git/index": "ignored"})
    assert build(fork) == first
    write_files(fork, {name: f"{text}\n" for name, text in files.items()})
    assert build(fork) != first
    (first / "build.json").unlink()
    with pytest.raises(BadImplementation, match="has changed since the test started"):
        build_library(pinned)


def test_fork_is_never_written_to(tmp_path) -> None:
    go_fork, python_fork = write_files(tmp_path / "forks/a", GO_FORK), write_files(tmp_path / "forks/b", PYTHON_FORK)
    before = {path: path.stat().st_mtime_ns for path in (tmp_path / "forks").rglob("*")}
    assert f'=> "{go_fork.resolve()}"' in (build(go_fork) / PROGRAM).read_text()
    load_library(pin(str(python_fork), pytest.fail))
    assert {path: path.stat().st_mtime_ns for path in (tmp_path / "forks").rglob("*")} == before


def test_cache_evicts_least_recently_used_builds(monkeypatch) -> None:
    monkeypatch.setattr(build_cache, "MAX_BUILDS", 2)
    monkeypatch.setattr(build_cache, "_in_use", {})
    first, second = build("pytoy@1.1"), build("pytoy@1.2")
    os.utime(second, (0, 0))
    abandoned = write_files(first.parent / "scratch-killed", {"half": ""})
    build("pytoy@1.1")
    third = build("pytoy@1.3")
    assert not abandoned.exists()
    assert {*first.parent.iterdir()} == {first, third}


def test_cache_keeps_a_build_that_another_process_uses(monkeypatch) -> None:
    monkeypatch.setattr(build_cache, "MAX_BUILDS", 1)
    monkeypatch.setattr(build_cache, "_in_use", {})
    used = build("pytoy@1.1")
    holder = [sys.executable, "-c", "input()"]
    with subprocess.Popen(holder, stdin=subprocess.PIPE, pass_fds=[build_cache._in_use[used]]) as process:
        build("pytoy@1.2")
        process.communicate(b"\n")
    assert used.exists()


@pytest.mark.parametrize(
    ("value", "message"),
    [
        ("braft@1", "unknown library 'braft'"),
        ("braft@1", "go/toy, PyToy"),
        ("braft", "raftsim guide test-a-raft-library"),
        ("./missing", "'./missing' isn't a directory"),
        ("gt@", "invalid version ''"),
        ("gt@-x", "invalid version '-x'"),
    ],
)
def test_bad_value_is_rejected(value, message, capsys, tools) -> None:
    assert message in error_of(value, capsys)
    assert not tools.calls()


@pytest.mark.parametrize(
    ("value", "command", "output", "message"),
    [
        ("gt", "list", OFFLINE, "go env GOPROXY"),
        ("gt", "mod", OFFLINE, "can't download go/toy@v2.1.0"),
        ("gt@v2.9.9", "list", "unknown revision", "version 'v2.9.9' of go/toy not found: unknown revision"),
        ("gt", "build", "go: module requires go >= 1.99", "go/toy@v2.1.0 needs Go 1.99 or later"),
        ("gt", "build", "# example.com/raft/v2\nraft.go:1: oops", "can't build go/toy@v2.1.0: raft.go:1: oops"),
        ("gt", "build", "# raftsim/adapter\nmain.go:1: oops", "adapter doesn't compile against go/toy@v2.1.0: main.go"),
        ("gt", "build", "# runtime\nproc.go:1: oops", "doesn't support the go1.27.0 runtime"),
        ("pytoy", "pip", "error: Failed to fetch", "network connection"),
        ("pytoy@9", "pip", "No solution found", "version '9' of PyToy not found"),
        ("pytoy", "pip", "disk full", "can't install PyToy@latest: disk full"),
    ],
)
def test_tool_failure_is_explained(value, command, output, message, capsys, tools) -> None:
    tools.fail(command, output)
    assert message in error_of(value, capsys)


def test_missing_or_old_tool_is_explained(capsys, tools) -> None:
    write_files(tools.directory, {"go-version": "go1.21.3"})
    assert re.search(r"Go 1\.27.*go1\.21\.3", error_of("gt", capsys))
    tools.remove("go")
    tools.remove("uv")
    assert "the 'go' command wasn't found" in error_of("gt", capsys)
    assert "pip or uv" in error_of("pytoy", capsys)


@pytest.mark.parametrize(
    ("files", "message"),
    [
        ({"go.mod": "module other"}, "declares the module 'other'"),
        ({"README": ""}, "it has no go.mod or known Python package"),
        ({"toyraft/__init__.py": "def ("}, "SyntaxError"),
    ],
)
def test_unusable_fork_is_explained(files, message, capsys, tmp_path) -> None:
    assert message in error_of(write_files(tmp_path / "fork", files), capsys)
