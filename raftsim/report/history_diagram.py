"""Draw a client history, with one row per client and a box from each operation's call to its return."""

from collections.abc import Mapping, Sequence
from math import inf
from typing import Final

from raftsim.report.html import Html, join, tag
from raftsim.report.report_model import Operation

LEFT: Final = 96
STEP: Final = 76
ROW: Final = 40
CHAR_WIDTH: Final = 6.4
MAX_LABEL: Final = 30  # in characters


def history_diagram(operations: Sequence[Operation]) -> Html:
    """Draw `operations`, the last of which contradicts the others. The time axis shows order, not duration."""
    ends = {inf if operation.returned_s is None else operation.returned_s for operation in operations}
    times = sorted({operation.called_s for operation in operations} | ends)
    positions = {time_s: LEFT + STEP * number for number, time_s in enumerate(times)}
    clients = dict.fromkeys(operation.client for operation in operations)
    rows = {client: ROW * number + 4 for number, client in enumerate(clients)}
    last = operations[-1]
    boxes = [_box(operation, positions, rows[operation.client], illegal=operation is last) for operation in operations]
    width = max(positions.values()) + STEP + MAX_LABEL * 2
    return tag(
        "svg",
        *(tag("text", client, x=LEFT - 10, y=top + 19, class_="server") for client, top in rows.items()),
        *boxes,
        width=width,
        height=ROW * len(rows) + 8,
        class_="history",
        role="img",
        aria_label="The same operations, each drawn from its call to its return",
    )


def _box(operation: Operation, positions: Mapping[float, float], top: float, *, illegal: bool) -> Html:
    left = positions[operation.called_s]
    right = positions[inf if operation.returned_s is None else operation.returned_s]
    sign = "\N{MULTIPLICATION X} " if illegal else ""
    label = f"{sign}{operation.function} {operation.value}"
    if len(label) > MAX_LABEL:
        label = label[: MAX_LABEL - 1] + "\N{HORIZONTAL ELLIPSIS}"
    if illegal:
        kind = "illegal"
    elif operation.returned_s is None:
        kind = "open-end"
    else:
        kind = "asked"
    width = max(right - left - 8, len(label) * CHAR_WIDTH + 12)
    return join(
        tag("rect", x=left, y=top, width=width, height=28, rx=3, class_=kind),
        tag("text", label, x=left + 6, y=top + 18),
    )
