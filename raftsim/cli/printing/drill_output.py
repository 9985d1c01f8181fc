"""What a drill prints: the briefing, the alert, a clock with the trainee's progress, and the debrief."""

import sys
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Final

from raftsim.cli.printing.cluster_output import shell_setup
from raftsim.cli.printing.footer import Footer
from raftsim.cli.printing.results import INDENT, announce
from raftsim.cli.printing.terminal import Style, styled, wrapped
from raftsim.ops.drill.debrief import DETECTION_LIMIT_S, FAILED, GRADES, REPAIR_LIMIT_S, Debrief, Penalty, clock
from raftsim.ops.drill.progress import Progress

_MARKS: Final = {True: ("[x]", Style.GOOD), False: ("[ ]", Style.BAD), None: ("[?]", Style.DIM)}
_PENALTIES: Final = {
    Penalty.SLOW_DETECTION: f"You took more than {DETECTION_LIMIT_S:g} seconds to start investigating.",
    Penalty.SLOW_REPAIR: f"The repair took more than {REPAIR_LIMIT_S / 60:g} minutes.",
    Penalty.WRONG_COMMAND: "At least one command was rejected or caused harm.",
}


def say(message: str, *commands: str, style: Style | None = None) -> None:
    """Announce a message on stderr, since stdout is reserved for the debrief."""
    announce(message, *commands, style=style, stream=sys.stderr)


def show_goal(servers: int, limit: str) -> None:
    say(f"{servers} servers are healthy. An outage starts in a few seconds.", style=Style.BOLD)
    say(f"Your goal: within {limit}, get the cluster to elect a leader and accept writes.")
    say("Then bring back or remove every peer that isn't following the leader.")


def show_alert(environment: dict[str, str], *commands: str) -> None:
    print(file=sys.stderr)
    say("ALERT: The outage has started, and the clock is running.", style=Style.BAD)
    say("To investigate, run this in another terminal:", *shell_setup(environment, sys.stderr), *commands)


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

    def report(progress: Progress) -> None:
        with footer.erased():
            checklist.progress = progress
            style = Style.GOOD if progress.is_complete else Style.WARNING
            say(f"{clock(checklist.elapsed_s)}  {describe_progress(progress)}", style=style)

    with Footer(checklist.lines) as footer:
        yield report


class _Checklist:
    """The clock and the goals."""

    def __init__(self, limit_s: float) -> None:
        self.progress: Progress | None = None
        self._limit_s = limit_s
        self._started = time.monotonic()

    @property
    def elapsed_s(self) -> float:
        return time.monotonic() - self._started

    def lines(self) -> list[str]:
        elapsed = styled(f"Time {clock(self.elapsed_s)}", Style.BOLD, sys.stderr)
        lines = ["", f"{INDENT}{elapsed} {styled(f'of {clock(self._limit_s)}', Style.DIM, sys.stderr)}"]
        for goal, is_met in self._goals():
            mark, style = _MARKS[is_met]
            lines.append(f"{INDENT}{styled(mark, style, sys.stderr)} {goal}")
        return lines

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
    lines = ["", wrapped(styled(f"Debrief: {name}", Style.BOLD))]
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
