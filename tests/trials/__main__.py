"""Grade raftsim's verdicts in random trials on real servers.

Exits with 0 if every target is met, 1 if one is missed, and 2 if more than a tenth of the trials couldn't be built.
"""

import argparse
import sys
from functools import partial
from pathlib import Path

from benchmarks.isolation import isolate
from tests.trials.cluster_spec import PRODUCTS
from tests.trials.isolation import missing_requirement
from tests.trials.kinds import KINDS
from tests.trials.runner import Batch, run_batch


def seed_list(text: str) -> list[int]:
    """Parse a list such as `3,5,8..9`. Ranges include both ends."""
    seeds: set[int] = set()
    for span in text.split(","):
        first, _, last = span.partition("..")
        seeds.update(range(int(first), int(last or first) + 1))
    return sorted(seeds)


def main() -> int:
    parser = argparse.ArgumentParser(prog="python -m tests.trials", description=__doc__)
    parser.add_argument("kind", choices=KINDS)
    parser.add_argument("--seeds", type=seed_list, required=True, help="such as 7, 0..39, or 3,5,8..9")
    parser.add_argument("--jobs", type=int, default=4, metavar="N", help="trials to run concurrently (default: 4)")
    parser.add_argument("--out", type=Path, required=True, metavar="DIR", help="keeps records and logs for resuming")
    parser.add_argument("--product", choices=PRODUCTS, help="use this product instead of a random one")
    options = parser.parse_args()
    if options.jobs < 1:
        parser.error(f"--jobs must be at least 1, got {options.jobs}")

    batch = Batch(options.kind, options.seeds, options.out, options.jobs, options.product)
    needs_servers = not all(map(batch.has_record, batch.seeds))
    if needs_servers and (problem := missing_requirement([batch.product] if batch.product else PRODUCTS)):
        parser.error(problem)
    return run_batch(batch, partial(print, flush=True))


if __name__ == "__main__":
    isolate()
    sys.exit(main())
