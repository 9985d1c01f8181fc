"""Find the features of a scenario that only work on a simulated cluster."""

from raftsim.faults.fault import Needs
from raftsim.scenario.model.scenario_model import Scenario
from raftsim.scenario.model.selectors import ALL
from raftsim.scenario.steps.fault_actions import Hold
from raftsim.scenario.steps.final_checks import Watched
from raftsim.scenario.steps.operator_actions import Join
from raftsim.scenario.steps.scenario_parts import all_conditions, all_steps, fault_kinds


def only_simulated(scenario: Scenario) -> list[str]:
    """Return the scenario's keys that live servers don't support."""
    keys = [f"disks.{key}" for key in scenario.disks.given if key == "save"]
    if not scenario.cluster.settings.stickiness:
        # Without stickiness, election results depend on millisecond timing, which real machines can't guarantee.
        keys.append("settings.stickiness")
    if scenario.cluster.acl:
        keys.append("cluster.acl")
    if scenario.previous_machine is not None:
        keys.append("previous_machine")
    keys += [key for key, kind in fault_kinds(scenario).items() if kind.needs is Needs.SIMULATION]
    for step in all_steps(scenario.steps):
        action = step.action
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
