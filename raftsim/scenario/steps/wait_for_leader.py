"""Let an operator step wait for the leader that its request goes to."""

from raftsim.scenario.model.observed_state import ObservedState
from raftsim.scenario.model.selectors import LEADER, Selector
from raftsim.scenario.steps.run_context import Ended, RunContext
from raftsim.scenario.steps.run_report import INVALID


def must_wait(context: RunContext, via: Selector) -> bool:
    """Return whether a request for `via` has to wait for an election."""
    return via is LEADER and context.waits_for_leader and context.view().leader() is None


def has_ready_leader(view: ObservedState) -> bool:
    """Return whether the leader has committed an entry in its term, which a membership change requires."""
    status = view.leader_status()
    return status is not None and status["ready"]


async def wait_for_leader(context: RunContext, via: Selector, within_s: float) -> None:
    """Wait for an election if `via` needs one. No time passes if there's a leader. Raises Ended after `within_s`."""
    if must_wait(context, via) and not await context.wait(has_ready_leader, within_s):
        raise Ended(
            INVALID,
            f"this step needs a leader, but none was elected within {context.limit(within_s)}",
            state=context.view().describe(),
            advice=context.advisor().on_quorum() or context.timeout_advice(within_s),
        )
