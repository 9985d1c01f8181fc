"""Describe the distribution of a figure across a sweep's seeds. The terminal and the report use the same words."""

from collections.abc import Iterator
from typing import Final

from raftsim.base.phrases import counted, plain_duration
from raftsim.report.sweep_result import NO_LEADER, P99_SEEDS, WRITE_STALL, FigureDistribution

TITLES: Final = {NO_LEADER: "Time without a leader", WRITE_STALL: "Longest write stall"}


def statistics(figure: FigureDistribution) -> dict[str, str | None]:
    """Return the label and text of each statistic. The text is None if there are too few seeds."""

    def text(key: str, value_s: float) -> str:
        return f"{'at least ' if key in figure['lower_bounds'] else ''}{plain_duration(value_s)}"

    return {
        "median": text("median_s", figure["median_s"]),
        "99th percentile": None if figure["p99_s"] is None else text("p99_s", figure["p99_s"]),
        "worst": text("worst_s", figure["worst_s"]),
    }


def caveats(figure: FigureDistribution) -> Iterator[str]:
    """Yield a sentence for each limitation of the sample."""
    if figure["p99_s"] is None:
        yield f"A 99th percentile needs at least {P99_SEEDS} seeds."
    if figure["unmeasured"]:
        yield f"Not measured in {counted(figure['unmeasured'], 'other seed')}."
    if figure["not_passed"]:
        yield f"Includes {counted(figure['not_passed'], 'seed')} that didn't pass and may have ended early."


def replays(figure: FigureDistribution) -> Iterator[tuple[str, str]]:
    """Yield each command that's worth running, after its introduction."""
    if figure["worst_s"]:
        yield "Replay the worst", figure["replay"]
    if figure["ongoing_replay"] is not None:
        yield f"Ongoing at the end of {counted(figure['ongoing'], 'run')}, such as", figure["ongoing_replay"]
