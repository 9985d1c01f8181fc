"""`raftsim show`: draws a run as text, with one row for each server's roles and one for each step."""

from collections.abc import Iterable, Sequence
from itertools import groupby, pairwise
from typing import Final

from raftsim.cli.printing.terminal import role_style, styled
from raftsim.scenario.model.observed_state import ObservedState
from raftsim.scenario.model.scenario_model import Scenario

LEADER: Final = "="
FOLLOWER: Final = "-"
CANDIDATE: Final = "?"
CRASHED: Final = "x"
ISOLATED: Final = "/"
PAUSED: Final = "z"
_MEANINGS: Final = {
    LEADER: "leader",
    FOLLOWER: "follower",
    CANDIDATE: "candidate",
    CRASHED: "down",
    ISOLATED: "isolated",
    PAUSED: "paused",
}
_ROLES: Final = {"leader": LEADER, "follower": FOLLOWER}
_MARK_EVERY: Final = 14  # characters between labels on the time axis


class TextTimeline:
    """Records the cluster's state during a run, and draws it as a timeline."""

    def __init__(self, scenario: Scenario) -> None:
        self._steps = steps(scenario)
        self._rows: dict[str, list[tuple[float, str]]] = {name: [] for name in scenario.cluster.names}
        self._started_at: dict[int, float] = {}  # step's line number -> time it was first seen running
        self._end_s = 0.0

    def look(self, now_s: float, line: int, view: ObservedState) -> None:
        self._end_s = now_s
        self._started_at.setdefault(line, now_s)
        for name, row in self._rows.items():
            symbol = _symbol(name, view)
            if not row or row[-1][1] != symbol:
                row.append((now_s, symbol))

    def lines(self, width: int) -> list[str]:
        """Return the lines of the timeline, each at most `width` characters wide."""
        texts = [text for _, text in self._steps]
        margin = min(max(map(len, [*texts, *self._rows])), width // 2) + 2
        columns = width - margin
        cell_s = max(self._end_s, 1e-9) / columns
        lines = [" " * margin + _axis(columns, self._end_s)]
        for name, row in self._rows.items():
            ends = [start for start, _ in row[1:]] + [self._end_s]
            # The row can be empty, because a run that fails before its first step never calls `look`.
            spans = [(start, end, symbol) for (start, symbol), end in zip(row, ends, strict=False)]
            symbols = "".join(_dominant_symbol(spans, cell * cell_s, cell_s) for cell in range(columns))
            lines.append(f"{name:{margin}}{_colored(symbols)}")
        lines.append("")
        for text, (start, end) in zip(texts, self._times(), strict=True):
            first, last = (min(int(time / cell_s), columns - 1) for time in (start, end))
            bar = "|" if first == last else f"|{'-' * (last - first - 1)}|"
            lines.append(f"{_truncate(text, margin - 2):{margin}}{' ' * first}{bar}")
        return [line.rstrip() for line in lines]

    def _times(self) -> Iterable[tuple[float, float]]:
        """Return each step's start and end time. A step took no time if `look` wasn't called while it ran."""
        starts = [self._end_s]
        for line, _ in reversed(self._steps):
            starts.append(self._started_at.get(line, starts[-1]))
        return pairwise(reversed(starts))


def legend() -> str:
    return "  ".join(f"{_colored(symbol)} {meaning}" for symbol, meaning in _MEANINGS.items())


def _colored(symbols: str) -> str:
    runs = ((symbol, "".join(run)) for symbol, run in groupby(symbols))
    return "".join(styled(run, role_style(_MEANINGS[symbol])) if symbol in _MEANINGS else run for symbol, run in runs)


def steps(scenario: Scenario) -> list[tuple[int, str]]:
    """Return the line number and text of each step's first line in the scenario file."""
    lines = scenario.text.splitlines()
    return [(step.line, lines[step.line - 1].partition(" #")[0].strip(" -")) for step in scenario.steps]


def _symbol(name: str, view: ObservedState) -> str:
    groups = view.server_groups
    status = view.statuses[name]
    if status is None or name in groups.crashed:
        return PAUSED if name in groups.paused else CRASHED
    if name in groups.isolated:
        return ISOLATED
    return _ROLES.get(status["role"], CANDIDATE)


def _dominant_symbol(spans: Sequence[tuple[float, float, str]], start: float, length: float) -> str:
    """Return the symbol that covers the largest share of an interval."""
    durations: dict[str, float] = {}
    for begin, end, symbol in spans:
        if begin < start + length and end > start:
            durations[symbol] = durations.get(symbol, 0.0) + min(end, start + length) - max(begin, start)
    return max(durations, key=durations.__getitem__, default=" ")


def _axis(columns: int, end_s: float) -> str:
    """Return the time axis, with each label above its column."""
    marks = max(1, columns // _MARK_EVERY)
    axis = ""
    for mark in range(marks):
        axis = f"{axis:{mark * columns // marks}}{end_s * mark / marks:.3g}s"
    last = f"{end_s:.3g}s"
    return f"{axis:{columns - len(last)}}{last}"


def _truncate(text: str, width: int) -> str:
    return text if len(text) <= width else text[: width - 2] + ".."
