"""Maintenance trials: model a real cluster with `twin`, check a plan with `plan`, and then carry the plan out."""

from tests.trials.maintenance.grader import describe, summarize, violations
from tests.trials.maintenance.trial import run_trial

__all__ = ["describe", "run_trial", "summarize", "violations"]
