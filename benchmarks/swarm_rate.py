"""Measure the swarm's seeds per hour in each build: python -m benchmarks.swarm_rate -help

This runs `raftsim sweep swarm` with two workers and all checks, and reports seeds per hour of CPU time, including
startup. That's the rate per core. The compiled build is measured if `raftsim compile` has been run.

With -before, an older checkout runs the same seeds in alternating time slices, and every seed must have the same result
in both. To compare the compiled builds, first run `python -m raftsim compile` in the root of that checkout too.
"""

import json
import subprocess
import sys
import tempfile
from argparse import Namespace
from collections.abc import Sequence
from pathlib import Path
from typing import Any, Final

from benchmarks.commands import Checkout, measure_interleaved
from benchmarks.options import count, duration, parser, run, some_of
from benchmarks.report import Cells, Row, progress, publish
from benchmarks.systems import BenchmarkError
from raftsim.bughunt.swarm.swarm_run import STORM_S
from raftsim.local_cluster.state_dir import state_dir

PURE, COMPILED = "pure Python", "compiled"
BUILDS: Final = (PURE, COMPILED)
ONE_RUN_S: Final = 0.001  # less CPU time than any sweep takes


class Sweeper(Checkout):
    """A checkout that keeps the result of every seed."""

    sweeps = 0

    def start(self, command_args: Sequence[str]) -> subprocess.Popen[bytes]:
        # The faster checkout repeats its sweep, which mustn't delete the first sweep's results.
        self.sweeps += 1
        return super().start([*command_args, "-keep=all", f"-dir=sweep-{self.sweeps}"])

    def result(self, seed: int) -> dict[str, Any]:
        """Return a seed's result, without the time that it took."""
        result = json.loads((self.folder / "sweep-1" / f"seed-{seed}.json").read_text())
        return {key: value for key, value in result.items() if key != "wall_s"}


def main(args: Sequence[str]) -> None:
    options = parser("swarm_rate", "Measure swarm seeds per hour of CPU time.", ())
    options.add_argument("-before", type=Path, metavar="DIR", help="path to an older checkout to compare with")
    options.add_argument("-seeds", type=count, default=100, help="number of seeds (default: 100)")
    options.add_argument("-first", type=int, default=0, metavar="SEED", help="the first seed (default: 0)")
    options.add_argument(
        "-storm", type=duration, default=STORM_S, help="virtual seconds of faults per seed (default: 60)"
    )
    options.add_argument(
        "-builds", type=some_of(BUILDS), default=BUILDS, help=f"builds to measure: {', '.join(BUILDS)} (default: both)"
    )
    arguments = options.parse_args(args)
    rows = [row for build in arguments.builds if (row := _measure(build, arguments))]
    publish(arguments, "swarm_rate", args, rows, [_table(rows, compares=arguments.before is not None)])


def _measure(build: str, arguments: Namespace) -> Row | None:
    """Sweep the seeds with `build`, or return None if a checkout doesn't have it. Raises BenchmarkError."""
    sources = {"now": Path(__file__).parents[1]}
    if arguments.before:
        sources["before"] = arguments.before.absolute()
    seeds = range(arguments.first, arguments.first + arguments.seeds)
    home = state_dir().absolute() if build == COMPILED else None
    with tempfile.TemporaryDirectory(prefix="raftsim-benchmark-") as directory:
        sweepers = [Sweeper(source, Path(directory, name), home) for name, source in sources.items()]
        for source, sweeper in zip(sources.values(), sweepers, strict=True):
            if sweeper.build() != build:
                progress(f"{build}: skipped: run 'python -m raftsim compile' in {source}")
                return None
        command = ["sweep", "swarm", f"-seeds={seeds[0]}..{seeds[-1]}", f"-storm={arguments.storm:g}s", "-j=2"]
        cpu_times = measure_interleaved(sweepers, command, ONE_RUN_S)
        for seed in seeds:
            if sweepers[0].result(seed) != sweepers[-1].result(seed):
                raise BenchmarkError(f"the checkouts have different results for seed {seed} ({build})")
        events = sum(sweepers[0].result(seed)["events"] for seed in seeds)
    row: Row = {"build": build, "seeds": len(seeds), "events": events}
    for name, cpu_s in zip(sources, cpu_times, strict=True):
        row[f"{name}_s"] = cpu_s
        progress(f"{build}, {name}: {cpu_s / len(seeds):.3f} CPU s per seed")
    return row


def _table(rows: Sequence[Row], *, compares: bool) -> Cells:
    cells = [["swarm, per core", "seeds/h", "events/s", *(["seeds/h before", "speedup"] if compares else [])]]
    for row in rows:
        figures = [f"{3600 * row['seeds'] / row['now_s']:,.0f}", f"{row['events'] / row['now_s']:,.0f}"]
        if compares:
            figures += [f"{3600 * row['seeds'] / row['before_s']:,.0f}", f"{row['before_s'] / row['now_s']:.2f}"]
        cells.append([row["build"], *figures])
    return cells


if __name__ == "__main__":
    run(lambda: main(sys.argv[1:]))
