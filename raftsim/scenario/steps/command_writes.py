"""Allow for the writes of `exec` steps' commands, which the run's history lacks."""

from raftsim.check import Operation
from raftsim.scenario.model.history_check import outdated_read
from raftsim.scenario.model.history_periods import as_write
from raftsim.scenario.steps.run_context import Ended, RunContext
from raftsim.scenario.steps.run_report import UNDECIDED


def paths_changed_by_commands(context: RunContext) -> set[str]:
    """Return the variables that a command is known to have changed, which the checks must skip."""
    requests = context.requests
    if not requests.has_commands:
        return set()
    operations = _operations(context)
    written = {(write.key, write.argument) for operation in operations for write in as_write(operation)}
    for read in operations:
        if read.function == "get" and read.output is not None and (read.key, read.output) not in written:
            note_changed_path(context, read.key)
    return requests.command_paths


def note_changed_path(context: RunContext, path: str) -> None:
    if path not in context.requests.command_paths:
        context.requests.command_paths.add(path)
        context.say(f"{path} isn't checked, because a command changed it")


def without_commands_paths(context: RunContext, history: list[Operation]) -> list[Operation]:
    paths = paths_changed_by_commands(context)
    return [operation for operation in history if operation.key not in paths] if paths else history


def history_failure(context: RunContext, problem: str, failed_check: str) -> Ended:
    """Return the failure for reads that contradict the recorded writes.

    A command that deletes a variable, or writes an earlier value again, has the same effect as a lost write. Only an
    index that went backward tells them apart, and a product's indexes can start over.
    """
    if context.requests.has_commands and (context.runs_product or not outdated_read(_operations(context))):
        return Ended(UNDECIDED, f"unless a command changed the variable, this is a bug: {problem}", failed_check)
    return context.violated(problem, failed_check)


def _operations(context: RunContext) -> list[Operation]:
    operations = context.requests.operations() + context.client_operations()
    return sorted(operations, key=lambda operation: operation.called)
