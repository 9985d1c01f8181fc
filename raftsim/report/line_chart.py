"""Draw lines on one pair of axes, as an SVG that needs no style sheet.

Its colors suit a white background. A report's style sheet replaces them by class, to follow the page's theme.
"""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from math import log10
from textwrap import wrap
from typing import Final

from raftsim.report.html import Html, join, tag

type Point = tuple[float, float]

COLORS: Final = ("#1b6ca8", "#b5541c", "#2e7d32", "#7b3fa0", "#a8201a", "#00796b", "#8a6d00", "#455a64")
DASHES: Final = (None, "7 4", "2 3", "9 3 2 3")
_WIDTH: Final = 800
_LEFT: Final = 72
_RIGHT: Final = 764
_PLOT_HEIGHT: Final = 320
_MARGIN: Final = 16
_LINE_HEIGHT: Final = 18
_TITLE_CHARS: Final = 84  # the most that fit on a line
_TEXT_CHARS: Final = 112


@dataclass(frozen=True, slots=True)
class Scale:
    """An axis from `minimum` to `maximum`. `ticks` has the label of each value that gets a grid line."""

    minimum: float
    maximum: float
    log: bool = False
    ticks: Mapping[float, str] = field(default_factory=dict)
    title: str = ""

    def normalize(self, value: float) -> float:
        """Map a value to the range 0 to 1."""
        if self.maximum <= self.minimum:
            return 0.0
        if self.log:
            return log10(value / self.minimum) / log10(self.maximum / self.minimum)
        return (value - self.minimum) / (self.maximum - self.minimum)


@dataclass(frozen=True, slots=True)
class Series:
    """A line, and its entry in the legend if it has a `label`.

    `color` and `dashes` are indexes. `band` is the outline of a shaded area, and `marker` is a short text on the line.
    """

    label: str
    points: Sequence[Point]
    color: int
    dashes: int = 0
    band: Sequence[Point] = ()
    marker: tuple[str, Point] | None = None

    @property
    def paint(self) -> dict[str, str]:
        """The attributes that set `currentColor`."""
        return {"color": COLORS[self.color % len(COLORS)], "class_": f"series-{self.color % len(COLORS)}"}


def line_chart(title: str, x: Scale, y: Scale, lines: Sequence[Series], notes: Sequence[str] = ()) -> Html:
    """Draw the title, the lines, their legend, and the notes, from top to bottom."""
    heading, top = _paragraph(title, _MARGIN, 8, _TITLE_CHARS, font_size=15, font_weight="bold")
    plot = _Plot(x, y, top + 22)
    parts = [heading, *plot.axes(), *map(plot.band, lines), *map(plot.line, lines), *map(plot.marker, lines)]
    bottom = plot.bottom + 50
    for series in lines:
        if series.label:
            parts.append(tag("path", d=f"M{_MARGIN} {bottom + 14:g}h44", **_stroke(series)))
            label, bottom = _paragraph(series.label, _LEFT, bottom, _TEXT_CHARS)
            parts.append(label)
    bottom += 8
    for note in notes:
        text, bottom = _paragraph(note, _MARGIN, bottom, _TEXT_CHARS + 8)
        parts.append(text)
    height = bottom + _MARGIN
    return tag(
        "svg",
        tag("title", title),
        tag("rect", width=_WIDTH, height=height, fill="#fff", class_="paper"),
        *parts,
        xmlns="http://www.w3.org/2000/svg",
        viewBox=f"0 0 {_WIDTH} {height:g}",
        width=_WIDTH,
        height=height,
        role="img",
        font_family="sans-serif",
        font_size=12,
        fill="#1d2327",
        class_="chart",
    )


def _paragraph(text: str, left: float, top: float, chars: int, **style: str | float) -> tuple[Html, float]:
    """Return the wrapped text, and the position of its bottom."""
    lines = wrap(text, chars, break_on_hyphens=False)
    elements = (tag("text", line, x=left, y=top + _LINE_HEIGHT * row, **style) for row, line in enumerate(lines, 1))
    return join(*elements), top + _LINE_HEIGHT * len(lines)


def _stroke(series: Series) -> dict[str, str | float | None]:
    dashes = DASHES[series.dashes]
    return {"fill": "none", "stroke": "currentColor", "stroke_width": 2, "stroke_dasharray": dashes, **series.paint}


@dataclass(frozen=True, slots=True)
class _Plot:
    x: Scale
    y: Scale
    top: float

    @property
    def bottom(self) -> float:
        return self.top + _PLOT_HEIGHT

    def place(self, point: Point) -> Point:
        left = _LEFT + (_RIGHT - _LEFT) * self.x.normalize(point[0])
        return left, self.bottom - _PLOT_HEIGHT * self.y.normalize(point[1])

    def axes(self) -> Iterator[Html]:
        for value, label in self.y.ticks.items():
            _, top = self.place((self.x.minimum, value))
            yield tag("line", x1=_LEFT, x2=_RIGHT, y1=top, y2=top, stroke="#ddd", class_="grid")
            yield tag("text", label, x=_LEFT - 8, y=top + 4, text_anchor="end")
        for value, label in self.x.ticks.items():
            left, _ = self.place((value, self.y.minimum))
            yield tag("line", x1=left, x2=left, y1=self.top, y2=self.bottom, stroke="#ddd", class_="grid")
            yield tag("text", label, x=left, y=self.bottom + 18, text_anchor="middle")
        yield tag("text", self.x.title, x=(_LEFT + _RIGHT) / 2, y=self.bottom + 38, text_anchor="middle")
        middle = (self.top + self.bottom) / 2
        yield tag("text", self.y.title, transform=f"translate(22 {middle:g}) rotate(-90)", text_anchor="middle")

    def band(self, series: Series) -> Html | None:
        if not series.band:
            return None
        return tag("polygon", points=self._points(series.band), fill="currentColor", opacity="0.16", **series.paint)

    def line(self, series: Series) -> Html:
        return tag("polyline", points=self._points(series.points), **_stroke(series))

    def marker(self, series: Series) -> Html | None:
        if series.marker is None:
            return None
        text, point = series.marker
        left, top = self.place(point)
        circle = tag(
            "circle", cx=left, cy=top, r=9, fill="#fff", stroke="currentColor", stroke_width=1.5, class_="paper"
        )
        return tag("g", circle, tag("text", text, x=left, y=top + 4, text_anchor="middle"), **series.paint)

    def _points(self, points: Sequence[Point]) -> str:
        return " ".join(f"{left:.1f},{top:.1f}" for left, top in map(self.place, points))
