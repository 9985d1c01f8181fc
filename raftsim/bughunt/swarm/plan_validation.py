"""Rejects plans that can't run, or that would fail even though the servers are correct."""

from collections.abc import Mapping
from typing import Any, Final

from raftsim.base.quoting import quoted
from raftsim.bughunt.plans.actions import Actions
from raftsim.bughunt.plans.arguments import FLAG, SECONDS, Parameters, check_settings, integers, numbers
from raftsim.bughunt.plans.run_plan import RunPlan, Step
from raftsim.bughunt.swarm.closing_phases import AFTER_FULL_RECOVERY, CHANGE_FAULTS, CLOSING_ACTIONS, PARTIAL_RECOVERY
from raftsim.bughunt.swarm.storm import STORM_ACTIONS
from raftsim.sim.disk import FORMS, RECORDS
from raftsim.storm.fault_menu import DRAWN_FAULTS
from raftsim.storm.milestones import SUBJECT
from raftsim.storm.run_setup import DELAYS, MAX_SERVERS, Setup

ACTIONS: Final = Actions(STORM_ACTIONS, CLOSING_ACTIONS)

_LARGEST: Final = 1 << 30
# After these actions, a minority of the initial servers might be needed for a quorum.
_NEED_ALL_SERVERS: Final = (
    *("change", "toggle_votes", "regrow", "remove", "kill_permanently", "lose_disks"),
    *CHANGE_FAULTS,
    *AFTER_FULL_RECOVERY,
)
_SETUP: Final[Parameters] = {
    **{key: FLAG for key, default in vars(Setup()).items() if isinstance(default, bool)},
    "servers": integers(1, MAX_SERVERS),
    "raft_protocol": integers(2, 3),
    "slot_s": numbers(0.000001, 1),
    "min_up_s": SECONDS,
    "min_down_s": SECONDS,
    "clock_drift": numbers(0, 1),
    "timeout_scale": numbers(0.2, 1),
    "max_append_entries": integers(1, _LARGEST),
    "max_inflight_appends": integers(1, _LARGEST),
    "max_uncommitted_bytes": integers(600, _LARGEST),
    "snapshot_threshold_entries": integers(1, _LARGEST),
    "trailing_entries": integers(0, _LARGEST),
    "snapshot_chunk_bytes": integers(50, _LARGEST),
    "apply_batch_entries": integers(1, _LARGEST),
    "max_command_bytes": integers(1000, _LARGEST),
    "dead_after_s": numbers(1, 60),
    "stabilization_s": numbers(0, 60),
    "min_quorum": integers(0, MAX_SERVERS),
    "delay": tuple(DELAYS),
    "loss": numbers(0, 1),
    "duplicate": numbers(0, 0.5),
    "bytes_per_heartbeat": integers(0, _LARGEST),
    "disk_form": FORMS,
    "sync_max_s": numbers(0.0001, 0.02),
    "save_max_s": numbers(0.0001, 0.5),
    "clients": integers(0, 100),
    "requests_per_s": numbers(0.1, 100),
    "answer_timeout_s": numbers(0.01, 2),
    "patience_s": numbers(0, 5),
    "keys": integers(1, 100),
}


def validate(plan: RunPlan) -> None:
    """Raise ValueError, with a message for users, unless the plan is valid for the protocol tier."""
    try:
        setup = _checked_setup(plan.setup)
    except ValueError as error:
        raise ValueError(f"setup: {error}") from None
    for step in plan.steps:
        try:
            ACTIONS.check(step.action, step.arguments)
            _check_aim(step.arguments)
            if step.action == "inject":
                _check_fault(step.arguments["fault"], setup)
            if step.action in CLOSING_ACTIONS:
                _check_closing_step(step, plan, setup)
        except ValueError as error:
            raise ValueError(f"step {step.number}: {error}") from None


def _checked_setup(values: Mapping[str, Any]) -> Setup:
    check_settings(_SETUP, values)
    setup = Setup(**values)
    if not (setup.founded or setup.pre_vote):
        raise ValueError("'founded: false' requires pre_vote")
    if setup.autopilot and not setup.protected:
        raise ValueError("autopilot requires stickiness, and either pre_vote or check_quorum")
    return setup


def _check_aim(arguments: Mapping[str, Any]) -> None:
    if "trigger" not in arguments and ("delay_s" in arguments or SUBJECT in arguments.values()):
        raise ValueError(f"'delay_s' and the server {SUBJECT!r} require a 'trigger'")


def _check_fault(name: str, setup: Setup) -> None:
    if DRAWN_FAULTS[name].needs_files and setup.disk_form == RECORDS:
        raise ValueError(f"the fault {name!r} requires 'disk_form: bytes'")


def _check_closing_step(step: Step, plan: RunPlan, setup: Setup) -> None:
    actions = [other.action for other in plan.steps]
    if step.at_s != plan.storm_s or actions.count(step.action) > 1:
        raise ValueError(f"{step.action} can only run once, at the end of the storm (at_s: {plan.storm_s:g})")
    if step.action == "strain_disks" and setup.disk_form == RECORDS:
        raise ValueError(f"{step.action} requires 'disk_form: bytes'")
    if step.action not in PARTIAL_RECOVERY:
        return
    if 2 * len(servers := step.arguments["servers"]) >= setup.servers:
        raise ValueError(f"servers must list a minority of the {setup.servers} servers, got {quoted(servers)}")
    if setup.autopilot or not setup.founded:
        raise ValueError(f"{step.action} can't be combined with autopilot or 'founded: false'")
    for action in _NEED_ALL_SERVERS:
        if action in actions:
            raise ValueError(f"{step.action} can't be combined with {action}")
