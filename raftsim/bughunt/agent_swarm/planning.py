"""Generates the plan for a seed, and validates plans that come from files."""

from collections.abc import Collection, Iterator, Mapping, Sequence
from random import Random
from typing import Any, Final, NamedTuple

from raftsim.bughunt.agent_swarm.cluster_setup import CHOICES, DNS, Setup, draw_setup
from raftsim.bughunt.agent_swarm.drill_turns import FINAL_DRILLS, draw_drills
from raftsim.bughunt.agent_swarm.drills import DRILLS
from raftsim.bughunt.agent_swarm.oracle.users import draw_users, validate_user
from raftsim.bughunt.agent_swarm.procedures import MISTAKES, PROCEDURES
from raftsim.bughunt.agent_swarm.storm_faults import FAULTS, NOW
from raftsim.bughunt.agent_swarm.themes import THEMES, Theme, in_turn
from raftsim.bughunt.plans.actions import Actions
from raftsim.bughunt.plans.arguments import Choices, check_settings, draw, require_known
from raftsim.bughunt.plans.run_plan import RunPlan, Step
from raftsim.storm.fault_menu import DRAWN_FAULTS, fault_arguments
from raftsim.storm.milestones import CHANGE, MILESTONES, NARROWING, SUBJECT

STORM_S: Final = 20.0
USER: Final = "user"
OPERATIONS: Final = PROCEDURES | MISTAKES

_INJECT: Final = "inject"
_ACTIONS: Final = Actions[Any](OPERATIONS, FAULTS)
# The times between procedures. Autopilot promotes a server within the longest.
_GAPS_S: Final = (0.5, 1.0, 2.0, 2.0, 3.0, 3.0, 5.0, 14.0)
_THEME_GAPS_S: Final = (2.0, 3.0, 3.0, 6.0)
# The mistake that each of these actions makes possible
_FOLLOW_UPS: Final = {
    **dict.fromkeys(("wipe", "rebuild", "recover"), "start_old_disk"),
    **dict.fromkeys(("remove", "replace"), "start_retired_server"),
}
_RESTART_SHARE: Final = 0.15  # of the faults, so that servers also start while they have one
_VOTER_CHANGES: Final = ("remove", "replace", "replace_disk")  # Every run can draw one of these.
_SHRINKING: Final = ("remove", "make_spare")
_REGROW_SHARE: Final = 0.85  # A cluster with fewer than three servers tolerates no fault.
# Most storms only lose servers or disks in their first part, so that a majority has something to spare afterward.
_DISASTERS: Final = ("wipe", "rebuild", "recover", "recover_without_wiping")
_LOSSES: Final = (*_SHRINKING, *_DISASTERS, "replace_disk", "start_old_disk")
_LOSS_PERIODS: Final = (0.4, 0.5, 0.5, 0.6, 0.7, 1.0)  # as shares of the storm
_DISASTER_SHARE: Final = 0.7  # of the runs, whose menus may then include the _DISASTERS
_AIMED_SHARE: Final = 0.75  # of the runs. Aiming makes other states rarer.
# The faults that hold up a configuration entry, and the values that replace their usual ones
_STALLS: Final = ("stall_disk", "stall_disk", "stall_disk", "pause")
_STALL_AIM: Final[Choices] = {
    "servers": ("leader", "leader", "follower", "majority", "majority"),
    "for_s": (0.4, 1.0, 2.0, 4.0, 8.0, 8.0),  # The longest outlasts the requests that wait for a leader.
    "trigger": (CHANGE, NARROWING, NARROWING, NARROWING),
}
# The same for the faults that interrupt a server at any milestone
_INTERRUPTIONS: Final = ("crash", "crash", "power_off", "stop", "pause", "cut", "cut")
_INTERRUPTION_AIM: Final[Choices] = {
    "servers": (SUBJECT, SUBJECT, SUBJECT, "leader", "leader", "all"),
    "for_s": (0.01, 0.4, 1.0, 2.0, 2.0),
}
_RANDOM_MILESTONES: Final = 3  # besides the theme's

_Drawn = tuple[float, str, dict[str, Any]]


class _MenuEntry(NamedTuple):
    action: str
    fault: str = ""  # the name in the catalog, if the action is `inject`


def generate(seed: int, storm_s: float = STORM_S) -> RunPlan:
    theme = in_turn(THEMES, seed)
    drills, drill_setup = draw_drills(seed)
    setup = {**draw_setup(Random(f"{seed}/setup"), {**theme.setup, **drill_setup}), "drill": drills}
    users = [(0.0, USER, description) for description in draw_users(Random(f"{seed}/users"))]
    calm_s = min(Setup(**setup).calm_s, storm_s / 2)
    storm = [*_draw_storm(seed, storm_s - calm_s, Setup(**setup), theme)]
    aims = Random(f"{seed}/aims")
    if aims.random() < _AIMED_SHARE:
        storm += [*_draw_stalls(aims, storm), *_draw_interruptions(aims, storm, Setup(**setup), theme)]
    drawn = [*users, *((calm_s + at_s, name, arguments) for at_s, name, arguments in storm)]
    steps = [Step(number, round(at_s, 4), name, arguments) for number, (at_s, name, arguments) in enumerate(drawn, 1)]
    steps.sort(key=lambda step: step.at_s)
    return RunPlan("agent", seed, storm_s, setup, tuple(step for step in steps if step.at_s < storm_s))


def _draw_storm(seed: int, storm_s: float, setup: Setup, theme: Theme) -> Iterator[_Drawn]:
    """Use only some of the actions in each run, so that they repeat and combine (Groce et al., "Swarm Testing")."""
    rng = Random(f"{seed}/storm")
    excluded = {*_FOLLOW_UPS.values(), *(() if rng.random() < _DISASTER_SHARE else _DISASTERS)}
    operations = rng.sample([name for name in OPERATIONS if name not in excluded], rng.randint(2, 7))
    operations.append(rng.choice(_VOTER_CHANGES))
    faults = _draw_menu(rng, seed, setup, excluded)
    most_faults = rng.choice((1, 2, 4, 6))
    losses_end_s = storm_s * rng.choice(_LOSS_PERIODS)

    def step(time_s: float, action: str, fault: str = "", **fixed: Any) -> Iterator[_Drawn]:
        if action in _LOSSES and time_s > losses_end_s and action not in theme.procedures:
            return
        if action in _FOLLOW_UPS and _FOLLOW_UPS[action] not in operations:
            operations.append(_FOLLOW_UPS[action])
        arguments = draw(_ACTIONS[action].parameters, rng) | fixed
        if fault:
            arguments |= _draw_injection(rng, fault)
        yield time_s, action, arguments

    at_s = 0.0
    regrows = False
    opening = [*theme.procedures.items()]
    if not setup.calm_start:
        opening.insert(0, ("", {}))  # The bootstrap is the first procedure.
    while at_s < storm_s:
        gap_s = rng.choice(_THEME_GAPS_S if opening else _GAPS_S)
        operation, fixed = opening.pop(0) if opening else ("grow" if regrows else rng.choice(operations), {})
        if operation:
            yield from step(at_s, operation, **fixed)
        regrows = operation in _SHRINKING and at_s <= losses_end_s and rng.random() < _REGROW_SHARE
        for _ in range(rng.randint(0, most_faults)):
            entry = rng.choice(faults)
            # The phases of a procedure last from a millisecond to many seconds.
            offset_s = rng.choice((10 ** rng.uniform(-3, 0.5), rng.uniform(0, gap_s)))
            yield from step(at_s + offset_s, entry.action, entry.fault)
            if rng.random() < _RESTART_SHARE:
                yield at_s + offset_s + rng.uniform(0, 0.5), "crash", {"servers": "same", "for_s": 0.01, "trigger": NOW}
        at_s += gap_s


def _draw_stalls(rng: Random, storm: Sequence[_Drawn]) -> list[_Drawn]:
    """Return stalls that wait for a configuration entry. Each starts to wait when a procedure starts."""
    starts_s = [at_s for at_s, action, _ in storm if action in OPERATIONS]
    chosen_s = rng.sample(starts_s, min(len(starts_s), rng.randint(1, 3)))
    return [(at_s, rng.choice(_STALLS), draw(_STALL_AIM, rng)) for at_s in chosen_s]


def _draw_interruptions(rng: Random, storm: Sequence[_Drawn], setup: Setup, theme: Theme) -> Iterator[_Drawn]:
    """Yield faults that wait for milestones, from the first procedure on."""
    start_s = next((at_s for at_s, action, _ in storm if action in OPERATIONS), 0.0)
    for milestone in (*theme.milestones, *theme.milestones, *rng.sample(MILESTONES, _RANDOM_MILESTONES)):
        action = rng.choice(_INTERRUPTIONS)
        delay_s = rng.choice((0.0, round(rng.uniform(0, setup.delay_s + 2 * setup.sync_s), 4)))
        aim = {**draw(_INTERRUPTION_AIM, rng), "trigger": milestone, "delay_s": delay_s}
        yield start_s, action, draw(FAULTS[action].parameters, rng) | aim


def _draw_menu(rng: Random, seed: int, setup: Setup, excluded: Collection[str]) -> list[_MenuEntry]:
    """Choose a run's faults. Each fault in the catalog is as likely as any other action, and takes its turn."""
    entries = [_MenuEntry(name) for name in FAULTS if name != _INJECT]
    entries += [_MenuEntry(_INJECT, name) for name in DRAWN_FAULTS]
    due = [in_turn(entries, 2 * seed), in_turn(entries, 2 * seed + 1)]
    entries = [entry for entry in entries if entry.action not in excluded]
    if not (setup.hostnames or setup.bootstrap == DNS):
        entries.remove(_MenuEntry("break_dns"))
    menu = [entry for entry in due if entry in entries] + rng.sample(entries, rng.randint(1, 4))
    if rng.random() < 0.2 and "wipe" not in excluded:
        menu.append(_MenuEntry("wipe"))  # No other fault takes a server back through its first start.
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
    if drill != {}:
        drills = drill if drill and isinstance(drill, list) else [drill]
        for each in drills:
            _validate_drill(each)
        for each in drills[:-1]:
            if each["action"] in FINAL_DRILLS:
                raise ValueError(f"{each['action']} must be the last drill, because it doesn't leave a healthy cluster")


def _validate_drill(drill: object) -> None:
    if not isinstance(drill, dict) or drill.get("action") not in list(DRILLS):
        raise ValueError(f"drill must have an action, which is one of: {', '.join(DRILLS)}")
    arguments = dict(drill)
    DRILLS[arguments.pop("action")].check(arguments)
