"""Generates the plan for a seed, and validates plans that come from files."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from random import Random
from typing import Any, Final, NamedTuple

from raftsim.bughunt.agent_swarm.cluster_setup import CHOICES, DNS, Setup, draw_setup
from raftsim.bughunt.agent_swarm.drills import DRILLS
from raftsim.bughunt.agent_swarm.oracle.users import draw_users, validate_user
from raftsim.bughunt.agent_swarm.procedures import MISTAKES, PROCEDURES
from raftsim.bughunt.agent_swarm.storm_faults import FAULTS, NOW
from raftsim.bughunt.plans.actions import Actions
from raftsim.bughunt.plans.arguments import check_settings, draw, require_known
from raftsim.bughunt.plans.run_plan import RunPlan, Step
from raftsim.storm.fault_menu import DRAWN_FAULTS, fault_arguments

STORM_S: Final = 20.0
USER: Final = "user"
OPERATIONS: Final = PROCEDURES | MISTAKES

_INJECT: Final = "inject"
_ACTIONS: Final = Actions[Any](OPERATIONS, FAULTS)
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


class _MenuEntry(NamedTuple):
    action: str
    fault: str = ""  # the name in the catalog, if the action is `inject`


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
    return {"action": name, **draw(DRILLS[name].parameters, rng)}


def _draw_storm(rng: Random, storm_s: float, setup: Setup) -> Iterator[_Drawn]:
    """Use only some of the actions in each run, so that they repeat and combine (Groce et al., "Swarm Testing")."""
    operations = rng.sample([name for name in OPERATIONS if name not in _FOLLOW_UPS.values()], rng.randint(2, 7))
    faults = _draw_menu(rng, setup)
    most_faults = rng.choice((1, 2, 4, 6))

    def step(time_s: float, action: str, fault: str = "") -> _Drawn:
        if action in _FOLLOW_UPS and _FOLLOW_UPS[action] not in operations:
            operations.append(_FOLLOW_UPS[action])
        arguments = draw(_ACTIONS[action].parameters, rng)
        if fault:
            arguments |= _draw_injection(rng, fault)
        return time_s, action, arguments

    at_s = 0.0  # The bootstrap is the first procedure.
    while at_s < storm_s:
        gap_s = rng.choice(_GAPS_S)
        for _ in range(rng.randint(0, most_faults)):
            entry = rng.choice(faults)
            # The phases of a procedure last from a millisecond to many seconds.
            offset_s = rng.choice((10 ** rng.uniform(-3, 0.5), rng.uniform(0, gap_s)))
            yield step(at_s + offset_s, entry.action, entry.fault)
            if rng.random() < _RESTART_SHARE:
                yield at_s + offset_s + rng.uniform(0, 0.5), "crash", {"servers": "same", "for_s": 0.01, "trigger": NOW}
        at_s += gap_s
        yield step(at_s, rng.choice(operations))


def _draw_menu(rng: Random, setup: Setup) -> list[_MenuEntry]:
    """Choose a run's faults. Each fault in the catalog is as likely as any other action."""
    entries = [_MenuEntry(name) for name in FAULTS if name != _INJECT]
    entries += [_MenuEntry(_INJECT, name) for name in DRAWN_FAULTS]
    if not (setup.hostnames or setup.bootstrap == DNS):
        entries.remove(_MenuEntry("break_dns"))
    menu = rng.sample(entries, rng.randint(1, 6))
    if rng.random() < 0.25:
        menu.append(_MenuEntry("wipe"))  # It's the only fault that takes a server back through its first start.
    if rng.random() < 0.25:
        menu.append(_MenuEntry("interrupt_file"))  # It has the most variations.
    return menu


def _draw_injection(rng: Random, name: str) -> dict[str, Any]:
    kind = DRAWN_FAULTS[name]
    arguments = fault_arguments(kind("", *rng.choice(kind.draws)(rng)))  # The step selects its servers when it runs.
    return {"fault": name, "parameters": {key: arguments[key] for key in kind.parameters()}}


def validate(plan: RunPlan) -> None:
    """Raise ValueError if the plan can't be executed."""
    try:
        _validate_setup(plan.setup)
    except ValueError as error:
        raise ValueError(f"setup: {error}") from None
    for step in plan.steps:
        try:
            require_known("action", step.action, [USER, *_ACTIONS])
            if step.action == USER:
                validate_user(dict(step.arguments))
            else:
                _ACTIONS[step.action].check(step.arguments)
        except ValueError as error:
            raise ValueError(f"step {step.number}: {error}") from None


def _validate_setup(setup: Mapping[str, Any]) -> None:
    values = dict(setup)
    drill = values.pop("drill", {})
    check_settings(CHOICES, values)
    if drill == {}:
        return
    if not isinstance(drill, dict) or drill.get("action") not in list(DRILLS):
        raise ValueError(f"drill must have an action, which is one of: {', '.join(DRILLS)}")
    arguments = dict(drill)
    DRILLS[arguments.pop("action")].check(arguments)
