"""Plot the lines in an experiment's report as terminal text or SVG."""

from collections.abc import Iterable, Sequence
from typing import Final

from raftsim.measure.published.experiment_result import Axis, Point, Report
from raftsim.report.line_chart import Scale, Series, line_chart

COLUMNS: Final = 64
ROWS: Final = 10
MARGIN: Final = 7  # width of the y-axis labels, in columns
_BOTH: Final = {" ": "o", "*": "@"}
STEPS: Final = 201  # number of points to sample from a continuous curve in an SVG


def _scale(axis: Axis, values: Sequence[float]) -> Scale:
    minimum, maximum = min(values), max(values)
    ticks = {value: axis.label(value) for value in _ticks(axis, minimum, maximum)}
    return Scale(minimum, maximum, axis.log, ticks)


def _ticks(axis: Axis, minimum: float, maximum: float) -> list[float]:
    """Return round values to use as axis labels."""
    if axis.unit == "%":
        return [0.0, 0.25, 0.5, 0.75, 1.0]
    if not axis.log:
        return [float(value) for value in range(round(minimum), round(maximum) + 1)]
    return [s * 10.0**power for power in range(7) for s in (1, 2, 5) if minimum <= s * 10**power <= maximum]


def _scales(report: Report, lines: Iterable[list[Point]]) -> tuple[Scale, Scale]:
    points = [point for line in lines for point in line]
    return _scale(report.chart.x, [x for x, _ in points]), _scale(report.chart.y, [y for _, y in points])


def text(report: Report, series: str) -> list[str]:
    """Plot one series as text, using `*` for simulated points and `o` for published or expected ones."""
    simulated = report.simulated[series].sample(ROWS)
    published = report.published[series].sample(ROWS)
    x, y = _scales(report, [simulated, published])
    grid = [[" "] * COLUMNS for _ in range(ROWS)]
    for line, marks in ((simulated, {" ": "*"}), (published, _BOTH)):
        for point in line:
            row = grid[round((ROWS - 1) * (1 - y.normalize(point[1])))]
            column = round((COLUMNS - 1) * x.normalize(point[0]))
            row[column] = marks.get(row[column], row[column])
    labels = [report.chart.y.label(y.maximum), *[""] * (ROWS - 2), report.chart.y.label(y.minimum)]
    margin = max(MARGIN, *(len(label) + 1 for label in labels))
    ends = report.chart.x.label(x.minimum), report.chart.x.label(x.maximum)
    return [
        f"{report.label(series)}   * simulated   o {report.chart.other}   @ both",
        *(f"{label:>{margin - 1}} |{''.join(row).rstrip()}" for label, row in zip(labels, grid, strict=True)),
        " " * margin + "+" + "-" * COLUMNS,
        " " * (margin + 1) + ends[0] + " " * (COLUMNS - len(ends[0]) - len(ends[1])) + ends[1],
    ]


def svg(report: Report) -> str:
    """Plot all series as SVG. Simulated lines are solid, and published or expected lines are dashed."""
    pairs = {
        name: (simulated.sample(STEPS), report.published[name].sample(STEPS))
        for name, simulated in report.simulated.items()
    }
    x, y = _scales(report, [line for pair in pairs.values() for line in pair])
    chart = report.chart
    title = f"{report.experiment}: {chart.title}, simulated (solid) and {chart.other} (dashed)"
    lines = []
    for color, (series, (simulated, published)) in enumerate(pairs.items()):
        lines += [Series(report.label(series), simulated, color), Series("", published, color, dashes=1)]
    return line_chart(title, x, y, lines) + "\n"
