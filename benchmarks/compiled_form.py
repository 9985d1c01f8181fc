"""Measure the compiled build on behalf of benchmarks.simulation, which itself runs from source.

A process can only load one build of the simulator. When run as a program, this module reads the arguments for one run
from each line of input as JSON, and prints the measurements.
"""

from __future__ import annotations

import json
import subprocess
import sys
from types import TracebackType
from typing import TYPE_CHECKING, Self

from raftsim.cli.compiled_form import builds_directory
from raftsim.compiled.import_hook import existing_build, use_compiled

if TYPE_CHECKING:
    from benchmarks.report import Row


def is_built() -> bool:
    return existing_build(builds_directory()) is not None


class CompiledForm:
    """A subprocess that runs the compiled build."""

    def __enter__(self) -> Self:
        self._process = subprocess.Popen(
            [sys.executable, "-m", "benchmarks.compiled_form"], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True
        )
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        self._process.communicate()

    def measure(self, **run: object) -> Row:
        """Return the result of `benchmarks.simulation.measure` for a run with these fields."""
        assert self._process.stdin is not None
        assert self._process.stdout is not None
        self._process.stdin.write(json.dumps(run) + "\n")
        self._process.stdin.flush()
        row: Row = json.loads(self._process.stdout.readline())
        return row


def main() -> None:
    assert use_compiled(builds_directory())
    from benchmarks.simulation import LOAD, Run, measure

    for line in sys.stdin:
        fields = json.loads(line)
        sys.stdout.write(json.dumps(measure(Run(load=LOAD, **fields))) + "\n")
        sys.stdout.flush()


if __name__ == "__main__":
    main()
