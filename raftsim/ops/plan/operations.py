"""Applies one verb to one server, using only the operations that are verified for the product."""

from collections.abc import Callable, Mapping
from dataclasses import replace
from typing import Final

from raftsim.ops.plan.cluster_state import ClusterState, without_timer
from raftsim.ops.plan.server_choices import Unverified
from raftsim.products.procedures import Operation
from raftsim.raft.roles import LEARNER, REMOVE, VOTER

_DESCRIPTIONS: Final[Mapping[Operation, str]] = {
    "start empty": "starting a member with an empty disk",
    "start removed": "starting a removed server",
    "promote existing": "promoting a server that autopilot has left as a non-voter",
    "demote": "demoting a voter",
    "remove running": "removing a running server",
    "readdress": "changing the address of a member that is down",
    "readdress removed": "changing the address of a removed server",
}


class Rejected(Exception):
    """The product doesn't allow a step in this state. The message is a clause that says why."""


def operation_for(verb: str, name: str, state: ClusterState) -> Operation:
    """Return the operation that a verb stands for, given the server's state. Raises Unverified."""
    if name in state.sealed and verb not in ("start", "remove"):
        raise Unverified(f"{name} is sealed. Unseal it first with 'start {name}'")
    if verb == "start":
        return _start_operation(name, state)
    if verb == "remove" and name not in state.down:
        return "remove running"
    if verb == "promote" and name in state.non_voters - state.joined:
        return "promote existing"
    if verb == "readdress" and name in state.wiped | state.unstarted:
        raise Unverified(f"{name} has no data, so it can't move to another address")
    if verb == "readdress" and name not in state.members:
        return "readdress removed"
    return next(operation for operation in _EFFECTS if operation == verb)


def _start_operation(name: str, state: ClusterState) -> Operation:
    if name in state.sealed and name in state.members:
        return "unseal"
    if name in state.unstarted and name in state.members:
        return "start new"
    if name in state.wiped:
        return "start empty"
    return "start" if name in state.members else "start removed"


def apply(operation: Operation, name: str, state: ClusterState) -> ClusterState:
    """Return the state after an operation. Raises Rejected or Unverified."""
    product = state.product
    if operation in product.rejections:
        raise Rejected(product.rejections[operation].format(name=name))
    if operation not in product.procedures and not product.is_simulated:
        description = _DESCRIPTIONS.get(operation, f"'{operation}'")
        raise Unverified(f"raftsim has no verified rule for {description} in {product.title}")
    return _EFFECTS[operation](name, state)


def _stop(name: str, state: ClusterState) -> ClusterState:
    if name in state.down:
        return state
    will_be_removed = state.autopilot.removal_window_s is not None and name in state.voters
    return replace(
        state,
        down=state.down | {name},
        leader="" if state.leader == name else state.leader,
        promotion_timers=without_timer(state.promotion_timers, name),
        removal_timers=state.removal_timers | {(name, 0.0)} if will_be_removed else state.removal_timers,
    )


def _wipe(name: str, state: ClusterState) -> ClusterState:
    return replace(_stop(name, state), wiped=state.wiped | {name})


def _start(name: str, state: ClusterState) -> ClusterState:
    awaits_promotion = state.autopilot.promotion_window_s is not None and name in state.non_voters & state.joined
    return replace(
        state,
        down=state.down - {name},
        sealed=state.sealed - {name},
        wiped=state.wiped - {name},
        unstarted=state.unstarted - {name},
        promotion_timers=state.promotion_timers | {(name, 0.0)} if awaits_promotion else state.promotion_timers,
        removal_timers=without_timer(state.removal_timers, name),
    )


def _start_empty(name: str, state: ClusterState) -> ClusterState:
    if state.tolerance < 0:
        raise Unverified(f"{name} can't recover its data without quorum")
    return _start(name, state)


def _start_removed(name: str, state: ClusterState) -> ClusterState:
    return _join(name, state) if state.product.readds_running_servers else _start(name, state)


def _join(name: str, state: ClusterState) -> ClusterState:
    return _start(name, replace(state, non_voters=state.non_voters | {name}, joined=state.joined | {name}))


def _add(name: str, state: ClusterState, change: str = LEARNER) -> ClusterState:
    if name in state.members:
        raise Rejected(f"{name} is already a member")
    _check_change(change, name, state)
    return _join(name, state)


def _add_voter(name: str, state: ClusterState) -> ClusterState:
    added = _promoted(name, _add(name, state, VOTER))
    if state.product.adds_before_start:
        return replace(added, down=added.down | {name}, unstarted=added.unstarted | {name})
    return added


def _promote(name: str, state: ClusterState) -> ClusterState:
    _require_member(name, state)
    if name in state.voters:
        if state.product.promote_by_id:
            raise Rejected(f"{name} is already a voter")
        return state
    _check_change(VOTER, name, state)
    _require_up(name, state)
    return _promoted(name, state)


def _promoted(name: str, state: ClusterState) -> ClusterState:
    promoted = state.with_voter(name)
    # Other new servers may have been waiting at the same time, so their promotions don't become any more certain.
    window_s = state.autopilot.promotion_window_s
    later = promoted.later(window_s[0]) if window_s else promoted
    return replace(promoted, removal_timers=later.removal_timers)


def _demote(name: str, state: ClusterState) -> ClusterState:
    _require_member(name, state)
    _check_change(LEARNER, name, state)
    return _with_quorum(replace(state.without_member(name), non_voters=state.non_voters | {name}))


def _transfer(name: str, state: ClusterState) -> ClusterState:
    _require_up(name, state)
    if name not in state.voters:
        raise Rejected(f"{name} isn't a voter yet" if name in state.members else f"{name} isn't a member")
    if state.product.chooses_successor and state.leader != name:
        return replace(state, leader="")
    return replace(state, leader=name)


def _leave(name: str, state: ClusterState) -> ClusterState:
    _require_member(name, state)
    if name in state.down:
        raise Rejected(f"{name} is down. Use 'remove {name}' instead")
    return _stop(name, _removed(name, state))


def _remove(name: str, state: ClusterState) -> ClusterState:
    if name not in state.members and state.autopilot.removal_window_s is not None:
        return state  # autopilot was faster
    _require_member(name, state)
    return _removed(name, state)


def _removed(name: str, state: ClusterState) -> ClusterState:
    if state.voters == {name}:
        raise Rejected(f"{name} is the last voter")
    removed = state.without_member(name)
    if not (state.product.accepts_quorum_loss and removed.tolerance < 0 <= state.tolerance):
        _check_change(REMOVE, name, state)
    return _with_quorum(removed)


def _with_quorum(state: ClusterState) -> ClusterState:
    if state.tolerance < 0 and not state.product.accepts_quorum_loss:
        raise Rejected("too few of the remaining voters are up")
    return state


def _check_change(change: str, name: str, state: ClusterState) -> None:
    if state.tolerance < 0:
        raise Rejected("a membership change requires quorum")
    if reason := state.product.refuse_change((change, name), state.membership):
        raise Rejected(reason)


def _require_member(name: str, state: ClusterState) -> None:
    if name not in state.members:
        raise Rejected(f"{name} isn't a member")


def _require_up(name: str, state: ClusterState) -> None:
    if name in state.down:
        raise Rejected(f"{name} is down")


_EFFECTS: Final[Mapping[Operation, Callable[[str, ClusterState], ClusterState]]] = {
    "stop": _stop,
    "crash": _stop,
    "power_off": _stop,
    "wipe": _wipe,
    "start": _start,
    "start empty": _start_empty,
    "start removed": _start_removed,
    "start new": _start,
    "unseal": _start,
    "add": _add,
    "add voter": _add_voter,
    "promote": _promote,
    "promote existing": _promote,
    "demote": _demote,
    "transfer": _transfer,
    "leave": _leave,
    "remove": _remove,
    "remove running": _remove,
    "readdress": _start,
    "readdress removed": _start_removed,
}
