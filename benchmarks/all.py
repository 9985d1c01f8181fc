"""Run every benchmark for docs/benchmarks.md: python -m benchmarks.all -out=DIR

Each benchmark writes its measurements to DIR/NAME.json and its tables to DIR/NAME.md. DIR/results.md collects all the
tables under their headings. A full run takes about 50 minutes. If a benchmark fails, it's reported and skipped.

With -page=benchmarks/results.md, the new tables replace the matching sections of that page. The page has a separate
section that describes the machine. If you later rerun some benchmarks on a different machine, their sections get their
own description.
"""

import re
import sys
import time
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from pathlib import Path

from benchmarks import (
    failover,
    failover_delay,
    leader_removal,
    page,
    recovery,
    simulation,
    swarm_rate,
    throughput,
    user_raft,
)
from benchmarks.catch_up import matrix as catch_up
from benchmarks.growth import command as growth
from benchmarks.options import bare_parser, run, some_of
from benchmarks.report import machine, progress
from benchmarks.systems import BenchmarkError


@dataclass(frozen=True, slots=True)
class Part:
    name: str
    title: str
    main: Callable[[Sequence[str]], None]
    args: tuple[str, ...]


MACHINE = "Test machine"
PARTS = (
    Part("throughput", "Throughput", throughput.main, ("-seconds=3", "-rounds=3")),
    Part(
        "servers",
        "Throughput by cluster size",
        throughput.main,
        (
            "-systems=raftsim HTTP,raftsim client,etcd JSON,etcd gRPC",
            "-servers=3,5,7",
            "-clients=256",
            "-seconds=2",
            "-rounds=3",
        ),
    ),
    Part("failover", "Failover", failover.main, ("-trials=30",)),
    Part("failover_delay", "Failover by network delay", failover_delay.main, ("-seeds=200",)),
    Part("leader_removal", "Removing the leader", leader_removal.main, ("-trials=10",)),
    Part("log", "Startup with a long log", recovery.main, ("-parts=log", "-entries=100000,1000000")),
    Part("swarm", "Swarm", swarm_rate.main, ("-seeds=40",)),
    Part("simulation", "Simulation", simulation.main, ("-seconds=20", "-rounds=3", "-seeds=16")),
    Part("user_raft", "Custom Raft implementations", user_raft.main, ("-seeds=60",)),
    Part("snapshot", "Snapshot install", recovery.main, ("-parts=snapshot", "-megabytes=100")),
    Part("catch_up", "Catch-up", catch_up.main, ()),
    Part("page", "Web UI", page.main, ("-events=100000,1000000", "-trials=8")),
    Part("growth", "Growth", growth.main, ()),
)


def main(args: Sequence[str]) -> None:
    options = bare_parser("all", "Run every benchmark and collect the results in one document.")
    options.add_argument("-out", type=Path, metavar="DIR", required=True, help="directory for the results")
    names = [part.name for part in PARTS]
    options.add_argument(
        "-parts", type=some_of(names), default=names, help=f"benchmarks to run: {', '.join(names)} (default: all)"
    )
    options.add_argument("-page", type=Path, metavar="FILE", help="document to update with the new tables")
    arguments = options.parse_args(args)
    parts = [part for part in PARTS if part.name in arguments.parts]
    for title in (MACHINE, *(part.title for part in parts)) if arguments.page else ():
        _find(arguments.page, title)  # Fail early if a section is missing.
    directory: Path = arguments.out
    try:
        directory.mkdir(parents=True, exist_ok=True)
    except OSError as error:
        raise BenchmarkError(f"{directory}: {error.strerror}") from None
    started = time.monotonic()
    sections = [f"## Results\n\n{machine()}\n"]
    failed = []
    if arguments.page and parts == list(PARTS):
        _replace(arguments.page, MACHINE, f"{machine()}\n")
    for part in parts:
        progress(f"== {part.title}")
        try:
            tables = _measure(part, directory)
            sections.append(f"### {part.title}\n\n{tables}")
            if arguments.page:
                same_machine = machine() in _find(arguments.page, MACHINE)[0]
                _replace(arguments.page, part.title, tables if same_machine else f"{machine()}\n\n{tables}")
        except BenchmarkError as error:
            progress(f"error: {part.title}: {error}")
            failed.append(part.title)
        (directory / "results.md").write_text("\n".join(sections))
    progress(f"Finished in {(time.monotonic() - started) / 60:.1f} minutes. Results are in {directory / 'results.md'}")
    if failed:
        raise BenchmarkError(f"failed benchmarks: {', '.join(failed)}")


def _measure(part: Part, directory: Path) -> str:
    """Run a benchmark and return its command line and tables."""
    tables = directory / f"{part.name}.md"
    part.main([*part.args, f"-json={directory / part.name}.json", f"-markdown={tables}"])
    return tables.read_text()


def _find(page: Path, title: str) -> tuple[str, int, int]:
    """Return the page's text, and the start and end offsets of the section `title`, excluding its heading."""
    try:
        text = page.read_text()
    except OSError as error:
        raise BenchmarkError(f"{page}: {error.strerror}") from None
    match = re.search(rf"^### {re.escape(title)}\n\n(.*?)(?=^##|\Z)", text, re.MULTILINE | re.DOTALL)
    if match is None:
        raise BenchmarkError(f"{page} has no section ### {title}")
    return text, *match.span(1)


def _replace(page: Path, title: str, body: str) -> None:
    text, start, end = _find(page, title)
    rest = text[end:]
    page.write_text(text[:start] + body + ("\n" if rest else "") + rest)


if __name__ == "__main__":
    run(lambda: main(sys.argv[1:]))
