"""The outcomes of a plan. Their values appear in `raftsim plan -json`."""

from typing import Final, Literal

Outcome = Literal["outage", "impossible", "unknown", "no-fault-tolerance", "safe"]

OUTAGE: Final = "outage"  # writes stop even if nothing else fails
IMPOSSIBLE: Final = "impossible"  # the cluster rejects a step, or one of the plan's checks fails
UNKNOWN: Final = "unknown"  # the answer depends on a missing fact or an unverified step
AT_RISK: Final = "no-fault-tolerance"  # the plan works, but one more failure can stop writes
SAFE: Final = "safe"
