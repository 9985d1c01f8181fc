"""Find the features of a scenario that only work on a simulated cluster."""

from __future__ import annotations

from typing import Final

from raftsim.scenario.model.scenario_model import Scenario
from raftsim.scenario.model.selectors import ALL
from raftsim.scenario.steps.fault_actions import Disk, Hold
from raftsim.scenario.steps.final_checks import Watched
from raftsim.scenario.steps.operator_actions import Join
from raftsim.scenario.steps.scenario_parts import all_conditions, all_steps

NOT_LIVE: Final = ("cut_power", "lie", "misdirect")  # faults that require a simulated disk


def only_simulated(scenario: Scenario) -> list[str]:
    """Return the scenario's keys that live servers don't support."""
    keys = [f"disks.{key}" for key in scenario.disks.given if key == "save"]
    if not scenario.cluster.settings.stickiness:
        # Without stickiness, election results depend on millisecond timing, which real machines can't guarantee.
        keys.append("settings.stickiness")
    if scenario.cluster.acl:
        keys.append("cluster.acl")
    for step in all_steps(scenario.steps):
        action = step.action
        if isinstance(action, Disk) and action.fault in NOT_LIVE:
            keys.append(f"disk: {action.fault}")
        if isinstance(action, Join) and action.raft_protocol is not None:
            keys.append("join: raft_protocol")
        # Each server counts its own held messages, so a limit can't span multiple servers.
        if isinstance(action, Hold) and action.limit is not None and (not action.dst or action.dst[0] is ALL):
            keys.append("hold: 'limit' without a single server in 'to'")
    for condition in all_conditions(scenario):
        keys += [
            f"invariant: {final_check.invariant}"
            for final_check in condition.final_checks
            if isinstance(final_check, Watched)
        ]
    return list(dict.fromkeys(keys))
