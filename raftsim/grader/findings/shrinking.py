"""Shrink a finding's run on a budget that leaves time for the other findings.

A liveness failure is expensive to shrink. The run continues until a distant deadline, and the time of the violation
doesn't show which faults came too late to matter. So the search uses an earlier deadline, starts by dropping the last
faults, and confirms its result with the real deadline.

Most findings are races, which rarely survive the removal of half the faults. So the search first removes a few faults
at a time, starting with the last ones, because that leaves everything before them unchanged.
"""

from __future__ import annotations

from dataclasses import replace
from typing import Final

from raftsim.grader.findings.symptoms import LIVENESS_INVARIANTS, Observation, Symptom, observe
from raftsim.grader.results.shortest_run import Search
from raftsim.grader.results.sweep_subject import UserRaft
from raftsim.grader.simulating.faults import Plan
from raftsim.grader.simulating.run import Run, RunResult

# Calls into the implementation for shrinking one run. A time limit would make the result depend on the machine.
MAX_SHRINK_CALLS: Final = 40_000
CONFIRMATIONS: Final = 3  # number of plans to try with the real deadline


class Shrinker:
    """A search for a smaller plan with which `seed` still has `symptom`. `effort` multiplies its budget."""

    def __init__(self, subject: UserRaft, seed: int, symptom: Symptom, effort: int = 1) -> None:
        self._subject = subject
        self._seed = seed
        self._symptom = symptom
        self._calls_left = effort * MAX_SHRINK_CALLS
        self._failing: list[Plan] = []  # from largest to smallest

    @property
    def is_exhausted(self) -> bool:
        """Whether the search stopped because it had used up its budget."""
        return self._calls_left <= 0

    def shrink(self, plan: Plan) -> tuple[Plan, Observation]:
        """Return the smallest plan found, and the observation of its run with the real deadline.

        The plan keeps the earlier deadline, because recording the rest of a stuck run would be slow and add nothing.
        """
        if self._symptom.invariant in LIVENESS_INVARIANTS:
            start = self._shortest_prefix(plan)
        else:
            ending, _ = self._attempt(plan)
            start = ending.plan  # without the faults that come after the violation
        while self._calls_left > 0 and (smaller := self._remove_backward(start)) != start:
            start = smaller
        Search(self._attempt, self._calls_left).shortest(start)
        for candidate in [*dict.fromkeys(reversed(self._failing))][:CONFIRMATIONS]:
            observation = self._observe(replace(candidate, is_impatient=False))
            if observation.symptom == self._symptom:
                return candidate, observation
        return plan, self._observe(plan)

    def _shortest_prefix(self, plan: Plan) -> Plan:
        """Bisect for the last fault that's needed. Unlike other removals, this doesn't change the run's start."""
        faults = tuple(sorted(plan.faults, key=lambda fault: fault.at))
        too_few, enough = 0, len(faults)
        while enough - too_few > 1 and self._calls_left > 0:
            count = (too_few + enough) // 2
            candidate = replace(plan, faults=faults[:count])
            _, fails = self._attempt(candidate)
            too_few, enough = (too_few, count) if fails else (count, enough)
        return self._failing[-1] if self._failing else plan

    def _remove_backward(self, plan: Plan) -> Plan:
        """Try removing each fault once, from last to first. Each success doubles the number to remove next."""
        faults = sorted(plan.faults, key=lambda fault: fault.at)
        end, count = len(faults), 1
        while end > 0 and self._calls_left > 0:
            first = max(0, end - count)
            candidate = replace(plan, faults=(*faults[:first], *faults[end:]))
            _, fails = self._attempt(candidate)
            if fails:
                plan = candidate
                del faults[first:end]
            if fails or end - first == 1:
                end = first
            count = 2 * count if fails else 1
        return plan

    def _attempt(self, plan: Plan) -> tuple[RunResult, bool]:
        observation = self._observe(replace(plan, is_impatient=True))
        self._calls_left -= observation.ending.calls
        fails = observation.symptom == self._symptom
        if fails:
            self._failing.append(observation.ending.plan)
        return observation.ending, fails

    def _observe(self, plan: Plan) -> Observation:
        subject = self._subject
        return observe(Run(subject.load(), self._seed, subject.options, plan), subject.library)
