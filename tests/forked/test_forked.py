"""Forked commands end and print as the real ones do."""

from __future__ import annotations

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
def test_a_command_ends_and_prints_as_the_real_one(args: tuple[str, ...], tmp_path: Path) -> None:
    def run(*command: str) -> tuple[int, str, str]:
        done = subprocess.run([*command, *args], capture_output=True, text=True, cwd=tmp_path, check=False)
        return done.returncode, done.stdout, done.stderr

    assert run(*forked.command()) == run(sys.executable, "-m", "raftsim")
