"""The output of `raftsim run`: a heading, the verdict with its reason, and the command that repeats the run."""

from __future__ import annotations

import sys
import time
from collections.abc import Iterable, Iterator, Sequence
from contextlib import AbstractContextManager
from itertools import pairwise
from math import inf
from typing import TYPE_CHECKING, Final

from raftsim.cli.printing.tables import columnize, is_terminal

if TYPE_CHECKING:
    from raftsim.scenario.model.observed_state import View
    from raftsim.scenario.model.scenario_model import Scenario
    from raftsim.scenario.steps.run_context import Line
    from raftsim.scenario.steps.run_report import Report

PREFIX: Final = "-do="  # begins the name of a scenario of inline steps, which so is an option of `raftsim run`
_VERDICTS: Final = {  # with its word and its exit code, the worst first: that of several runs decides the exit code
    "violated": ("FAIL", 1),
    "unreachable": ("ERROR", 4),
    "invalid": ("INVALID", 3),
    "vacuous": ("VACUOUS", 3),
    "unknown": ("UNKNOWN", 3),
    "stopped": ("STOPPED", 3),
    "pass": ("PASS", 0),
}
WORST_FIRST: Final = tuple(_VERDICTS)
WORDS: Final = {verdict: word for verdict, (word, _) in _VERDICTS.items()}
EXIT_CODES: Final = {verdict: code for verdict, (_, code) in _VERDICTS.items()}


def exit_code(reports: Sequence[Report]) -> int:
    """The exit code of the worst verdict."""
    return EXIT_CODES[min((report.verdict for report in reports), key=WORST_FIRST.index)]


def title(scenario: Scenario) -> str:
    """The first sentence of the description, without its full stop."""
    return scenario.about.partition(". ")[0].removesuffix(".")


def heading(scenario: Scenario, seed: int, *, live: bool) -> str:
    world = scenario.cluster.product.name if scenario.on else "real processes" if live else "virtual time"
    return "  ".join(filter(None, (scenario.name, title(scenario), f"(seed {seed}, {world})")))


def line_text(line: Line) -> str:
    return f"{line.time_s:9.3f}s  {line.text}"


def verdict_lines(report: Report, replay: str) -> list[str]:
    """The verdict with its reason, the statistics, and the command that repeats the run."""
    word = WORDS[report.verdict]
    lines = []
    if report.reason:
        place = f"{report.file}:{report.line}: " if report.line and not report.file.startswith(PREFIX) else ""
        lines.append(f"{word}  {place}{report.reason}")
        word = " " * len(word)
    return [*lines, f"{word}  {statistics(report)}", f"Replay: {replay}"]


def ending(report: Report, replay: str) -> list[str]:
    """The story of the run in one sentence, and the lines of the verdict."""
    return [*filter(None, [report.story]), *verdict_lines(report, replay)]


def brief_verdict_lines(report: Report, replay: str) -> list[str]:
    """The same for one of many runs: verdict, name and reason in the first line, the rest indented below.

    A run that passed has no command to repeat it.
    """
    first, *rest = verdict_lines(report, replay)
    if report.verdict == "pass":
        rest = []
    word, _, text = first.partition("  ")
    return [f"{word:7}  {report.name}: {text.strip()}", *(f"{'':9}{line.strip()}" for line in rest)]


def summary(reports: Sequence[Report]) -> list[str]:
    """A line for each run: verdict and file."""
    return [f"{WORDS[report.verdict]:8}{report.file}" for report in reports]


def totals(reports: Sequence[Report], wall_s: float) -> str:
    """The number of runs with each verdict, in one line."""
    counts = {verdict: sum(report.verdict == verdict for report in reports) for verdict in WORST_FIRST}
    parts = [f"{number} {WORDS[verdict]}" for verdict, number in counts.items() if number]
    return f"{len(reports)} scenarios: {', '.join(parts)}, in {wall_s:.1f} s"


def statistics(report: Report) -> str:
    """Expectations, elections, writes, events and time of a run, in one line."""
    from raftsim.scenario.steps.put_and_get import tell

    simulated = report.virtual_s is not None
    wall = f"{report.wall_s * 1000:.0f} ms" if simulated else f"{report.wall_s:.1f} s"
    time = f"{report.virtual_s:.1f} virtual s in {wall}" if simulated else wall
    events = "" if report.events is None else f", {report.events:,} events"
    seen = f"{_plural(report.expectations, 'expectation')}, {_plural(report.elections, 'election')}"
    operations = sum(map(len, report.histories.values()))
    done = [tell(report.writes)] if report.writes or not operations else []
    done += [f"{operations:,} operations of clients"] if operations else []
    return f"{seen}, {', '.join(done)}{events}, {time}"


def _plural(number: int, noun: str) -> str:
    return f"{number} {noun}" if number == 1 else f"{number} {noun}s"


# Draws a run as text: a row with the roles of each server over time, and a row for each step.

LEADS, FOLLOWS, STANDS = "=", "-", "?"
CRASHED, ISOLATED, PAUSED = "x", "/", "z"
LEGEND: Final = (
    f"{LEADS} leads  {FOLLOWS} follows  {STANDS} stands for election  "
    f"{CRASHED} is down  {ISOLATED} is cut off  {PAUSED} is frozen"
)
_ROLES: Final = {"leader": LEADS, "follower": FOLLOWS}
_MARK_EVERY: Final = 14  # characters between two times on the axis


class TextTimeline:
    """Collects the states of a run through `look` and draws them in `lines`."""

    def __init__(self, scenario: Scenario) -> None:
        self._steps = steps(scenario)
        self._rows: dict[str, list[tuple[float, str]]] = {name: [] for name in scenario.cluster.names}
        self._reached: dict[int, float] = {}  # line of a step -> when it was first seen to be taken
        self._end_s = 0.0

    def look(self, now_s: float, line: int, view: View) -> None:
        self._end_s = now_s
        self._reached.setdefault(line, now_s)
        for name, row in self._rows.items():
            letter = _letter(name, view)
            if not row or row[-1][1] != letter:
                row.append((now_s, letter))

    def lines(self, width: int) -> list[str]:
        """The picture, `width` letters wide."""
        texts = [text for _, text in self._steps]
        margin = min(max(map(len, [*texts, *self._rows])), width // 2) + 2
        space = width - margin
        cell_s = max(self._end_s, 1e-9) / space
        lines = [" " * margin + _axis(space, self._end_s)]
        for name, row in self._rows.items():
            ends = [start for start, _ in row[1:]] + [self._end_s]
            # a run that fails before its first step never calls `look`, so the row may be empty
            spans = [(start, end, letter) for (start, letter), end in zip(row, ends, strict=False)]
            lines.append(f"{name:{margin}}" + "".join(_longest(spans, cell * cell_s, cell_s) for cell in range(space)))
        lines.append("")
        for text, (start, end) in zip(texts, self._times(), strict=True):
            first, last = (min(int(time / cell_s), space - 1) for time in (start, end))
            bar = "|" if first == last else f"|{'-' * (last - first - 1)}|"
            lines.append(f"{_cut(text, margin - 2):{margin}}{' ' * first}{bar}")
        return [line.rstrip() for line in lines]

    def _times(self) -> Iterable[tuple[float, float]]:
        """The start and the end of each step. A step during which the run did not call `look` took no time."""
        begins = [self._end_s]
        for line, _ in reversed(self._steps):
            begins.append(self._reached.get(line, begins[-1]))
        return pairwise(reversed(begins))


def steps(scenario: Scenario) -> list[tuple[int, str]]:
    """The number and the text of each step's first line in the file."""
    lines = scenario.text.splitlines()
    return [(step.line, lines[step.line - 1].partition(" #")[0].strip(" -")) for step in scenario.steps]


def _letter(name: str, view: View) -> str:
    cast, status = view.server_groups, view.statuses[name]
    if status is None or name in cast.crashed:
        return PAUSED if name in cast.paused else CRASHED
    if name in cast.isolated:
        return ISOLATED
    return _ROLES.get(status["role"], STANDS)


def _longest(spans: Sequence[tuple[float, float, str]], start: float, length: float) -> str:
    """The letter with the longest share of this time."""
    shares: dict[str, float] = {}
    for begin, end, letter in spans:
        if begin < start + length and end > start:
            shares[letter] = shares.get(letter, 0.0) + min(end, start + length) - max(begin, start)
    return max(shares, key=shares.__getitem__, default=" ")


def _axis(space: int, end_s: float) -> str:
    """The time axis: each time stands above its column."""
    marks = max(1, space // _MARK_EVERY)
    axis = ""
    for mark in range(marks):
        axis = f"{axis:{mark * space // marks}}{end_s * mark / marks:.3g}s"
    last = f"{end_s:.3g}s"
    return f"{axis:{space - len(last)}}{last}"


def _cut(text: str, width: int) -> str:
    return text if len(text) <= width else text[: width - 2] + ".."


# `raftsim run -watch`: slows virtual time down, and draws the servers below the events in a terminal.

_EVERY_S: Final = 0.1  # between two pictures
_STEPS: Final = 7  # lines of the file that are shown


class WatchView(AbstractContextManager["WatchView"]):
    """`speed`: seconds of virtual time in a real second, inf for no limit. `picture` needs a terminal."""

    def __init__(self, scenario: Scenario, speed: float, *, picture: bool) -> None:
        self._steps = steps(scenario)
        self._speed = speed
        self._picture = picture and is_terminal(sys.stdout)
        self._began = -inf  # the real time of virtual time 0, at this speed
        self._next = 0.0
        self._drawn: list[str] = []

    def __exit__(self, *_: object) -> None:
        self._erase()

    def tell(self, line: Line) -> None:
        """Print an event above the picture."""
        drawn = self._drawn
        self._erase()
        print(line_text(line), flush=not drawn)
        self._draw(drawn)

    def look(self, now_s: float, line: int, view: View) -> None:
        """The runner calls this. Wait until real time reaches `now_s`, then draw the picture."""
        if self._speed < inf:
            began = time.monotonic() - now_s / self._speed
            time.sleep(max(0.0, self._began - began))
            self._began = max(self._began, began)  # no hurry after a delay: the user could not follow
        if self._picture and time.monotonic() >= self._next:
            self._next = time.monotonic() + _EVERY_S
            self._erase()
            self._draw([f"{now_s:9.3f}s", *_servers(view), "", *self._around(line)])

    def _around(self, line: int) -> Iterator[str]:
        """The steps near the one that is taken now."""
        at = max((place for place, (number, _) in enumerate(self._steps) if number <= line), default=0)
        first = max(0, min(at - _STEPS // 2, len(self._steps) - _STEPS))
        for place, (_, text) in enumerate(self._steps[first : first + _STEPS], first):
            yield f"  {'>' if place == at else ' '} {text}"

    def _draw(self, lines: list[str]) -> None:
        if lines:
            from shutil import get_terminal_size

            columns, rows = get_terminal_size()
            self._drawn = [line[: columns - 1] for line in lines[: rows - 1]]
            print("\n".join(self._drawn), flush=True)

    def _erase(self) -> None:
        if self._drawn:
            print(f"\x1b[{len(self._drawn)}F\x1b[J", end="")
            self._drawn = []


def _servers(view: View) -> list[str]:
    rows = []
    for name, status in view.statuses.items():
        said = ["-", "", ""]
        if status is not None:
            said = [status["role"].upper(), f"term {status['term']}", f"commit {status['commit_index']}"]
        rows.append(["", name, *said, _trouble(name, view)])
    return [line.rstrip() for line in columnize(rows).split("\n")]


def _trouble(name: str, view: View) -> str:
    """The faults of a server that the scenario has caused."""
    cast = view.server_groups
    words = {"crashed": cast.crashed, "isolated": cast.isolated, "paused": cast.paused, "removed": cast.removed}
    return ", ".join(word for word, names in words.items() if name in names)
