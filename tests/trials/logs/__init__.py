"""Log trials: grade what `raftsim explain -json` says about the logs that an outage trial saved."""

from tests.trials.logs.summary import summarize, violations
from tests.trials.outages import describe

__all__ = ["describe", "summarize", "violations"]
