"""The output of `raftsim plan`: the verdict, a table of the steps, the runbook, and a page that plays them."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import asdict, dataclass, replace
from itertools import groupby, pairwise
from math import ceil, floor
from operator import itemgetter
from statistics import median
from typing import Any, Final

from raftsim.cli.printing.tables import columnize
from raftsim.cli.runs import play_scenarios
from raftsim.cli.runs.scenario_arguments import RunOptions
from raftsim.ops.plan.assessment import Assessment, Pause, Row, Suggestion, shortest_scenario
from raftsim.ops.plan.plan import ELECTIONS, WAITING, Entry, NoRunbook, runbook, words
from raftsim.ops.plan.rehearsal import DISK, LINK, Failure
from raftsim.report.plan_section import PlanRun, PlanStep
from raftsim.report.report_model import Run, document
from raftsim.report.report_page import page
from raftsim.scenario.language.load import parse
from raftsim.scenario.language.yaml_output import Step, read, verb_of

SAFE = "Safe: any one further failure is survived."
NO_PAUSE_S: Final = 0.1  # a write may take so long at any time


def text(assessment: Assessment, suggestion: Suggestion | None, *, detailed: bool) -> str:
    """The answers and the table. `detailed`: with the table of the suggested order, or why there is none."""
    answer = verdict(assessment)
    if suggestion is not None and suggestion.order is not None and not suggestion.added:
        answer += f" Safe order: {in_order(suggestion.order)}."
    lines = [_itself(assessment), answer]
    if (end := _end(assessment)) != verdict(assessment):
        lines.append(end)
    lines += [_lost_zone(assessment), _assumed(assessment), *_removals(assessment)]
    lines = [*filter(None, lines), "", table(assessment)]
    if detailed and suggestion is not None:
        lines += ["", _suggested(suggestion)]
    return "\n".join(lines)


def _itself(assessment: Assessment) -> str:
    """The answer without further failures, if the plan works then; otherwise the verdict tells why it does not."""
    if (pause := assessment.longest_pause) is None:
        return ""
    return (
        f"The plan itself works: writes {'do not pause' if pause.most_s < NO_PAUSE_S else f'pause for {span(pause)}'}."
    )


def verdict(assessment: Assessment) -> str:
    """One sentence on the first problem."""
    number = assessment.first_problem
    if number is None:
        return SAFE
    row = assessment.rows[number]
    assert row.problem is not None
    if row.problem.refused or row.problem.unmet:
        return _end(assessment)
    if row.problem.failure is not None:
        place = f"Right after step {number} ({row.step})" if number else "Before step 1"
        return f"{place} nothing else may fail: {consequence(row)}"
    if not number and row.members.spare < 0:
        return "Not safe: the cluster accepts no writes even before step 1, because too few voters are up."
    return f"Not safe {_place(assessment, number)}: {consequence(row)}"


def _place(assessment: Assessment, number: int) -> str:
    return f"at step {number} ({assessment.rows[number].step})" if number else "before step 1"


def _lost_zone(assessment: Assessment) -> str:
    """Whether the cluster survives the failure of a whole zone; "" if no zone has two servers."""
    number = assessment.first_lost_zone
    if number is None:
        return "The failure of a whole zone is survived, too." if assessment.has_lost_zones else ""
    problem = assessment.rows[number].lost_zone
    assert problem is not None
    assert problem.failure is not None
    return f"If the whole zone {problem.failure.zone} fails {_place(assessment, number)}, writes stop."


def _assumed(assessment: Assessment) -> str:
    """The condition of all answers: servers that the file has with `up: unknown`."""
    if not (names := assessment.plan.assumed_up):
        return ""
    return f"All this holds only if {' and '.join(names)} {'is' if len(names) == 1 else 'are'} up, which is not known."


def _removals(assessment: Assessment) -> Iterator[str]:
    """The voters that no step removes. Their time varies, and a cluster may have turned that off."""
    for number, (before, row) in enumerate(pairwise(assessment.rows), 1):
        gone = sorted({*before.members.voters} - {*before.members.working, *row.members.voters, *row.step.split()})
        if gone and row.members.voters and not row.step.startswith(("remove", "change", "demote", "peers_json")):
            yield f"Step {number} needs the autopilot to have removed {' and '.join(gone)}: see that it has."


def _end(assessment: Assessment) -> str:
    """The step that the cluster refuses, or the check that fails, which ends the plan, and why; "" if there is none."""
    row, number = assessment.rows[-1], len(assessment.rows) - 1
    if row.problem is None or not (reason := row.problem.refused or row.problem.unmet):
        return ""
    place = f"{'at' if row.problem.refused else 'after'} step {number} ({row.step})" if number else "before step 1"
    return f"Not possible {place}: {reason.removesuffix('.')}."


def _suggested(suggestion: Suggestion) -> str:
    if suggestion.order is None:
        return suggestion.reason
    if not suggestion.added:
        return f"The safe order:\n\n{table(suggestion.order)}"
    servers = f"{suggestion.added} more server{'s' * (suggestion.added > 1)}"
    steps = in_order(suggestion.order)
    return f"{suggestion.reason} With {servers} there is one: {steps}.\n\n{table(suggestion.order)}"


def consequence(row: Row) -> str:
    """The end of a sentence on a step that is not safe."""
    problem = row.problem
    assert problem is not None
    if problem.unmet:
        return f"{problem.unmet}."
    failure = problem.failure
    condition = f"if {event(failure)} then, " if failure is not None else ""
    if row.step.startswith("readdress "):
        return f"{condition}writes stop, because the others look for a moved server at its old address."
    enough = row.members.spare >= (0 if failure is None else 1)
    # A lost disk is the first problem only if the cluster survives the death of the same server.
    if enough or (failure is not None and failure.kind == DISK):
        return (
            f"{condition}no write is acknowledged within {ELECTIONS} election timeouts."
            " The network may be too slow for these timeouts, or cut."
        )
    if failure is None:
        return "writes stop then, without any further failure."
    end = "until it is repaired" if failure.kind == LINK else "until it returns"
    return f"{condition}writes stop {end if problem.mended else 'and do not go on after its return'}."


def event(failure: Failure) -> str:
    """The failure as in `n4 dies`."""
    if failure.kind == LINK:
        return f"the link between {' and '.join(failure.servers)} breaks"
    return f"{failure.servers[0]} {'loses its disk' if failure.kind == DISK else 'dies'}"


def table(assessment: Assessment) -> str:
    """A line for each step: the voters, how many more may fail, and for how long writes pause."""
    heading = ("", "Step", "Voters", "Up", "May fail", "Pause", "With a failure")
    return columnize([heading, *(_cells(number, row) for number, row in enumerate(assessment.rows))])


def _cells(number: int, row: Row) -> tuple[str, ...]:
    name = row.step or "(now)"
    if row.problem is not None and row.problem.refused:
        return str(number), name, "refused"
    members = row.members
    counts = (str(len(members.voters)), str(len(members.working)), str(max(0, row.spare)))
    with_failure = "" if row.problem is not None and row.problem.failure is None else span(row.with_failure)
    return (str(number), name, *counts, span(row.pause), with_failure)


def runbook_text(assessment: Assessment, suggestion: Suggestion | None) -> str:
    """The runbook of the plan or of its safe order, or the reason why there is none."""
    try:
        entries = _runbook(assessment, suggestion)
    except NoRunbook as none:
        return str(none)
    is_order = suggestion is not None and suggestion.order is not None
    lines = ["The runbook of the safe order:" if is_order else "The runbook:"]
    for number, entry in enumerate(entries, 1):
        lines += [
            "",
            f"{number}. {entry.step}",
            *(f"   - {one}" for one in (entry.when, *entry.commands, entry.check) if one),
        ]
    return "\n".join(lines)


def plain_runbook(assessment: Assessment, suggestion: Suggestion | None) -> list[dict[str, Any]] | None:
    """The runbook for `-json`; None if there is none."""
    try:
        entries = _runbook(assessment, suggestion)
    except NoRunbook:
        return None
    return [asdict(entry) for entry in entries]


def _runbook(assessment: Assessment, suggestion: Suggestion | None) -> list[Entry]:
    """Raises NoRunbook."""
    if suggestion is not None and suggestion.order is not None:
        return runbook(suggestion.order.plan)
    if assessment.longest_pause is None:
        raise NoRunbook("There is no runbook, because the plan does not work.")
    return runbook(assessment.plan)


def span(pause: Pause | None) -> str:
    """Such as `0.8 to 5 s`."""
    if (ends := _rounded(pause)) is None:
        return "no end"
    return "none" if ends.most_s < NO_PAUSE_S else f"{ends.least_s:g} to {ends.most_s:g} s"


def _rounded(pause: Pause | None) -> Pause | None:
    """The range in tenths of a second. Rounding makes it no narrower."""
    if pause is None or pause.most_s < NO_PAUSE_S:
        return pause and Pause(0.0, round(pause.most_s, 6))
    return Pause(floor(pause.least_s * 10) / 10, ceil(pause.most_s * 10) / 10)


def in_order(assessment: Assessment) -> str:
    """The steps as in `add n6, promote n6, then remove n2`."""
    *steps, last = [row.step for row in assessment.rows[1:]]
    return ", then ".join(filter(None, (", ".join(steps), last)))


def plain(assessment: Assessment, suggestion: Suggestion | None) -> dict[str, Any]:
    """The result for `-json`."""
    order, pause = suggestion and suggestion.order, _rounded(assessment.longest_pause)
    return {
        "schema": "raftsim.plan/1",
        "safe": assessment.first_problem is None,
        "verdict": verdict(assessment),
        "longest_pause_s": pause and pause.most_s,
        "pause_s": pause,
        "assumed_up": assessment.plan.assumed_up,
        "step": assessment.first_problem,
        "safe_order": [row.step for row in order.rows[1:]] if order else None,
        "steps": [
            {
                "step": row.step,
                "voters": row.members.voters,
                "working": row.members.working,
                "may_fail": row.spare,
                "runs": len(row.pauses_s),
                "median_s": round(median(row.pauses_s), 6) if row.pauses_s else None,
                "worst_s": round(row.worst_s, 6) if row.pauses_s else None,
                "pause_s": _rounded(row.pause),
                "pause_with_failure_s": _rounded(row.with_failure),
                "safe": row.problem is None,
                "failure": row.problem and (one := row.problem.failure) and {"kind": one.kind, "servers": one.servers},
                "lost_zone": row.lost_zone and row.lost_zone.failure and row.lost_zone.failure.zone,
            }
            for row in assessment.rows
        ],
    }


# The scenarios that show a planned maintenance: the plan itself, and the shortest one that is not safe.

PAUSE: Final[Step] = {"run": "2x"}  # so that the steps do not happen at the same moment


@dataclass(frozen=True, slots=True)
class Example:
    """`seed`: the scenario shows the verdict with this seed."""

    name: str
    text: str
    seed: int


def whole_plan(assessment: Assessment, name: str, about: str) -> Example:
    """All steps of the plan, with a pause before and after each."""
    plan = replace(assessment.plan, head={**assessment.plan.head, "name": name, "about": about})
    return Example(name, plan.scenario([PAUSE, *(one for step in plan.steps for one in (step, PAUSE))]), seed=0)


def shortest_failure(assessment: Assessment) -> Example:
    """The fewest steps that show the first problem of a plan that is not safe."""
    number = assessment.first_problem
    assert number is not None
    problem = assessment.rows[number].problem
    assert problem is not None
    name = f"{assessment.plan.name[:55]}-not-safe"
    head = {**assessment.plan.head, "name": name, "about": verdict(assessment)}
    plan = replace(assessment.plan, head=head)
    return Example(name, shortest_scenario(plan, number, problem), problem.seed)


# The page of `-report`: it plays the plan, the failure and the safe order.


def write_report(file: str, assessment: Assessment, order: Assessment | None, failure: Example | None) -> None:
    """`order`: a safe order of the steps. `failure`: a scenario that shows the first problem. Raises Failure."""
    name = assessment.plan.name
    example = whole_plan(assessment, f"{name[:55]}-plan", "The plan, without further failures.")
    shown = [_whole("The plan", assessment, example)]
    if failure is not None:
        run = _play(failure)
        steps = _failing_steps(assessment, run)
        shown.append((PlanRun("The failure", verdict(assessment), safe=False, steps=steps), run))
    if order is not None:
        example = whole_plan(order, f"{name[:55]}-safe", "A safe order of the steps, without further failures.")
        shown.append(_whole("A safe order", order, example))
    plan, runs = [part for part, _ in shown], [run for _, run in shown]
    play_scenarios.save_report(file, page(runs, plan), {**document(runs), "plan": [asdict(part) for part in plan]})


def _whole(title: str, assessment: Assessment, example: Example) -> tuple[PlanRun, Run]:
    run = _play(example)
    safe = assessment.first_problem is None
    return PlanRun(title, verdict(assessment), safe, tuple(_steps(assessment, run))), run


def _play(example: Example) -> Run:
    scenario = parse(example.text, f"{example.name}.yaml")
    run = play_scenarios.play(scenario, example.seed, RunOptions(example.seed, report="plan.html"), lambda _: None).page
    assert run is not None
    return run


def _steps(assessment: Assessment, run: Run) -> Iterator[PlanStep]:
    """The present state, and every step of the plan."""
    acts = _acts(run)
    yield _step("Now", assessment.rows[0], _time_after(run, 0))
    for number, place in enumerate(acts, 1):
        step = words(assessment.plan.steps[assessment.plan.acts[number - 1]])
        row = assessment.rows[number] if number < len(assessment.rows) else None
        yield _step(f"{number}. {step}", row, _time_after(run, place))


def _step(step: str, row: Row | None, time_s: float | None) -> PlanStep:
    """`row`: None if the plan ended before this step."""
    if row is None:
        return PlanStep(step, "not reached", safe=False, detail="", time_s=None)
    problem, members = row.problem, row.members
    if problem is not None and problem.refused:
        return PlanStep(step, "refused", safe=False, detail=f"Not possible: {problem.refused}", time_s=time_s)
    state = f"{len(members.working)} of {len(members.voters)} voters are up."
    safe = problem is None and row.spare > 0
    status = f"{max(0, row.spare)} may fail"
    if problem is None:
        pause = span(row.with_failure)
        return PlanStep(step, status, safe, f"{state} With one further failure, writes pause for {pause}.", time_s)
    text = consequence(row)
    return PlanStep(step, status, safe, f"{state} {text[0].upper()}{text[1:]}", time_s)


def _failing_steps(assessment: Assessment, run: Run) -> tuple[PlanStep, ...]:
    """The steps of the shortest scenario. The last one is, or includes, the further failure."""
    number = assessment.first_problem
    problem = None if number is None else assessment.rows[number].problem
    assert problem is not None
    steps, acts, failure = read(run.facts.scenario)["steps"], _acts(run), problem.failure
    timed_steps = [(_time_after(run, place), words(steps[place])) for place in acts]
    if failure is not None:
        timed_steps[-len(failure.steps) :] = [(timed_steps[-1][0], event(failure))]
    # steps at the same moment are one
    together = [(time_s, ", ".join(text for _, text in some)) for time_s, some in groupby(timed_steps, itemgetter(0))]
    *before, (time_s, last) = together or [(_time_after(run, 0), "Now")]
    status = "refused" if problem.refused else "a check fails" if problem.unmet else "writes stop"
    end = PlanStep(last, status, safe=False, detail="", time_s=time_s)  # the verdict has the details
    return *(PlanStep(text, "", safe=True, detail="", time_s=time_s) for time_s, text in before), end


def _acts(run: Run) -> Sequence[int]:
    """The positions of the steps that change the cluster."""
    steps = read(run.facts.scenario)["steps"]
    return [number for number, step in enumerate(steps) if verb_of(step) not in WAITING]


def _time_after(run: Run, number: int) -> float | None:
    """The moment right after a step of the scenario; None if the run ended before it."""
    steps = run.facts.steps
    if number + 1 < len(steps) and steps[number + 1].time_s is not None:
        return steps[number + 1].time_s
    return run.trace.end_s if run.trace is not None and steps[number].time_s is not None else None
