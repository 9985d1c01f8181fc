"""Runs a scenario once. The result is plain data, because it may come from another copy of this package."""

import re
from collections.abc import Callable
from dataclasses import dataclass
from typing import Final

from raftsim.bughunt.shrink.fault_meter import Condition, FaultMeter
from raftsim.bughunt.sweep.seed_result import signature
from raftsim.scenario.language.load import parse
from raftsim.scenario.language.problems import BadScenario
from raftsim.scenario.model.conditions import NUMBERS
from raftsim.scenario.model.scenario_model import Scenario
from raftsim.scenario.runner import run_simulated
from raftsim.scenario.steps.run_report import EXPECTATION, LIVENESS, VIOLATED, with_state

ASSERTION_CHECKS: Final = (LIVENESS, EXPECTATION)  # the checks for the scenario's own assertions
_COUNTS: Final = re.compile(rf"\b(?:{'|'.join(NUMBERS)}|acked):")


@dataclass(frozen=True, slots=True)
class RunResult:
    """The result of a run.

    - `failed_check` and `reason`: the violation, or empty if there was none.
    - `step`: the index of the step in which the run ended, or None if it ended after the steps.
    - `assertion`: the text of that step, or of the expectation that failed.
    - `output`: the lines that the run printed.
    - `lease`: the allowed clock drift, or None if lease reads are disabled.
    """

    seed: int
    failed_check: str
    reason: str
    problem: str  # `reason` without the cluster state
    step: int | None
    assertion: str
    output: tuple[str, ...]
    condition: Condition
    lease: float | None

    @property
    def signature(self) -> str:
        """The signature that a sweep uses to group failures. See `seed_result.signature`."""
        return signature(self.failed_check, self.problem)


RunCandidate = Callable[
    [str, int], RunResult | None
]  # takes scenario text and a seed, and returns None if the text is invalid


def run(text: str, seed: int) -> RunResult | None:
    """Run the scenario in `text` in virtual time."""
    try:
        scenario = parse(text, "")
    except BadScenario:
        return None
    faults = FaultMeter()
    output = []
    report = run_simulated(
        scenario,
        seed,
        lambda line: output.append(f"{line.time_s:8.3f}s  {line.text}"),
        [faults.observe],
        digested=False,
    )
    settings = scenario.cluster.settings
    violated = report.verdict == VIOLATED
    step, assertion = _ended_in(scenario, text, report.line)
    return RunResult(
        seed=seed,
        failed_check=report.failed_check if violated else "",
        reason=with_state(report.problem, report.state) if violated else "",
        problem=report.problem if violated else "",
        step=step,
        assertion=assertion,
        output=tuple(output),
        condition=faults.condition(report.virtual_s or 0.0, settings.election_timeout_max_s, scenario.cluster.nodes),
        lease=settings.max_clock_drift if settings.lease_reads else None,
    )


def is_same_failure(first: RunResult, other: RunResult) -> bool:
    """Return whether `other` is the same failure as `first`: it has the same signature and isn't easier to trigger."""
    if other.signature != first.signature or other.lease not in (None, first.lease):
        return False
    if first.failed_check in ASSERTION_CHECKS:
        if other.assertion != first.assertion or not other.condition.is_as_capable_as(first.condition):
            return False
        if _COUNTS.search(first.assertion) and other.condition.requests < first.condition.requests:
            return False  # the assertion's count may depend on the number of requests
    return other.condition.retains_as_much_data_as(first.condition)


def _ended_in(scenario: Scenario, text: str, line: int) -> tuple[int | None, str]:
    """Return the index of the step on `line`, if there is one, and the text of the assertion on that line."""
    for condition in scenario.expect:
        if condition.line == line:
            return None, condition.text
    for number, step in enumerate(scenario.steps):
        if step.line == line:
            return number, text.splitlines()[line - 1]
    return None, ""
