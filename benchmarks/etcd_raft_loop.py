"""Build and run the Go event loop around etcd-io/raft (etcd_raft/), for benchmarks.simulation."""

import json
import shutil
import subprocess
from pathlib import Path
from typing import Final

from benchmarks.report import Row
from benchmarks.systems import BenchmarkError

_SOURCES: Final = Path(__file__).with_name("etcd_raft")


def build(directory: Path) -> Path | None:
    """Build the event loop in `directory`. Returns None if Go isn't installed. Raises BenchmarkError."""
    if shutil.which("go") is None:
        return None
    program = directory / "etcd_raft"
    _run(["go", "build", "-buildvcs=false", f"-o={program}", "."])
    return program


def measure(program: Path, **load: float) -> Row:
    """Return the `result` of a run with the fields of `load` in etcd_raft/main.go. Raises BenchmarkError."""
    row: Row = json.loads(_run([str(program), json.dumps(load)]))
    return row


def _run(command: list[str]) -> str:
    result = subprocess.run(command, cwd=_SOURCES, capture_output=True, text=True, check=False)
    if result.returncode:
        raise BenchmarkError(f"{Path(command[0]).name} failed: {' '.join(result.stderr.split())}")
    return result.stdout
