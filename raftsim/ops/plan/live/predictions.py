"""Extracts the predictions that a rehearsal can measure from a plan's assessment."""

from raftsim.ops.plan.assessment import Assessment
from raftsim.ops.plan.cluster_state import ClusterState
from raftsim.ops.plan.forecast import forecast_plan
from raftsim.ops.plan.live.results import Expected, Observation
from raftsim.ops.plan.verdict_text import rounded


def predictions(assessment: Assessment) -> tuple[Expected, ...]:
    """Return the prediction for the start and for each step of a plan that works."""
    expected = []
    for row, prediction in zip(assessment.rows, forecast_plan(assessment.plan).predictions, strict=True):
        states = sorted({_observation(state) for state in prediction.after_waits}, key=_least_safe_first)
        downtime = rounded(row.pause)
        assert downtime is not None
        expected.append(Expected(row.step, tuple(states), downtime))
    return tuple(expected)


def _observation(state: ClusterState) -> Observation:
    return Observation(voters=state.voters, up=state.voters_up)


def _least_safe_first(state: Observation) -> tuple[int, list[str], list[str]]:
    return state.tolerance, sorted(state.voters), sorted(state.up)
