"""Allow for the writes of `exec` steps' commands, which the run's history lacks."""

from collections import defaultdict
from math import inf

from raftsim.check import Operation
from raftsim.scenario.model.history_check import outdated_read
from raftsim.scenario.model.history_periods import as_write, observable
from raftsim.scenario.model.target import CommandTarget
from raftsim.scenario.steps.run_context import Ended, RunContext
from raftsim.scenario.steps.run_report import UNDECIDED


def paths_changed_by_commands(context: RunContext) -> set[str]:
    """Return the variables that the checks must skip, because a command is known to have changed them.

    A variable is still checked if it has a read that such a change doesn't explain.
    """
    requests = context.requests
    if not requests.has_commands:
        return set()
    operations = _operations(context)
    written = {(write.key, write.argument) for operation in operations for write in as_write(operation)}
    reads = (read for read in operations if read.function == "get" and read.output is not None)
    changed = {read.key for read in reads if (read.key, read.output) not in written}
    _find_deletions(context, _missing_writes(operations) - requests.command_deletions)
    changed |= {path for path, _ in requests.command_deletions}
    changed -= requests.command_paths | _unexplained_paths(context, operations)
    for path in sorted(changed - requests.skipped_paths):
        context.say(f"{path} isn't checked, because a command changed it")
    requests.skipped_paths |= changed
    return changed | requests.command_paths


def without_commands_paths(context: RunContext, history: list[Operation]) -> list[Operation]:
    """Return the history without the operations on skipped variables, except for those before the first command."""
    paths = paths_changed_by_commands(context)
    if not paths:
        return history
    since = context.requests.commands_since
    return [
        kept
        for operation in history
        for kept in (observable([operation], since, since) if operation.key in paths else [operation])
    ]


def history_failure(context: RunContext, problem: str, failed_check: str) -> Ended:
    """Return the failure for reads that contradict the recorded writes.

    A command's write of an earlier value, or a deletion that the servers don't remember, looks like a lost write. Only
    an index that went backward tells them apart, and a product's indexes can start over.
    """
    if context.requests.has_commands and (context.runs_product or not outdated_read(_operations(context))):
        return Ended(UNDECIDED, f"unless a command changed the variable, this is a bug: {problem}", failed_check)
    return context.violated(problem, failed_check)


def _unexplained_paths(context: RunContext, operations: list[Operation]) -> set[str]:
    """Return the variables that went back to an older version, or were missing without a known deletion."""
    history = context.server_groups.history
    since = max([-inf, *history.recovery_times, *(restore.ended for restore in history.restores)])  # These undo writes.
    recent = [operation for operation in operations if operation.called >= since]
    by_path: defaultdict[str, list[Operation]] = defaultdict(list)
    for operation in recent:
        by_path[operation.key].append(operation)
    outdated = {path for path, own in by_path.items() if outdated_read(own)}
    # The operations before the first command are always checked, so a read among them needs no explanation.
    first = context.requests.commands_since
    later = [operation for operation in recent if operation.function != "get" or (operation.returned or inf) > first]
    return outdated | {path for path, _ in _missing_writes(later) - context.requests.command_deletions}


def _missing_writes(operations: list[Operation]) -> set[tuple[str, int]]:
    """Return the path and index of each write that a later read found missing, unless a step or client deletes it."""
    deleted = {operation.key for operation in operations if operation.function == "delete"}
    writes: dict[str, tuple[float, int]] = {}  # when each variable's last write returned, and its index
    missing = set()
    for operation in operations:
        if operation.returned is None or operation.key in deleted:
            continue
        returned, index = writes.get(operation.key, (inf, 0))
        if operation.function == "put":
            writes[operation.key] = operation.returned, operation.index
        elif operation.function == "get" and operation.output is None and returned < operation.called:
            missing.add((operation.key, index))
    return missing


def _find_deletions(context: RunContext, missing: set[tuple[str, int]]) -> None:
    """Record which of these writes were deleted, while the leader still remembers."""
    target, view = context.target, context.last_view
    leader, status = view.leader(), view.leader_status()
    if not missing or not isinstance(target, CommandTarget) or context.runs_product or leader is None or status is None:
        return
    end = status["commit_index"] + 1
    deletions = target.commands.deletions(leader, range(min(index for _, index in missing) + 1, end))
    context.requests.command_deletions |= {
        (path, index) for path, index in missing if deletions.include(path, range(index + 1, end))
    }


def _operations(context: RunContext) -> list[Operation]:
    operations = context.requests.operations() + context.client_operations()
    return sorted(operations, key=lambda operation: operation.called)
