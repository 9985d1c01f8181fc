"""`raftsim mutants`: lists mutants, runs their reproducers, and measures how quickly the swarm finds them."""

from collections.abc import Mapping, Sequence
from math import isfinite
from typing import Any, Final

import click

from raftsim.base.errors import BAD_INPUT
from raftsim.base.tiers import AGENT, PROTOCOL, TIERS, Tier
from raftsim.bughunt.mutants.catalogue import CATALOGUE
from raftsim.bughunt.mutants.mutant import FAULT_LABELS, Mutant
from raftsim.bughunt.mutants.run_reproducer import check_reproducer
from raftsim.bughunt.plans.plan_file import MAX_STORM_S
from raftsim.bughunt.sweep.mutant_hunt import Hunt, hunt
from raftsim.bughunt.sweep.process_pool import run_tasks
from raftsim.cli.arguments import scenario_completion
from raftsim.cli.arguments.go_style_options import command, jobs_option, number_option, option
from raftsim.cli.arguments.scenario_arguments import check_mutant, duration_option
from raftsim.cli.arguments.sweep_arguments import parse_seeds
from raftsim.cli.printing import help_text
from raftsim.cli.printing.fitted_table import Cell, fitted_table
from raftsim.cli.printing.progress import Progress
from raftsim.cli.printing.results import result_line
from raftsim.cli.printing.tables import show_json
from raftsim.cli.printing.terminal import Style, styled, wrapped

FOUND: Final = 0
MISSED: Final = 1
INTERRUPTED: Final = 130
NO_MUTANT: Final = ""  # the mutant ID used for runs of the unmodified code
CONTROL_NAMES: Final = {PROTOCOL: "none", AGENT: "none (agent)"}
GOOD: Final = "Good"  # the column that records whether the result was the expected one
Row = dict[str, Any]
# The table heading for each of a row's JSON keys. GOOD has no heading because it isn't shown.
HEADINGS: Final = {
    "Mutant": "Mutant",
    "Bug": "Bug",
    "Tier": "Tier",
    "Needs": "Faults",
    "Judge": "Check",
    "Trap": "Reproducer",
    "Title": "Title",
    "Seeds": "Seeds",
    "Finds": "Found",
    "First": "First",
    "Mean": "Mean",
    "From": "Low",
    "To": "High",
    "CpuSeconds": "CPU (s)",
    "Judges": "Checks",
}


@command(
    "mutants",
    ("Run every reproducer", "raftsim mutants"),
    ("Describe one mutant and run its reproducer", "raftsim mutants commit-prior-term"),
    ("Measure how quickly the swarm finds it", "raftsim mutants commit-prior-term -search"),
    ("See how it affects a scenario", "raftsim run figure-8 -mutant=commit-prior-term"),
    usage_code=BAD_INPUT,
)
@click.argument("id", nargs=-1, shell_complete=scenario_completion.mutants)
@option("list", dest="only_list", help="List the mutants without running anything.")
@option("search", help="Measure how many random runs it takes to find each mutant, instead of running the reproducers.")
@option(
    "seeds", value="A..B", help="The range of seeds to try for each mutant. Default: 0..2, or 0..4999 with -search."
)
@number_option("repetitions", 1, 10_000, default=30, help="With -search, how many times to find each mutant.")
@option("storm", value="DURATION", default="15s", help="With -search, how long to inject faults in each run.")
@number_option("correct", 0, default=100, help="With -search, the number of control runs without a mutant.")
@jobs_option
@option("json", dest="as_json", help="Output the result as JSON.")
@option("markdown", help="Output the result as a Markdown table.")
def mutants(
    *,
    id: tuple[str, ...],
    only_list: bool,
    search: bool,
    seeds: str | None,
    repetitions: int,
    storm: str,
    correct: int,
    j: int,
    as_json: bool,
    markdown: bool,
) -> int:
    """Inject known bugs, one at a time, and check that they're caught.

    Each mutant is a bug from a real Raft implementation, or a close variant. It's injected into a copy of the package,
    so the servers that other commands run are never affected. Each mutant has a reproducer: a small scenario that
    violates a specific invariant with the bug and passes without it.

    With -search, raftsim instead measures how many random runs it takes to find the bug. It reports the mean number of
    runs, a 95% confidence interval, and the CPU time. Control runs without a bug must not find anything. Each mutant
    is searched for in its own tier of simulation.

    The exit code is 0 if every reproducer or search finds its bug, 1 if any doesn't, 2 for invalid options, and 130
    after Ctrl-C, which prints the results so far.
    """
    if only_list and search:
        click.get_current_context().fail("-list and -search can't be used together")
    if as_json and markdown:
        click.get_current_context().fail("-json and -markdown can't be used together")
    selected = _select(id)
    if only_list:
        rows = [_entry(mutant) for mutant in selected]
    elif search:
        rows = _search(
            selected,
            parse_seeds(seeds or "0..4999"),
            repetitions,
            duration_option("storm", storm, MAX_STORM_S),
            correct,
            j,
        )
    else:
        rows = _run_reproducers(selected, parse_seeds(seeds or "0..2"), j)
    if as_json:
        show_json(rows)
    elif markdown:
        print("\n".join(_markdown(rows)))
    else:
        print("\n".join([*map(_describe, selected if id else ()), *_table(rows)]))
    control_rows = len(_tiers(selected)) if search and correct > 0 else 0
    if len(rows) < len(selected) + control_rows:
        return INTERRUPTED
    return FOUND if all(row.get(GOOD, True) for row in rows) else MISSED


def _select(ids: Sequence[str]) -> list[Mutant]:
    for id in ids:
        check_mutant(id, "ID")
    return [CATALOGUE[id] for id in ids or CATALOGUE]


def _entry(mutant: Mutant) -> Row:
    return {
        "Mutant": mutant.id,
        "Bug": mutant.number,
        "Tier": mutant.tier,
        "Needs": list(mutant.needs),
        "Judge": mutant.failed_check,
        "Title": mutant.title,
    }


def _run_reproducers(selected: Sequence[Mutant], seeds: range, jobs: int) -> list[Row]:
    """Run each mutant's reproducer with these seeds."""
    problems = _run_parallel(jobs, {mutant.id: (check_reproducer, mutant.id, seeds) for mutant in selected})
    return [
        {
            "Mutant": mutant.id,
            "Bug": mutant.number,
            "Judge": mutant.failed_check,
            GOOD: not problems[mutant.id],
            "Trap": problems[mutant.id] or "works",
            "Title": mutant.title,
        }
        for mutant in selected
        if mutant.id in problems
    ]


def _search(
    selected: Sequence[Mutant], seeds: range, repetitions: int, storm_s: float, correct: int, jobs: int
) -> list[Row]:
    """Measure how quickly each mutant is found.

    The last rows are for each tier's control runs without a mutant, which must not find anything.
    """
    tasks = {mutant.id: (hunt, mutant.id, seeds, repetitions, storm_s, mutant.tier) for mutant in selected}
    if correct:
        for tier in _tiers(selected):
            tasks[CONTROL_NAMES[tier]] = (hunt, NO_MUTANT, seeds[:correct], correct, storm_s, tier)
    hunts = _run_parallel(jobs, tasks)
    numbers = {mutant.id: mutant.number for mutant in selected}
    return [_search_row(hunts[name], name, numbers.get(name, "")) for name in tasks if name in hunts]


def _tiers(selected: Sequence[Mutant]) -> list[Tier]:
    return [tier for tier in TIERS if any(mutant.tier == tier for mutant in selected)]


def _search_row(result: Hunt, name: str, number: str) -> Row:
    low, high = result.interval
    return {
        "Mutant": name,
        "Bug": number,
        GOOD: bool(result.finds) == bool(result.mutant),
        "Seeds": result.seeds,
        "Finds": result.finds,
        "First": result.first,
        "Mean": _finite(result.mean_seeds),
        "From": _finite(low),
        "To": _finite(high),
        "CpuSeconds": _finite(result.mean_cpu_s),
        "Judges": result.failed_checks,
    }


def _finite(number: float) -> float | None:
    return round(number, 3) if isfinite(number) else None


def _run_parallel(jobs: int, tasks: Mapping[str, tuple[Any, ...]]) -> dict[str, Any]:
    with Progress() as progress:
        return run_tasks(jobs, tasks, lambda done: progress.show(f"{done} of {len(tasks)}"))


def _table(rows: Sequence[Row]) -> list[str]:
    headings, *cell_rows = _cells(rows)
    colored_rows: list[list[str | Cell]] = [
        [Cell(name, None if row.get(GOOD, True) else Style.BAD), *cells]
        for row, (name, *cells) in zip(rows, cell_rows, strict=True)
    ]
    lines = [fitted_table(colored_rows, headings=[headings], captions="Title" in headings)]
    if rows and GOOD in rows[0]:
        passed = sum(row[GOOD] for row in rows)
        lines += ["", result_line("PASS" if passed == len(rows) else "FAIL", f"{passed} of {len(rows)}")]
    return lines


def _markdown(rows: Sequence[Row]) -> list[str]:
    header, *lines = _cells(rows)
    table = [f"| {' | '.join(line)} |" for line in (header, *lines)]
    return [table[0], "|---" * len(header) + "|", *table[1:]]


def _cells(rows: Sequence[Row]) -> list[list[str]]:
    """Return the table's cells, starting with a header row."""
    keys = [key for key in rows[0] if key != GOOD] if rows else []
    return [[HEADINGS[key] for key in keys], *([_cell(row[key]) for key in keys] for row in rows)]


def _cell(value: object) -> str:
    if value is None:
        return "-"
    if isinstance(value, dict):
        return ", ".join(f"{name} ({count})" for name, count in value.items())
    if isinstance(value, list):  # the faults column is the only list
        return ", ".join(FAULT_LABELS[fault] for fault in value)
    return f"{value:,}" if isinstance(value, int | float) else str(value)


def _describe(mutant: Mutant) -> str:
    title = wrapped(f"{styled(mutant.id, Style.BOLD)} ({mutant.number}): {mutant.title}")
    source = wrapped(f"  Source: {mutant.source}")
    return f"{title}\n\n{help_text.prose(mutant.description)}\n\n{source}\n"
