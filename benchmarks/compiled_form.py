"""Measure the compiled build on behalf of benchmarks.simulation, which itself runs from source.

A process can only load one build of the simulator, so `compiled_worker.py` runs the other in a subprocess.
"""

import json
import subprocess
import sys
from collections.abc import Callable
from types import TracebackType
from typing import Self

from benchmarks.report import Row
from raftsim.cli.compiled_form import builds_directory
from raftsim.compiled.import_hook import existing_build


def is_built() -> bool:
    return existing_build(builds_directory()) is not None


class CompiledForm:
    """A subprocess that runs the compiled build."""

    def __enter__(self) -> Self:
        self._process = subprocess.Popen(
            [sys.executable, "-m", "benchmarks.compiled_worker"],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            text=True,
        )
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        self._process.communicate()

    def call(self, measure: Callable[..., Row], **run: object) -> Row:
        """Return the result of a function in `benchmarks.simulation`, for a `Run` with these fields."""
        assert self._process.stdin is not None
        assert self._process.stdout is not None
        self._process.stdin.write(json.dumps([measure.__name__, run]) + "\n")
        self._process.stdin.flush()
        row: Row = json.loads(self._process.stdout.readline())
        return row
