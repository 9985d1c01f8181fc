"""Verifies that a new compiled build produces the same runs as pure Python."""

from __future__ import annotations

import json
import os
import shutil
import subprocess
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Final

from raftsim.base.errors import Failure
from raftsim.base.system import RUN_MODULE

COMPARED: Final = ("leader-crash", "power-cut", "delayed-append", "snapshot-interrupted")  # scenario names


def check_same_digests(directory: Path) -> None:
    """Run a few scenarios with both the compiled build and pure Python.

    If the digests differ, deletes the compiled build in `directory` and raises Failure.
    """
    command = [*RUN_MODULE, "raftsim", "run", *COMPARED, "-seed=1", "-json"]
    with TemporaryDirectory(prefix="raftsim-") as empty_home:
        runs = [
            subprocess.run(command, env={**os.environ, **home}, capture_output=True, text=True, check=False)
            for home in ({}, {"RAFTSIM_HOME": empty_home})
        ]
    compiled, pure = (_digests(run.stdout) for run in runs)
    if compiled != pure:
        shutil.rmtree(directory)
        error = runs[0].stderr.strip().splitlines()[-1:] or ["the trace digests differ"]
        raise Failure(f"deleted the compiled build because it doesn't behave like the Python source: {error[0]}")


def _digests(output: str) -> list[str]:
    """Skip anything that the interpreter printed at startup."""
    return [json.loads(line[line.index("{") :])["digest"] for line in output.splitlines() if '"digest"' in line]
