"""Describe the distribution of a figure across a sweep's seeds. The terminal and the report use the same words."""

from collections.abc import Iterator
from typing import Final

from raftsim.base.phrases import counted, plain_duration
from raftsim.report.sweep_result import COMMIT_LATENCY, FAILURES, NO_LEADER, P99_SEEDS, WRITE_STALL, FigureDistribution

TITLES: Final = {
    NO_LEADER: "Time without a leader",
    WRITE_STALL: "Longest write stall",
    COMMIT_LATENCY: "Median commit latency",
    FAILURES: "Failures",
}
TOO_FEW_FOR_P99: Final = f"A 99th percentile needs at least {P99_SEEDS} seeds."
UNFINISHED: Final = "Unfinished runs, which didn't recover, ended early, or were vacuous, count as the slowest."
ROUGH_P99: Final = "There are too few seeds to put an upper limit on the 99th percentile, so it could be far higher."


def statistics(figure: FigureDistribution) -> dict[str, str | None]:
    """Return the label and text of each statistic. The text is None if there are too few seeds."""

    def text(key: str, value_s: float) -> str:
        return f"{'at least ' if key in figure['lower_bounds'] else ''}{plain_duration(value_s)}"

    return {
        "median": text("median_s", figure["median_s"]),
        "99th percentile": None if figure["p99_s"] is None else text("p99_s", figure["p99_s"]),
        "worst": text("worst_s", figure["worst_s"]),
    }


def has_rough_p99(figure: FigureDistribution) -> bool:
    """Return whether the 99th percentile looks like a measurement, but has no upper confidence limit."""
    interval = figure["p99_interval"]
    return interval is not None and interval["to_s"] is None and "p99_s" not in figure["lower_bounds"]


def caveats(figure: FigureDistribution) -> Iterator[str]:
    """Yield a sentence for each limitation of the sample."""
    if figure["p99_s"] is None:
        yield TOO_FEW_FOR_P99
    if has_rough_p99(figure):
        yield ROUGH_P99
    if omitted := omitted_seeds(figure):
        yield f"Not measured in {counted(omitted, 'other seed')}."
    if figure["not_passed"]:
        yield f"Includes {counted(figure['not_passed'], 'seed')} that didn't pass."
    if figure["unfinished"]:
        yield UNFINISHED


def omitted_seeds(figure: FigureDistribution) -> int:
    """Return the number of runs that finished without anything to measure, such as a write."""
    return figure["measured"] + figure["unmeasured"] - figure["runs"]


def replays(figure: FigureDistribution) -> Iterator[tuple[str, str]]:
    """Yield each command that's worth running, after its introduction."""
    if figure["worst_s"]:
        yield "Replay the worst", figure["replay"]
    if figure["unfinished_replay"] is not None:
        yield f"Unfinished in {counted(figure['unfinished'], 'run')}, such as", figure["unfinished_replay"]
