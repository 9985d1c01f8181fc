"""Plot the lines in an experiment's report as terminal text or SVG."""

from collections.abc import Iterable
from dataclasses import dataclass
from html import escape
from math import log10
from typing import Final

from raftsim.measure.published.experiment_result import Axis, Point, Report

COLUMNS: Final = 64
ROWS: Final = 10
MARGIN: Final = 7  # width of the y-axis labels, in columns
_BOTH: Final = {" ": "o", "*": "@"}
COLORS: Final = ("#1b6ca8", "#b5541c", "#2e7d32", "#7b3fa0", "#a8201a", "#00796b", "#8a6d00", "#455a64")
WIDTH: Final = 800
HEIGHT: Final = 420
LEFT: Final = 64
TOP: Final = 40
RIGHT: Final = 190
BOTTOM: Final = 48
STEPS: Final = 201  # number of points to sample from a continuous curve in an SVG


@dataclass(frozen=True, slots=True)
class _Scale:
    """Maps values between `minimum` and `maximum` to the range 0 to 1."""

    axis: Axis
    minimum: float
    maximum: float

    def normalize(self, value: float) -> float:
        if self.maximum <= self.minimum:
            return 0.0
        if self.axis.log:
            return log10(value / self.minimum) / log10(self.maximum / self.minimum)
        return (value - self.minimum) / (self.maximum - self.minimum)

    def ticks(self) -> list[float]:
        """Return round values to use as axis labels."""
        if self.axis.unit == "%":
            return [0.0, 0.25, 0.5, 0.75, 1.0]
        if not self.axis.log:
            return [float(value) for value in range(round(self.minimum), round(self.maximum) + 1)]
        return [
            s * 10.0**power for power in range(7) for s in (1, 2, 5) if self.minimum <= s * 10**power <= self.maximum
        ]


def _scales(report: Report, lines: Iterable[list[Point]]) -> tuple[_Scale, _Scale]:
    points = [point for line in lines for point in line]
    columns = [x for x, _ in points]
    rows = [y for _, y in points]
    return _Scale(report.chart.x, min(columns), max(columns)), _Scale(report.chart.y, min(rows), max(rows))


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
    labels = [y.axis.label(y.maximum), *[""] * (ROWS - 2), y.axis.label(y.minimum)]
    margin = max(MARGIN, *(len(label) + 1 for label in labels))
    ends = x.axis.label(x.minimum), x.axis.label(x.maximum)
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
    title = escape(f"{report.experiment}: {chart.title}, simulated (solid) and {chart.other} (dashed)")
    size = f'viewBox="0 0 {WIDTH} {HEIGHT}" role="img" font-family="sans-serif" font-size="12"'
    parts = [
        f'<svg xmlns="http://www.w3.org/2000/svg" {size}><title>{title}</title>',
        f'<rect width="{WIDTH}" height="{HEIGHT}" fill="#fff"/>',
        f'<text x="{LEFT}" y="22" font-size="14">{title}</text>',
        *_axes(x, y),
    ]
    for position, (series, (simulated, published)) in enumerate(pairs.items()):
        color = COLORS[position % len(COLORS)]
        parts += [_line(simulated, x, y, color, ""), _line(published, x, y, color, "4 3")]
        top = TOP + 18 * (position + 1)
        parts.append(f'<text x="{WIDTH - RIGHT + 12}" y="{top}" fill="{color}">{escape(report.label(series))}</text>')
    return "\n".join([*parts, "</svg>", ""])


def _pixel_x(scale: _Scale, value: float) -> float:
    return LEFT + (WIDTH - LEFT - RIGHT) * scale.normalize(value)


def _pixel_y(scale: _Scale, value: float) -> float:
    return TOP + (HEIGHT - TOP - BOTTOM) * (1 - scale.normalize(value))


def _line(points: list[Point], x: _Scale, y: _Scale, color: str, dashes: str) -> str:
    placed = " ".join(f"{_pixel_x(x, point[0]):.1f},{_pixel_y(y, point[1]):.1f}" for point in points)
    return f'<polyline points="{placed}" fill="none" stroke="{color}" stroke-width="1.5" stroke-dasharray="{dashes}"/>'


def _axes(x: _Scale, y: _Scale) -> list[str]:
    lines = []
    for value in y.ticks():
        top = _pixel_y(y, value)
        lines.append(f'<line x1="{LEFT}" y1="{top:.1f}" x2="{WIDTH - RIGHT}" y2="{top:.1f}" stroke="#ddd"/>')
        lines.append(f'<text x="{LEFT - 8}" y="{top + 4:.1f}" text-anchor="end">{y.axis.label(value)}</text>')
    for value in x.ticks():
        left = _pixel_x(x, value)
        lines.append(f'<line x1="{left:.1f}" y1="{TOP}" x2="{left:.1f}" y2="{HEIGHT - BOTTOM}" stroke="#eee"/>')
        below = HEIGHT - BOTTOM + 18
        lines.append(f'<text x="{left:.1f}" y="{below}" text-anchor="middle">{x.axis.label(value)}</text>')
    return lines
