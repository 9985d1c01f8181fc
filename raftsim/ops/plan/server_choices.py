"""Lists the servers that a step's selector can match, without simulating the cluster."""

from itertools import chain, product
from typing import Any, Final

from raftsim.ops.plan.cluster_state import ClusterState
from raftsim.scenario.language.read_operator_steps import SERVER_KEYS
from raftsim.scenario.language.yaml_output import flow

MAX_CHOICES: Final = 1000


class Unverified(Exception):
    """The effect of a step can't be predicted. The message is a clause that says why."""


def server_choices(selector: Any, state: ClusterState) -> set[tuple[str, ...]]:
    """Return every group of servers that the selector can match. Raises Unverified."""
    if isinstance(selector, list):
        return _unions(selector, state)
    if isinstance(selector, dict) and len(selector) == 1:
        ((key, value),) = selector.items()
        if key == "zone":
            return {tuple(name for name, zone in state.zone_of.items() if zone == state.zone_called(value))}
        if key == "zone_of":
            return {_same_zones(group, state) for group in server_choices(value, state)}
        if key == "others":
            return {state.in_order(state.zone_of.keys() - set(group)) for group in server_choices(value, state)}
        if key in SERVER_KEYS:
            return server_choices(value, state)
    if isinstance(selector, str) and (choices := _word_choices(selector, state)) is not None:
        return choices or {()}
    raise Unverified(f"raftsim can't predict which servers '{flow(selector)}' selects")


def _same_zones(group: tuple[str, ...], state: ClusterState) -> tuple[str, ...]:
    zones = {state.zone_of[name] for name in group} - {""}
    return tuple(name for name, zone in state.zone_of.items() if zone in zones)


def _unions(selectors: list[Any], state: ClusterState) -> set[tuple[str, ...]]:
    unions: set[tuple[str, ...]] = {()}
    for selector in selectors:
        pairs = product(unions, server_choices(selector, state))
        unions = {tuple(dict.fromkeys(chain(*pair))) for pair in pairs}
        if len(unions) > MAX_CHOICES:
            raise Unverified(f"'{flow(selectors)}' can select too many different groups of servers")
    return unions


def _word_choices(word: str, state: ClusterState) -> set[tuple[str, ...]] | None:
    bound = dict(state.bindings)
    if word in bound:
        return {bound[word]}
    if word in state.zone_of:
        return {(word,)}
    if word == "all":
        return {tuple(state.zone_of)}
    candidates = {
        "leader": {state.leader} if state.leader else state.voters_up,
        "follower": state.members - state.down - {state.leader},
        "any": state.members - state.down,
    }
    return {(name,) for name in candidates[word]} if word in candidates else None
