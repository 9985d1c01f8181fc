"""The output of `raftsim sweep`: rare situations, the figures, each distinct failure, and the totals."""

import json
from typing import Final

from raftsim.base.phrases import counted
from raftsim.base.tiers import AGENT_TIER_ONLY, PROTOCOL
from raftsim.bughunt.sweep import seed_result, sweep_output
from raftsim.bughunt.sweep.seed_result import BLOCKED
from raftsim.bughunt.sweep.subjects import EXCEPTION, Subject, Swarm
from raftsim.bughunt.sweep.sweep_job import SweepJob
from raftsim.bughunt.sweep.sweep_output import LABELS
from raftsim.bughunt.sweep.tally import OTHERS
from raftsim.cli.printing.fitted_table import described_list
from raftsim.cli.printing.results import INDENT, result_line, suggestion
from raftsim.cli.printing.terminal import wrapped
from raftsim.report.distribution_text import TITLES, caveats, replays, statistics

MAX_FAILURES_SHOWN: Final = 20  # maximum distinct failures to print (the JSON output has them all)


def summary_lines(job: SweepJob, wall_s: float) -> list[str]:
    """Return the lines that summarize a finished or interrupted sweep."""
    lines = []
    if job.single_result is not None and job.single_result.drawn:
        lines += [
            wrapped(f"Random choices: {json.dumps(job.single_result.drawn)}", hanging=INDENT),
            f"Digest: {job.single_result.digest}",
            "",
        ]
    # Failures follow the long coverage list, so that they stay on the screen.
    lines += [*_coverage_lines(job), *_figure_lines(job), *_blocked_lines(job), *_failure_lines(job)]
    return [*lines, *_total_lines(job, wall_s)]


def _figure_lines(job: SweepJob) -> list[str]:
    lines = []
    for name, figure in sweep_output.figures(job.subject, job.tally).items():
        if figure is None:
            continue
        values = ", ".join(f"{label} {text}" for label, text in statistics(figure).items() if text is not None)
        lines += [wrapped(f"{TITLES[name]} in {counted(figure['measured'], 'seed')}: {values}", hanging=INDENT)]
        lines += [wrapped(caveat, indent=INDENT) for caveat in caveats(figure)]
        lines += [*(suggestion(text, command, indent=INDENT) for text, command in replays(figure)), ""]
    return lines


def _failure_lines(job: SweepJob) -> list[str]:
    lines = []
    groups = job.tally.ordered()
    for name, group in groups[:MAX_FAILURES_SHOWN]:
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
    if len(groups) > MAX_FAILURES_SHOWN:
        lines += [
            f"... and {counted(len(groups) - MAX_FAILURES_SHOWN, 'more distinct failure')} (use -json to see them all)",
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


def _total_lines(job: SweepJob, wall_s: float) -> list[str]:
    tally = job.tally
    failed = tally.count(seed_result.FAILED)
    vacuous = tally.count(seed_result.VACUOUS)
    if failed:
        label = "FAIL"
    elif vacuous:
        label = "VACUOUS"
    elif job.remaining_seeds:
        label = "STOPPED"
    elif not tally.passed:
        label = "BLOCKED"
    else:
        label = "PASS"
    counts = f"{tally.passed:,} of {counted(len(tally.done), 'seed')} passed, {failed:,} failed, {vacuous:,} vacuous"
    if blocked := tally.count(seed_result.BLOCKED):
        counts += f", {blocked:,} unavoidably blocked"
    lines = [result_line(label, f"{job.subject.name}: {counts}")]
    lines.append(f"      {tally.events:,} events, {tally.virtual_s:,.0f} s of virtual time in {wall_s:.1f} s")
    if label == "PASS" and _has_agent_counterpart(job.subject):
        lines.append(f"      Not run: {AGENT_TIER_ONLY}. Use -tier=agent for those.")
    if job.remaining_seeds:
        remaining = counted(job.remaining_seeds, "seed")
        lines.append(wrapped(f"      {remaining} remaining. To continue, rerun the command with -resume."))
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
