"""Search for bugs with fresh seeds on every core. Repeat the command to resume after an interruption.

A search that hasn't reached everything that it must continues after the budget, for at most twice as long again. Exits
with 0 if every seed passes, 1 if one fails, 2 for invalid input, 3 if that overtime wasn't enough, and 130 after
Ctrl-C.
"""

import argparse
import os
import sys
from concurrent.futures import BrokenExecutor
from pathlib import Path

from raftsim.agent.config_values import parse_duration
from raftsim.cli.printing.progress import Progress
from tests.search.runner import run
from tests.search.state import open_state, source_digest

PROGRAM = "python -m tests.search"
ROOT = Path(__file__).parents[2]


def main(all_searches, arguments=None):
    parser = _parser(all_searches)
    options = parser.parse_args(arguments)
    if unknown := set(options.names) - all_searches.keys():
        parser.error(f"unknown search {min(unknown)!r}. Choose from: {', '.join(all_searches)}")
    if options.jobs < 1:
        parser.error(f"--jobs must be at least 1, got {options.jobs}")
    searches = {name: all_searches[name] for name in options.names or all_searches}
    if options.seed is not None:
        for name, search in searches.items():
            search.check(options.seed)
            _print(f"{name}: seed {options.seed} passed")
        return 0

    path = options.out / f"{'+'.join(sorted(options.names)) or 'all'}.json"
    try:
        state = open_state(path, searches, source_digest(ROOT), options.budget)
        state.save(path)
    except (OSError, ValueError, KeyError, TypeError) as error:
        parser.error(f"can't use the progress in {options.out}: {error}. Delete it, or set --out")
    code = _search(searches, state, path, options)
    verdict = _report(searches, state.records)
    return code or verdict


def _parser(searches):
    parser = argparse.ArgumentParser(prog=PROGRAM, description=__doc__)
    add = parser.add_argument
    add("names", nargs="*", metavar="SEARCH", help=f"any of {', '.join(searches)} (default: all)")
    add("--budget", type=parse_duration, default="20m", metavar="DURATION", help="shared time (default: %(default)s)")
    add("--jobs", type=int, default=os.cpu_count(), metavar="N", help="worker processes (default: one per core)")
    add("--out", type=Path, default=ROOT / "build/search", metavar="DIR", help="keeps the progress for resuming")
    add("--seed", type=int, help="run only this seed, and show the traceback if it fails")
    return parser


def _search(searches, state, path, options):
    """Run the searches. Return an exit code if they were cut short, and 0 otherwise."""
    with Progress() as progress:
        progress.note(f"Resuming after {state.elapsed_s:.0f}s:" if state.elapsed_s else "Starting with fresh seeds:")
        for name, record in state.records.items():
            retries = f", and retrying {record.unfinished}" if record.unfinished else ""
            progress.note(f"  {name} from {record.next_seed}{retries}")

        def on_progress():
            state.save(path)
            passed = sum(record.passed for record in state.records.values())
            failed = sum(len(record.failures) for record in state.records.values())
            total_s = int(max(options.budget, state.elapsed_s, 1))
            status = f"{passed:,} seeds passed, {failed} failed"
            if state.elapsed_s >= options.budget and (late := state.with_time_left(searches, options.budget)):
                status += f", overtime for {', '.join(late)}"
            progress.show_bar(int(state.elapsed_s), total_s, status)

        try:
            run(searches, state, options.budget, options.jobs, on_progress)
        except KeyboardInterrupt:
            progress.note("Interrupted. Repeat the command to resume.")
            return 130
        except BrokenExecutor:
            state.save(path)
            progress.note("A worker timed out or died while it ran one of the unfinished seeds.")
            return 1
    return 0


def _report(searches, records):
    failures, gaps = [], []
    _print(f"{'Search':<20}{'Fresh seeds':<24}{'Passed':>8}{'Blocked':>9}{'Failed':>8}")
    for name, record in records.items():
        seeds = f"{record.first_seed}..{record.next_seed - 1}" if record.next_seed > record.first_seed else "none"
        blocked = record.reached["blocked"]  # the swarm's verdict for an outage that no leader could avoid
        _print(f"{name:<20}{seeds:<24}{record.passed - blocked:>8}{blocked:>9}{len(record.failures):>8}")
        failures += [f"Failed: {PROGRAM} {name} --seed {seed}\n  {reason}" for seed, reason in record.failures]
        gaps += [f"Unfinished: {PROGRAM} {name} --seed {seed}" for seed in record.unfinished]
        if seeds == "none":
            gaps.append(f"Inconclusive: {name} ran no fresh seeds. Raise --budget to continue.")
        elif missing := record.missing(searches[name]):
            gaps.append(f"Inconclusive: {name} never reached {', '.join(missing)}. Raise --budget to continue.")
    for line in gaps + failures:
        _print(line)
    return 1 if failures else 3 if gaps else 0


def _print(line):
    sys.stdout.write(f"{line}\n")
