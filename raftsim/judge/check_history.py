"""Check a history from another tool for linearizability."""

from collections.abc import Callable
from dataclasses import replace
from typing import Any

from raftsim.base.phrases import counted
from raftsim.check.client_history.appends import check_appends
from raftsim.check.client_history.linearizable import linearizable
from raftsim.check.client_history.models import Map
from raftsim.check.client_history.verdict import OK, VIOLATED
from raftsim.check.history_files.custom_fields import HasCustomFields
from raftsim.check.history_files.history import (
    SETUP,
    AmbiguousHistory,
    BadHistory,
    History,
    HistoryOptions,
    TooManyOperations,
)
from raftsim.check.history_files.read_history import read_history
from raftsim.report.client_results import summarize_result, summarize_violation
from raftsim.report.report_model import Clients
from raftsim.report.requests import MAX_CHECKED_OPERATIONS

HistoryWarning = AmbiguousHistory | HasCustomFields
Warn = Callable[[HistoryWarning], None]


def check_history(text: str, options: HistoryOptions, warn: Warn = lambda _: None) -> Clients | None:
    """Return the result, or None if the history is empty. Raises BadHistory.

    `warn` is called if the result depends on a default that the file gives reason to doubt, or ignores custom fields.
    """
    try:
        history = read_history(text, options, MAX_CHECKED_OPERATIONS)
    except TooManyOperations:
        return Clients("", f"not checked: more than {MAX_CHECKED_OPERATIONS:,} operations", (), (), ())
    except (AmbiguousHistory, HasCustomFields) as error:
        warning = error.with_traceback(None)  # the traceback would keep the parsed history in memory
    else:
        return None if history is None else _check(history)
    if isinstance(warning, HasCustomFields):
        return _check_with_custom_fields(text, options, warning, warn)
    return _check_every_meaning(text, options, warning, warn)


def _check_with_custom_fields(
    text: str, options: HistoryOptions, fields: HasCustomFields, warn: Warn
) -> Clients | None:
    """Return the result without the fields, unless reading one of them as a key changes it."""
    without_fields = replace(options, ignored=options.ignored.union(fields.names))
    result = check_history(text, without_fields, warn)
    if name := fields.possible_key:
        result_by_key = check_history(text, replace(without_fields, scope=name))
        if (result and result.verdict) != (result_by_key and result_by_key.verdict):
            problem = f"unknown field '{name:.40}' could be a key, and the result depends on it"
            raise BadHistory(fields.line, f"{problem}. If it is, rename it to :key. If not, pass -ignore={name:.40}")
    warn(fields)
    return result


def _check_every_meaning(text: str, options: HistoryOptions, ambiguity: AmbiguousHistory, warn: Warn) -> Clients | None:
    """Return the result that every meaning has, or else that of the default. Without one, the user has to choose."""
    changes: dict[str, dict[str, Any]] = {choice: {ambiguity.option: choice} for choice in ambiguity.choices}
    results = {choice: check_history(text, replace(options, **change), warn) for choice, change in changes.items()}
    if len({result and result.verdict for result in results.values()}) == 1:
        return results[ambiguity.default or ambiguity.choices[0]]
    if ambiguity.default:
        warn(ambiguity)
        return results[ambiguity.default]
    flags = " or ".join(f"-{ambiguity.option}={choice}" for choice in ambiguity.choices)
    raise BadHistory(ambiguity.line, f"{ambiguity}, and the result depends on it. Pass {flags}")


def _check(history: History) -> Clients:
    appended_keys = {operation.key for operation in history.operations if operation.function == "append"}
    strings = [operation for operation in history.operations if operation.key in appended_keys]
    registers = [operation for operation in history.operations if operation.key not in appended_keys]
    history_result = linearizable(registers, Map())
    if history_result.verdict == VIOLATED:
        return Clients(*summarize_result(history_result, history.times), (), ())
    verdict, illegal = check_appends(strings)
    if verdict == VIOLATED:
        return Clients(*summarize_violation(illegal, history.times), (), ())
    calls = [operation for operation in history.operations if operation.process != SETUP]
    has_succeeded = any(call.returned is not None for call in calls)
    reason = counted(len(calls), "operation") if has_succeeded else "but no operation succeeded"
    return Clients(history_result.verdict if verdict == OK else verdict, reason, (), (), ())
