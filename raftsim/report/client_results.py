"""Build a report's client results from the histories that the clients recorded."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from typing import Final

from raftsim.base.phrases import counted
from raftsim.check import VIOLATED, CheckResult, Map, Operation, linearizable
from raftsim.check.client_history.minimal_violation import minimal_violation
from raftsim.check.client_history.timed_requests import calls_by_client
from raftsim.report import report_model
from raftsim.report.client_waits import latencies, longest_waits
from raftsim.report.report_model import Clients
from raftsim.trace.timeline.figures import Figures

NO_VALUE: Final = "nothing"
MAX_ILLEGAL: Final = 30  # maximum number of operations to show, starting from the last


def clients(
    histories: Mapping[str, Iterable[Operation]], history_result: CheckResult | None, end_s: float
) -> Clients | None:
    """Return the client results, or None if there were no clients.

    `histories` holds the operations of each client group. `history_result` is the result of the linearizability check,
    or None if the run ended before the check.
    """
    calls = calls_by_client(histories)
    if not calls:
        return None
    if history_result is None:
        history_result = linearizable([operation for history in histories.values() for operation in history], Map())
    return Clients(*summarize_result(history_result, None), longest_waits(calls, end_s), latencies(calls))


def with_write_stall(results: Clients | None, figures: Figures) -> Clients | None:
    return results and replace(results, standstill=figures.write_stall)


def summarize_result(
    history_result: CheckResult, times: Mapping[float, float] | None
) -> tuple[str, str, tuple[report_model.Operation, ...]]:
    """Return the verdict, the reason, and a minimal illegal subset of the history.

    If given, `times` maps the history's timestamps to seconds.
    """
    if history_result.counterexample is None:
        return history_result.verdict, counted(history_result.operations, "operation"), ()
    return summarize_violation(minimal_violation(history_result.counterexample, Map()), times)


def summarize_violation(
    illegal: Sequence[Operation], times: Mapping[float, float] | None
) -> tuple[str, str, tuple[report_model.Operation, ...]]:
    """Like `summarize_result`, for operations that no order explains."""
    displayed = tuple(_displayed_operation(operation, times) for operation in illegal[-MAX_ILLEGAL:])
    suffix = f" (showing the last {MAX_ILLEGAL})" if len(illegal) > MAX_ILLEGAL else ""
    return VIOLATED, counted(len(illegal), "operation") + suffix, displayed


def _displayed_operation(operation: Operation, times: Mapping[float, float] | None) -> report_model.Operation:
    value = operation.output if operation.argument is None else operation.argument
    called = operation.called
    returned = operation.returned
    if times is not None:
        called = times[called]
        returned = None if returned is None else times[returned]
    value_text = (
        " \N{RIGHTWARDS ARROW} ".join(map(_value_text, value)) if operation.function == "cas" else _value_text(value)
    )
    return report_model.Operation(operation.process, operation.function, operation.key, value_text, called, returned)


def _value_text(value: object) -> str:
    return NO_VALUE if value is None else str(value)
