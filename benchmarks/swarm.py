"""Measure complete swarm runs for benchmarks.simulation, including all checkers and process startup."""

import time
from collections.abc import Sequence
from dataclasses import dataclass, replace
from statistics import mean, median

from benchmarks.report import Cells, Row, progress
from benchmarks.systems import BenchmarkError
from raftsim.base.worker_pool import processes
from raftsim.bughunt.sweep.process_pool import distribute_seeds
from raftsim.bughunt.sweep.seed_result import FAILED, Result
from raftsim.bughunt.sweep.subjects import Swarm


@dataclass(frozen=True, slots=True)
class Timed(Swarm):
    """A swarm that stores each run's CPU time in `Result.drawn` instead of the random settings."""

    def run(self, seed: int) -> Result:
        started = time.process_time()
        result = Swarm.run(self, seed)
        return replace(result, drawn={"cpu_s": time.process_time() - started})


def sweep(workers: int, seeds: int, storm_s: float) -> Row:
    """Run `seeds` seeds, starting at 0, in `workers` processes. Raises BenchmarkError if a seed fails."""
    results: list[Result] = []
    started = time.perf_counter()
    with processes(workers) as executor:
        distribute_seeds(Timed(storm_s), range(seeds), executor, workers, results.append)
    elapsed_s = time.perf_counter() - started
    failed = [result for result in results if result.verdict == FAILED]
    if failed:
        raise BenchmarkError(f"swarm seed {failed[0].seed} failed: {failed[0].text}")
    cpu_s = [result.drawn["cpu_s"] for result in results]
    row: Row = {
        "workers": workers,
        "seeds": seeds,
        "storm_s": storm_s,
        "seconds": elapsed_s,
        "seeds_per_hour": 3600 * seeds / elapsed_s,
        "cpu_s": cpu_s,
        "mean_cpu_s": mean(cpu_s),
        "median_cpu_s": median(cpu_s),
    }
    progress(f"swarm with -j={workers}: {row['seeds_per_hour']:,.0f} seeds/h, {row['mean_cpu_s']:.2f} CPU s per seed")
    return row


def table(rows: Sequence[Row]) -> Cells:
    """Return a table with one row per process count. Efficiency is the speed per process relative to the first row."""
    cells = [["swarm in pure Python, processes", "seeds/h", "efficiency", "mean CPU s per seed", "median"]]
    first = rows[0]["seeds_per_hour"] / rows[0]["workers"]
    for row in rows:
        efficiency = row["seeds_per_hour"] / row["workers"] / first
        figures = (f"{row['seeds_per_hour']:,.0f}", f"{efficiency:.2f}")
        cells.append([str(row["workers"]), *figures, f"{row['mean_cpu_s']:.2f}", f"{row['median_cpu_s']:.2f}"])
    return cells
