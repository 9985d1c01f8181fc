"""The output of `raftsim run`: a heading, the verdict and its reason, and the command that reproduces the run."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING

from raftsim.scenario.titles import title
from raftsim.scenario.verdicts import LABELS, WORST_FIRST, statistics

if TYPE_CHECKING:
    from raftsim.scenario.model.scenario_model import Scenario
    from raftsim.scenario.steps.run_context import Line
    from raftsim.scenario.steps.run_report import Report


def heading(scenario: Scenario, seed: int, *, live: bool) -> str:
    if scenario.on:
        mode = scenario.cluster.product.name
    elif live:
        mode = "live servers"
    else:
        mode = "virtual time"
    return "  ".join(filter(None, (scenario.name, title(scenario), f"(seed {seed}, {mode})")))


def line_text(line: Line) -> str:
    return f"{line.time_s:9.3f}s  {line.text}"


def verdict_lines(report: Report, replay: str) -> list[str]:
    """Return the verdict and its reason, the statistics, and the command that reproduces the run."""
    label = LABELS[report.verdict]
    first, *rest = _details(report)
    return [f"{label}  {first}", *(f"{' ' * len(label)}  {line}" for line in rest), f"Replay: {replay}"]


def _details(report: Report) -> list[str]:
    """Return the reason for the verdict, if there is one, and the statistics."""
    from raftsim.scenario.language.inline_steps import PREFIX

    if not report.reason:
        return [statistics(report)]
    location = f"{report.file}:{report.line}: " if report.line and not report.file.startswith(PREFIX) else ""
    return [f"{location}{report.reason}", statistics(report)]


def ending(report: Report, replay: str) -> list[str]:
    """Return a one-sentence summary of the run, followed by the verdict lines."""
    return [*filter(None, [report.story]), *verdict_lines(report, replay)]


def brief_verdict_lines(report: Report, replay: str) -> list[str]:
    """Return a compact verdict for one run out of many.

    The first line has the verdict, name, and reason, and the rest is indented below it. Passing runs omit the replay
    command.
    """
    first, *rest = _details(report)
    lines = [f"{LABELS[report.verdict]:7}  {report.name}: {first.strip()}"]
    if report.verdict != "pass":
        lines += [f"{'':9}{line.strip()}" for line in (*rest, f"Replay: {replay}")]
    return lines


def summary(reports: Sequence[Report]) -> list[str]:
    """Return one line per run, with its verdict and file."""
    return [f"{LABELS[report.verdict]:8}{report.file}" for report in reports]


def totals(reports: Sequence[Report], wall_s: float) -> str:
    """Return a line that counts the runs with each verdict."""
    counts = {verdict: sum(report.verdict == verdict for report in reports) for verdict in WORST_FIRST}
    parts = [f"{number} {LABELS[verdict]}" for verdict, number in counts.items() if number]
    return f"{len(reports)} scenarios in {wall_s:.1f} s: {', '.join(parts)}"
