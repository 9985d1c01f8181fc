"""Draws a client history: one row per client, and a box from each operation's call to its return."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from math import inf
from typing import Final

from raftsim.report.html import Html, join, tag
from raftsim.report.report_model import Operation

LEFT, STEP, ROW, LETTER = 96, 76, 40, 6.4
MAX_LABEL: Final = 30  # letters


def history_diagram(operations: Sequence[Operation]) -> Html:
    """The last of `operations` is the one that contradicts the others. Boxes show the order of times, not their
    distance.
    """
    ends = {inf if one.returned_s is None else one.returned_s for one in operations}
    times = sorted({one.called_s for one in operations} | ends)
    places = {time_s: LEFT + STEP * number for number, time_s in enumerate(times)}
    rows = {client: ROW * number + 4 for number, client in enumerate(dict.fromkeys(one.client for one in operations))}
    last = operations[-1]
    boxes = [_box(one, places, rows[one.client], illegal=one is last) for one in operations]
    width = max(places.values()) + STEP + MAX_LABEL * 2
    return tag(
        "svg",
        *(tag("text", client, x=LEFT - 10, y=top + 19, class_="server") for client, top in rows.items()),
        *boxes,
        width=width,
        height=ROW * len(rows) + 8,
        class_="history",
        role="img",
        aria_label="The same operations, each from its question to its answer",
    )


def _box(one: Operation, places: Mapping[float, float], top: float, *, illegal: bool) -> Html:
    left, right = places[one.called_s], places[inf if one.returned_s is None else one.returned_s]
    sign = "\N{MULTIPLICATION X} " if illegal else ""
    label = f"{sign}{one.function} {one.value}"
    if len(label) > MAX_LABEL:
        label = label[: MAX_LABEL - 1] + "\N{HORIZONTAL ELLIPSIS}"
    kind = "illegal" if illegal else "open-end" if one.returned_s is None else "asked"
    width = max(right - left - 8, len(label) * LETTER + 12)
    return join(
        tag("rect", x=left, y=top, width=width, height=28, rx=3, class_=kind),
        tag("text", label, x=left + 6, y=top + 18),
    )
