"""`raftsim run -watch`: slows down virtual time and shows a status display below the events."""

import sys
import time
from collections.abc import Iterator
from contextlib import AbstractContextManager
from math import inf
from shutil import get_terminal_size
from typing import Final

from raftsim.cli.printing.fitted_table import Cell, Row, described_list
from raftsim.cli.printing.run_output import line_text
from raftsim.cli.printing.terminal import Style, is_terminal, redraw, role_style, styled
from raftsim.cli.printing.text_timeline import steps
from raftsim.cli.printing.word_wrap import clipped
from raftsim.scenario.model.observed_state import ObservedState
from raftsim.scenario.model.scenario_model import Scenario
from raftsim.scenario.steps.run_context import Line

_REDRAW_INTERVAL_S: Final = 0.1  # time between redraws
_STEPS_SHOWN: Final = 7  # number of steps to show


class WatchView(AbstractContextManager["WatchView"]):
    """Prints a run's events as they happen, optionally with a status display.

    `speed` is in virtual seconds per real second, or inf for no limit. `picture` enables the status display, which
    requires a terminal.
    """

    def __init__(self, scenario: Scenario, speed: float, *, picture: bool) -> None:
        self._steps = steps(scenario)
        self._speed = speed
        self._picture = picture and is_terminal(sys.stdout)
        self._origin = -inf  # the real time that corresponds to virtual time 0 at this speed
        self._next = 0.0
        self._drawn: list[str] = []

    def __exit__(self, *_: object) -> None:
        self._erase()

    def tell(self, line: Line) -> None:
        """Print an event above the status display."""
        drawn = self._drawn
        self._erase()
        print(line_text(line), flush=not drawn)
        self._draw(drawn)
        if self._speed < inf:
            # Redraw at the next chance. Otherwise, a state that lasts less than the interval might never be shown.
            self._next = 0.0

    def look(self, now_s: float, line: int, view: ObservedState) -> None:
        """Wait for real time to catch up with `now_s`, then redraw the status display. Called by the runner."""
        if self._speed < inf:
            start = time.monotonic() - now_s / self._speed
            time.sleep(max(0.0, self._origin - start))
            # Don't speed up to recover from a delay, because the output would be too fast to read.
            self._origin = max(self._origin, start)
        if self._picture and time.monotonic() >= self._next:
            self._next = time.monotonic() + _REDRAW_INTERVAL_S
            self._erase()
            self._draw([f"{now_s:9.3f}s", *_servers(view), "", *self._nearby_steps(line)])

    def _nearby_steps(self, line: int) -> Iterator[str]:
        """Yield the current step and the steps around it."""
        current = max((position for position, (number, _) in enumerate(self._steps) if number <= line), default=0)
        first = max(0, min(current - _STEPS_SHOWN // 2, len(self._steps) - _STEPS_SHOWN))
        for position, (_, text) in enumerate(self._steps[first : first + _STEPS_SHOWN], first):
            yield styled(f"  > {text}", Style.BOLD) if position == current else f"    {text}"

    def _draw(self, lines: list[str]) -> None:
        if lines:
            columns, rows = get_terminal_size()
            self._drawn = [clipped(line, columns - 1) for line in lines[: rows - 1]]
            print("\n".join(self._drawn), flush=True)

    def _erase(self) -> None:
        if self._drawn:
            redraw(f"\x1b[{len(self._drawn)}F\x1b[J")
            self._drawn = []


def _servers(view: ObservedState) -> list[str]:
    rows: list[Row] = []
    for name, status in view.statuses.items():
        cells: Row = ["-", "", ""]
        if status is not None:
            role = Cell(status["role"].upper(), role_style(status["role"]))
            cells = [role, f"term {status['term']}", f"commit {status['commit_index']}"]
        rows.append([name, *cells, Cell(_faults(name, view), Style.BAD)])
    return described_list(rows).split("\n")


def _faults(name: str, view: ObservedState) -> str:
    """Describe the faults that the scenario has injected into a server."""
    groups = view.server_groups
    faults = {
        "crashed": groups.crashed,
        "isolated": groups.isolated,
        "paused": groups.paused,
        "removed": groups.removed,
    }
    return ", ".join(fault for fault, names in faults.items() if name in names)
