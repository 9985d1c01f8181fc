"""Describe the result of the linearizability check for reports, the web UI, and the terminal."""

from collections.abc import Sequence
from typing import Any, Final

from raftsim.report.formatting import clock
from raftsim.report.history_diagram import history_diagram
from raftsim.report.html import Html, join, tag
from raftsim.report.report_model import Clients, Operation
from raftsim.report.widgets import scroll, table

NO_CLIENTS: Final = "nobody"  # the verdict when there were no clients
_SYMBOLS = {"ok": "\N{CHECK MARK}", "violated": "\N{MULTIPLICATION X}", "unknown": "?", NO_CLIENTS: "\N{EN DASH}"}
_TEMPLATES: Final = {
    "get": "{0.client} reads {0.key}: {0.value}",
    "put": "{0.client} writes {0.key}: {0.value}",
    "cas": "{0.client} changes {0.key}: {0.value}",
    "append": "{0.client} appends to {0.key}: {0.value}",
    "delete": "{0.client} deletes {0.key}",
}
_OTHER: Final = "{0.client} calls {0.function} on {0.key}: {0.value}"


def render(clients: Clients | None) -> Html:
    """Render the linearizability verdict and a minimal illegal subset of the history."""
    sign = _SYMBOLS[_verdict(clients)]
    return join(tag("p", f"{sign} {_verdict_text(clients)}"), *_illegal(clients.illegal if clients else ()))


def _illegal(operations: Sequence[Operation]) -> tuple[Html, ...]:
    if not operations:
        return ()
    rows = (
        (
            f"{operation.function} {operation.key}",
            operation.value,
            operation.client,
            clock(operation.called_s),
            "no response" if operation.returned_s is None else clock(operation.returned_s),
        )
        for operation in operations
    )
    headers = ("Operation", "Value", "Client", "Called", "Returned")
    return scroll(history_diagram(operations), "History diagram"), table(
        "The last operation is impossible", headers, rows
    )


def _verdict(clients: Clients | None) -> str:
    """Return "ok", "violated", "unknown", or NO_CLIENTS. A history that wasn't checked is "unknown"."""
    if clients is None:
        return NO_CLIENTS
    return clients.verdict if clients.verdict in ("ok", "violated") else "unknown"


def _verdict_text(clients: Clients | None) -> str:
    """Describe the verdict in a sentence."""
    if clients is None:
        return "No clients sent any requests."
    is_single = len(clients.illegal) == 1
    explanation = "No write explains this result:" if is_single else f"No ordering explains these {clients.reason}:"
    return {
        "ok": f"Linearizable: to clients, the cluster behaved like a single server ({clients.reason}).",
        "violated": f"Not linearizable. {explanation}",
        "unknown": "Undecided: there were too many concurrent operations to check.",
    }.get(clients.verdict, f"{clients.reason[:1].upper()}{clients.reason[1:]}.")


def _describe(operation: Operation) -> str:
    """Describe an operation in a sentence."""
    text = _TEMPLATES.get(operation.function, _OTHER).format(operation)
    return f"{text} (no response yet)" if operation.returned_s is None else text


def plain_verdict(clients: Clients | None) -> dict[str, Any]:
    """Return the verdict and descriptions of the illegal operations, as plain data."""
    operations = [
        {"says": _describe(operation), "called_s": operation.called_s, "returned_s": operation.returned_s}
        for operation in (clients.illegal if clients else ())
    ]
    return {"verdict": _verdict(clients), "says": _verdict_text(clients), "operations": operations}
