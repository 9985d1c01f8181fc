"""Measure the cases, print their growth next to what their jobs need, and fail if any exceeds its limit."""

import sys
from argparse import ArgumentTypeError
from collections.abc import Sequence
from dataclasses import asdict, dataclass
from math import inf
from pathlib import Path
from typing import Final

from benchmarks.growth.cases import CASES, MEMORY_RESOLUTION_MB, Case
from benchmarks.growth.measurement import measure
from benchmarks.options import duration, parser, some_of
from benchmarks.report import Cells, Row, progress, publish
from benchmarks.systems import ROOT, BenchmarkError

ROUNDS_IF_EXCEEDED: Final = 3
MAX_CYCLE_BEFORE_S: Final = 20.0  # A checkout without a fix can be a hundred times slower.


@dataclass(frozen=True, slots=True)
class Growth:
    """A case's costs at its two sizes, and their ratios."""

    cpu_s: tuple[float, float]
    memory_mb: tuple[float, float]
    cpu: float
    memory: float

    def exceeded(self, case: Case) -> list[str]:
        """Return the names of the costs that grew by more than the case allows."""
        cpu_limit = case.known_miss.ceiling if case.known_miss else case.cpu_limit
        checks = (("cpu", self.cpu, cpu_limit), ("memory", self.memory, case.memory_limit))
        return [name for name, growth, limit in checks if growth > limit]


def main(args: Sequence[str]) -> None:
    names = [case.name for case in CASES]
    options = parser("growth", "Check that CPU time and memory grow no faster than the work.", ())
    options.add_argument("-before", type=_checkout, metavar="DIR", help="path to an older checkout to compare with")
    options.add_argument(
        "-cases", type=some_of(names), default=names, help=f"cases to measure: {', '.join(names)} (default: all)"
    )
    options.add_argument(
        "-seconds", type=duration, default=1.0, help="minimum CPU time to measure per case and size (default: 1)"
    )
    arguments = options.parse_args(args)
    cases = [case for case in CASES if case.name in arguments.cases]
    rows = []
    for number, case in enumerate(cases, 1):
        now = _confirmed_growth(case, arguments.seconds)
        before = _growth(arguments.before, case, arguments.seconds, MAX_CYCLE_BEFORE_S) if arguments.before else None
        progress(f"[{number}/{len(cases)}] {case.name}: CPU time grew {now.cpu:.2f}x, and memory {now.memory:.1f}x")
        rows.append(_row(case, now, before))
    misses = "\n".join(
        f"`{case.name}` has a known miss, and fails above {miss.ceiling:g}. {miss.reason}"
        for case in cases
        if (miss := case.known_miss)
    )
    publish(arguments, "growth", args, rows, [_cpu_table(rows), _memory_table(rows)], misses)
    if failures := [f"{row['case']} ({' and '.join(row['exceeded'])})" for row in rows if row["exceeded"]]:
        sys.stdout.flush()
        raise BenchmarkError(f"costs grew faster than the work: {', '.join(failures)}")


def _checkout(text: str) -> Path:
    # Without this check, Python would silently import the installed raftsim instead.
    if not Path(text, "raftsim", "__init__.py").is_file():
        raise ArgumentTypeError(f"{text} isn't a checkout of raftsim")
    return Path(text).absolute()


def _confirmed_growth(case: Case, seconds: float) -> Growth:
    """Measure this checkout. If a limit is exceeded, use the median of several rounds, because noise can do that."""
    rounds = [_growth(ROOT.absolute(), case, seconds)]
    while rounds[0].exceeded(case) and len(rounds) < ROUNDS_IF_EXCEEDED:
        progress(f"{case.name}: the first round exceeded a limit, so measuring again")
        rounds.append(_growth(ROOT.absolute(), case, seconds))
    by_cpu = sorted(rounds, key=lambda growth: growth.cpu)[len(rounds) // 2]
    by_memory = sorted(rounds, key=lambda growth: growth.memory)[len(rounds) // 2]
    return Growth(by_cpu.cpu_s, by_memory.memory_mb, by_cpu.cpu, by_memory.memory)


def _growth(checkout: Path, case: Case, seconds: float, max_cycle_s: float = inf) -> Growth:
    usual, large = measure(checkout, case, seconds, max_cycle_s)
    usual_mb, large_mb = (max(cost.memory_mb, MEMORY_RESOLUTION_MB) for cost in (usual, large))
    return Growth(
        cpu_s=(usual.cpu_s, large.cpu_s),
        memory_mb=(usual.memory_mb, large.memory_mb),
        cpu=large.cpu_s / usual.cpu_s,
        memory=large_mb / usual_mb,
    )


def _row(case: Case, now: Growth, before: Growth | None) -> Row:
    return {
        "case": case.name,
        "operation": case.operation,
        "dimension": case.dimension,
        "sizes": case.sizes,
        "needs": {"cpu": case.cpu_need, "memory": case.memory_need},
        "limits": {"cpu": case.cpu_limit, "memory": case.memory_limit},
        "now": asdict(now),
        "before": asdict(before) if before else None,
        "exceeded": now.exceeded(case),
    }


def _cpu_table(rows: Sequence[Row]) -> Cells:
    cells = [["case", "operation", "sizes", "CPU ms", *_growth_headers(rows)]]
    for row in rows:
        sizes = f"{row['sizes'][0]:,} to {row['sizes'][1]:,} {row['dimension']}"
        costs = " to ".join(f"{1000 * cpu_s:,.0f}" for cpu_s in row["now"]["cpu_s"])
        cells.append([row["case"], row["operation"], sizes, costs, *_growth_cells(row, "cpu")])
    return cells


def _memory_table(rows: Sequence[Row]) -> Cells:
    cells = [["case", "memory, MiB", *_growth_headers(rows)]]
    for row in rows:
        costs = " to ".join(f"{memory_mb:.1f}" for memory_mb in row["now"]["memory_mb"])
        cells.append([row["case"], costs, *_growth_cells(row, "memory")])
    return cells


def _growth_headers(rows: Sequence[Row]) -> list[str]:
    return ["growth", "needed", "limit", "result", *(["growth before"] if rows[0]["before"] else [])]


def _growth_cells(row: Row, cost: str) -> list[str]:
    growth, limit = row["now"][cost], row["limits"][cost]
    result = "ok" if growth <= limit else "FAILED" if cost in row["exceeded"] else "missed"
    cells = [f"{growth:.2f}", f"{row['needs'][cost]:g}", f"{limit:g}", result]
    return [*cells, f"{row['before'][cost]:.2f}"] if row["before"] else cells
