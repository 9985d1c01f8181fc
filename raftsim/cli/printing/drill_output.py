"""What a drill prints: the briefing, the alert, a clock with the trainee's progress, and the debrief."""

from __future__ import annotations

import sys
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import TYPE_CHECKING, Final

from raftsim.cli.printing.cluster_output import export_line
from raftsim.cli.printing.terminal import Style, is_terminal, rich_console, styled, wrapped
from raftsim.ops.drill.debrief import DETECTION_LIMIT_S, FAILED, GRADES, REPAIR_LIMIT_S, Debrief, Penalty, clock
from raftsim.ops.drill.progress import Progress

if TYPE_CHECKING:
    from rich.text import Text

_PREFIX: Final = "==> "
_INDENT: Final = " " * len(_PREFIX)
_PENALTIES: Final = {
    Penalty.SLOW_DETECTION: f"You took more than {DETECTION_LIMIT_S:g} seconds to start investigating.",
    Penalty.SLOW_REPAIR: f"The repair took more than {REPAIR_LIMIT_S / 60:g} minutes.",
    Penalty.WRONG_COMMAND: "At least one command was rejected or caused harm.",
}


def say(message: str, style: Style | None = None) -> None:
    """Print a message to stderr, wrapped to the terminal's width."""
    print(_format(message, style), file=sys.stderr, flush=True)


def _format(message: str, style: Style | None) -> str:
    text = wrapped(_PREFIX + message, hanging=_INDENT, stream=sys.stderr)
    return styled(text, style, sys.stderr) if style else text


def suggest(*commands: str) -> None:
    for command in commands:
        print(f"{_INDENT}  {styled(command, Style.COMMAND, sys.stderr)}", file=sys.stderr, flush=True)


def show_goal(servers: int, limit: str) -> None:
    say(f"{servers} servers are healthy. An outage starts in a few seconds.", Style.BOLD)
    say(f"Your goal: within {limit}, get the cluster to elect a leader and accept writes.")
    say("Then bring back or remove every peer that isn't following the leader.")


def show_alert(environment: dict[str, str], *commands: str) -> None:
    print(file=sys.stderr)
    say("ALERT: The outage has started, and the clock is running.", Style.BAD)
    say("To investigate, run this in another terminal:")
    suggest(export_line(environment), *commands)


def describe_progress(progress: Progress) -> str:
    """Describe the state of the repair and what's left to do, without revealing the fault."""
    if progress.is_complete:
        return "The cluster has recovered."
    if not progress.has_leader:
        return "There's no leader, and writes are failing."
    if not progress.accepts_writes:
        return "There's a leader, but writes are failing."
    missing = progress.peers - progress.healthy_peers
    remaining = "1 peer isn't" if missing == 1 else f"{missing} peers aren't"
    return f"Writes succeed, but you're not finished: {remaining} following the leader."


@contextmanager
def progress_display(limit_s: float) -> Iterator[Callable[[Progress], None]]:
    """Yield a function that reports progress. On a terminal, also keep a clock and a checklist at the bottom."""
    checklist = _Checklist(limit_s)

    def record(progress: Progress) -> str:
        checklist.progress = progress
        style = Style.GOOD if progress.is_complete else Style.WARNING
        return _format(f"{clock(checklist.elapsed_s)}  {describe_progress(progress)}", style)

    if not is_terminal(sys.stderr):
        yield lambda progress: print(record(progress), file=sys.stderr, flush=True)
        return

    from rich.live import Live
    from rich.text import Text

    console = rich_console(sys.stderr)
    with Live(checklist, console=console, transient=True, redirect_stdout=False, redirect_stderr=False):
        yield lambda progress: console.print(Text.from_ansi(record(progress)), soft_wrap=True)


class _Checklist:
    """The clock and the goals. rich redraws it several times a second."""

    def __init__(self, limit_s: float) -> None:
        self.progress: Progress | None = None
        self._limit_s = limit_s
        self._started = time.monotonic()

    @property
    def elapsed_s(self) -> float:
        return time.monotonic() - self._started

    def __rich__(self) -> Text:
        from rich.text import Text

        text = Text(f"\n{_INDENT}")
        text.append(f"Time {clock(self.elapsed_s)}", Style.BOLD.value)
        text.append(f" of {clock(self._limit_s)}", Style.DIM.value)
        for goal, is_met in self._goals():
            mark, style = {True: ("[x]", Style.GOOD), False: ("[ ]", Style.BAD), None: ("[?]", Style.DIM)}[is_met]
            text.append(f"\n{_INDENT}{mark}", style.value).append(f" {goal}")
        return text

    def _goals(self) -> list[tuple[str, bool | None]]:
        """Return each goal and whether it's met, or None if that's unknown."""
        progress = self.progress
        count = f" ({progress.healthy_peers}/{progress.peers})" if progress and progress.peers else ""
        return [
            ("A leader is elected", progress.has_leader if progress else None),
            ("Writes succeed", progress.accepts_writes if progress else None),
            (f"Every peer follows the leader{count}", progress.all_peers_healthy if progress else None),
        ]


def debrief_lines(name: str, title: str, debrief: Debrief) -> list[str]:
    """Format the debrief: what the outage was, a timeline, the measurements, and the reasons for the grade."""
    lines = ["", styled(f"Debrief: {name}", Style.BOLD)]
    if title:
        lines.append(wrapped(f"{title}."))
    lines.append("")
    for time_s, text in debrief.timeline:
        prefix = f"  {clock(time_s)}  "
        lines.append(wrapped(prefix + text, hanging=" " * len(prefix)))
    return [*lines, "", *_measurements(debrief), "", *(wrapped(reason) for reason in _reasons(debrief))]


def _measurements(debrief: Debrief) -> list[str]:
    detected = "never" if debrief.detected_s is None else f"after {clock(debrief.detected_s)}"
    repaired = "never" if debrief.mended_s is None else f"after {clock(debrief.mended_s)}"
    wrong = str(debrief.wrong)
    if debrief.unseen:
        detected = f"unknown ({debrief.unseen} doesn't log requests)"
        wrong += " (only 'raftsim cluster' commands are counted)"
    grade_style = {GRADES[0]: Style.GOOD, FAILED: Style.BAD}.get(debrief.grade, Style.WARNING)
    return [
        f"Detected        {detected}",
        f"Repaired        {repaired}",
        f"Wrong commands  {wrong}",
        f"Downtime        {debrief.lost_s:g} s",
        f"Grade           {styled(debrief.grade, grade_style)}",
    ]


def _reasons(debrief: Debrief) -> list[str]:
    if debrief.grade == FAILED:
        return ["The cluster didn't recover."]
    return [_PENALTIES[penalty] for penalty in debrief.penalties] or ["You repaired the cluster with no penalties."]
