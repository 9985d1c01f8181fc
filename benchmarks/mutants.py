"""Measure the CPU time that the swarm needs to find each mutant once."""

import os
import subprocess
import sys
import time
from collections.abc import Iterator, Sequence
from itertools import count as numbers
from itertools import takewhile
from pathlib import Path

from benchmarks.options import bare_parser, count, duration, run, some_of
from benchmarks.systems import BenchmarkError
from raftsim.base.tiers import AGENT, PROTOCOL
from raftsim.bughunt.mutants.catalogue import CATALOGUE
from raftsim.bughunt.sweep.mutant_hunt import hunt

STORMS_S = {PROTOCOL: 10.0, AGENT: 20.0}
SEEDS_APART = 1000  # Each mutant has its own seeds, so that one lucky seed can't improve many results.
NOT_FOUND = "not found"
LIST_MUTANTS = "from raftsim.bughunt.mutants.catalogue import CATALOGUE; print(*CATALOGUE)"

type Search = tuple[str, ...]  # the number of runs, their CPU time, and the failed check


def main(arguments: Sequence[str]) -> None:
    parser = bare_parser("mutants", "Measure the CPU time that the swarm needs to find each mutant once.")
    known = list(CATALOGUE)
    parser.add_argument("-mutants", type=some_of(known), default=known, help="mutants to search for (default: all)")
    parser.add_argument("-tier", choices=STORMS_S, help="only search for this tier's mutants")
    parser.add_argument("-seed", type=count, default=200_000, help="the first seed (default: %(default)s)")
    parser.add_argument("-seconds", type=duration, default=300, help="CPU limit per mutant (default: %(default)s)")
    parser.add_argument("-before", type=Path, metavar="DIR", help="compare with this checkout, on the common mutants")
    options = parser.parse_args(arguments)
    ids = [id for id in options.mutants if options.tier in (None, CATALOGUE[id].tier)]
    searches = {}
    if options.before:
        older = set("".join(_output_in(options.before, "-c", LIST_MUTANTS)).split())
        ids = [id for id in ids if id in older]
        searches["Runs before"] = _search_in(options.before, ids, options.seed, options.seconds)
    searches["Runs"] = _search(ids, options.seed, options.seconds)

    _write_row("Mutant", *(cell for runs in searches for cell in (runs, "CPU (s)", "Found by")))
    sys.stdout.write("|---" * (1 + 3 * len(searches)) + "|\n")
    rows = []
    for id, *row in zip(ids, *searches.values(), strict=False):
        rows.append(row)
        _write_row(f"`{id}`", *(cell for search in row for cell in search))
    _write_row("Total", *(cell for column in zip(*rows, strict=True) for cell in _total(column)))


def _search(ids: Sequence[str], seed: int, seconds: float) -> Iterator[Search]:
    for position, id in enumerate(ids):
        tier = CATALOGUE[id].tier
        result = hunt(id, _seeds_within(seconds, seed + position * SEEDS_APART), 1, STORMS_S[tier], tier)
        yield str(result.seeds), f"{result.cpu_s:.1f}", next(iter(result.failed_checks), NOT_FOUND)


def _search_in(checkout: Path, ids: Sequence[str], seed: int, seconds: float) -> Iterator[Search]:
    """Run another checkout's benchmark. It runs alongside this one, so both get the same load."""
    options = f"-mutants={','.join(ids)}", f"-seed={seed}", f"-seconds={seconds}"
    for line in _output_in(checkout, "-m", "benchmarks.mutants", *options):
        if line.startswith("| `"):
            yield tuple(cell.strip() for cell in line.split("|")[2:5])


def _output_in(checkout: Path, *arguments: str) -> Iterator[str]:
    """Yield the lines that Python prints in a checkout. Raises BenchmarkError."""
    if not (checkout / "raftsim").is_dir():
        raise BenchmarkError(f"{checkout} isn't a checkout of raftsim")
    environment = {**os.environ, "PYTHONPATH": str(checkout.resolve())}
    command = [sys.executable, *arguments]
    with subprocess.Popen(command, cwd=checkout, env=environment, stdout=subprocess.PIPE, text=True) as process:
        try:
            yield from process.stdout or ()
            if process.wait():
                raise BenchmarkError(f"Python exited with status {process.returncode} in {checkout}")
        finally:
            process.kill()


def _seeds_within(cpu_s: float, first: int) -> Iterator[int]:
    deadline = time.process_time() + cpu_s
    return takewhile(lambda _: time.process_time() < deadline, numbers(first))


def _total(searches: Sequence[Search]) -> Search:
    runs, cpu_s, checks = zip(*searches, strict=True)
    found = len(checks) - checks.count(NOT_FOUND)
    return str(sum(map(int, runs))), f"{sum(map(float, cpu_s)):.1f}", f"{found} of {len(checks)} found"


def _write_row(*cells: str) -> None:
    sys.stdout.write(f"| {' | '.join(cells)} |\n")
    sys.stdout.flush()


if __name__ == "__main__":
    run(lambda: main(sys.argv[1:]))
