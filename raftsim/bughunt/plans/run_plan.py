"""A swarm run as plain data. The same code executes it in search, replay, and shrinking."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from random import Random
from typing import Any

from raftsim.base.tiers import Tier


@dataclass(frozen=True, slots=True)
class Step:
    """One action. It keeps its `number` and its time when other steps are deleted. `arguments` are JSON values."""

    number: int
    at_s: float
    action: str
    arguments: Mapping[str, Any] = field(default_factory=dict)


@dataclass(frozen=True, slots=True)
class RunPlan:
    """Everything that determines a run. Any subset of `steps` is also a valid plan.

    `setup` has the JSON values that differ from the tier's defaults. The final repair starts at `storm_s`.
    """

    tier: Tier
    seed: int
    storm_s: float
    setup: Mapping[str, Any]
    steps: tuple[Step, ...]

    def random_for(self, step: Step) -> Random:
        """Return a generator for the choices that depend on the cluster's state when the step runs."""
        return Random(f"{self.seed}/step/{step.number}")
