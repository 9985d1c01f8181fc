"""The plan shrinker works with any function that runs a plan."""

from types import SimpleNamespace

import pytest

from raftsim.bughunt.plans.run_plan import RunPlan, Step
from raftsim.bughunt.shrink.budget import Budget
from raftsim.bughunt.shrink.plan_shrinker import PlanShrinker

STEPS = tuple(Step(number, float(number), "abc"[number % 3]) for number in range(60))
PLAN = RunPlan("protocol", 1, 60.0, {"needed": 1, "noise": 2}, STEPS)


def reproduce(plan):
    """Fail if step 40 runs at least 3 seconds after step 10. With `noise`, step 20 is also needed."""
    times = {step.number: step.at_s for step in plan.steps}
    needed = {10, 20, 40} if "noise" in plan.setup else {10, 40}
    fails = "needed" in plan.setup and needed <= times.keys() and times[40] - times[10] >= 3
    return SimpleNamespace(virtual_s=times[40]) if fails else None


def shrinker_with(budget, progress=lambda _: None):
    return PlanShrinker(PLAN, reproduce(PLAN), reproduce, budget, progress)


def test_only_the_necessary_steps_settings_and_time_remain():
    shrinker = shrinker_with(Budget(1000))
    shrinker.run()
    plan, failure = shrinker.best
    assert plan == RunPlan("protocol", 1, 5.0, {"needed": 1}, (Step(10, 1.0, "b"), Step(40, 4.0, "b")))
    assert failure == reproduce(plan)


def test_only_the_necessary_items_of_a_setting_remain():
    def needs_item(plan):
        return SimpleNamespace(virtual_s=0) if "b" in plan.setup.get("items", ()) else None

    plan = RunPlan("agent", 1, 1.0, {"items": ["a", "b", "c"]}, ())
    shrinker = PlanShrinker(plan, needs_item(plan), needs_item, Budget(100), lambda _: None)
    shrinker.run()
    assert shrinker.best[0].setup == {"items": ["b"]}


def test_budget_limits_the_runs():
    updates = []
    shrinker = shrinker_with(Budget(2), updates.append)
    shrinker.run()
    assert updates == ["run 1 of 2, 60 steps left", "run 2 of 2, 41 steps left"]
    assert reproduce(shrinker.best[0])


def test_interrupted_search_keeps_its_best_plan():
    def interrupt(update):
        if update.startswith("run 2"):
            raise KeyboardInterrupt

    shrinker = shrinker_with(Budget(1000), interrupt)
    with pytest.raises(KeyboardInterrupt):
        shrinker.run()
    assert shrinker.best[0].steps == STEPS[:41]
