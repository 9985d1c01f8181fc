"""`raftsim experiment`: reproduces published Raft measurements."""

from pathlib import Path
from typing import Any

import click

from raftsim.base.errors import BAD_INPUT, Failure
from raftsim.base.phrases import counted
from raftsim.base.worker_pool import processes
from raftsim.cli.arguments.go_style_options import command, jobs_option, number_option, option
from raftsim.cli.arguments.output_files import OutputFiles, announce_file
from raftsim.cli.printing.fitted_table import Cell, fitted_table
from raftsim.cli.printing.progress import Progress
from raftsim.cli.printing.results import result_line
from raftsim.cli.printing.tables import show_json
from raftsim.cli.printing.terminal import Style, wrapped
from raftsim.measure.published.charts import svg, text
from raftsim.measure.published.experiment_result import Figure, Report
from raftsim.measure.published.run_experiment import run

WITHIN, OUTSIDE = 0, 1
NAMES = ("figure16", "availsim", "split-votes", "catch-up", "throughput")


@command(
    "experiment",
    ("Reproduce Figure 16 of the Raft paper", "raftsim experiment figure16"),
    ("Get a quick, rough plot", "raftsim experiment figure16 -trials=100 -draw"),
    ("Save the plots as an image", "raftsim experiment availsim -svg=availsim.svg"),
    ("See how quickly a new server catches up", "raftsim experiment catch-up -trials=1 -draw"),
    usage_code=BAD_INPUT,
)
@click.argument("name", metavar="EXPERIMENT", type=click.Choice(NAMES))
@number_option(
    "trials", 1, 1_000_000, help="Number of trials per series. Default: from 5 to 10,000, depending on the experiment."
)
@number_option("seed", 0, 1 << 32, default=0, help="Seed for the first trial.")
@jobs_option
@option("draw", help="Plot the curves in the terminal.")
@option("svg", value="FILE", default="", help="Write the plots to this SVG file.")
@option("json", dest="as_json", help="Output the results as JSON.")
def experiment(*, name: str, trials: int | None, seed: int, j: int, draw: bool, svg: str, as_json: bool) -> int:
    """Reproduce published Raft measurements in the simulator.

    "figure16" measures how long a cluster on a fast network has no leader, as in the Raft paper. "availsim" simulates
    elections over a wide area network, as in the Raft dissertation. "split-votes" compares the simulator with the exact
    probability of a split vote. "catch-up" adds new servers, which copy the log in progressively shorter rounds.
    "throughput" derives LogCabin's latency and throughput from a few basic costs.

    The exit code is 0 if every result is within tolerance, 1 if any isn't, and 2 for invalid options. The same seed
    gives the same results regardless of the number of processes.
    """
    OutputFiles().add("svg", svg)
    report = _run(name, trials, seed, j)
    if svg:
        _write(Path(svg), report)
    if as_json:
        show_json(_to_json(report))
    else:
        print("\n".join(_lines(report, draw=draw)))
    announce_file("plots", svg)
    return WITHIN if report.holds else OUTSIDE


def _run(name: str, trials: int | None, seed: int, jobs: int) -> Report:
    with Progress() as progress, processes(jobs) as executor:
        return run(name, trials, seed, executor, lambda done, total: progress.show(f"{done:,} of {total:,} trials"))


def _write(path: Path, report: Report) -> None:
    if not report.simulated:
        raise Failure(f"-svg: {report.experiment} has no curves to plot", code=BAD_INPUT)
    path.write_text(svg(report), encoding="utf-8")


def _lines(report: Report, *, draw: bool) -> list[str]:
    headings = ("Series", "Metric", "Simulated", "Expected", "Error", "Within")
    lines = [fitted_table([_row(report, figure) for figure in report.figures], headings=[headings]), ""]
    if draw:
        for series in report.simulated:
            title, *plot = text(report, series)
            lines += [wrapped(title), *plot, ""]
    outside = sum(not figure.holds for figure in report.figures)
    checked = sum(figure.within is not None for figure in report.figures)
    status = "WITHIN" if report.holds else "OUTSIDE"
    trials = counted(report.trials, "trial")
    totals = f"{checked - outside} of {checked} results within tolerance, {trials} per series"
    return [*lines, result_line(status, totals)]


def _row(report: Report, figure: Figure) -> tuple[str | Cell, ...]:
    numbers = [_number(value, figure.unit) for value in (figure.simulated, figure.expected)]
    if figure.unit and figure.expected:
        error = f"{figure.simulated / figure.expected - 1:+.1%}"
    else:
        error = f"{figure.simulated - figure.expected:+.3f}"
    if figure.within is None:
        within = Cell("-", None)
    elif figure.holds:
        within = Cell("yes", Style.GOOD)
    else:
        within = Cell("NO", Style.BAD)
    return (report.label(figure.series), report.label(figure.name), *numbers, error, within)


def _number(value: float, unit: str) -> str:
    if not unit:
        return f"{value:.3f}"
    return f"{value:,.0f} {unit}" if value >= 10 or value == round(value) else f"{value:.2f} {unit}"


def _to_json(report: Report) -> dict[str, Any]:
    return {
        "Experiment": report.experiment,
        "Trials": report.trials,
        "Holds": report.holds,
        "Figures": [
            {
                "Series": figure.series,
                "Figure": figure.name,
                "Unit": figure.unit,
                "Simulated": round(figure.simulated, 4),
                "Expected": round(figure.expected, 4),
                "Judged": figure.within is not None,
                "Holds": figure.holds,
            }
            for figure in report.figures
        ],
    }
