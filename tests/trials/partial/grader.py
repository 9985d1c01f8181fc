"""Grade the verdicts of `why` and `plan` against real writes.

The cluster can change while raftsim runs, so a verdict is only false if both measurements around it contradict it.
"""

from enum import StrEnum

from tests.trials.partial.faults import FAULTS
from tests.trials.partial.record import Record, View
from tests.trials.truth import Truth


class Check(StrEnum):
    HEALTHY = "Healthy was right"
    WRITABLE = "Writable was right"
    OUTAGE = "Outage was right"
    TOLERANCE = "Tolerance held"
    SAFE = "SAFE held"
    AT_RISK = "AT RISK kept writing"
    VALID = "Valid output"
    NO_FALSE_ALARM = "No alarm without a fault"
    RECOGNIZES_HEALTH = "Healthy without a fault"
    DEFINITE = "Definite verdict"


def grade(record: Record, view: View) -> dict[Check, bool]:
    """Return whether the view passes each check that applies to it."""
    health = view.why.get("Health", "unknown")
    writes = [view.before.writable, view.after.writable]
    grades = {Check.VALID: bool(view.why) and view.plan_outcome != "crashed", Check.DEFINITE: health != "unknown"}
    if health == "healthy":
        grades[Check.HEALTHY] = _is_healthy(record, view.before) or _is_healthy(record, view.after)
    if view.why.get("Writable") == "yes":
        grades[Check.WRITABLE] = any(writes)
    if health == "outage" or view.why.get("Writable") == "no":
        grades[Check.OUTAGE] = not all(writes)
    if view.why_tolerance:
        grades[Check.TOLERANCE] = _tolerates(record, view, view.why_tolerance)
    if view.plan_tolerance:
        check = Check.SAFE if view.plan_outcome == "safe" else Check.AT_RISK
        grades[check] = _tolerates(record, view, view.plan_tolerance)
    if record.fault is None:
        grades[Check.NO_FALSE_ALARM] = health in ("healthy", "unknown")
        grades[Check.RECOGNIZES_HEALTH] = health == "healthy"
    return grades


def _is_healthy(record: Record, truth: Truth) -> bool:
    if record.fault and FAULTS[record.fault].blocks_api:
        return truth.writable
    return truth.writable and truth.leader is not None and len(truth.replicating) == len(truth.members)


def _tolerates(record: Record, view: View, failures: int) -> bool:
    if not view.before.writable and not view.after.writable:
        return False
    if record.survived and failures <= len(record.stopped):
        return True
    if not record.survived and failures >= len(record.stopped):
        return False
    # No write tested this number of failures, so count the voters that replicated.
    return any(failures <= (truth.tolerance or 0) for truth in (view.before, view.after))
