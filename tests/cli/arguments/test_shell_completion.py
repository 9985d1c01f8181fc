"""Shell completion of command lines."""

import os
import pty
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from raftsim.cli.arguments.shell_completion import candidates, line_before_cursor
from raftsim.cli.command_tree import raftsim
from raftsim.local_cluster.cluster import LocalCluster
from raftsim.local_cluster.cluster_spec import ClusterSpec
from tests.cli.terminal import run

REPOSITORY = Path(__file__).parents[3]


@pytest.mark.parametrize(
    ("line", "offered"),
    [
        ("raftsim oper", ["operator"]),
        ("raftsim operator ra", ["raft"]),
        ("raftsim operator autopilot ", ["get-config", "health", "set-config"]),
        ("raftsim operator raft list-peers -js", ["-json"]),
        ("raftsim operator raft list-peers --stale -js", ["-json"]),
        ("raftsim operator raft list-peers -address http://x -js", ["-json"]),
        ("raftsim operator raft list-peers -address ", []),
        ("raftsim operator raft list-peers ", []),
        ("raftsim var get -out=t", ["table"]),
        ("raftsim var get -out t", ["table"]),
        ("raftsim var get -nope=t", []),
        ("raftsim nope ", []),
        ("raftsim experiment figure", ["figure16"]),
        ("raftsim run figure-8 -mutant commit-p", ["commit-prior-term"]),
        ("raftsim mutants commit-prior-term commit-b", ["commit-beyond-verified"]),
        ("raftsim completion ", ["bash", "fish", "zsh"]),
        ("raftsim completion bash ", []),
        ("raftsim 'vers", ["version"]),
        ("raftsim -", ["-help"]),
    ],
)
def test_candidates(line: str, offered: list[str]) -> None:
    assert sorted(candidates(raftsim, line)) == offered


def test_completes_scenario_names(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Offers the scenarios of ./scenarios and those that come with raftsim."""
    (tmp_path / "scenarios").mkdir()
    for name in ("my-own.yaml", "leader-crash.yaml", "other.txt"):
        (tmp_path / "scenarios" / name).touch()
    monkeypatch.chdir(tmp_path)
    assert candidates(raftsim, "raftsim run my-") == ["my-own"]
    assert candidates(raftsim, "raftsim run leader-cr") == ["leader-crash"]
    assert candidates(raftsim, "raftsim show bit-r") == ["bit-rot"]
    assert candidates(raftsim, "raftsim run al")[-1] == "all"
    assert candidates(raftsim, "raftsim sweep swa") == ["swarm"]


def test_completes_cluster_and_server_names(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("RAFTSIM_HOME", str(tmp_path))
    assert candidates(raftsim, "raftsim cluster node kill ") == []
    for name, nodes in (("one", 1), ("three", 3)):
        LocalCluster.create(tmp_path / "clusters" / name, ClusterSpec(nodes, http_port=0, rpc_port=0))
    assert candidates(raftsim, "raftsim cluster node kill -name t") == ["three"]
    assert candidates(raftsim, "raftsim cluster node kill -name three ") == ["follower", "leader", "n1", "n2", "n3"]
    assert candidates(raftsim, "raftsim cluster node kill -name=one n") == ["n1"]


def test_text_after_the_cursor_is_ignored() -> None:
    assert line_before_cursor({"COMP_LINE": "raftsim ver x", "COMP_POINT": "11"}) == "raftsim ver"
    assert line_before_cursor({"COMP_LINE": "raftsim ver"}) == "raftsim ver"


@pytest.mark.parametrize("shell", ["bash", "zsh", "fish"])
def test_completion_script_is_printed(shell: str) -> None:
    code, out, err = run("completion", shell)
    assert (code, err) == (0, "")
    assert "raftsim" in out


@pytest.mark.integration
@pytest.mark.skipif(not shutil.which("fish"), reason="fish isn't installed")
def test_fish_accepts_the_completion_script() -> None:
    subprocess.run(["fish", "-n"], input=run("completion", "fish").out, text=True, check=True, timeout=60)


@pytest.mark.integration
@pytest.mark.skipif(not shutil.which("bash"), reason="bash isn't installed")
def test_completion_in_a_real_bash(tmp_path: Path) -> None:
    """Types a line and a tab into a bash on a pseudo-terminal."""
    (tmp_path / "raftsim").write_text(f'#!/bin/sh\nexec {sys.executable} -m raftsim "$@"\n')
    (tmp_path / "raftsim").chmod(0o755)
    keys = 'eval "$(raftsim completion bash)"\nraftsim oper\tau\tget\t-help\nexit\n'
    env = os.environ | {
        "PATH": f"{tmp_path}:{os.environ['PATH']}",
        "PYTHONPATH": str(REPOSITORY),
        "TERM": "dumb",
        "PS1": "> ",
    }
    ours, theirs = pty.openpty()
    with subprocess.Popen(
        ["bash", "--norc", "--noprofile", "-i"], stdin=theirs, stdout=subprocess.PIPE, stderr=theirs, env=env, text=True
    ) as bash:
        os.close(theirs)
        os.write(ours, keys.encode())
        out, _ = bash.communicate(timeout=60)
        os.close(ours)
    assert "Usage: raftsim operator autopilot get-config [options]" in out
