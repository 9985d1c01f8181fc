"""The check of the recorded requests that ends every run. It sends nothing, so it doesn't change the run."""

from raftsim.check import UNKNOWN, VIOLATED
from raftsim.check.client_history.client_guarantees import LINEARIZABILITY
from raftsim.scenario.model.history_check import check_periods, checkable_history, has_unexplained_value, outdated_read
from raftsim.scenario.steps.run_context import RunContext
from raftsim.sim.reference_machine import LARGE_STATE


def check_hash_seeds(context: RunContext) -> None:
    """Raise InvariantBroken if a simulated custom state machine behaves differently in a replay."""
    if (reference := context.target.reference) is not None:
        reference.check_final_states()
        reference.check_hash_seeds(context.target.names[0])
        context.view()


def skipped_replay(context: RunContext) -> str:
    """Return why the latest `check_hash_seeds` couldn't replay the commands, or ""."""
    return "" if context.target.reference is None else context.target.reference.skipped_replay


def check_requests(context: RunContext) -> None:
    """Raise Ended if the steps' reads contradict the writes."""
    if (reference := context.target.reference) is not None:
        for note in reference.refusals.values():
            context.say(f"warning: {note}")
        if note := reference.notes().get(LARGE_STATE, ""):
            context.say(note)
    if context.target.samples is not None:
        check_hash_seeds(context)
        if note := skipped_replay(context):
            context.say(note)
        return  # The simulator has already compared a custom state machine's responses with a reference machine's.
    run_history = context.server_groups.history
    history = checkable_history(context.requests, context.client_operations())
    # Any program can connect to live servers.
    has_other_writer = context.has_outside_input() or (context.is_live and has_unexplained_value(history))
    is_incomplete = has_other_writer or context.requests.may_lack_writes()
    # A product's version numbers can start over.
    if (is_incomplete or context.is_live) and not context.runs_product and (problem := outdated_read(history)):
        raise context.violated(problem, LINEARIZABILITY)
    if is_incomplete:
        return
    for result in check_periods(history, run_history.restores):
        if result.verdict == VIOLATED:
            if not context.is_live:
                raise context.violated(str(result), LINEARIZABILITY)
            context.say(f"warning: unless another program changed the steps' variables, this is a bug: {result}")
        if result.verdict == UNKNOWN:
            context.say(f"linearizability of the steps' requests is {result}")
