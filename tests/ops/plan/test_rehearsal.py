"""In random plans, the forecast has the same members as the simulated cluster."""

from contextlib import suppress

from hypothesis import given
from hypothesis import strategies as st

from raftsim.ops.plan.cluster_state import ClusterState, initial_state
from raftsim.ops.plan.operations import Rejected
from raftsim.ops.plan.plan import Plan, plan_of
from raftsim.ops.plan.step_effects import effects_of
from raftsim.scenario.language.load import parse
from raftsim.scenario.language.yaml_output import Step
from tests.ops.plan.plans import model, plan, stages

NAMES = ("n1", "n2", "n3", "n4", "n5", "n6")
VERBS = ("stop", "start", "remove", "promote", "demote", "transfer")


def next_steps(now: ClusterState, added: int) -> list[tuple[Step, ClusterState]]:
    """The steps that are possible now, and do not stop the writes."""
    steps: list[Step] = [{verb: name} for verb in VERBS for name in NAMES if name in now.zone_of]
    steps += [{"join": {"ids": [f"n{added}"], "voter": False}}] if added <= len(NAMES) else []
    possible = []
    for step in steps:
        with suppress(Rejected):
            (effect,) = effects_of(step, now)
            if effect.after.tolerance >= 0 and effect.after != now:
                possible.append((step, effect.after))
    return possible


@st.composite
def plans(draw: st.DrawFn) -> tuple[Plan, list[ClusterState]]:
    size = draw(st.integers(3, 5))
    head = {"name": "random", "cluster": {"nodes": size}}
    forecasts = [initial_state(parse(Plan(head, ()).scenario(()), "").cluster)]
    steps: list[Step] = []
    for _ in range(draw(st.integers(1, 6))):
        added = size + 1 + sum("join" in step for step in steps)
        step, after = draw(st.sampled_from(next_steps(forecasts[-1], added)))
        steps.append(step)
        forecasts.append(after)
    return plan_of({**head, "steps": steps}), forecasts


@given(plans())
def test_forecast_agrees_with_the_simulation(case: tuple[Plan, list[ClusterState]]) -> None:
    plan, forecasts = case
    results = [stage.result for stage in stages(plan)]
    assert [result.refused for result in results] == [""] * len(forecasts)
    assert [(set(one.members.voters), one.members.tolerance) for one in results] == [
        (set(one.voters), one.tolerance) for one in forecasts
    ]


def test_leader_can_transfer_to_a_follower_that_just_restarted() -> None:
    planned = plan(model("etcd"), "restart n2 n3; stop n1")
    as_planned = list(stages(planned))[-1].result.attempts[0]
    assert as_planned.pause_s < planned.cluster.settings.heartbeat_interval_s
