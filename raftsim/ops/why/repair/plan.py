"""Defines `Repair`, the steps for a whole cluster, and divides them among the findings."""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from typing import Final

from raftsim.ops.why.findings import Cause, Finding, Step, gravest_first

_SEE_OTHER_FINDINGS: Final = Step("Follow the steps of the other findings")
_WHOLE_CLUSTER: Final = (Cause.SEVERAL_CLUSTERS, Cause.NO_QUORUM, Cause.NO_LEADER)


@dataclass(frozen=True, slots=True)
class Repair:
    """`steps` are in order. `fallbacks` are for when a step turns out to be impossible, and each has a condition."""

    steps: tuple[Step, ...] = ()
    fallbacks: tuple[Step, ...] = ()
    choices: tuple[tuple[str, Repair], ...] = ()  # if the operator has to choose: each history's servers and its repair

    def divide_among(self, findings: Sequence[Finding]) -> tuple[Finding, ...]:
        """Return the findings, gravest first, with their parts of this repair.

        A script may run every finding's steps in turn, so each step is in one finding, and the order is kept.
        """
        findings = gravest_first(sorted(findings, key=self._first_step_for))
        parts = zip(findings, _divide(self.steps, findings), _divide(self.fallbacks, findings), strict=True)
        return tuple(
            replace(finding, steps=(*steps, *fallbacks) or (_SEE_OTHER_FINDINGS,))
            for finding, steps, fallbacks in parts
        )

    def _first_step_for(self, finding: Finding) -> int:
        return next((index for index, step in enumerate(self.steps) if step.concerns(finding)), len(self.steps))


def _divide(steps: Sequence[Step], findings: Sequence[Finding]) -> list[list[Step]]:
    parts: list[list[Step]] = [[] for _ in findings]
    owner = len(findings) - 1
    for step in reversed(steps):
        owner = _owner(step, findings[: owner + 1])
        parts[owner].insert(0, step)
    return parts


def _owner(step: Step, findings: Sequence[Finding]) -> int:
    """Return the index of the gravest finding that justifies a destructive step, or else of the most specific one."""
    related = [index for index, finding in enumerate(findings) if step.concerns(finding) or step in finding.steps]
    if step.destructive:
        related += (index for index, finding in enumerate(findings) if finding.cause in _WHOLE_CLUSTER)
        return min(related, default=len(findings) - 1)
    return max(related, default=len(findings) - 1)
