"""Render a comparison of a sweep's runs: a chart and a table for each figure, and the commands that replay them."""

from collections.abc import Sequence
from urllib.parse import quote

from raftsim.base.phrases import listed
from raftsim.report import breakdown_text as words
from raftsim.report import widgets
from raftsim.report.breakdown_chart import chart
from raftsim.report.distribution_text import TITLES
from raftsim.report.html import Child, Html, join, tag
from raftsim.report.sweep_result import FAILURES, Breakdown, FigureDistribution, Interval


def render(breakdown: Breakdown, subject: str, settings: Sequence[str]) -> Html:
    """`settings` are those that all the rows share."""
    described = f"the scenario {subject}" + (f" with {listed(settings)}" if settings else "")
    return tag(
        "section",
        tag("h2", words.heading(breakdown, settings)),
        *(_figure(breakdown, name, subject, described) for name in words.measured(breakdown)),
        tag("p", words.conclusion(breakdown, FAILURES)) if FAILURES in words.tested(breakdown) else None,
        tag("h3", "Replay"),
        *(tag("p", f"{text}:", tag("code", command, class_="replay")) for text, command in words.replays(breakdown)),
        class_="breakdown",
    )


def _figure(breakdown: Breakdown, name: str, subject: str, described: str) -> Html:
    drawing = chart(breakdown, name, described)
    file = f"{subject}-{name.replace('_', '-')}.svg"
    headers = ("#", *breakdown["keys"], "Median", "99th percentile", "Worst", "Failed")
    rows = (
        (str(number), *row["values"], *_cells(row["figures"][name]), f"{row['not_passed']:,} of {row['seeds']:,}")
        for number, row in enumerate(breakdown["rows"], 1)
    )
    return join(
        tag("h3", TITLES[name]),
        tag("p", words.conclusion(breakdown, name)),
        widgets.scroll(drawing, f"{TITLES[name]}, chart"),
        tag("p", tag("a", "Save this chart as SVG", href=f"data:image/svg+xml,{quote(drawing)}", download=file)),
        widgets.table(f"{TITLES[name]}, with 95% confidence intervals", headers, rows, fold=False),
        *(tag("p", note, class_="aside") for note in words.notes(breakdown, [name])),
    )


def _cells(figure: FigureDistribution | None) -> list[Child]:
    def cell(key: words.Statistic, interval: Interval | None) -> Html:
        return join(words.statistic(figure, key), tag("small", words.interval_text(interval)) if interval else None)

    median, p99 = (figure["median_interval"], figure["p99_interval"]) if figure else (None, None)
    return [cell("median_s", median), cell("p99_s", p99), cell("worst_s", None)]
