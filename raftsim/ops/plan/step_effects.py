"""Lists every state that one step of a plan can lead to."""

from collections.abc import Iterator
from dataclasses import dataclass, replace
from itertools import zip_longest
from typing import Any, Final

from raftsim.ops.plan.cluster_state import ClusterState
from raftsim.ops.plan.operations import Rejected, apply, operation_for
from raftsim.ops.plan.plan import as_list, operator_verb
from raftsim.ops.plan.server_choices import Unverified, server_choices
from raftsim.products.procedures import Operation
from raftsim.scenario.language.yaml_output import Step, verb_of

MEMBERSHIP_VERBS: Final = frozenset({"add", "add voter", "promote", "demote", "leave", "remove"})
_PROCESS_VERBS: Final = frozenset({"stop", "crash", "power_off", "wipe", "start", "readdress"})
_HARMLESS_KEYS: Final = frozenset({"as", "retry", "within", "via"})
_CHANGE_VERBS: Final = {"voter": "promote", "non-voter": "demote", "remove": "remove"}  # additions come first


@dataclass(frozen=True, slots=True)
class Move:
    """An operation on one server, and the state just before it."""

    operation: Operation
    server: str
    before: ClusterState


@dataclass(frozen=True, slots=True)
class Effect:
    """One way that a step can go. `lowest` is the state with the least fault tolerance after any of its moves."""

    moves: tuple[Move, ...]
    after: ClusterState
    lowest: ClusterState


def effects_of(step: Step, state: ClusterState) -> Iterator[Effect]:
    """Yield the effect of the step for each group of servers that it can select. Raises Rejected or Unverified."""
    if verb_of(step) == "change" and state.product.is_simulated and step.get("wait", True):
        yield _joint_change(step["change"], state)
        return
    verb, selector = verb_and_selector(step, state)
    if verb in ("add", "add voter"):
        state = _with_new_servers(step["join"], state)
    for group in sorted(server_choices(selector, state)):
        servers = _affected(verb, group, state)
        effect = _effect([(verb, name) for name in servers], bind(step, servers, state))
        # Processes start or stop together, but membership changes are made one at a time.
        yield effect if verb in MEMBERSHIP_VERBS else replace(effect, lowest=effect.after)


def verb_and_selector(step: Step, state: ClusterState) -> tuple[str, Any]:
    """Return what the step does, and to which servers. Raises Unverified."""
    keyword = verb_of(step)
    verb = "start" if keyword == "restart" else operator_verb(step)
    selector = step[keyword]
    options = step.keys() - _HARMLESS_KEYS - {keyword}
    if verb == "add":
        options |= selector.keys() - {"ids", "zones", "voter"}
        verb = "add voter" if selector.get("voter", True) else "add"
        selector = selector["ids"]
    elif verb == "crash" and options == {"wipe"}:
        return "wipe" if step["wipe"] else "crash", selector
    if verb not in MEMBERSHIP_VERBS | _PROCESS_VERBS | {"transfer"}:
        raise Unverified(f"raftsim has no verified rule for '{verb}' in {state.product.title}")
    if options:
        raise Unverified(f"raftsim has no verified rule for '{keyword}' with '{min(options)}' in {state.product.title}")
    return verb, selector


def bind(step: Step, servers: tuple[str, ...], state: ClusterState) -> ClusterState:
    """Record the servers under the name in the step's `as` key, if it has one."""
    if "as" not in step:
        return state
    return replace(state, bindings=frozenset({**dict(state.bindings), step["as"]: servers}.items()))


def _with_new_servers(join: dict[str, Any], state: ClusterState) -> ClusterState:
    names, zones = (as_list(join.get(key, [])) for key in ("ids", "zones"))
    for name, zone in zip_longest(names, zones):
        resolved = state.zone_of.get(name, "") if zone is None else state.zone_called(zone)
        state = replace(state, zone_of={**state.zone_of, name: resolved})
    return state


def _affected(verb: str, group: tuple[str, ...], state: ClusterState) -> tuple[str, ...]:
    """Return the selected servers that the verb applies to. Raises Rejected if there are none."""
    if not group:
        raise Rejected("no server matches")
    if verb == "transfer":
        return group[:1]
    if verb == "stop":
        servers = tuple(name for name in group if name not in state.down - state.sealed)
    elif verb == "start":
        servers = tuple(name for name in group if name in state.down)
    else:
        return group
    if not servers:
        subject = f"{group[0]} is" if len(group) == 1 else "these servers are"
        raise Rejected(f"{subject} already {'down' if verb == 'stop' else 'up'}")
    return servers


def _effect(actions: list[tuple[str, str]], state: ClusterState) -> Effect:
    moves = []
    states = []
    for verb, name in actions:
        if verb == "readdress" and name not in state.down:
            raise Unverified(f"{name} has to stop before it moves. Check 'stop {name}; readdress {name}'")
        operation = operation_for(verb, name, state)
        moves.append(Move(operation, name, state))
        state = apply(operation, name, state)
        states.append(state)
    return Effect(tuple(moves), state, min(states, key=lambda candidate: candidate.tolerance))


def _joint_change(changes: dict[str, str], state: ClusterState) -> Effect:
    """Apply several changes as one. Joint consensus only passes through the old and the new configuration."""
    if not changes.keys() <= state.members:
        raise Unverified("the change doesn't list members by name")
    actions = [(verb, name) for role, verb in _CHANGE_VERBS.items() for name in changes if changes[name] == role]
    actions.sort(key=lambda action: action[0] != "promote" and action[1] not in state.down)
    effect = _effect(actions, state)
    return replace(effect, lowest=effect.after)
