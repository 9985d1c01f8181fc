"""The generator is deterministic, and covers what a user can write."""

import json
import random
from dataclasses import asdict

from tests.trials.cluster_spec import PRODUCTS
from tests.trials.maintenance.case import Case, draw_case
from tests.trials.maintenance.steps import Step, plan_text
from tests.trials.maintenance.trial import draw_plan


def draw(seed: int) -> tuple[Case, list[Step]]:
    rng = random.Random(seed)
    case = draw_case(rng)
    return case, draw_plan(rng, case, leader=next(index for index in (0, 1) if index not in case.dead))


def test_seed_determines_the_trial() -> None:
    assert draw(1) == draw(1) != draw(2)


def test_generator_covers_all_steps_and_sources() -> None:
    cases, plans = zip(*map(draw, range(500)), strict=True)
    steps = [step for plan in plans for step in plan]
    verbs = "stop start restart reboot upgrade crash wipe add promote demote remove leave replace transfer readdress"
    assert {step.verb for step in steps} >= {*verbs.split(), "wait", "repeat", "pause", "isolate"}
    assert {target for step in steps for target in step.targets} >= {"leader", "follower", "{zone: east}"}
    assert any(step.verb == "stop" and len(step.targets) > 1 for step in steps)
    assert len({(case.spec.product, case.source.method) for case in cases}) == len(PRODUCTS) * 5
    assert any(case.dead and case.spec.non_voters for case in cases)
    assert 0.4 < sum(case.follows_procedure for case in cases) / len(cases) < 0.65


def test_plan_text() -> None:
    steps = [
        Step("add", ("x", "y"), zone="east", voter=True),
        Step("replace", ("server-0",), replacement="z"),
        Step("wait", amount=5),
        Step("repeat", amount=2, body=(Step("stop", ("server-0",), bind="old"), Step("start", ("old",)))),
    ]
    assert plan_text(steps, {"server-0": "a"}) == (
        "add x y zone east voter; replace a with z; wait 5s; repeat 2 steps [{stop: a, as: old}, {start: old}]"
    )
    assert [Step.from_json(json.loads(json.dumps(asdict(step)))) for step in steps] == steps
