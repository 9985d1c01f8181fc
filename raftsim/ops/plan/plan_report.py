"""`raftsim plan -report`: writes a page that replays the plan, its gravest failure, and a safe order."""

from collections.abc import Iterator, Sequence
from dataclasses import asdict
from itertools import groupby
from operator import itemgetter

from raftsim.bughunt.single_run.scenario_report import run_with_report
from raftsim.ops.plan.assessment import Assessment
from raftsim.ops.plan.example_scenarios import Example, whole_plan
from raftsim.ops.plan.outcomes import SAFE
from raftsim.ops.plan.plan import WAITING, format_step
from raftsim.ops.plan.step_safety import Row
from raftsim.ops.plan.verdict_text import consequence, event, prediction, verdict
from raftsim.report import report_files
from raftsim.report.plan_section import PlanRun, PlanStep
from raftsim.report.report_model import Run, document
from raftsim.report.report_page import page
from raftsim.scenario.language.load import parse
from raftsim.scenario.language.yaml_output import read, verb_of
from raftsim.scenario.run_options import RunOptions


def write_report(file: str, assessment: Assessment, order: Assessment | None, failure: Example | None) -> None:
    """Write the report, with a safe `order` and the gravest `failure` if they exist. Raises Failure."""
    name = assessment.plan.name
    example = whole_plan(assessment, f"{name[:55]}-plan", "The plan, without further failures.")
    shown = [_whole("The plan", assessment, example)]
    if failure is not None:
        run = _run_example(failure)
        steps = _failing_steps(assessment, run)
        shown.append((PlanRun("The failure", verdict(assessment), safe=False, steps=steps), run))
    if order is not None:
        example = whole_plan(order, f"{name[:55]}-safe", "A safe order of the steps, without further failures.")
        shown.append(_whole("A safe order", order, example))
    plan = [part for part, _ in shown]
    runs = [run for _, run in shown]
    report_files.save_report(file, page(runs, plan), {**document(runs), "plan": [asdict(part) for part in plan]})


def _whole(title: str, assessment: Assessment, example: Example) -> tuple[PlanRun, Run]:
    run = _run_example(example)
    safe = assessment.outcome == SAFE
    return PlanRun(title, verdict(assessment), safe, tuple(_steps(assessment, run))), run


def _run_example(example: Example) -> Run:
    scenario = parse(example.text, f"{example.name}.yaml")
    run = run_with_report(scenario, example.seed, RunOptions(example.seed, report="plan.html"), lambda _: None).page
    assert isinstance(run, Run)
    return run


def _steps(assessment: Assessment, run: Run) -> Iterator[PlanStep]:
    """Yield the initial state and every step of the plan."""
    positions = _change_positions(run)
    yield _step("Start", assessment.rows[0], _time_after(run, 0))
    for number, place in enumerate(positions, 1):
        step = format_step(assessment.plan.steps[assessment.plan.change_positions[number - 1]])
        row = assessment.rows[number] if number < len(assessment.rows) else None
        yield _step(f"{number}. {step}", row, _time_after(run, place))


def _step(step: str, row: Row | None, time_s: float | None) -> PlanStep:
    """Describe a step. `row` is None if the plan ended before it."""
    if row is None:
        return PlanStep(step, "not reached", safe=False, detail="", time_s=None)
    problem = row.problem
    members = row.members
    if problem is not None and problem.refused:
        return PlanStep(step, "fails", safe=False, detail=consequence(row), time_s=time_s)
    state = f"{len(members.working)}/{len(members.voters)} voters are up."
    safe = problem is None and row.tolerance > 0
    status = f"tolerates {max(0, row.tolerance)}"
    if problem is None:
        pause = prediction(row.downtime_with_failure, row.with_failure)
        return PlanStep(step, status, safe, f"{state} Write downtime after one more failure: {pause}.", time_s)
    return PlanStep(step, status, safe, f"{state} {consequence(row)}", time_s)


def _failing_steps(assessment: Assessment, run: Run) -> tuple[PlanStep, ...]:
    """Return the steps of the shortest scenario. The last one includes the further failure."""
    problem = assessment.worst_problem
    assert problem is not None
    steps = read(run.facts.scenario)["steps"]
    failure = problem.failure
    timed_steps = [(_time_after(run, place), format_step(steps[place])) for place in _change_positions(run)]
    if failure is not None:
        timed_steps[-len(failure.steps) :] = [(timed_steps[-1][0], event(failure))]
    # Simultaneous steps share a row.
    together = [(time_s, ", ".join(text for _, text in group)) for time_s, group in groupby(timed_steps, itemgetter(0))]
    *before, (time_s, last) = together or [(_time_after(run, 0), "Start")]
    if problem.refused:
        status = "fails"
    elif problem.unmet:
        status = "a check fails"
    else:
        status = "writes stop"
    end = PlanStep(last, status, safe=False, detail="", time_s=time_s)  # the verdict has the details
    return *(PlanStep(text, "", safe=True, detail="", time_s=time_s) for time_s, text in before), end


def _change_positions(run: Run) -> Sequence[int]:
    """Return the positions of the steps that change the cluster."""
    steps = read(run.facts.scenario)["steps"]
    return [number for number, step in enumerate(steps) if verb_of(step) not in WAITING]


def _time_after(run: Run, number: int) -> float | None:
    """Return the time right after a step of the scenario, or None if the run ended before it."""
    steps = run.facts.steps
    if number + 1 < len(steps) and steps[number + 1].time_s is not None:
        return steps[number + 1].time_s
    return run.trace.end_s if run.trace is not None and steps[number].time_s is not None else None
