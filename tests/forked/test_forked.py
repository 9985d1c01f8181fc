"""Forked commands have the same output and exit codes as real ones."""

import subprocess
import sys
from pathlib import Path

import pytest

from tests import forked


@pytest.mark.parametrize(
    "args",
    [
        ("version",),
        ("nonsense",),
        ("check", "missing.yaml"),
        ("judge", "missing.jsonl"),
        ("operator", "raft", "list-peers", "-address=nonsense"),
    ],
    ids=" ".join,
)
def test_output_and_exit_code_match_real_command(args: tuple[str, ...], tmp_path: Path) -> None:
    def run(*command: str) -> tuple[int, str, str]:
        done = subprocess.run([*command, *args], capture_output=True, text=True, cwd=tmp_path, check=False)
        return done.returncode, done.stdout, done.stderr

    assert run(*forked.command()) == run(sys.executable, "-m", "raftsim")


@pytest.mark.linux
def test_server_ignores_the_temporary_directory_of_the_first_test(tmp_path, monkeypatch):
    deep = tmp_path / ("x" * 120)
    deep.mkdir()
    monkeypatch.setattr("tempfile.tempdir", str(deep))
    assert Path(forked.server_path.__wrapped__()).is_socket()
    assert not any(deep.iterdir())
