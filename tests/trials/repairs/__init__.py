"""Repair trials: break a real cluster, follow the steps that `raftsim explain` prints, and check that it recovers."""

from tests.trials.repairs.trial import run_trial

__all__ = ["run_trial"]
