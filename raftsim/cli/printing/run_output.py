"""The output of `raftsim run`: a heading, the verdict and its reason, and the command that reproduces the run."""

from collections.abc import Sequence
from typing import Final

from raftsim.base.phrases import counted
from raftsim.base.quoting import escaped
from raftsim.base.tiers import AGENT
from raftsim.cli.printing.results import label_style, result_line, suggestion
from raftsim.cli.printing.terminal import Style, role_style, styled, wrapped
from raftsim.scenario.language import INLINE_PREFIX
from raftsim.scenario.model.scenario_model import Scenario
from raftsim.scenario.run_statistics import evidence, statistics
from raftsim.scenario.steps.run_context import Line
from raftsim.scenario.steps.run_report import Report
from raftsim.scenario.titles import title
from raftsim.scenario.verdicts import LABELS, WORST_FIRST
from raftsim.trace.timeline.figures import Outage
from raftsim.trace.timeline.figures_text import outage_text, precision_text
from raftsim.trace.timeline.leader_watch import RESOLUTION_S

SKIP: Final = "SKIP"
_TIME_MARGIN: Final = " " * 12
_LISTED_OUTAGES: Final = 20
_BRIEF_MARGIN: Final = 9


def heading(scenario: Scenario, seed: int, *, live: bool) -> str:
    if scenario.on:
        mode = scenario.cluster.product.name
    elif live:
        mode = "live servers"
    elif scenario.tier == AGENT:
        mode = "agents in virtual time"
    else:
        mode = "virtual time"
    parts = (styled(scenario.name, Style.BOLD), title(scenario), f"(seed {seed}, {mode})")
    return wrapped("  ".join(filter(None, parts)))


def line_text(line: Line) -> str:
    text = styled(line.text, role_style(line.role)) if line.role else line.text
    return wrapped(f"{styled(f'{line.time_s:9.3f}s', Style.DIM)}  {text}", hanging=_TIME_MARGIN)


def verdict_lines(report: Report, replay: str) -> list[str]:
    """Return the verdict and its reason, the statistics, and the command that reproduces the run."""
    label = LABELS[report.verdict]
    first, *rest = _details(report)
    margin = " " * (len(label) + 2)
    lines = [result_line(label, first), *(wrapped(margin + line) for line in rest)]
    if report.reason and report.logs:
        lines.append(wrapped(f"{margin}To save the agents' logs, replay the run with -logs=FILE."))
    return [*lines, suggestion("Replay", replay)]


def _details(report: Report) -> list[str]:
    """Return the reason for the verdict, if there is one, and the statistics."""
    if not report.reason:
        is_live = report.virtual_s is None
        return [statistics(report), *(evidence(report) if is_live else ())]
    location = f"{report.file}:{report.line}: " if report.line and not report.file.startswith(INLINE_PREFIX) else ""
    return [f"{escaped(location)}{report.reason}", statistics(report)]


def ending(report: Report, replay: str) -> list[str]:
    """Return the run's outages and a one-sentence summary, followed by the verdict lines."""
    if not report.story:
        return verdict_lines(report, replay)
    is_coarse = (report.figures.precision_s or 0.0) > RESOLUTION_S
    precision = precision_text(report.figures) if report.virtual_s is None or is_coarse else ""
    story = wrapped(f"{report.story} {precision}".rstrip())
    return [*_outage_lines(report.figures.outages or ()), story, *verdict_lines(report, replay)]


def _outage_lines(outages: Sequence[Outage]) -> list[str]:
    longest = sorted(outages, key=lambda outage: -outage.length_s)[:_LISTED_OUTAGES]
    lines = [f"Outage at {each.start_s:.3f}s: {outage_text(each)}." for each in outages if each in longest]
    if omitted := len(outages) - len(longest):
        lines.append(f"To see {counted(omitted, 'shorter outage')}, add -json.")
    return list(map(wrapped, lines))


def brief_verdict_lines(report: Report, replay: str) -> list[str]:
    """Return a compact verdict for one run out of many.

    The first line has the verdict, name, and reason, and the rest is indented below it. Passing runs omit the replay
    command.
    """
    first, *rest = _details(report)
    lines = [result_line(LABELS[report.verdict], f"{report.name}: {first.strip()}", margin=_BRIEF_MARGIN)]
    if report.verdict != "pass":
        margin = " " * _BRIEF_MARGIN
        lines += [*(wrapped(margin + line.strip()) for line in rest), suggestion("Replay", replay, indent=margin)]
    return lines


def summary(reports: Sequence[Report]) -> list[str]:
    """Return one line per run, with its verdict and file."""
    return [result_line(LABELS[report.verdict], escaped(report.file), margin=8) for report in reports]


def totals(reports: Sequence[Report], wall_s: float, skipped: int = 0) -> str:
    """Return a line that counts the runs with each verdict."""
    counts = {LABELS[verdict]: sum(report.verdict == verdict for report in reports) for verdict in WORST_FIRST}
    counts[SKIP] = skipped
    parts = [styled(f"{number} {label}", label_style(label)) for label, number in counts.items() if number]
    return wrapped(f"{len(reports) + skipped} scenarios in {wall_s:.1f} s: {', '.join(parts)}")
