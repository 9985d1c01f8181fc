"""Measure how many seeds per minute `raftsim test` runs: python -m benchmarks.user_raft -help

A single process runs two correct implementations from the test suite, one at a time. The first is a Python class. The
second is the same algorithm in JavaScript, communicating over stdin and stdout.
"""

import shutil
import sys
import tempfile
import time
from collections.abc import Sequence
from pathlib import Path

from benchmarks.options import count, parser, run
from benchmarks.report import Row, progress, publish
from benchmarks.systems import BenchmarkError
from raftsim.grader.loading.implementation import Implementation
from raftsim.grader.results.sweep_subject import UserRaft
from raftsim.grader.simulating.run import Options, Run
from tests.grader.injected_bugs import MY_RAFT
from tests.grader.javascript import javascript_program


def main(args: Sequence[str]) -> None:
    options = parser("user_raft", "Measure how many seeds per minute 'raftsim test' runs.", ())
    options.add_argument("-seeds", type=count, default=200, help="seeds per implementation (default: 200)")
    arguments = options.parse_args(args)
    rows = [_measure("Python", UserRaft(str(MY_RAFT), Options()).load(), arguments.seeds)]
    if shutil.which("node") is None:
        progress("JavaScript: skipped: node isn't installed")
    else:
        with tempfile.TemporaryDirectory(prefix="raftsim-benchmark-") as directory:
            program = UserRaft(javascript_program(Path(directory)), Options(), is_program=True)
            rows.append(_measure("JavaScript, over pipes", program.load(), arguments.seeds))
    cells = [["implementation", "seeds per minute"], *([row["raft"], f"{row['seeds_per_min']:,.0f}"] for row in rows)]
    publish(arguments, "user_raft", args, rows, [cells])


def _measure(name: str, user: Implementation, seeds: int) -> Row:
    """Run `seeds` seeds, starting at 0. Raises BenchmarkError if one violates an invariant."""
    started = time.perf_counter()
    for seed in range(seeds):
        violation = Run(user, seed).simulate().violation
        if violation is not None:
            raise BenchmarkError(f"{name}, seed {seed}: {violation.sentence}")
    elapsed_s = time.perf_counter() - started
    progress(f"{name}: {seeds} seeds in {elapsed_s:.1f} s")
    return {"raft": name, "seeds": seeds, "seconds": elapsed_s, "seeds_per_min": 60 * seeds / elapsed_s}


if __name__ == "__main__":
    run(lambda: main(sys.argv[1:]))
