"""Measure the CPU time that the swarm needs to find each mutant once."""

import sys
import time
from collections.abc import Iterator, Sequence
from itertools import count as numbers
from itertools import takewhile

from benchmarks.options import bare_parser, count, duration, run, some_of
from raftsim.base.tiers import AGENT, PROTOCOL
from raftsim.bughunt.mutants.catalogue import CATALOGUE
from raftsim.bughunt.sweep.mutant_hunt import hunt

STORMS_S = {PROTOCOL: 10.0, AGENT: 20.0}
SEEDS_APART = 1000  # Each mutant has its own seeds, so that one lucky seed can't improve many results.


def main(arguments: Sequence[str]) -> None:
    parser = bare_parser("mutants", "Measure the CPU time that the swarm needs to find each mutant once.")
    ids = list(CATALOGUE)
    parser.add_argument("-mutants", type=some_of(ids), default=ids, help="mutants to search for (default: all)")
    parser.add_argument("-seed", type=count, default=200_000, help="the first seed (default: %(default)s)")
    parser.add_argument("-seconds", type=duration, default=300, help="CPU limit per mutant (default: %(default)s)")
    options = parser.parse_args(arguments)
    sys.stdout.write("| Mutant | Runs | CPU (s) | Found by |\n|---|---|---|---|\n")
    for position, id in enumerate(options.mutants):
        tier = CATALOGUE[id].tier
        seeds = _seeds_within(options.seconds, options.seed + position * SEEDS_APART)
        result = hunt(id, seeds, 1, STORMS_S[tier], tier)
        check = next(iter(result.failed_checks), "not found")
        sys.stdout.write(f"| `{id}` | {result.seeds} | {result.cpu_s:.1f} | {check} |\n")
        sys.stdout.flush()


def _seeds_within(cpu_s: float, first: int) -> Iterator[int]:
    deadline = time.process_time() + cpu_s
    return takewhile(lambda _: time.process_time() < deadline, numbers(first))


if __name__ == "__main__":
    run(lambda: main(sys.argv[1:]))
