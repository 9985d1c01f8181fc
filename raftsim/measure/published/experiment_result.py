"""The results of an experiment: measured and expected values, distributions, and the lines to plot.

A `Part` is a series in which each trial measures several values. `add_series` compares their means with the expected
values.
"""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from math import sqrt
from statistics import fmean
from typing import Final

SIGMAS: Final = 3.5  # tolerance, in standard deviations
Point = tuple[float, float]


@dataclass(frozen=True, slots=True)
class Figure:
    """One result in a series.

    `within` is the allowed difference from the expected value, or None if the result is shown but not checked. `unit`
    is "" for a fraction or a ratio.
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
    """Measured points, ordered from left to right."""

    points: tuple[Point, ...]

    def sample(self, steps: int) -> list[Point]:
        """Return the first `steps` points."""
        return list(self.points[:steps])


@dataclass(frozen=True, slots=True)
class Axis:
    """A chart axis.

    `unit` is the label suffix, and `singular` replaces it for the value 1. `log` selects a logarithmic scale.
    """

    unit: str
    log: bool = False
    singular: str = ""

    def label(self, value: float) -> str:
        if self.unit == "%":
            return f"{value:.0%}".replace("%", " %")
        return f"{value:,.0f} {self.singular if self.singular and value == 1 else self.unit}"


@dataclass(frozen=True, slots=True)
class Chart:
    """The title and axes of an experiment's chart. `other` labels the lines that the simulation is compared with."""

    title: str
    x: Axis
    y: Axis
    other: str = "published"


DISTRIBUTION: Final = Chart("cumulative distribution of trial times", Axis("ms", log=True), Axis("%"))


@dataclass(slots=True)
class Report:
    """The results of one experiment.

    `simulated` and `published` map series names to lines. They're empty if the experiment has nothing to plot.
    """

    experiment: str
    trials: int
    figures: list[Figure] = field(default_factory=list)
    simulated: dict[str, Line | Curve] = field(default_factory=dict)
    published: Mapping[str, Line | Curve] = field(default_factory=dict)
    chart: Chart = DISTRIBUTION
    labels: Mapping[str, str] = field(default_factory=dict)

    def label(self, name: str) -> str:
        """Return the display text for a series or metric. A name without a label, such as "p90", is shown as is."""
        return self.labels.get(name, name)

    @property
    def holds(self) -> bool:
        return all(figure.holds for figure in self.figures)


@dataclass(frozen=True, slots=True)
class Measured:
    """The result of one trial: a value for each figure in its `Part`, and optionally the points of a line."""

    values: tuple[float, ...]
    line: tuple[Point, ...] = ()


@dataclass(frozen=True, slots=True)
class Expected:
    """The expected value for one figure.

    `within` is the allowed error in the mean, or None if the figure is shown but not checked. `deviation` is the
    standard deviation of a single trial, which widens the tolerance.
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
    """One series. `trial(seed)` returns a value for each of `figures`, and `line` is the expected line to plot."""

    trial: Callable[[int], Measured]
    figures: tuple[Expected, ...]
    line: tuple[Point, ...] = ()


def add_series(report: Report, series: str, part: Part, outcomes: Sequence[Measured]) -> None:
    """Add a series to the report, averaging its figures and its line over all trials."""
    columns = zip(*(outcome.values for outcome in outcomes), strict=True)
    for expected, column in zip(part.figures, columns, strict=True):
        bound = expected.bound(len(outcomes))
        report.figures.append(Figure(series, expected.name, fmean(column), expected.value, bound, expected.unit))
    if part.line:
        steps = zip(*(outcome.line for outcome in outcomes), strict=False)  # truncate to the shortest line
        report.simulated[series] = Line(tuple((step[0][0], fmean(y for _, y in step)) for step in steps))
        report.published = {**report.published, series: Line(part.line)}


@dataclass(frozen=True, slots=True)
class Curve:
    """A cumulative distribution of times.

    `points` holds (fraction, ms) pairs in ascending order. Each pair means that this fraction of the trials took at
    most that long.
    """

    mean_ms: float
    points: tuple[Point, ...]

    def at(self, quantile: float) -> float:
        """Return the time at the given quantile, interpolating between points."""
        previous = self.points[0]
        for point in self.points:
            if point[0] >= quantile:
                weight = (quantile - previous[0]) / (point[0] - previous[0]) if point[0] > previous[0] else 1.0
                return previous[1] + weight * (point[1] - previous[1])
            previous = point
        return previous[1]

    def sample(self, steps: int) -> list[Point]:
        """Sample the distribution as a line of `steps` (time, fraction) points."""
        return [(self.at(step / (steps - 1)), step / (steps - 1)) for step in range(steps)]


def curve(times_ms: Sequence[float]) -> Curve:
    """Build the distribution of the given simulated times."""
    ordered = sorted(times_ms)
    last = len(ordered) - 1
    points = [(rank / last if last else 1.0, time) for rank, time in enumerate(ordered)]
    return Curve(fmean(ordered), tuple(points))
