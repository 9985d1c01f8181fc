"""The results of an experiment: measured and expected values, distributions, and the lines to draw.

A `Part` is a series whose trials each measure several values. `judge` compares their means with the expected values.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from math import sqrt
from statistics import fmean
from typing import Final

SIGMAS: Final = 3.5  # tolerated standard deviations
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
