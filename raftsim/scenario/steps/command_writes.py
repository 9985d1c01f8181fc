"""Allow for the writes of `exec` steps' commands, which the run's history lacks, and of a test's own client."""

from collections import defaultdict
from math import inf

from raftsim.check import Operation
from raftsim.scenario.model.history_check import outdated_read
from raftsim.scenario.model.history_periods import as_write, observable
from raftsim.scenario.model.target import CommandTarget
from raftsim.scenario.steps.run_context import Ended, RunContext
from raftsim.scenario.steps.run_report import UNDECIDED


def paths_changed_by_commands(context: RunContext) -> set[str]:
    """Return the variables that a check must skip if it only knows the writes of the steps and client groups."""
    return _paths_with_unrecorded_changes(context) | context.requests.program_paths.keys()


def _paths_with_unrecorded_changes(context: RunContext) -> set[str]:
    """Return the variables that every check must skip, because a command is known to have changed them.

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
    changed -= requests.restored_paths | _unexplained_paths(context, operations)
    for path in sorted(changed - requests.skipped_paths):
        context.say(f"{path} isn't checked, because a command changed it")
    requests.skipped_paths |= changed
    return changed | requests.restored_paths


def without_commands_paths(
    context: RunContext, history: list[Operation], *, has_program_writes: bool = False
) -> list[Operation]:
    """Return the history without the operations on skipped variables, except for those before the first change.

    Set `has_program_writes` if the history includes the writes of a property test's client.
    """
    cutoffs = {} if has_program_writes else dict(context.requests.program_paths)
    for path in _paths_with_unrecorded_changes(context):
        cutoffs[path] = min(cutoffs.get(path, inf), context.requests.commands_since)
    kept = []
    for operation in history:
        cutoff = cutoffs.get(operation.key)
        kept += [operation] if cutoff is None else observable([operation], cutoff, cutoff)
    return kept


def history_failure(context: RunContext, problem: str, failed_check: str) -> Ended:
    """Return the failure for reads that contradict the recorded writes.

    A command's write of an earlier value, or a deletion that the servers don't remember, looks like a lost write. Only
    the indexes tell them apart, and a product's indexes can start over.
    """
    if context.requests.has_commands and (context.runs_product or not _indexes_prove_a_bug(context)):
        return Ended(UNDECIDED, f"unless a command changed the variable, this is a bug: {problem}", failed_check)
    return context.violated(problem, failed_check)


def _indexes_prove_a_bug(context: RunContext) -> bool:
    """Return whether a variable went back to an older version, or vanished although nothing can have deleted it."""
    operations = _operations(context)
    if outdated_read(operations):
        return True
    missing_indexes = context.requests.missing_indexes()
    writes: dict[str, Operation] = {}  # each variable's last acknowledged write
    for operation in _since_last_undo(context, operations):
        write = writes.get(operation.key)
        if operation.function == "put" and operation.index:
            writes[operation.key] = operation
        elif operation.function == "get" and write and (write.returned or inf) < operation.called:
            found = missing_indexes.get(operation.called)
            if found is not None and _is_never_deleted(context, write.key, range(write.index, found + 1)):
                return True
    return False


def _is_never_deleted(context: RunContext, path: str, indexes: range) -> bool:
    """`indexes` extend from a write to the last change that a later read saw. A deletion or a restore is a change."""
    if len(indexes) <= 1:
        return True
    target, leader = context.target, context.last_view.leader()
    if not isinstance(target, CommandTarget) or leader is None:
        return False
    return target.commands.deletions(leader, indexes).rule_out(path, indexes)


def _since_last_undo(context: RunContext, operations: list[Operation]) -> list[Operation]:
    """Return the operations that follow the last recovery or restore, either of which undoes writes."""
    history = context.server_groups.history
    since = max([-inf, *history.recovery_times, *(restore.ended for restore in history.restores)])
    return [operation for operation in operations if operation.called >= since]


def _unexplained_paths(context: RunContext, operations: list[Operation]) -> set[str]:
    """Return the variables that went back to an older version, or were missing without a known deletion."""
    recent = _since_last_undo(context, operations)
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
