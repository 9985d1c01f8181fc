"""Searches for an order of a plan's steps that always tolerates one more failure.

The search uses forecasts of the membership. `suggest` confirms its result with a simulation.

"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass
from itertools import count, islice
from typing import Final

from raftsim.ops.plan.forecast import Forecast, Unforeseen, first_forecast
from raftsim.ops.plan.plan import WAITING, Plan, plan_of
from raftsim.ops.plan.step_safety import Assessment
from raftsim.scenario.language.yaml_output import Step, scalars, verb_of

MOST_STATES: Final = 20_000
_OUTAGES: Final = frozenset({"stop", "crash", "wipe", "remove", "leave", "demote"})
_ENDS: Final = frozenset({"stop", "crash", "wipe"})


class NoOrder(Exception):
    """No safe order was found. The message is a sentence."""


def safe_order(plan: Plan, added: int = 0) -> Plan:
    """The plan in a safe order that is near to its own. Raises NoOrder.

    `added`: so many new servers get a vote before the other steps, and keep it.
    """
    first = first_forecast(plan.cluster)
    if first.spare < 1:
        raise NoOrder("No order is safe, because the cluster does not survive a failure now.")
    names = _free_names(plan, added)
    begin: list[Step] = [step for id in names for step in ({"join": {"ids": [id], "voter": False}}, {"promote": id})]
    acts = [step for step in plan.steps if verb_of(step) not in WAITING]
    steps = [*begin, *(_with_leaves(acts) if first.product.readds_running_servers else acts)]
    try:
        order = _Search(steps, len(begin)).order(first)
    except Unforeseen as step:
        raise NoOrder(f"An order is suggested only for steps that name their servers, unlike '{step}'.") from None
    if order is None:
        raise NoOrder("No order of these steps is safe.")
    return plan_of({**plan.head, "steps": [steps[number] for number in order]})


def _with_leaves(steps: Sequence[Step]) -> list[Step]:
    """The steps with `leave a` in place of `remove a` and `stop a`."""
    removed = [step["remove"] for step in steps if "remove" in step]
    left = [step["stop"] for step in steps if "stop" in step and step["stop"] in removed]
    kept = (step for step in steps if "stop" not in step or step["stop"] not in left)
    return [{"leave": step["remove"]} if "remove" in step and step["remove"] in left else step for step in kept]


def _free_names(plan: Plan, added: int) -> Iterable[str]:
    used = {*scalars(plan.head), *(word for step in plan.steps for word in scalars(step))}
    nodes = plan.head.get("cluster", {}).get("nodes", 3)
    prefix, first = ("n", nodes + 1) if isinstance(nodes, int) else ("new-", 1)
    return islice((name for number in count(first) if (name := f"{prefix}{number}") not in used), added)


class _Search:
    """A search through the sets of steps that are done. The first `fixed` steps stay the first ones."""

    def __init__(self, steps: Sequence[Step], fixed: int) -> None:
        self._steps = steps
        self._before = [
            {one for one in range(number) if one < fixed or _in_order(steps[one], step)}
            for number, step in enumerate(steps)
        ]
        self._useless: set[frozenset[int]] = set()  # sets of steps after which there is no safe order of the others

    def order(self, now: Forecast, done: tuple[int, ...] = ()) -> tuple[int, ...] | None:
        """The numbers of the steps in a safe order that begins with `done`, if any. Raises NoOrder, and Unforeseen."""
        if len(done) == len(self._steps):
            return done
        key = frozenset(done)
        if key in self._useless:
            return None
        if len(self._useless) > MOST_STATES:
            raise NoOrder(f"No safe order was found: {len(self._steps)} steps have too many orders.")
        for number, step in enumerate(self._steps):
            if number not in key and self._before[number] <= key:
                after = now.after(step)
                if after is not None and after.spare > 0 and (safe := self.order(after, (*done, number))):
                    return safe
        self._useless.add(key)
        return None


def _in_order(one: Step, other: Step) -> bool:
    """Whether `one` must stay before `other`: they concern the same server, or leadership before an outage.

    A server can be removed before it is stopped, and after.
    """
    verbs = {verb_of(one), verb_of(other)}
    if "transfer" in verbs:
        return verbs == {"transfer"} or bool(verbs & _OUTAGES)
    if "remove" in verbs and verbs & _ENDS:
        return False
    return bool({*scalars(one[verb_of(one)])} & {*scalars(other[verb_of(other)])})


@dataclass(frozen=True, slots=True)
class Suggestion:
    """`order`: None if none was found. `added`: the servers that it needs in addition. `reason`: why it needs them, or
    why there is no order.
    """

    order: Assessment | None
    added: int = 0
    reason: str = ""


def suggest(plan: Plan, assess: Callable[[Plan], Assessment], most_added: int) -> Suggestion:
    """A safe order of the steps, with as few additional servers as possible."""
    reason = ""
    for added in range(most_added + 1):
        try:
            order = assess(safe_order(plan, added))
        except NoOrder as none:
            reason = reason or str(none)
            continue
        if order.first_problem is None:
            return Suggestion(order, added, reason)
        reason = reason or "No order of these steps was found to be safe."
    return Suggestion(None, reason=reason)
