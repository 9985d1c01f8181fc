"""Draw one figure's cumulative distribution for each row of a comparison, with everything needed to read it alone."""

from collections.abc import Sequence
from math import ceil, floor, log10
from typing import Final

from raftsim import __version__
from raftsim.base.phrases import counted
from raftsim.report import breakdown_text as words
from raftsim.report.distribution_text import TITLES, UNFINISHED
from raftsim.report.html import Html
from raftsim.report.inference import share_interval
from raftsim.report.line_chart import COLORS, DASHES, Point, Scale, Series, line_chart
from raftsim.report.sweep_result import Breakdown, FigureDistribution

_LINEAR_RATIO: Final = 20  # Values that span a greater ratio get a logarithmic axis.
_SHARES: Final = Scale(0, 1, ticks={n / 4: f"{25 * n}%" for n in range(5)}, title="Runs at or below this time")


def chart(breakdown: Breakdown, name: str, subject: str) -> Html:
    """Draw a figure that at least one row has. `subject` says what was run."""
    figures = [row["figures"][name] for row in breakdown["rows"]]
    present = [figure for figure in figures if figure is not None]
    values_s = [
        value for figure in present for value in (*figure["percentiles_s"], figure["worst_s"]) if value is not None
    ]
    x = _time_scale(min(values_s), max(values_s), TITLES[name])
    lines = [_series(breakdown, index, figure, x) for index, figure in enumerate(figures)]
    test = "Wilcoxon signed-rank test, paired by seed" if breakdown["paired"] else "Mood's median test"
    notes = [words.conclusion(breakdown, name), *words.omissions(breakdown, name)]
    if any(figure["unfinished"] for figure in present):
        notes.append(f"{UNFINISHED} They keep a line below 100%.")
    notes += [
        breakdown["caveat"],
        "Bands and the ranges in parentheses are 95% confidence intervals, for each point separately.",
        f"Differences: {test}, with Holm's correction at 5%. Simulated by raftsim {__version__}.",
    ]
    return line_chart(f"{TITLES[name]} in {subject}, {words.sample_size(breakdown)} each", x, _SHARES, lines, notes)


def _series(breakdown: Breakdown, index: int, figure: FigureDistribution | None, x: Scale) -> Series:
    row = breakdown["rows"][index]
    dashes, color = divmod(index, _color_count(breakdown))
    label = f"#{index + 1} {words.row_label(breakdown, row)}: {_summary(figure)}"
    if row["not_passed"]:
        label += f", {row['not_passed']:,} failed"
    if figure is None:
        return Series(label, (), color, dashes)
    points = _steps([value for value in figure["percentiles_s"] if value is not None], x)
    intervals = [(value, share_interval(share, figure["runs"])) for value, share in points]
    band = [(value, high) for value, (_, high) in intervals] + [(value, low) for value, (low, _) in reversed(intervals)]
    # Each number sits at its own height, so that lines that coincide don't hide each other's.
    marker = points[round((len(points) - 1) * (index + 1) / (len(breakdown["rows"]) + 1))]
    if figure["percentiles_s"][0] is None:  # No run finished, so a number on the left would make the row look fast.
        marker = points[-1]
    return Series(label, points, color, dashes, band, (str(index + 1), marker))


def _summary(figure: FigureDistribution | None) -> str:
    if figure is None:
        return "not measured"
    text = f"median {words.statistic(figure, 'median_s')} ({words.interval_text(figure['median_interval'])})"
    return f"{text}, {counted(figure['unfinished'], 'run')} unfinished" if figure["unfinished"] else text


def _color_count(breakdown: Breakdown) -> int:
    """Use a color for each value of the last key, and dashes for the other keys, if there are enough of both."""
    count = len({row["values"][-1] for row in breakdown["rows"]})
    return count if count <= len(COLORS) and len(breakdown["rows"]) <= count * len(DASHES) else len(COLORS)


def _steps(percentiles_s: Sequence[float], x: Scale) -> list[Point]:
    """Return the corners of a cumulative distribution. If it stays below 100%, it continues to the end of the axis."""
    points = [(value, share / 100) for percent, value in enumerate(percentiles_s) for share in (percent, percent + 1)]
    if len(percentiles_s) < 100:
        return [*(points or [(x.minimum, 0.0)]), (x.maximum, len(percentiles_s) / 100)]
    return points


def _time_scale(low_s: float, high_s: float, title: str) -> Scale:
    """Return an axis that starts and ends at round values."""
    is_log = low_s > 0 and high_s > low_s * _LINEAR_RATIO
    high_s = high_s or 0.001
    powers = range(floor(log10(low_s if is_log else high_s)) - 1, floor(log10(high_s)) + 2)
    round_s = [float(f"{factor}e{power}") for power in powers for factor in (1, 2, 5)]
    if is_log:
        first, last = max(each for each in round_s if each <= low_s), min(each for each in round_s if each >= high_s)
        ticks = [each for each in round_s if first <= each <= last]
    else:
        step = next(each for each in round_s if 10 * each >= high_s)
        ticks = [number * step for number in range(ceil(high_s / step) + 1)]
    labels = {tick: f"{tick * 1000:g} ms" if 0 < tick < 1 else f"{tick:,g} s" for tick in ticks}
    return Scale(ticks[0], ticks[-1], is_log, labels, f"{title} (logarithmic scale)" if is_log else title)
