"""Find the features of a scenario that only work on a simulated cluster."""

from typing import Final

from raftsim.faults.fault import Needs
from raftsim.faults.request_menu import Delivery, Part
from raftsim.products.needs import Need
from raftsim.scenario.model.scenario_model import Scenario
from raftsim.scenario.model.selectors import ALL
from raftsim.scenario.steps.fault_actions import Hold, InterceptStep
from raftsim.scenario.steps.final_checks import Watched
from raftsim.scenario.steps.scenario_parts import all_conditions, all_steps, fault_kinds

# raftsim sends these to live servers in the background, so its own request would take a fault that's aimed at one.
_POLLED_PATHS: Final = ("/v1/raftsim/status", "/v1/raftsim/events", "/v1/raftsim/fault", "/v1/raftsim/fault/link")


def only_simulated(scenario: Scenario) -> list[str]:
    """Return the scenario's keys that live servers don't support."""
    keys = [f"needs: {Need.VIRTUAL_TIME}"] if Need.VIRTUAL_TIME in scenario.needs else []
    keys += [key for key, kind in fault_kinds(scenario).items() if kind.needs is Needs.SIMULATION]
    for step in all_steps(scenario.steps):
        action = step.action
        # Each server counts its own held messages, so a limit can't span multiple servers.
        if isinstance(action, Hold) and action.limit is not None and (not action.dst or action.dst[0] is ALL):
            keys.append("hold: 'limit' without a single server in 'to'")
        if isinstance(action, InterceptStep):
            fault = action.aim.fault
            # A live server can only lose or delay what passes through its own connections.
            if fault.part is not Part.RESPONSE and fault.delivery is not Delivery.RESET:
                keys.append(f"intercept: {fault.name}")
            if action.aim.path in _POLLED_PATHS:
                keys.append(f"intercept: {action.aim.path}")
    for condition in all_conditions(scenario):
        keys += [
            f"invariant: {final_check.invariant}"
            for final_check in condition.final_checks
            if isinstance(final_check, Watched)
        ]
    return list(dict.fromkeys(keys))
