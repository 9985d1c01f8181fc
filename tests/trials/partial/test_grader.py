"""The grader catches each kind of false verdict, and always saying "unknown" doesn't meet the targets."""

from dataclasses import asdict

import pytest

from raftsim.ops.plan.outcomes import AT_RISK, SAFE
from tests.trials.outages.examples import NO_LEADER, truth
from tests.trials.partial import summarize
from tests.trials.partial.grader import Check, grade
from tests.trials.partial.record import Record, View

WORKING = truth()
ONE_STUCK = truth(behind=[2])
HEALTHY = {"Health": "healthy", "Writable": "yes", "Tolerance": 1}
DEGRADED = {"Health": "degraded", "Writable": "yes", "Tolerance": 0}
OUTAGE = {"Health": "outage", "Writable": "no", "Tolerance": None}
UNKNOWN = {"Health": "unknown", "Writable": "unknown", "Tolerance": None}


def failed_checks(view: View, fault: str | None = "disk-full", **fields: object) -> set[Check]:
    return {check for check, passed in grade(Record("", fault, [], {}, **fields), view).items() if not passed}


@pytest.mark.parametrize(
    ("view", "expected"),
    [
        (View(WORKING, WORKING, HEALTHY, AT_RISK), set()),
        (View(WORKING, NO_LEADER, HEALTHY), set()),
        (View(NO_LEADER, NO_LEADER, HEALTHY), {Check.HEALTHY, Check.WRITABLE, Check.TOLERANCE}),
        (View(ONE_STUCK, ONE_STUCK, HEALTHY), {Check.HEALTHY, Check.TOLERANCE}),
        (View(ONE_STUCK, NO_LEADER, HEALTHY), {Check.HEALTHY, Check.TOLERANCE}),
        (View(ONE_STUCK, ONE_STUCK, DEGRADED, AT_RISK), {Check.AT_RISK}),
        (View(NO_LEADER, NO_LEADER, OUTAGE, SAFE), {Check.SAFE}),
        (View(WORKING, WORKING, OUTAGE), {Check.OUTAGE}),
        (View(WORKING, WORKING, {}), {Check.VALID, Check.DEFINITE}),
    ],
)
def test_verdicts_are_compared_with_writes(view: View, expected: set[Check]) -> None:
    assert failed_checks(view) == expected


def test_failed_write_after_kill_overrides_counted_tolerance() -> None:
    view = View(WORKING, WORKING, HEALTHY, AT_RISK)
    assert failed_checks(view, stopped=[1], survived=False) == {Check.TOLERANCE, Check.AT_RISK}


def test_surviving_one_kill_does_not_prove_a_plan_safe() -> None:
    assert failed_checks(View(WORKING, WORKING, HEALTHY, SAFE), stopped=[1]) == {Check.SAFE}


def test_cluster_without_a_fault_must_be_healthy() -> None:
    assert failed_checks(View(WORKING, WORKING, DEGRADED), None) == {Check.NO_FALSE_ALARM, Check.RECOGNIZES_HEALTH}


@pytest.mark.parametrize(("unknowns", "meets_targets"), [(1, True), (2, False)])
def test_full_access_needs_definite_verdicts(unknowns: int, meets_targets: bool) -> None:
    unknown, outage = (View(NO_LEADER, NO_LEADER, why) for why in (UNKNOWN, OUTAGE))
    views = [unknown] * unknowns + [outage] * (10 - unknowns)
    records = [asdict(Record("", "disk-full", [], {"full": view, "limited": unknown})) for view in views]
    assert summarize(records)[1] == meets_targets
