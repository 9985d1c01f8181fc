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

    If either run fails or the digests differ, deletes the compiled build in `directory` and raises Failure.
    """
    try:
        compiled = _digests("the compiled build", {})
        with TemporaryDirectory(prefix="raftsim-") as empty_home:
            pure = _digests("pure Python", {"RAFTSIM_HOME": empty_home})
        if compiled != pure:
            raise Failure("its trace digests differ from pure Python's")
    except Failure as problem:
        shutil.rmtree(directory)
        raise Failure(f"deleted the compiled build because {problem}") from None


def _digests(build: str, environment: dict[str, str]) -> list[str]:
    """Return the digest of each scenario. Raises Failure unless all of them pass."""
    command = [*RUN_MODULE, "raftsim", "run", *COMPARED, "-seed=1", "-json"]
    run = subprocess.run(command, env={**os.environ, **environment}, capture_output=True, text=True, check=False)
    if run.returncode != 0:
        last_error = run.stderr.strip().splitlines()[-1:]
        raise Failure(": ".join([f"a test run with {build} exited with code {run.returncode}", *last_error]))
    # Skip anything that the interpreter printed at startup.
    return [json.loads(line[line.index("{") :])["digest"] for line in run.stdout.splitlines() if '"digest"' in line]
