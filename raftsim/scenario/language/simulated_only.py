"""Finds the parts of a scenario that only a simulated cluster supports."""

from __future__ import annotations

from itertools import chain
from typing import Final

from raftsim.scenario.model.scenario_model import Scenario
from raftsim.scenario.model.selectors import ALL
from raftsim.scenario.steps.basic_actions import Check
from raftsim.scenario.steps.fault_actions import Disk, Hold
from raftsim.scenario.steps.final_checks import Watched
from raftsim.scenario.steps.operator_actions import Join

NOT_LIVE: Final = ("cut_power", "lie", "misdirect")  # faults of simulated disks only


def only_simulated(scenario: Scenario) -> list[str]:
    """The keys of the scenario that real servers do not support."""
    keys = [f"disks.{key}" for key in scenario.disks.given if key == "save"]
    if not scenario.cluster.settings.stickiness:
        keys.append("settings.stickiness")  # then milliseconds decide elections, and no real machine is that exact
    if scenario.cluster.acl:
        keys.append("cluster.acl")
    for step in scenario.steps:
        action = step.action
        if isinstance(action, Disk) and action.fault in NOT_LIVE:
            keys.append(f"disk: {action.fault}")
        if isinstance(action, Join) and action.raft_protocol is not None:
            keys.append("join: raft_protocol")
        # Each server counts the messages that it holds; there is no common count.
        if isinstance(action, Hold) and action.limit is not None and (not action.dst or action.dst[0] is ALL):
            keys.append("hold: a limit without one server in 'to'")
    checks = [step.action.conditions for step in scenario.steps if isinstance(step.action, Check)]
    for condition in chain(scenario.expect, *checks):
        keys += [
            f"invariant: {final_check.invariant}"
            for final_check in condition.final_checks
            if isinstance(final_check, Watched)
        ]
    return list(dict.fromkeys(keys))
