"""In random plans the computed members are those of the simulated cluster."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from raftsim.ops.plan.forecast import Forecast, first_forecast
from raftsim.ops.plan.plan import Plan, plan_of
from raftsim.ops.plan.rehearsal import rehearse
from raftsim.scenario.language.load import parse
from raftsim.scenario.language.yaml_output import Step

NAMES = ("n1", "n2", "n3", "n4", "n5", "n6")
VERBS = ("stop", "start", "remove", "promote", "demote", "transfer")
NO_FAILURES = (999, 1000)  # of all further failures only number 999, which does not exist


def next_steps(now: Forecast, added: int) -> list[tuple[Step, Forecast]]:
    """The steps that are possible now, and do not stop the writes."""
    steps: list[Step] = [{verb: name} for verb in VERBS for name in NAMES if name in now.zone_of or name in known(now)]
    steps += [{"join": {"ids": [f"n{added}"], "voter": False}}] if added <= len(NAMES) else []
    found = [(step, now.after(step)) for step in steps]
    return [(step, after) for step, after in found if after is not None and after.spare >= 0]


def known(now: Forecast) -> frozenset[str]:
    return now.voters | now.non_voters


@st.composite
def plans(draw: st.DrawFn) -> tuple[Plan, list[Forecast]]:
    size = draw(st.integers(3, 5))
    head = {"name": "random", "cluster": {"nodes": size}}
    forecasts = [first_forecast(parse(Plan(head, ()).scenario(()), "").cluster)]
    steps: list[Step] = []
    for _ in range(draw(st.integers(1, 6))):
        added = size + 1 + sum("join" in step for step in steps)
        step, after = draw(st.sampled_from(next_steps(forecasts[-1], added)))
        steps.append(step)
        forecasts.append(after)
    return plan_of({**head, "steps": steps}), forecasts


@pytest.mark.slow
@given(plans())
def test_the_forecast_agrees_with_the_simulation(case: tuple[Plan, list[Forecast]]) -> None:
    plan, forecasts = case
    moments = rehearse(plan.scenario(plan.steps), 0, *NO_FAILURES)
    assert [moment.refused for moment in moments] == [""] * len(forecasts)
    assert [(set(one.members.voters), one.members.spare) for one in moments] == [
        (set(one.voters), one.spare) for one in forecasts
    ]
