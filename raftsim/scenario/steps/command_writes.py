"""Allow for the writes of `exec` steps' commands, which the run's history lacks."""

from collections.abc import Iterator

from raftsim.check import Operation
from raftsim.scenario.model.history_check import outdated_read
from raftsim.scenario.model.history_periods import as_write
from raftsim.scenario.model.target import CommandTarget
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
    for path in _deleted_paths(context, operations):
        note_changed_path(context, path)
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

    A command's write of an earlier value, or a deletion that the servers don't remember, looks like a lost write. Only
    an index that went backward tells them apart, and a product's indexes can start over.
    """
    if context.requests.has_commands and (context.runs_product or not outdated_read(_operations(context))):
        return Ended(UNDECIDED, f"unless a command changed the variable, this is a bug: {problem}", failed_check)
    return context.violated(problem, failed_check)


def _deleted_paths(context: RunContext, operations: list[Operation]) -> Iterator[str]:
    """Yield each variable that a read found missing, because something other than a step or a client deleted it."""
    target, view = context.target, context.last_view
    leader, status = view.leader(), view.leader_status()
    if not isinstance(target, CommandTarget) or context.runs_product or leader is None or status is None:
        return
    skipped = context.requests.command_paths | {other.key for other in operations if other.function == "delete"}
    writes: dict[str, Operation] = {}
    missing: dict[str, range] = {}  # the indexes after the write that should have been there
    for operation in (other for other in operations if other.returned is not None and other.key not in skipped):
        write = writes.get(operation.key)
        if operation.function == "put":
            writes[operation.key] = operation
        elif operation.function == "get" and operation.output is None and write is not None:
            missing.setdefault(operation.key, range(write.index + 1, status["commit_index"] + 1))
    if missing:
        first = min(indexes.start for indexes in missing.values())
        deletions = target.commands.deletions(leader, range(first, status["commit_index"] + 1))
        yield from (path for path, indexes in missing.items() if deletions.include(path, indexes))


def _operations(context: RunContext) -> list[Operation]:
    operations = context.requests.operations() + context.client_operations()
    return sorted(operations, key=lambda operation: operation.called)
