"""Run every combination of system, method, bandwidth, and round-trip time, and print the tables."""

import json
import os
import shutil
import subprocess
import sys
import tempfile
from argparse import Namespace
from collections.abc import Sequence
from dataclasses import asdict
from itertools import product
from pathlib import Path

from benchmarks.catch_up.case import LOG, SNAPSHOT, Case
from benchmarks.catch_up.prediction import predict_s
from benchmarks.catch_up.servers import RAFTSIM, SYSTEMS
from benchmarks.options import count, counts, duration, parser, some_of
from benchmarks.report import Cells, Row, progress, publish
from benchmarks.systems import ROOT, BenchmarkError
from raftsim.cli.printing.progress import Progress

_SETUP_TIMEOUT_S = 300.0
_CPU_BOUND_SHARE = 0.5  # A case is CPU-bound if one process's CPU time exceeds this share of the link's minimum.
_FIGURES = ("time, s", "vs. link", "wait, s", "sent", "elections", "CPU, s", "simulated, s")


def main(args: Sequence[str]) -> None:
    arguments = _parse(args)
    if missing := [program for program in ("unshare", "ip", "tc") if shutil.which(program) is None]:
        raise BenchmarkError(f"not found on the PATH: {', '.join(missing)}")
    combinations = product(arguments.methods, arguments.mbit, arguments.round_trips, _installed(arguments.systems))
    cases = [
        Case(system, method, mbit, round_trip_ms, arguments.seconds, arguments.value_bytes, arguments.timeout)
        for method, mbit, round_trip_ms, system in combinations
    ]
    rows = []
    with Progress() as bar:
        for done, case in enumerate(cases):
            bar.show_bar(done, len(cases), f"{done}/{len(cases)} {case}", always=True)
            try:
                rows.append(_measure(case, arguments.logs))
            except BenchmarkError as error:
                bar.note(f"error: {case}: {error}")
                continue
            figures = zip(_FIGURES, _figures(rows[-1]), strict=True)
            bar.note(f"{case}: " + "  ".join(f"{name} {figure}" for name, figure in figures if figure))
    publish(arguments, "catch_up", args, rows, tables(rows))
    if len(rows) < len(cases):
        raise BenchmarkError(f"{len(cases) - len(rows)}/{len(cases)} cases couldn't be measured")


def _parse(args: Sequence[str]) -> Namespace:
    options = parser("catch_up", "Measure how fast a follower catches up over a slow link.", [])
    for flag, choices in (("-systems", list(SYSTEMS)), ("-methods", [SNAPSHOT, LOG])):
        options.add_argument(flag, type=some_of(choices), default=choices, help=f"{', '.join(choices)} (default: all)")
    options.add_argument("-mbit", type=counts, default=[1, 10, 100], help="bandwidths in Mbit/s (default: 1,10,100)")
    options.add_argument("-round-trips", type=counts, default=[1, 100], help="round trips in ms (default: 1,100)")
    options.add_argument(
        "-seconds", type=duration, default=10.0, help="time that the link needs for the missing data (default: 10)"
    )
    options.add_argument("-value-bytes", type=count, default=32_000, help="size of each value (default: 32000)")
    options.add_argument("-timeout", type=duration, default=45.0, help="seconds allowed per catch-up (default: 45)")
    options.add_argument("-logs", type=Path, metavar="DIR", help="save the server logs in DIR")
    return options.parse_args(args)


def _installed(systems: Sequence[str]) -> list[str]:
    installed = []
    for system in systems:
        program = SYSTEMS[system].program
        if program and shutil.which(program) is None:
            progress(f"{system}: skipped: {program} isn't on the PATH")
        else:
            installed.append(system)
    return installed


def _measure(case: Case, logs: Path | None) -> Row:
    row = asdict(case) | {"missing_bytes": case.missing_bytes, "minimum_s": case.minimum_s}
    with tempfile.TemporaryDirectory(prefix="raftsim-benchmark-") as directory:
        try:
            row |= _run_trial(case, directory)
        finally:
            if logs is not None:
                _save_logs(Path(directory), logs / f"{case.system}-{case.method}-{case.mbit}-{case.round_trip_ms}")
    if row["time_s"] is not None and row["observed_method"] != case.method:
        raise BenchmarkError(f"the follower caught up by {row['observed_method']} instead")
    if case.system == RAFTSIM:
        row["simulated_s"] = predict_s(case)
    return row


def _run_trial(case: Case, directory: str) -> Row:
    user_namespace = [] if os.geteuid() == 0 else ["--map-root-user"]
    isolate = ["unshare", *user_namespace, "--net", "--pid", "--kill-child", "--mount-proc"]
    command = [*isolate, sys.executable, "-m", "benchmarks.catch_up.trial", json.dumps(asdict(case)), directory]
    timeout_s = _SETUP_TIMEOUT_S + case.timeout_s
    try:
        result = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, timeout=timeout_s, check=False)
    except subprocess.TimeoutExpired:
        raise BenchmarkError(f"timed out after {timeout_s:g} s") from None
    if result.returncode != 0:
        raise BenchmarkError(result.stderr.strip() or f"exit code {result.returncode}")
    row: Row = json.loads(result.stdout)
    return row


def _save_logs(directory: Path, destination: Path) -> None:
    try:
        destination.mkdir(parents=True, exist_ok=True)
        for log in directory.glob("cluster/*/*.log"):
            shutil.copy(log, destination / f"{log.parent.name}.log")
    except OSError as error:
        raise BenchmarkError(f"can't save the logs in {destination}: {error.strerror}") from None


def tables(rows: Sequence[Row]) -> list[Cells]:
    """Return a table of the results, and a separate table for any that are CPU-bound."""
    groups: dict[str, Cells] = {"system": [], "CPU-bound": []}
    for row in rows:
        is_cpu_bound = row["time_s"] is not None and max(row["cpu_s"].values()) > _CPU_BOUND_SHARE * row["minimum_s"]
        case = [str(row[key]) for key in ("system", "method", "mbit", "round_trip_ms")]
        groups["CPU-bound" if is_cpu_bound else "system"].append([*case, *_figures(row)])
    return [[[title, "by", "Mbit/s", "RTT, ms", *_FIGURES], *cells] for title, cells in groups.items() if cells]


def _figures(row: Row) -> list[str]:
    def seconds(key: str) -> str:
        return f"> {row['timeout_s']:g}" if row[key] is None else f"{row[key]:.1f}"

    return [
        seconds("time_s"),
        "" if row["time_s"] is None else f"{row['time_s'] / row['minimum_s']:.2f}",
        seconds("wait_s"),
        f"{row['sent_bytes'] / row['missing_bytes']:.2f}",
        str(row["elections"]),
        "/".join(f"{used:.1f}" for used in row["cpu_s"].values()),
        seconds("simulated_s") if "simulated_s" in row else "",
    ]
