"""Simulations still run if the compiled build can't be loaded."""

import os
import subprocess
import sys
from pathlib import Path

import pytest

from raftsim.compiled.import_hook import LIBRARY
from raftsim.compiled.modules import fingerprint

pytestmark = pytest.mark.integration

PROGRAM = """
import sys
sys.modules["mypy_extensions"] = None  # as in an installation without the extra `compiled`
from raftsim.cli.main import main
sys.exit(main(sys.argv[1:]))
"""


@pytest.mark.parametrize(
    "command",
    [
        "run leader-crash",
        "sweep swarm -seeds=0..0 -storm=1s",
        "shrink leader-crash -seed=0",
        "explore -nodes=1",
        "mutants vote-forgotten -search -seeds=0..0 -storm=1s",
    ],
)
def test_unloadable_build_is_reported_and_ignored(tmp_path: Path, command: str) -> None:
    """This also proves that the command tries the build, which it can't once it has imported a compiled module."""
    build = tmp_path / "compiled" / fingerprint()
    build.mkdir(parents=True)
    (build / f"{LIBRARY}.py").touch()
    done = subprocess.run(
        [sys.executable, "-c", PROGRAM, *command.split()],
        env={**os.environ, "RAFTSIM_HOME": str(tmp_path)},
        capture_output=True,
        text=True,
        check=False,
    )
    assert "Traceback" not in done.stderr
    assert "Can't load the compiled build" in done.stderr
