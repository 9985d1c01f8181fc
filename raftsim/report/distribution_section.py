"""Render the distributions of a sweep's figures, each with its statistics and a histogram."""

from collections.abc import Mapping

from raftsim.base.phrases import counted
from raftsim.report import widgets
from raftsim.report.distribution_text import TITLES, caveats, replays, statistics
from raftsim.report.html import Html, tag
from raftsim.report.sweep_result import Bin, FigureDistribution


def render(figures: Mapping[str, FigureDistribution | None]) -> Html | None:
    sections = [_distribution(TITLES[name], figure) for name, figure in figures.items() if figure is not None]
    return tag("div", *sections, class_="distributions") if sections else None


def _distribution(title: str, figure: FigureDistribution) -> Html:
    tiles = (
        tag("div", tag("dt", label.capitalize()), tag("dd", tag("b", text)))
        for label, text in statistics(figure).items()
        if text is not None
    )
    most = max(bin["seeds"] for bin in figure["histogram"])
    rows = ((_range_text(bin), f"{bin['seeds']:,}", _bar(bin["seeds"], most)) for bin in figure["histogram"])
    caption = f"{title} in {counted(figure['measured'], 'seed')}"
    return tag(
        "section",
        tag("h2", title),
        tag("dl", *tiles, class_="tiles"),
        widgets.table(caption, ("Duration", "Seeds", "Distribution"), rows, fold=False),
        *(tag("p", caveat, class_="aside") for caveat in caveats(figure)),
        *(tag("p", f"{text}:", tag("code", command, class_="replay")) for text, command in replays(figure)),
    )


def _range_text(bin: Bin) -> str:
    if not bin["to_s"]:
        return "none"
    factor, unit = (1, "s") if bin["to_s"] > 1 else (1000, "ms")
    return f"{bin['from_s'] * factor:,g}\N{EN DASH}{bin['to_s'] * factor:,g} {unit}"


def _bar(seeds: int, most: int) -> Html:
    """Draw a bar, which stays visible even if it stands for one seed in millions."""
    width = f"{max(1.0, 100 * seeds / most):.1f}%"
    return tag("svg", tag("rect", width=width, height="100%") if seeds else None, class_="bar", aria_hidden="true")
