"""Stop a server as an operator would, which several steps do."""

from raftsim.faults.kinds.processes import Stop
from raftsim.raft.roles import VOTER
from raftsim.scenario.model.observed_state import ObservedState
from raftsim.scenario.model.operator_calls import transfer_leadership
from raftsim.scenario.model.scenario_model import DEFAULT_WITHIN_S
from raftsim.scenario.steps.run_context import RunContext


async def stop_server(context: RunContext, name: str) -> None:
    """Stop a server gracefully, as SIGTERM does."""
    if context.product.transfers_on_stop:
        await transfer_if_leader(context, name)
    context.inject(Stop(name))
    if context.target.is_up(name):
        context.vacuous.append(f"stop {name}: the server is still up")


async def transfer_if_leader(context: RunContext, name: str) -> None:
    """Transfer leadership away from this server if it's the leader and has a voting follower."""
    view = context.view()
    ids = context.target.ids
    successors = [other for other in view.followers() if view.membership(ids[other]) == VOTER]
    if view.leader() == name and successors:
        ticket = context.target.call(name, transfer_leadership(ids[successors[0]]))

        def is_finished(current: ObservedState) -> bool:
            is_unsupported = (
                ticket.reply is not None and ticket.reply.status == 404
            )  # Consul before 1.15 lacks this route
            return current.leader() not in (None, name) or is_unsupported

        await context.wait(is_finished, DEFAULT_WITHIN_S)
