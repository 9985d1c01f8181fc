"""Formats the result of a sweep as JSON or JUnit XML."""

from collections.abc import Sequence
from typing import Final

from raftsim.bughunt.agent_swarm import excuses
from raftsim.bughunt.swarm import coverage
from raftsim.bughunt.sweep.breakdown import by_vary, summaries
from raftsim.bughunt.sweep.seed_result import BLOCKED, FAILED, VACUOUS
from raftsim.bughunt.sweep.subjects import ScenarioSubject, Subject
from raftsim.bughunt.sweep.tally import Tally
from raftsim.report.sweep_result import SweepResult
from raftsim.scenario.junit_xml import ERROR, FAILURE, SKIPPED, Case, document

SCHEMA: Final = "raftsim.sweep/1"
LABELS: Final = {**coverage.LABELS, **excuses.LABELS}  # the display text for the keys of `seen`


def plain(subject: Subject, seeds: range, tally: Tally, wall_s: float) -> SweepResult:
    """Return the result as JSON data for `-json`."""
    return {
        "schema": SCHEMA,
        "subject": subject.name,
        "seeds": [seeds.start, seeds.stop - 1],
        "done": len(tally.done),
        "passed": tally.passed,
        "failed": tally.count(FAILED),
        "vacuous": tally.count(VACUOUS),
        "blocked": tally.count(BLOCKED),
        "blocked_seeds": tally.blocked_seeds(),
        "failures": [
            {
                "signature": name,
                "verdict": group.verdict,
                "failed_check": group.failed_check,
                "text": group.text,
                "count": len(group.seeds),
                "first_seed": min(group.seeds),
                "replay": subject.replay(min(group.seeds)),
            }
            for name, group in tally.ordered()
        ],
        "figures": summaries(subject, tally.figures, len(tally.done)),
        "caveat": tally.caveat,
        "set": _settings(subject),
        "vary": by_vary(subject, tally),
        "seen": {fact: {"seeds": count, "first_seed": first} for fact, (count, first) in sorted(tally.seen.items())},
        "never_seen": [fact for fact in subject.facts if fact not in tally.seen],
        "missed": missed(subject, tally),
        "events": tally.events,
        "virtual_s": round(tally.virtual_s, 6),
        "work_s": round(tally.work_s, 3),
        "wall_s": round(wall_s, 3),
    }


def junit(sweeps: Sequence[tuple[Subject, Tally]], wall_s: float, *, workers_failed: bool = False) -> str:
    """Return JUnit XML with one test case per run. A vacuous run is an error, and a blocked run is skipped."""
    name = sweeps[0][0].name
    cases = [case for subject, tally in sweeps for case in _cases(subject, tally)]
    if workers_failed:  # Otherwise, a CI server would show an incomplete sweep as passed.
        cases.append(Case(name, "remaining seeds", ERROR, "workers", "the workers failed"))
    return document(f"raftsim sweep {name}", cases, wall_s)


def _cases(subject: Subject, tally: Tally) -> list[Case]:
    group_of = {seed: (name, group) for name, group in tally.groups.items() for seed in group.seeds}
    cases = []
    for seed in sorted(tally.done):
        case = Case(subject.name, ", ".join([*_settings(subject), f"seed {seed}"]))
        if seed in group_of:
            name, group = group_of[seed]
            kind = {FAILED: FAILURE, BLOCKED: SKIPPED}.get(group.verdict, ERROR)
            case = case._replace(
                kind=kind,
                failed_check=group.failed_check,
                message=name,
                text=f"{group.text}\nReplay: {subject.replay(seed)}",
            )
        cases.append(case)
    return cases


def _settings(subject: Subject) -> list[str]:
    return list(subject.settings) if isinstance(subject, ScenarioSubject) else []


def missed(subject: Subject, tally: Tally) -> list[str]:
    """Return the rare events that the subject could have caused, but that didn't occur with any seed."""
    possible = subject.possible_facts
    return [fact for fact in subject.facts if fact in possible and fact not in tally.seen]
