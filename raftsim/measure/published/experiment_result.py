"""The results of an experiment: measured and expected numbers, and lines to draw."""

from __future__ import annotations

import json
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from functools import cache
from html import escape
from importlib.resources import files
from math import log10, sqrt
from statistics import fmean
from typing import Any, Final

Point = tuple[float, float]


@dataclass(frozen=True, slots=True)
class Figure:
    """One number of a series. `within`: the tolerated difference from the expected number; None: it is only shown.

    `unit` is "" for a share or a ratio.
    """

    series: str
    name: str
    simulated: float
    expected: float
    within: float | None
    unit: str = "ms"

    @property
    def holds(self) -> bool:
        return self.within is None or abs(self.simulated - self.expected) <= self.within


@dataclass(frozen=True, slots=True)
class Line:
    """Points that were measured, from left to right."""

    points: tuple[Point, ...]

    def drawn(self, steps: int) -> list[Point]:
        """The first `steps` points."""
        return list(self.points[:steps])


@dataclass(frozen=True, slots=True)
class Axis:
    """An axis of a chart. `unit` follows numbers, and `one` follows the number 1; `log`: the scale is logarithmic."""

    unit: str
    log: bool = False
    one: str = ""

    def label(self, value: float) -> str:
        if self.unit == "%":
            return f"{value:.0%}".replace("%", " %")
        return f"{value:,.0f} {self.one if self.one and value == 1 else self.unit}"


@dataclass(frozen=True, slots=True)
class Chart:
    """The title and the axes of an experiment's lines; `other` is the name of the lines beside the simulated ones."""

    title: str
    x: Axis
    y: Axis
    other: str = "published"


DISTRIBUTION: Final = Chart("share of the trials over time", Axis("ms", log=True), Axis("%"))


@dataclass(slots=True)
class Report:
    """`simulated` and `published`: the lines by the name of their series; empty if the experiment has none."""

    experiment: str
    trials: int
    figures: list[Figure] = field(default_factory=list)
    simulated: dict[str, Line | Curve] = field(default_factory=dict)
    published: Mapping[str, Line | Curve] = field(default_factory=dict)
    chart: Chart = DISTRIBUTION

    @property
    def holds(self) -> bool:
        return all(figure.holds for figure in self.figures)


# Experiments that measure several values in each trial, and compare their means with expected values.

SIGMAS: Final = 3.5  # tolerated standard deviations


@dataclass(frozen=True, slots=True)
class Measured:
    """One trial: a value for each figure of its part, and the points of its line if it has one."""

    values: tuple[float, ...]
    line: tuple[Point, ...] = ()


@dataclass(frozen=True, slots=True)
class Expected:
    """One figure: the expected value, and the tolerated error of the mean; None: it is only shown.

    `deviation`: the standard deviation of one random trial, which widens the bound.
    """

    name: str
    value: float
    within: float | None
    unit: str = "ms"
    deviation: float = 0.0

    def bound(self, trials: int) -> float | None:
        return None if self.within is None else self.within + SIGMAS * self.deviation / sqrt(trials)


@dataclass(frozen=True, slots=True)
class Part:
    """One series. `trial(seed)` gives a value for each of `figures`; `line` is drawn beside its lines."""

    trial: Callable[[int], Measured]
    figures: tuple[Expected, ...]
    line: tuple[Point, ...] = ()


def judge(report: Report, series: str, part: Part, outcomes: Sequence[Measured]) -> None:
    """Add the figures of a series, the means of its trials, and its line."""
    columns = zip(*(outcome.values for outcome in outcomes), strict=True)
    for expected, column in zip(part.figures, columns, strict=True):
        bound = expected.bound(len(outcomes))
        report.figures.append(Figure(series, expected.name, fmean(column), expected.value, bound, expected.unit))
    if part.line:
        steps = zip(*(outcome.line for outcome in outcomes), strict=False)  # up to the length of the shortest line
        report.simulated[series] = Line(tuple((step[0][0], fmean(y for _, y in step)) for step in steps))
        report.published = {**report.published, series: Line(part.line)}


# Distributions of election times: simulated and published ones.


@dataclass(frozen=True, slots=True)
class Curve:
    """A distribution of times. `points`: (share, ms), ascending: this share of the trials took at most that long."""

    mean_ms: float
    points: tuple[Point, ...]

    def at(self, share: float) -> float:
        """The time at that share, interpolated between the points."""
        before = self.points[0]
        for point in self.points:
            if point[0] >= share:
                part = (share - before[0]) / (point[0] - before[0]) if point[0] > before[0] else 1.0
                return before[1] + part * (point[1] - before[1])
            before = point
        return before[1]

    def drawn(self, steps: int) -> list[Point]:
        """The distribution as a line of `steps` points (time, share)."""
        return [(self.at(step / (steps - 1)), step / (steps - 1)) for step in range(steps)]


def curve(times_ms: Sequence[float]) -> Curve:
    """The distribution of simulated times."""
    ordered = sorted(times_ms)
    last = len(ordered) - 1
    points = [(place / last if last else 1.0, time) for place, time in enumerate(ordered)]
    return Curve(fmean(ordered), tuple(points))


@cache
def published(experiment: str) -> dict[str, Curve]:
    """The published curves of an experiment, by the name of the series."""
    return {
        name: Curve(data["mean_ms"], tuple((share, time) for share, time in data["points"]))
        for name, data in published_data(experiment).items()
    }


def published_data(experiment: str) -> dict[str, Any]:
    """The published results of an experiment. Their form depends on the experiment."""
    text = files("raftsim.measure.published").joinpath("published.json").read_text(encoding="utf-8")
    data: dict[str, Any] = json.loads(text)[experiment]
    return data


# Draws the lines of a report: as text for a terminal, and as SVG.

COLUMNS, ROWS = 64, 10
MARGIN: Final = 7  # columns of the labels
_BOTH: Final = {" ": "o", "*": "@"}
COLOURS: Final = ("#1b6ca8", "#b5541c", "#2e7d32", "#7b3fa0", "#a8201a", "#00796b", "#8a6d00", "#455a64")
WIDTH, HEIGHT, LEFT, TOP, RIGHT, BOTTOM = 800, 420, 64, 40, 190, 48
STEPS: Final = 201  # points of a line in an SVG, if the line can have any number of them


@dataclass(frozen=True, slots=True)
class _Scale:
    """Maps a value between the least and the most to 0 to 1."""

    axis: Axis
    least: float
    most: float

    def place(self, value: float) -> float:
        if self.most <= self.least:
            return 0.0
        if self.axis.log:
            return log10(value / self.least) / log10(self.most / self.least)
        return (value - self.least) / (self.most - self.least)

    def ticks(self) -> list[float]:
        """Round values for the labels of the axis."""
        if self.axis.unit == "%":
            return [0.0, 0.25, 0.5, 0.75, 1.0]
        if not self.axis.log:
            return [float(value) for value in range(round(self.least), round(self.most) + 1)]
        return [s * 10.0**power for power in range(7) for s in (1, 2, 5) if self.least <= s * 10**power <= self.most]


def _scales(report: Report, lines: Iterable[list[Point]]) -> tuple[_Scale, _Scale]:
    points = [point for line in lines for point in line]
    columns, rows = [x for x, _ in points], [y for _, y in points]
    return _Scale(report.chart.x, min(columns), max(columns)), _Scale(report.chart.y, min(rows), max(rows))


def text(report: Report, series: str) -> list[str]:
    """One series as text: `*` simulated, `o` published or expected."""
    ours, theirs = report.simulated[series].drawn(ROWS), report.published[series].drawn(ROWS)
    x, y = _scales(report, [ours, theirs])
    grid = [[" "] * COLUMNS for _ in range(ROWS)]
    for line, marks in ((ours, {" ": "*"}), (theirs, _BOTH)):
        for point in line:
            row = grid[round((ROWS - 1) * (1 - y.place(point[1])))]
            column = round((COLUMNS - 1) * x.place(point[0]))
            row[column] = marks.get(row[column], row[column])
    labels = [y.axis.label(y.most), *[""] * (ROWS - 2), y.axis.label(y.least)]
    margin = max(MARGIN, *(len(label) + 1 for label in labels))
    ends = x.axis.label(x.least), x.axis.label(x.most)
    return [
        f"{series}   * simulated   o {report.chart.other}   @ both",
        *(f"{label:>{margin - 1}} |{''.join(row).rstrip()}" for label, row in zip(labels, grid, strict=True)),
        " " * margin + "+" + "-" * COLUMNS,
        " " * (margin + 1) + ends[0] + " " * (COLUMNS - len(ends[0]) - len(ends[1])) + ends[1],
    ]


def svg(report: Report) -> str:
    """All series as SVG: simulated ones as lines, published or expected ones dashed."""
    pairs = {name: (ours.drawn(STEPS), report.published[name].drawn(STEPS)) for name, ours in report.simulated.items()}
    x, y = _scales(report, [line for pair in pairs.values() for line in pair])
    chart = report.chart
    title = escape(f"{report.experiment}: {chart.title}, simulated (lines) and {chart.other} (dashed)")
    size = f'viewBox="0 0 {WIDTH} {HEIGHT}" role="img" font-family="sans-serif" font-size="12"'
    parts = [
        f'<svg xmlns="http://www.w3.org/2000/svg" {size}><title>{title}</title>',
        f'<rect width="{WIDTH}" height="{HEIGHT}" fill="#fff"/>',
        f'<text x="{LEFT}" y="22" font-size="14">{title}</text>',
        *_axes(x, y),
    ]
    for place, (series, (ours, theirs)) in enumerate(pairs.items()):
        colour = COLOURS[place % len(COLOURS)]
        parts += [_line(ours, x, y, colour, ""), _line(theirs, x, y, colour, "4 3")]
        top = TOP + 18 * (place + 1)
        parts.append(f'<text x="{WIDTH - RIGHT + 12}" y="{top}" fill="{colour}">{escape(series)}</text>')
    return "\n".join([*parts, "</svg>", ""])


def _across(scale: _Scale, value: float) -> float:
    return LEFT + (WIDTH - LEFT - RIGHT) * scale.place(value)


def _down(scale: _Scale, value: float) -> float:
    return TOP + (HEIGHT - TOP - BOTTOM) * (1 - scale.place(value))


def _line(points: list[Point], x: _Scale, y: _Scale, colour: str, dashes: str) -> str:
    placed = " ".join(f"{_across(x, point[0]):.1f},{_down(y, point[1]):.1f}" for point in points)
    return f'<polyline points="{placed}" fill="none" stroke="{colour}" stroke-width="1.5" stroke-dasharray="{dashes}"/>'


def _axes(x: _Scale, y: _Scale) -> list[str]:
    lines = []
    for value in y.ticks():
        top = _down(y, value)
        lines.append(f'<line x1="{LEFT}" y1="{top:.1f}" x2="{WIDTH - RIGHT}" y2="{top:.1f}" stroke="#ddd"/>')
        lines.append(f'<text x="{LEFT - 8}" y="{top + 4:.1f}" text-anchor="end">{y.axis.label(value)}</text>')
    for value in x.ticks():
        left = _across(x, value)
        lines.append(f'<line x1="{left:.1f}" y1="{TOP}" x2="{left:.1f}" y2="{HEIGHT - BOTTOM}" stroke="#eee"/>')
        below = HEIGHT - BOTTOM + 18
        lines.append(f'<text x="{left:.1f}" y="{below}" text-anchor="middle">{x.axis.label(value)}</text>')
    return lines
