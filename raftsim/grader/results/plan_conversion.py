"""Convert between the grader's typed plans and the general form that the swarm's shrinker works on."""

from collections.abc import Collection
from dataclasses import asdict, replace
from typing import Any, Final

from raftsim.base.tiers import PROTOCOL
from raftsim.bughunt.plans.run_plan import RunPlan, Step
from raftsim.grader.simulating.faults import Plan

_SIMPLEST: Final = Plan((), clients=0)
_NOT_SETUP: Final = ("faults", "length", "variant", "at_default")
_DRAWN: Final = "setting "  # starts the setup key of a setting that keeps its drawn value
_EXTRAS: Final[dict[str, Any]] = {"commands": 0, "comeback": False, "slow_heal": 0.0}


class PlanConversion:
    """Converts `plan`, and any smaller version back. `settings` are those that could be reset to a default.

    Times are in election timeouts, and the seed is the variant. A step's arguments are its fault's optional parts.
    """

    def __init__(self, plan: Plan, settings: Collection[str]) -> None:
        self._faults = plan.faults
        self._settings = settings
        simplest = {key: value for key, value in asdict(_SIMPLEST).items() if key not in _NOT_SETUP}
        setup = {key: getattr(plan, key) for key, value in simplest.items() if getattr(plan, key) != value}
        setup |= {_DRAWN + name: True for name in settings}
        steps = []
        for number, fault in enumerate(plan.faults):
            extras = {key: getattr(fault, key) for key in _EXTRAS if getattr(fault, key)}
            steps.append(Step(number, fault.at, fault.pattern.__name__, extras))
        self.run_plan = RunPlan(PROTOCOL, plan.variant, plan.length, setup, tuple(steps))

    def typed(self, plan: RunPlan) -> Plan:
        faults = (
            replace(self._faults[step.number], at=step.at_s, **_EXTRAS | {**step.arguments}) for step in plan.steps
        )
        return replace(
            _SIMPLEST,
            faults=tuple(faults),
            length=plan.storm_s,
            variant=plan.seed,
            at_default=tuple(name for name in self._settings if _DRAWN + name not in plan.setup),
            **{key: value for key, value in plan.setup.items() if not key.startswith(_DRAWN)},
        )
