"""Runs a swarm plan for `raftsim run`, which loads this module only if an argument is a plan."""

import json
from collections.abc import Mapping, Sequence
from typing import Any

import click

from raftsim.bughunt.plans.plan_file import PlanFile, describe
from raftsim.bughunt.single_run.plan_run import run_plan_file
from raftsim.bughunt.single_run.plan_runner import load_plan
from raftsim.cli.printing import run_output
from raftsim.cli.printing.terminal import Style, styled, wrapped
from raftsim.scenario.run_options import RunOptions
from raftsim.scenario.steps.run_context import Line
from raftsim.scenario.steps.run_report import Report


class SwarmPlanRun:
    """A valid plan that's ready to run."""

    def __init__(self, saved: PlanFile) -> None:
        self._saved = saved
        self.tier = saved.plan.tier

    def run(self, options: RunOptions, *, as_json: bool) -> Report:
        """Run the plan and print its result."""
        report = run_plan_file(self._saved, options)
        if as_json:
            lines = [json.dumps(report.plain())]
        else:
            lines = [*self._step_lines(report), *run_output.ending(report, options.replay(report))]
        print("\n".join(lines), flush=True)
        return report

    def _step_lines(self, report: Report) -> list[str]:
        """Return the heading, and the steps that were due before the run ended."""
        saved = self._saved
        due = [Line(step.at_s, describe(step)) for step in saved.plan.steps if step.at_s <= (report.virtual_s or 0)]
        first = wrapped(f"{styled(saved.name, Style.BOLD)}  (seed {report.seed}, swarm plan for the {self.tier} tier)")
        return [first, *map(run_output.line_text, due)]


def load_plans(names: Sequence[str], flags: Mapping[str, Any]) -> dict[str, SwarmPlanRun]:
    """Return the swarm plans among `names`, or fail if an option doesn't apply to them."""
    plans = {name: SwarmPlanRun(saved) for name in names if (saved := load_plan(name, flags["machine"], flags["tier"]))}
    for flag in ("live", "set", "watch", "speed", "until"):
        if plans and flags[flag]:
            click.get_current_context().fail(f"-{flag} only applies to scenarios, but {min(plans)} is a swarm plan")
    return plans
