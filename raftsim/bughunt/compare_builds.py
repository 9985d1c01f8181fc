"""Verifies that a new compiled build produces the same runs as pure Python."""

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
# Scenarios don't use the swarm's compiled modules, such as the rules.
_SWARM: Final = ("swarm", "-seeds=1..2", "-storm=5s", "-j=1", "-keep=all")


def check_same_digests(directory: Path) -> None:
    """Run a few scenarios and swarm seeds with both the compiled build and pure Python.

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
    """Return the digest of each scenario and swarm seed. Raises Failure unless all of them pass."""
    lines = _output(build, environment, "run", *COMPARED, "-seed=1", "-json").splitlines()
    # Skip anything that the interpreter printed at startup.
    results = [line[line.index("{") :] for line in lines if '"digest"' in line]
    with TemporaryDirectory(prefix="raftsim-") as sweep:
        _output(build, environment, "sweep", *_SWARM, f"-dir={sweep}")
        results += [path.read_text("utf-8") for path in sorted(Path(sweep).glob("seed-*.json"))]
    return [json.loads(result)["digest"] for result in results]


def _output(build: str, environment: dict[str, str], *arguments: str) -> str:
    command = [*RUN_MODULE, "raftsim", *arguments]
    run = subprocess.run(command, env={**os.environ, **environment}, capture_output=True, text=True, check=False)
    if run.returncode != 0:
        last_error = run.stderr.strip().splitlines()[-1:]
        raise Failure(": ".join([f"a test run with {build} exited with code {run.returncode}", *last_error]))
    return run.stdout
