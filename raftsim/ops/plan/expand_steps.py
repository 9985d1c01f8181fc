"""Splits compound steps, so that the worst point inside each one becomes a step that is checked."""

from collections.abc import Iterator
from contextlib import suppress
from dataclasses import replace
from typing import Any, Final

from raftsim.ops.plan.cluster_state import ClusterState, initial_state
from raftsim.ops.plan.forecast import States, predict
from raftsim.ops.plan.operations import Rejected
from raftsim.ops.plan.plan import Plan, Stage, with_retry
from raftsim.ops.plan.server_choices import Unverified, server_choices
from raftsim.ops.plan.step_effects import MEMBERSHIP_VERBS, verb_and_selector
from raftsim.scenario.language.yaml_output import Step, verb_of
from raftsim.scenario.model import selectors

_MOVED: Final = "moved"  # the name bound to the servers that a selector picks for `readdress`


def expand_steps(plan: Plan) -> Plan:
    """Return the plan with one membership change per step, and with the downtime of each `readdress` spelled out."""
    steps: list[Step] = []
    states = frozenset({initial_state(plan.cluster)})
    for stage in plan.stages:
        parts = [] if stage.step is None else [with_retry(part) for part in _parts(stage.step, states)]
        steps += [*parts, *stage.waits]
        for next_stage in (*map(Stage, parts), replace(stage, step=None)):
            with suppress(Rejected, Unverified):  # the forecast reports these
                states = predict(next_stage, states).after_waits
    return replace(plan, steps=tuple(steps))


def _parts(step: Step, states: States) -> Iterator[Step]:
    if verb_of(step) == "readdress":
        yield from _readdress_parts(step, states)
        return
    try:
        verb, selector = verb_and_selector(step, next(iter(states)))
    except Unverified:
        yield step
        return
    is_addition = verb in ("add", "add voter")
    servers = selector if is_addition and isinstance(selector, list) else _only_choice(selector, states)
    if verb not in MEMBERSHIP_VERBS or len(servers) < 2 or "as" in step:
        yield step
    elif is_addition:
        yield from ({**step, "join": _single_join(step["join"], index)} for index in range(len(servers)))
    else:
        yield from ({**step, verb: name} for name in servers)


def _single_join(join: dict[str, Any], index: int) -> dict[str, Any]:
    return {key: [value[index]] if key in ("ids", "zones") else value for key, value in join.items()}


def _readdress_parts(step: Step, states: States) -> Iterator[Step]:
    """Take all the servers out of service, then bring them back at their new addresses."""
    state: ClusterState = next(iter(states))
    product = state.product
    selector = step["readdress"]
    swaps_addresses = isinstance(selector, dict) and selector.keys().isdisjoint(selectors.KEYS)
    servers = _only_choice(list(selector) if swaps_addresses else selector, states)
    running = [name for name in servers if all(name not in possible.down for possible in states)]
    # Nomad and Consul only accept a new address from a server that has left. It rejoins as a non-voter.
    rejoins = product.readds_running_servers and len(servers) <= 1
    take_out = "leave" if rejoins else "stop"
    if not servers and not swaps_addresses:
        yield {take_out: selector, "as": _MOVED}
        servers = (_MOVED,)
    elif running:
        yield {take_out: running[0] if len(running) == 1 else running}
    if swaps_addresses or (product.follows_moves and len(servers) > 1):
        yield step
        return
    for name in servers:
        yield {**step, "readdress": name}
        if rejoins and name not in state.non_voters - state.joined:
            yield {"promote": name}


def _only_choice(selector: Any, states: States) -> tuple[str, ...]:
    """Return the servers that the selector matches in every state, or () if they depend on the run."""
    try:
        choices = {group for state in states for group in server_choices(selector, state)}
    except Unverified:
        return ()
    return choices.pop() if len(choices) == 1 else ()
