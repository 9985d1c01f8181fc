"""The output of `raftsim sweep`: rare situations, the figures, each distinct failure, and the totals."""

import json
from collections.abc import Sequence
from typing import Final

from raftsim.base.phrases import counted
from raftsim.base.tiers import AGENT_TIER_ONLY, PROTOCOL
from raftsim.bughunt.sweep import seed_result, sweep_output
from raftsim.bughunt.sweep.seed_result import BLOCKED
from raftsim.bughunt.sweep.subjects import EXCEPTION, Subject, Swarm
from raftsim.bughunt.sweep.sweep_job import SweepJob
from raftsim.bughunt.sweep.sweep_output import LABELS
from raftsim.bughunt.sweep.tally import OTHERS
from raftsim.cli.printing.breakdown_table import breakdown_lines
from raftsim.cli.printing.fitted_table import described_list
from raftsim.cli.printing.results import INDENT, result_line, suggestion
from raftsim.cli.printing.terminal import wrapped
from raftsim.report.distribution_text import TITLES, caveats, replays, statistics
from raftsim.report.sweep_result import ComparisonResult, SweepResult

MAX_FAILURES_SHOWN: Final = 20  # maximum distinct failures to print (the JSON output has them all)


def summary_lines(job: SweepJob, result: SweepResult) -> list[str]:
    """Return the lines that summarize a finished or interrupted sweep."""
    lines = []
    if job.single_result is not None and job.single_result.drawn:
        lines += [
            wrapped(f"Random choices: {json.dumps(job.single_result.drawn)}", hanging=INDENT),
            f"Digest: {job.single_result.digest}",
            "",
        ]
    # Failures follow the long coverage list, so that they stay on the screen.
    lines += [*_coverage_lines(job), *_figure_lines(result)]
    lines += [line for breakdown in result["vary"] for line in breakdown_lines(breakdown)]
    return [*lines, *_blocked_lines(job), *_failure_lines(job), *_total_lines([job], result["wall_s"])]


def comparison_lines(jobs: Sequence[SweepJob], result: ComparisonResult) -> list[str]:
    """Return the lines that summarize a finished or interrupted comparison."""
    lines = []
    for design in result["designs"]:
        lines += [line for breakdown in design["vary"] for line in breakdown_lines(breakdown, design["set"])]
    lines += breakdown_lines(result["comparison"])
    lines += [line for job in jobs for line in _failure_lines(job, max(1, MAX_FAILURES_SHOWN // len(jobs)))]
    return [*lines, *_total_lines(jobs, result["wall_s"])]


def _figure_lines(result: SweepResult) -> list[str]:
    lines = []
    for name, figure in result["figures"].items():
        if figure is None:
            continue
        values = ", ".join(f"{label} {text}" for label, text in statistics(figure).items() if text is not None)
        lines += [wrapped(f"{TITLES[name]} in {counted(figure['runs'], 'seed')}: {values}", hanging=INDENT)]
        lines += [wrapped(caveat, indent=INDENT) for caveat in caveats(figure)]
        lines += [*(suggestion(text, command, indent=INDENT) for text, command in replays(figure)), ""]
    return [*lines, wrapped(result["caveat"]), ""] if result["caveat"] else lines


def _failure_lines(job: SweepJob, limit: int = MAX_FAILURES_SHOWN) -> list[str]:
    lines = []
    groups = job.tally.ordered()
    for name, group in groups[:limit]:
        label = "FAIL" if group.verdict == seed_result.FAILED else "VACUOUS"
        first_seed = min(group.seeds)
        heading = name if name == OTHERS else group.failed_check
        lines += [result_line(label, f"{counted(len(group.seeds), 'seed')}: {heading}")]
        if group.text:
            lines += [wrapped(f"    seed {first_seed}, " + "\n    ".join(group.text.splitlines()))]
        lines += [suggestion("Replay", job.replay(first_seed), indent=INDENT)]
        shrink = job.subject.shrink(first_seed)
        if shrink and group.verdict == seed_result.FAILED and group.failed_check != EXCEPTION:
            lines += [suggestion("Shrink", shrink, indent=INDENT)]
        lines += [""]
    if len(groups) > limit:
        lines += [
            f"... and {counted(len(groups) - limit, 'more distinct failure')} (use -json to see them all)",
            "",
        ]
    return lines


def _coverage_lines(job: SweepJob) -> list[str]:
    tally = job.tally
    rows = [
        (f"in {counted(tally.seen[fact][0], 'seed')}", LABELS.get(fact, fact))
        for fact in job.subject.facts
        if fact in tally.seen
    ]
    rows += [("never seen", LABELS.get(fact, fact)) for fact in sweep_output.missed(job.subject, tally)]
    return [described_list(rows), ""] if rows else []


def _total_lines(jobs: Sequence[SweepJob], wall_s: float) -> list[str]:
    subject, tallies = jobs[0].subject, [job.tally for job in jobs]
    unit = "run" if len(jobs) > 1 else "seed"
    done, passed = sum(len(tally.done) for tally in tallies), sum(tally.passed for tally in tallies)
    failed = sum(tally.count(seed_result.FAILED) for tally in tallies)
    vacuous = sum(tally.count(seed_result.VACUOUS) for tally in tallies)
    remaining = sum(job.remaining_seeds for job in jobs)
    if failed:
        label = "FAIL"
    elif vacuous:
        label = "VACUOUS"
    elif remaining:
        label = "STOPPED"
    elif not passed:
        label = "BLOCKED"
    else:
        label = "PASS"
    counts = f"{passed:,} of {counted(done, unit)} passed, {failed:,} failed, {vacuous:,} vacuous"
    if blocked := sum(tally.count(seed_result.BLOCKED) for tally in tallies):
        counts += f", {blocked:,} unavoidably blocked"
    lines = [result_line(label, f"{subject.name}: {counts}")]
    events, virtual_s = sum(tally.events for tally in tallies), sum(tally.virtual_s for tally in tallies)
    lines.append(f"      {events:,} events, {virtual_s:,.0f} s of virtual time in {wall_s:.1f} s")
    if label == "PASS" and _has_agent_counterpart(subject):
        lines.append(f"      Not run: {AGENT_TIER_ONLY}. Use -tier=agent for those.")
    if remaining:
        lines.append(
            wrapped(f"      {counted(remaining, unit)} remaining. To continue, rerun the command with -resume.")
        )
    return lines


def _has_agent_counterpart(subject: Subject) -> bool:
    """A saved plan belongs to its tier, and the agent tier's swarm has no custom state machines."""
    return isinstance(subject, Swarm) and subject.tier == PROTOCOL and subject.saved is None and not subject.machine


def _blocked_lines(job: SweepJob) -> list[str]:
    groups = [group for group in job.tally.groups.values() if group.verdict == BLOCKED]
    if not groups:
        return []
    example = min(groups, key=lambda group: min(group.seeds))
    seed = min(example.seeds)
    seeds = counted(job.tally.count(BLOCKED), "seed")
    return [
        result_line("BLOCKED", f"{seeds}: a membership change raced with a failure (not a bug)"),
        wrapped(f"    seed {seed}, {example.text}"),
        suggestion("Replay", job.replay(seed), indent=INDENT),
        "",
    ]
