"""Outage trials: inject random faults into a real cluster, then grade what `raftsim why -json` says about it."""

from tests.trials.outages.summary import describe, summarize, violations
from tests.trials.outages.trial import run_trial

__all__ = ["describe", "run_trial", "summarize", "violations"]
