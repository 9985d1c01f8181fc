"""Searches for an order of a plan's steps that always tolerates one more failure.

The search uses the forecast, and `suggest` confirms its result with a full assessment. A wait stands for the time that
the work on a server takes, so it stays with the step before it.
"""

from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, replace
from itertools import count, islice
from typing import Final

from raftsim.ops.plan.assessment import Assessment
from raftsim.ops.plan.cluster_state import initial_state
from raftsim.ops.plan.forecast import States, predict
from raftsim.ops.plan.operations import Rejected
from raftsim.ops.plan.outcomes import SAFE
from raftsim.ops.plan.plan import Plan, Stage, with_retry
from raftsim.ops.plan.server_choices import Unverified
from raftsim.scenario.language.yaml_output import Step, scalars, verb_of
from raftsim.scenario.model import selectors

MAX_DEAD_ENDS: Final = 5000
_OUTAGES: Final = frozenset({"stop", "crash", "power_off", "wipe", "remove", "leave", "demote"})
_STOPS: Final = frozenset({"stop", "crash", "power_off", "wipe"})


class NoOrder(Exception):
    """No safe order was found. The message is a sentence."""


@dataclass(frozen=True, slots=True)
class Suggestion:
    """A safe order, or None. `reason` says why there's none, or why it needs `added` more servers."""

    order: Assessment | None
    added: int = 0
    reason: str = ""


def suggest(plan: Plan, assess: Callable[[Plan], Assessment], max_added: int) -> Suggestion:
    """Find a safe order of the steps, with as few additional servers as possible."""
    if plan.cluster.alarms:
        return Suggestion(None, reason="No order is safe until the alarms are cleared.")
    reason = ""
    for added in range(max_added + 1):
        try:
            order = assess(safe_order(plan, added))
        except NoOrder as error:
            reason = reason or str(error)
            continue
        if order.outcome == SAFE:
            return Suggestion(order, added, reason)
        reason = reason or "No order of these steps was found to be safe."
    return Suggestion(None, reason=reason)


def safe_order(plan: Plan, added: int = 0) -> Plan:
    """Return the plan in a safe order that is close to the original, after first adding `added` voters.

    Raises NoOrder.
    """
    start = initial_state(plan.cluster)
    if start.tolerance < 1:
        raise NoOrder("No order is safe, because the cluster has no fault tolerance to start with.")
    opening, *stages = plan.stages
    for word in (word for step in plan.steps for word in scalars(step[verb_of(step)]) if word in selectors.WORDS):
        raise NoOrder(f"An order can only be suggested for steps that specify servers by name, not as '{word}'.")
    additions = [
        Stage(with_retry(step))
        for name in _free_names(plan, added)
        for step in ({"join": {"ids": [name], "voter": False}}, {"promote": name})
    ]
    stages = [*additions, *(_with_leaves(stages) if start.product.readds_running_servers else stages)]
    order = _Search(stages, len(additions)).order(predict(opening, frozenset({start})).after_waits)
    if order is None:
        raise NoOrder("No order of these steps is safe.")
    ordered = [opening, *(stages[number] for number in order)]
    return replace(plan, steps=tuple(step for stage in ordered for step in stage.steps))


def _with_leaves(stages: Sequence[Stage]) -> list[Stage]:
    """Replace each pair of `remove a` and `stop a` with `leave a`, which inherits the waits of both."""
    merged = list(stages)
    for removal in stages:
        name = (removal.step or {}).get("remove")
        stops = [stage for stage in merged if name is not None and (stage.step or {}).get("stop") == name]
        if len(stops) == 1:
            (stop,) = stops
            leave = Stage(with_retry({"leave": name}), removal.waits + stop.waits, removal.wait_s + stop.wait_s)
            merged = [leave if stage is removal else stage for stage in merged if stage is not stop]
    return merged


def _free_names(plan: Plan, added: int) -> Iterable[str]:
    used = {*scalars(plan.head), *(word for step in plan.steps for word in scalars(step))}
    nodes = plan.head.get("cluster", {}).get("nodes", 3)
    prefix, first = ("n", nodes + 1) if isinstance(nodes, int) else ("new-", 1)
    return islice((name for number in count(first) if (name := f"{prefix}{number}") not in used), added)


class _Search:
    """A depth-first search over the sets of completed stages. The first `fixed` stages keep their places."""

    def __init__(self, stages: Sequence[Stage], fixed: int) -> None:
        self._stages = stages
        steps = [stage.step or {} for stage in stages]
        self._predecessors = [
            {earlier for earlier in range(number) if earlier < fixed or _must_precede(steps[earlier], step)}
            for number, step in enumerate(steps)
        ]
        self._dead_ends: set[tuple[frozenset[int], States]] = set()

    def order(self, states: States, done: tuple[int, ...] = ()) -> tuple[int, ...] | None:
        """Return the stage numbers in a safe order that starts with `done`, or None. Raises NoOrder."""
        if len(done) == len(self._stages):
            return done
        completed = frozenset(done)
        if (completed, states) in self._dead_ends:
            return None
        if len(self._dead_ends) > MAX_DEAD_ENDS:
            raise NoOrder(f"No safe order was found, because {len(self._stages)} steps have too many orders.")
        for number, stage in enumerate(self._stages):
            if number in completed or not self._predecessors[number] <= completed:
                continue
            try:
                prediction = predict(stage, states)
            except Rejected, Unverified:
                continue
            if prediction.lowest.tolerance > 0 and (order := self.order(prediction.after_waits, (*done, number))):
                return order
        self._dead_ends.add((completed, states))
        return None


def _must_precede(earlier: Step, later: Step) -> bool:
    """Return whether two steps must keep their order.

    That's the case if they affect the same server, or if one transfers leadership and the other takes a server out.
    A server can be removed either before or after it's stopped.
    """
    verbs = {verb_of(earlier), verb_of(later)}
    if "transfer" in verbs:
        return verbs == {"transfer"} or bool(verbs & _OUTAGES)
    if "remove" in verbs and verbs & _STOPS:
        return False
    earlier_words = {*scalars(earlier[verb_of(earlier)]), earlier.get("as")}
    return not earlier_words.isdisjoint(scalars(later[verb_of(later)]))
