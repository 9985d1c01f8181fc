"""Describe a comparison of a sweep's runs. The terminal, the report, and its charts use the same words."""

from collections.abc import Iterator, Sequence
from typing import Final, Literal

from raftsim.base.phrases import counted, listed, plain_duration
from raftsim.report.distribution_text import (
    ROUGH_P99,
    TITLES,
    TOO_FEW_FOR_P99,
    UNFINISHED,
    has_rough_p99,
    omitted_seeds,
)
from raftsim.report.sweep_result import FIGURES, Breakdown, FigureDistribution, Interval, Row

type Statistic = Literal["median_s", "p99_s", "worst_s"]

_AT_LEAST: Final = ">="
_ROUGH: Final = "~"
_MISSING: Final = "-"


def heading(breakdown: Breakdown, settings: Sequence[str] = ()) -> str:
    """Say what is compared. `settings` are those that all the rows share."""
    return f"By {listed(breakdown['keys'])}" + (f", with {listed(settings)}" if settings else "")


def row_label(breakdown: Breakdown, row: Row) -> str:
    return ", ".join(f"{key}={value}" for key, value in zip(breakdown["keys"], row["values"], strict=True))


def measured(breakdown: Breakdown) -> list[str]:
    """Return the figures that at least one row has."""
    return [name for name in FIGURES if any(row["figures"][name] for row in breakdown["rows"])]


def tested(breakdown: Breakdown) -> list[str]:
    """Return the figures whose differences were tested, which can include the failures."""
    return list(dict.fromkeys(difference["figure"] for difference in breakdown["differences"]))


def statistic(figure: FigureDistribution | None, key: Statistic) -> str:
    """Format a table cell, with a mark that `notes` explains if the value is uncertain."""
    if figure is None or (value_s := figure[key]) is None:
        return _MISSING
    if key in figure["lower_bounds"]:
        return _AT_LEAST + plain_duration(value_s)
    return (_ROUGH if key == "p99_s" and has_rough_p99(figure) else "") + plain_duration(value_s)


def interval_text(interval: Interval) -> str:
    if interval["to_s"] is None:
        return f"{plain_duration(interval['from_s'])} or more" if interval["from_s"] else "no limits"
    return f"{plain_duration(interval['from_s'])} to {plain_duration(interval['to_s'])}"


def notes(breakdown: Breakdown, names: Sequence[str] = ()) -> Iterator[str]:
    """Explain the marks in the cells of these figures, or of all figures, and any runs that they omit."""
    names = names or measured(breakdown)
    figures = [figure for row in breakdown["rows"] for name in names if (figure := row["figures"][name])]
    if any(figure["unfinished"] for figure in figures):
        yield f"{_AT_LEAST} This is only a lower limit. {UNFINISHED}"
    if any(map(has_rough_p99, figures)):
        yield f"{_ROUGH} {ROUGH_P99}"
    if any(figure["p99_s"] is None for figure in figures):
        yield f"{_MISSING} {TOO_FEW_FOR_P99}"
    for name in names:
        yield from omissions(breakdown, name)
    if breakdown["caveat"]:
        yield breakdown["caveat"]


def omissions(breakdown: Breakdown, name: str) -> Iterator[str]:
    """Yield a sentence if some runs have no value for a figure."""
    parts = []
    for number, row in enumerate(breakdown["rows"], 1):
        figure = row["figures"][name]
        if omitted := row["seeds"] if figure is None else omitted_seeds(figure):
            parts.append(f"{counted(omitted, 'seed')} of #{number}")
    if parts:
        yield f"{TITLES[name]} wasn't measured in {listed(parts)}."


def sample_size(breakdown: Breakdown) -> str:
    fewest, most = (pick(row["seeds"] for row in breakdown["rows"]) for pick in (min, max))
    return counted(most, "seed") if fewest == most else f"{fewest:,} to {most:,} seeds"


def conclusion(breakdown: Breakdown, name: str) -> str:
    """Say which rows can't be told apart by a figure."""
    differences = [each for each in breakdown["differences"] if each["figure"] == name]
    alike = {frozenset(each["rows"]) for each in differences if each["better"] is None}
    if not alike:
        return f"{TITLES[name]}: every difference is significant."
    if len(alike) == len(differences):
        return f"{TITLES[name]}: no two can be told apart with {sample_size(breakdown)}."
    groups = "; ".join(listed([f"#{index + 1}" for index in group]) for group in _groups(alike))
    return f"{TITLES[name]}: {sample_size(breakdown)} can't tell apart {groups}. The other differences are significant."


def _groups(pairs: set[frozenset[int]]) -> Iterator[list[int]]:
    """Cover the pairs with groups in which every two members are a pair."""
    members = sorted(frozenset().union(*pairs))
    groups: list[set[int]] = []
    for pair in sorted(pairs, key=sorted):
        if not any(pair <= group for group in groups):
            group = set(pair)
            for member in members:
                if all(frozenset((member, other)) in pairs for other in group):
                    group.add(member)
            groups.append(group)
            yield sorted(group)


def replays(breakdown: Breakdown) -> Iterator[tuple[str, str]]:
    """Yield the command for each row's worst seed, and for an unfinished run if it has one, after an introduction."""
    for number, row in enumerate(breakdown["rows"], 1):
        figures = {name: figure for name, figure in row["figures"].items() if figure is not None}
        if worst := next((name for name, figure in figures.items() if figure["worst_s"]), None):
            yield f"#{number}, worst {TITLES[worst].lower().removeprefix('longest ')}", figures[worst]["replay"]
        most = max(figures.values(), key=lambda figure: figure["unfinished"], default=None)
        if most is not None and most["unfinished_replay"] is not None:
            yield f"#{number}, unfinished in {counted(most['unfinished'], 'run')}, such as", most["unfinished_replay"]
