"""Defines `Repair`, the steps for a whole cluster."""

from __future__ import annotations

from dataclasses import dataclass

from raftsim.ops.why.findings import Cause, Finding, Step


@dataclass(frozen=True, slots=True)
class Repair:
    """`steps` are in order. `fallbacks` are for when a step turns out to be impossible, and each has a condition."""

    steps: tuple[Step, ...] = ()
    fallbacks: tuple[Step, ...] = ()

    def steps_for(self, finding: Finding) -> tuple[Step, ...]:
        """Return the part of this repair that concerns a finding, in the same order."""
        steps = (*self.steps, *self.fallbacks)
        if finding.cause in (Cause.SEVERAL_CLUSTERS, Cause.NO_QUORUM, Cause.NO_LEADER):
            return steps
        return tuple(step for step in steps if step.concerns(finding) or step in finding.steps) or steps
