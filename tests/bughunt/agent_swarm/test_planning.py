"""Generated plans are valid and varied, and invalid ones are explained."""

import json

import pytest

from raftsim.bughunt.agent_swarm import cluster_setup, drills, procedures, storm_faults
from raftsim.bughunt.agent_swarm.cluster_setup import CHOICES, Setup
from raftsim.bughunt.agent_swarm.drills import DRILLS
from raftsim.bughunt.agent_swarm.planning import OPERATIONS, USER, generate, validate
from raftsim.bughunt.agent_swarm.storm_faults import FAULTS
from raftsim.bughunt.plans.run_plan import RunPlan
from raftsim.faults.catalog import SERVER_FAULTS
from tests.bughunt.agent_swarm.plans import fault, plan_of


@pytest.fixture(scope="module")
def plans():
    return [generate(seed) for seed in range(300)]


def test_plans_are_valid_json(plans):
    for plan in plans:
        validate(plan)
        data = [plan.setup, *(step.arguments for step in plan.steps)]
        assert json.loads(json.dumps(data, allow_nan=False)) == data


def test_plans_use_every_action_and_setting(plans):
    assert {step.action for plan in plans for step in plan.steps} == {USER, *OPERATIONS, *FAULTS}
    assert {drill["action"] for plan in plans for drill in plan.setup["drill"]} == set(DRILLS)
    for key, values in CHOICES.items():
        assert {getattr(Setup(**plan.setup), key) for plan in plans} == set(values)


def test_plans_inject_every_fault_that_has_draws(plans):
    injected = {step.arguments["fault"] for plan in plans for step in plan.steps if step.action == "inject"}
    assert injected == {name for name, kind in SERVER_FAULTS.items() if kind.draws}


@pytest.mark.parametrize("first", range(0, 280, 35))
def test_consecutive_seeds_cover_the_main_procedures_and_bootstrap_styles(plans, first):
    batch = plans[first : first + 16]
    actions = {step.action for plan in batch for step in plan.steps}
    assert actions >= {"recover", "rebuild", "replace", "replace_disk", "move", "remove"}
    assert {Setup(**plan.setup).bootstrap for plan in batch} == set(CHOICES["bootstrap"])


def test_a_third_of_the_plans_keep_the_default_timings_and_limits(plans):
    tuned = {"snapshot_threshold", "short_waits", "autopilot", "leave_on_terminate"}
    assert sum(tuned.isdisjoint(plan.setup) for plan in plans) > len(plans) / 3


@pytest.mark.parametrize(
    ("plan", "message"),
    [
        (plan_of(servers=99), "setup: servers must be an integer from 1 to 5, got 99"),
        (plan_of(colour=1), "setup: unknown key 'colour'"),
        (plan_of(drill=[]), "setup: drill must have an action"),
        (plan_of(drill=[{"action": "blackout"}, {}]), "setup: drill must have an action"),
        (plan_of(drill={"action": "grow"}), "setup: grow requires 'count'"),
        (plan_of((1, "explode", {})), "step 1: unknown action 'explode'"),
        (plan_of(fault(1, "crash", ["n1"])), "step 1: servers must be one of"),
        (plan_of(fault(1, "crash", "any", float("nan"))), "step 1: for_s must be a number"),
        (plan_of(fault(1, "inject", "any", fault="lie", parameters={})), "step 1: fault must be one of"),
        (plan_of(fault(1, "inject", "any", fault=["stall"])), "step 1: fault must be one of"),
        (plan_of(fault(1, "inject", "any", fault="stall", parameters=3)), "parameters must be a mapping"),
        (plan_of(fault(1, "inject", "any", fault="stall", parameters={})), "parameters requires 'for_s'"),
        (plan_of(fault(1, "inject", "any", fault="slow_disk", parameters={"factor": 0})), "factor must be"),
        (plan_of((0, USER, {})), "step 1: a user must be"),
    ],
)
def test_invalid_plan(plan, message):
    with pytest.raises(ValueError, match=message):
        validate(plan)


def test_docstrings_list_every_action_and_setting():
    text = "".join(module.__doc__ for module in (cluster_setup, drills, procedures, storm_faults))
    actions = OPERATIONS | FAULTS | DRILLS
    names = [*CHOICES, *actions, *(key for action in actions.values() for key in action.parameters)]
    assert [name for name in names if f"`{name}`" not in text] == []


def test_no_drill_may_follow_a_final_one() -> None:
    drills = [{"action": "survive_errors", "server": "leader"}, {"action": "blackout"}]
    with pytest.raises(ValueError, match="survive_errors must be the last drill"):
        validate(RunPlan("agent", 1, 1.0, {"drill": drills}, ()))
