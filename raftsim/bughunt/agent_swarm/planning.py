"""Generates the plan for a seed, and validates plans that come from files."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import asdict
from random import Random
from typing import Any, Final

from raftsim.bughunt.agent_swarm.actions import Choices, check_arguments, draw
from raftsim.bughunt.agent_swarm.cluster_setup import CHOICES, DNS, Setup, draw_setup
from raftsim.bughunt.agent_swarm.drills import DRILLS
from raftsim.bughunt.agent_swarm.oracle.users import draw_users, validate_user
from raftsim.bughunt.agent_swarm.procedures import MISTAKES, PROCEDURES
from raftsim.bughunt.agent_swarm.storm_faults import FAULTS, NOW, TARGET
from raftsim.bughunt.plans.run_plan import RunPlan, Step

STORM_S: Final = 20.0
USER: Final = "user"
OPERATIONS: Final = PROCEDURES | MISTAKES

_CHOICES: Final[dict[str, Choices]] = {
    **{name: action.choices for name, action in OPERATIONS.items()},
    **{name: {**TARGET, **action.choices} for name, action in FAULTS.items()},
}
# The times between procedures. Autopilot promotes a server within the longest.
_GAPS_S: Final = (0.5, 1.0, 2.0, 2.0, 3.0, 3.0, 5.0, 14.0)
# The mistake that each of these actions makes possible
_FOLLOW_UPS: Final = {
    **dict.fromkeys(("wipe", "rebuild", "recover"), "start_old_disk"),
    **dict.fromkeys(("remove", "replace"), "start_retired_server"),
}
_RESTART_SHARE: Final = 0.15  # of the faults, so that servers also start while they have one
_DRILL_WEIGHTS: Final = {"degraded": 14, "outage": 8, "remove": 5}  # The other drills have a weight of 1.

_Drawn = tuple[float, str, dict[str, Any]]


def generate(seed: int, storm_s: float = STORM_S) -> RunPlan:
    setup = draw_setup(Random(f"{seed}/setup"))
    setup["drill"] = _draw_drill(Random(f"{seed}/drill"))
    users = [(0.0, USER, description) for description in draw_users(Random(f"{seed}/users"))]
    drawn = [*users, *_draw_storm(Random(f"{seed}/storm"), storm_s, Setup(**setup))]
    steps = [Step(number, round(at_s, 4), name, arguments) for number, (at_s, name, arguments) in enumerate(drawn, 1)]
    steps.sort(key=lambda step: step.at_s)
    return RunPlan("agent", seed, storm_s, setup, tuple(step for step in steps if step.at_s < storm_s))


def _draw_drill(rng: Random) -> dict[str, Any]:
    [name] = rng.choices(list(DRILLS), [_DRILL_WEIGHTS.get(name, 1) for name in DRILLS])
    return {"action": name, **draw(DRILLS[name].choices, rng)}


def _draw_storm(rng: Random, storm_s: float, setup: Setup) -> Iterator[_Drawn]:
    """Use only some of the actions in each run, so that they repeat and combine (Groce et al., "Swarm Testing")."""
    operations = rng.sample([name for name in OPERATIONS if name not in _FOLLOW_UPS.values()], rng.randint(2, 7))
    uses_dns = setup.hostnames or setup.bootstrap == DNS
    faults = rng.sample([name for name in FAULTS if uses_dns or name != "break_dns"], rng.randint(1, 6))
    if rng.random() < 0.25:
        faults.append("wipe")  # It's the only fault that takes a server back through its first start.
    if rng.random() < 0.25:
        faults.append("interrupt_file")  # It has the most variations.
    most_faults = rng.choice((1, 2, 4, 6))

    def step(time_s: float, action: str) -> _Drawn:
        if action in _FOLLOW_UPS and _FOLLOW_UPS[action] not in operations:
            operations.append(_FOLLOW_UPS[action])
        return time_s, action, draw(_CHOICES[action], rng)

    at_s = 0.0  # The bootstrap is the first procedure.
    while at_s < storm_s:
        gap_s = rng.choice(_GAPS_S)
        for _ in range(rng.randint(0, most_faults)):
            name = rng.choice(faults)
            # The phases of a procedure last from a millisecond to many seconds.
            offset_s = rng.choice((10 ** rng.uniform(-3, 0.5), rng.uniform(0, gap_s)))
            yield step(at_s + offset_s, name)
            if rng.random() < _RESTART_SHARE:
                yield at_s + offset_s + rng.uniform(0, 0.5), "crash", {"servers": "same", "for_s": 0.01, "trigger": NOW}
        at_s += gap_s
        yield step(at_s, rng.choice(operations))


def validate(plan: RunPlan) -> None:
    """Raise ValueError if the plan can't be executed."""
    try:
        _validate_setup(plan.setup)
    except ValueError as error:
        raise ValueError(f"setup: {error}") from None
    for step in plan.steps:
        try:
            if step.action == USER:
                validate_user(dict(step.arguments))
            elif step.action in _CHOICES:
                check_arguments(_CHOICES[step.action], step.arguments)
            else:
                raise ValueError(f"unknown action {step.action!r}; expected one of: {', '.join([USER, *_CHOICES])}")
        except ValueError as error:
            raise ValueError(f"step {step.number}: {error}") from None


def _validate_setup(setup: Mapping[str, Any]) -> None:
    values = {**asdict(Setup()), **setup}
    drill = values.pop("drill")
    check_arguments(CHOICES, values)
    if drill == {}:
        return
    if not isinstance(drill, dict) or drill.get("action") not in list(DRILLS):
        raise ValueError(f"drill must have an action, which is one of: {', '.join(DRILLS)}")
    check_arguments({"action": [drill["action"]], **DRILLS[drill["action"]].choices}, drill)
