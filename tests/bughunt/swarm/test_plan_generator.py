"""Generated plans use every action and setting, and any part of a plan is also a plan."""

from dataclasses import fields, replace
from pathlib import Path
from random import Random

import pytest

from raftsim.bughunt.swarm.plan_validation import ACTIONS
from raftsim.bughunt.swarm.swarm_run import execute, generate, validate
from raftsim.raft.settings import Settings
from raftsim.server.node_settings import NodeSettings
from raftsim.storm.milestones import MILESTONES
from raftsim.storm.run_setup import Setup

SETUP_KEYS = {field.name for field in fields(Setup)}


@pytest.fixture(scope="module")
def plans():
    return [generate(seed, 5.0) for seed in range(300)]


def test_plans_are_valid_and_use_everything(plans):
    for plan in plans:
        validate(plan)
    assert {step.action for plan in plans for step in plan.steps} == set(ACTIONS) - {"crash_on_change"}
    assert {step.arguments.get("trigger") for plan in plans for step in plan.steps} == {None, *MILESTONES}
    assert {key for plan in plans for key in plan.setup} == SETUP_KEYS - {"keep_copies"}


def test_many_plans_have_default_settings(plans):
    defaults = [setup for plan in plans if (setup := Setup(**plan.setup)).settings == Settings()]
    like_agents = [setup for setup in defaults if setup.pings and setup.node_settings == NodeSettings(autopilot=True)]
    assert len(defaults) > len(plans) / 4
    assert len(like_agents) > len(plans) / 15


@pytest.mark.parametrize("count", [8, pytest.param(300, marks=pytest.mark.soak)])
def test_part_of_a_plan_causes_no_false_alarm(plans, count):
    rng = Random(1)
    for plan in plans[:count]:
        setup = {key: value for key, value in plan.setup.items() if rng.random() < 0.7}
        part = replace(plan, setup=setup, steps=tuple(step for step in plan.steps if rng.random() < 0.6))
        try:
            validate(part)
        except ValueError:
            part = replace(part, setup=plan.setup)
            validate(part)
        result = execute(part)
        assert result.verdict in ("pass", "blocked"), (plan.seed, result.text)


def test_manual_lists_every_action_and_setting():
    page = (Path(__file__).parents[3] / "docs/reference/swarm-plans.md").read_text(encoding="utf-8")
    assert [name for name in (*ACTIONS, *SETUP_KEYS, *MILESTONES) if f"`{name}`" not in page] == []
