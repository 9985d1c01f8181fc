"""Rejects plans that can't run, or that would fail even though the servers are correct."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from typing import Any, Final

from raftsim.bughunt.plans.run_plan import RunPlan, Step
from raftsim.bughunt.swarm.plan_actions import (
    ACTIONS,
    AFTER_FULL_RECOVERY,
    CHANGE_FAULTS,
    CLOSING_ACTIONS,
    OPTIONAL_ARGUMENTS,
    STAY_BROKEN,
)
from raftsim.faults.parameters import Choice, Duration, Integer, Number, Parameter
from raftsim.raft.roles import LEADER, LEARNER, REMOVE, VOTER
from raftsim.sim.disk import FORMS, RECORDS
from raftsim.storm.fault_menu import DRAWN_FAULTS, FOREVER
from raftsim.storm.run_setup import DELAYS, MAX_SERVERS, Setup

_LONGEST_S: Final = 3600
_LARGEST: Final = 1 << 30
_NAMES: Final = tuple(f"n{number + 1}" for number in range(MAX_SERVERS))
_SERVER: Final = Choice("server", (LEADER, *_NAMES))
_NAME: Final = Choice("name", _NAMES)
_CHANGE: Final = Choice("change", (VOTER, LEARNER, REMOVE))
# After these actions, a minority of the initial servers might be needed for a quorum.
_NEED_ALL_SERVERS: Final = ("change", "remove", "kill_permanently", "lose_disks", *CHANGE_FAULTS, *AFTER_FULL_RECOVERY)


class _Flag(Parameter):
    """True or false."""


_SETUP: Final = (
    *(_Flag(key) for key, default in vars(Setup()).items() if isinstance(default, bool)),
    Integer("servers", 1, MAX_SERVERS),
    Integer("raft_protocol", 2, 3),
    Number("slot_s", 0.000001, 1),
    Duration("min_up_s"),
    Duration("min_down_s"),
    Number("clock_drift", 0, 1),
    Number("timeout_scale", 0.2, 1),
    Integer("max_append_entries", 1, _LARGEST),
    Integer("max_inflight_appends", 1, _LARGEST),
    Integer("max_uncommitted_bytes", 600, _LARGEST),
    Integer("snapshot_threshold_entries", 1, _LARGEST),
    Integer("trailing_entries", 0, _LARGEST),
    Integer("snapshot_chunk_bytes", 50, _LARGEST),
    Integer("apply_batch_entries", 1, _LARGEST),
    Integer("max_command_bytes", 1000, _LARGEST),
    Number("dead_after_s", 1, 60),
    Number("stabilization_s", 0, 60),
    Integer("min_quorum", 0, MAX_SERVERS),
    Choice("delay", tuple(DELAYS)),
    Number("loss", 0, 1),
    Number("duplicate", 0, 0.5),
    Integer("bytes_per_heartbeat", 0, _LARGEST),
    Choice("disk_form", FORMS),
    Number("sync_max_s", 0.0001, 0.02),
    Number("save_max_s", 0.0001, 0.5),
    Integer("clients", 0, 100),
    Number("requests_per_s", 0.1, 100),
    Number("answer_timeout_s", 0.01, 2),
    Number("patience_s", 0, 5),
    Integer("keys", 1, 100),
)
_ARGUMENTS: Final = (
    _SERVER,
    _NAME,
    Choice("peer", _SERVER.options),
    Choice("fault", tuple(DRAWN_FAULTS)),
    Number("for_s", 0, 30),
    *map(Duration, ("after_s", "down_s", "retry_s")),
    Number("drift_share", 0, 1),
    Integer("size", 0, 60_000),
    _Flag("release"),
)


def validate(plan: RunPlan) -> None:
    """Raise ValueError, with a message for users, unless the plan is valid for the protocol tier."""
    try:
        setup = _checked_setup(plan.setup)
    except ValueError as error:
        raise ValueError(f"setup: {error}") from None
    for step in plan.steps:
        try:
            _check_arguments(step, setup)
            if step.action in CLOSING_ACTIONS:
                _check_closing_step(step, plan, setup)
        except ValueError as error:
            raise ValueError(f"step {step.number}: {error}") from None


def _checked_setup(values: Mapping[str, Any]) -> Setup:
    parameters = {parameter.key: parameter for parameter in _SETUP}
    for key, value in values.items():
        _require_known("key", key, parameters)
        _check_value(key, value, parameters[key])
    setup = Setup(**values)
    if not (setup.founded or setup.pre_vote):
        raise ValueError("'founded: false' requires pre_vote")
    if setup.autopilot and not setup.protected:
        raise ValueError("autopilot requires stickiness, and either pre_vote or check_quorum")
    return setup


def _check_arguments(step: Step, setup: Setup) -> None:
    _require_known("action", step.action, ACTIONS)
    required = ACTIONS[step.action]
    parameters = {parameter.key: parameter for parameter in _ARGUMENTS}
    if step.action == "inject":
        _check_value("fault", step.arguments.get("fault"), parameters["fault"])
        kind = DRAWN_FAULTS[step.arguments["fault"]]
        if kind.needs_files and setup.disk_form == RECORDS:
            raise ValueError(f"the fault {kind.name!r} requires 'disk_form: bytes'")
        parameters |= kind.parameters()
        required += tuple(kind.parameters())
    for key, value in step.arguments.items():
        _require_known("argument", key, required + OPTIONAL_ARGUMENTS.get(step.action, ()))
        if key == "changes":
            _check_changes(value)
        elif key == "servers":
            _check_minority(value, setup.servers)
        else:
            _check_value(key, value, parameters[key])
    for key in required:
        if key not in step.arguments:
            raise ValueError(f"{step.action} requires {key!r}")


def _check_changes(changes: object) -> None:
    if not isinstance(changes, dict):
        raise ValueError(f"changes must be a mapping such as {{n2: {REMOVE}}}, got {changes!r}")
    for name, change in changes.items():
        _check_value("a changed server", name, _NAME)
        _check_value("a change", change, _CHANGE)


def _check_minority(servers: object, size: int) -> None:
    if not isinstance(servers, list) or 2 * len(servers) >= size:
        raise ValueError(f"servers must list a minority of the {size} servers, got {servers!r}")
    for server in servers:
        _check_value("a server", server, _SERVER)


def _check_closing_step(step: Step, plan: RunPlan, setup: Setup) -> None:
    actions = [other.action for other in plan.steps]
    if step.at_s != plan.storm_s or actions.count(step.action) > 1:
        raise ValueError(f"{step.action} can only run once, at the end of the storm (at_s: {plan.storm_s:g})")
    if step.action != STAY_BROKEN:
        return
    if setup.autopilot or not setup.founded:
        raise ValueError(f"{STAY_BROKEN} can't be combined with autopilot or 'founded: false'")
    for action in _NEED_ALL_SERVERS:
        if action in actions:
            raise ValueError(f"{STAY_BROKEN} can't be combined with {action}")


def _require_known(noun: str, word: str, known: Collection[str]) -> None:
    if word not in known:
        hint = f" (choose from: {', '.join(sorted(known))})" if known else ""
        raise ValueError(f"unknown {noun} {word!r}{hint}")


def _check_value(label: str, value: Any, parameter: Parameter) -> None:
    is_number = type(value) in (int, float)
    match parameter:
        case _Flag():
            is_valid, expected = isinstance(value, bool), "true or false"
        case Choice(options=options):
            is_valid, expected = value in options, f"one of {', '.join(options)}"
        case Integer(low=low, high=high):
            is_valid, expected = type(value) is int and low <= value <= high, f"an integer from {low} to {high}"
        case Number(low=low, high=high):
            is_valid, expected = is_number and low <= value <= high, f"a number from {low:g} to {high:g}"
        case Duration(may_be_infinite=may_be_infinite):
            is_valid = (is_number and 0 <= value <= _LONGEST_S) or (may_be_infinite and value == FOREVER)
            expected = f"a number of seconds from 0 to {_LONGEST_S}"
        case _:
            raise TypeError(f"plans don't support parameters of type {type(parameter).__name__}")
    if not is_valid:
        raise ValueError(f"{label} must be {expected}, got {value!r}")
