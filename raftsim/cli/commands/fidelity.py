"""`raftsim fidelity`: compares a scenario's simulated results with its results on live servers."""

from collections.abc import Sequence
from dataclasses import asdict
from statistics import median
from typing import Any, Final

import click

from raftsim.base.errors import BAD_INPUT, Failure, failing
from raftsim.base.quoting import escaped
from raftsim.cli.arguments import scenario_completion
from raftsim.cli.arguments.go_style_options import command, number_option, option
from raftsim.cli.arguments.scenario_arguments import program_of
from raftsim.cli.printing.fitted_table import Cell, fitted_table
from raftsim.cli.printing.progress import Progress
from raftsim.cli.printing.tables import show_json
from raftsim.cli.printing.terminal import Style, wrapped
from raftsim.cli.signals import unwind_on_signals
from raftsim.measure.fidelity import Comparison, NotCompared, compare
from raftsim.measure.product_fidelity import RunSummary, Trial, compare_with_product
from raftsim.products.registry import program_names
from raftsim.scenario.live.on_product import impossible, on_product
from raftsim.scenario.live.premises import skip_reason
from raftsim.scenario.load_by_name import load_all
from raftsim.scenario.model.scenario_model import Scenario
from raftsim.scenario.steps.scenario_parts import runs_commands

MAX_RATIO: Final = 1.5  # the largest ratio of medians that still counts as a match
INCONCLUSIVE: Final = 3
FIGURES: Final = {"outage_s": "Outage", "elections": "Elections", "messages": "Messages per response"}


@command(
    "fidelity",
    ("Check how realistic a simulated failover is", "raftsim fidelity leader-crash"),
    ("Run a quick comparison of several scenarios", "raftsim fidelity leader-crash leader-isolated -runs=3"),
    ("Compare two products side by side", "raftsim fidelity leader-crash -on=nomad -on=etcd"),
    usage_code=BAD_INPUT,
)
@click.argument("file", nargs=-1, required=True, shell_complete=scenario_completion.scenarios)
@number_option("runs", 1, 1000, help="Number of runs in each mode. Default: 30, or 3 with -on.")
@option(
    "on", value="PRODUCT", multiple=True, help=f"Compare with live {', '.join(program_names())}, or raftsim servers."
)
@number_option("repeat", 1, 100, default=1, help="With -on, go through the steps this many times on each cluster.")
@number_option("seed", 0, 1 << 32, default=1, help="Seed for the first run.")
@option(
    "slack",
    value="X",
    type=click.FloatRange(1, 100),
    default=3.0,
    help="Multiply every 'within' by X in live runs, as in 'run -live'. Default: 3.",
)
@option("json", dest="as_json", help="Output the measurements from every run as JSON.")
def fidelity(
    *, file: tuple[str, ...], runs: int | None, on: tuple[str, ...], repeat: int, seed: int, slack: float, as_json: bool
) -> int:
    """Compare the outages that clients see in simulated and live runs.

    Both modes use the same network, disk, and client settings. raftsim compares the medians of three measurements: the
    longest time without a response, the number of elections, and the number of Raft messages per response. Live runs
    also include any delays on your machine, so run this command when it's idle.

    With -on, the simulation uses each product's timeouts and election rules. The table shows how many runs passed, the
    sequence of leaders in one run, the medians of the time without a leader and of the longest write downtime, how
    many reads were found to be linearizable, and whether any acknowledged writes were lost. A trial is one pass through
    the steps. If they leave the cluster healthy, use -repeat to get more trials without starting more clusters.

    The exit code is 0 if all outages match within a factor of 1.5, 1 if any doesn't, 2 for an invalid file or option,
    and 3 if no run passed.
    """
    if on:
        return _side_by_side(file, on, range(seed, seed + (runs or 3)), slack, repeat, as_json=as_json)
    if repeat > 1:
        raise Failure("-repeat requires -on. For raftsim's own servers, add -on=raftsim", code=BAD_INPUT)
    comparisons = []
    runs = runs or 30
    with Progress() as progress:
        for scenario in _load(file):
            with failing(NotCompared, code=INCONCLUSIVE):
                comparisons.append(compare(scenario, range(seed, seed + runs), slack, progress.show))
    if as_json:
        show_json([_to_json(comparison) for comparison in comparisons])
    else:
        headings = [heading for title in FIGURES.values() for heading in (title, "live", "ratio")]
        print(fitted_table([*map(_row, comparisons)], headings=[("Scenario", "Runs", *headings)]))
    return int(any(comparison.ratio("outage_s") > MAX_RATIO for comparison in comparisons))


def _load(files: Sequence[str]) -> list[Scenario]:
    scenarios = load_all(files, live=True)
    for scenario in filter(runs_commands, scenarios):
        raise Failure(f"{escaped(scenario.file)} has an 'exec' step, so it can't be simulated", code=BAD_INPUT)
    return scenarios


def _row(comparison: Comparison) -> tuple[str | Cell, ...]:
    cells: list[str | Cell] = [comparison.name, f"{len(comparison.simulated)}+{len(comparison.live)}"]
    for figure in FIGURES:
        simulated, live = comparison.medians(figure)
        medians = (f"{value * 1000:.0f} ms" if figure == "outage_s" else f"{value:.3g}" for value in (simulated, live))
        ratio = comparison.ratio(figure)
        ratio_style = Style.BAD if ratio > MAX_RATIO else Style.GOOD
        cells += [*medians, Cell(f"{ratio:.2f}", ratio_style if figure == "outage_s" else None)]
    return tuple(cells)


def _to_json(comparison: Comparison) -> dict[str, Any]:
    document = asdict(comparison)
    failures = document.pop("failures")
    return document | {"ratios": {figure: comparison.ratio(figure) for figure in FIGURES}, "failures": failures}


def _side_by_side(
    files: Sequence[str], on: Sequence[str], seeds: range, slack: float, repeat: int, *, as_json: bool
) -> int:
    """Compare each scenario on each product, and return the exit code.

    If a product can't run a scenario, a note below the table explains why.
    """
    programs = [program_of(product) for product in on]
    scenarios = [on_product(scenario, program) for scenario in _load(files) for program in programs]
    rows = []
    documents = []
    notes = []
    ratios = []
    has_failed = False
    unwind_on_signals()
    with Progress() as progress:
        for scenario in scenarios:
            name = scenario.name
            product = scenario.cluster.product.name
            skipped = skip_reason(scenario)
            comparison = compare_with_product(scenario, () if skipped else seeds, slack, repeat, progress.show)
            runs_by_mode = comparison.runs
            for mode, seed, outcome in comparison.failures:
                has_failed = True
                notes.append(f"{name}, {mode} {product}, seed {seed}: {outcome.reason}")
            if skipped:
                notes.append(f"{name}: {skipped}")
            runs = {mode: [*map(asdict, results)] for mode, results in runs_by_mode.items()}
            documents.append(
                {"name": name, "on": product, "impossible": impossible(scenario), "skipped": skipped, **runs}
            )
            rows += [(name, product, mode, *_cells(results)) for mode, results in runs_by_mode.items() if results]
            pauses = [_medians(results).pause_s for results in runs_by_mode.values()]
            if all(pauses):
                ratios.append(max(pauses) / min(pauses))
    if as_json:
        show_json(documents)
    else:
        table = fitted_table(
            rows, headings=[("Scenario", "On", "Mode", "Passed", "Leaders", "No leader", "Downtime", "Reads", "Lost")]
        )
        print("\n".join([table, *map(wrapped, notes)]))
    return INCONCLUSIVE if not ratios else int(has_failed or max(ratios) > MAX_RATIO)


def _medians(runs: Sequence[RunSummary]) -> Trial:
    """Return the medians over the trials of the passing runs, or zeros if none passed."""
    trials = [trial for run in runs if not run.reason for trial in run.trials] or [Trial(0.0, 0.0)]
    return Trial(median(trial.no_leader_s for trial in trials), median(trial.pause_s for trial in trials))


def _cells(runs: Sequence[RunSummary]) -> tuple[str, ...]:
    passed = [run for run in runs if not run.reason]
    medians = _medians(runs)
    times = [f"{seconds:.2f} s" if passed else "unknown" for seconds in (medians.no_leader_s, medians.pause_s)]
    if any(run.lost for run in runs):
        lost = "writes"
    elif len(passed) == len(runs):
        lost = "nothing"
    elif passed:  # Failed runs don't verify their writes, so lost writes can't be ruled out.
        lost = f"nothing in {len(passed)}"
    else:
        lost = "unknown"
    reads = sum(run.checked_reads for run in runs)
    leaders = " ".join((passed or runs)[0].leaders)
    return f"{len(passed)} of {len(runs)}", leaders, *times, str(reads), lost
