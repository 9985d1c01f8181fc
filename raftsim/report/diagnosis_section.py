"""Show why `raftsim test` failed: the blockage, the servers' final states, and a sequence diagram of the key events."""

from collections.abc import Iterator, Mapping, Sequence
from typing import Final

from raftsim.report import widgets
from raftsim.report.formatting import clock
from raftsim.report.html import Html, tag
from raftsim.report.report_model import Diagnosis, KeyEvent

# Sizes in pixels
LEFT: Final = 100
LANE: Final = 52
ROW: Final = 22
CHAR_WIDTH: Final = 7


def render(diagnosis: Diagnosis | None) -> Html | None:
    if diagnosis is None:
        return None
    headings, *rows = diagnosis.table
    return tag(
        "div",
        tag("p", tag("b", "Blockage: "), diagnosis.blockage, class_="evidence") if diagnosis.blockage else None,
        widgets.table("Final state", headings, rows),
        *(tag("p", note) for note in diagnosis.notes),
        _sequence_diagram([row[0] for row in rows], diagnosis.events) if diagnosis.events else None,
    )


def _sequence_diagram(servers: Sequence[str], events: Sequence[KeyEvent]) -> Html:
    """Draw a lifeline for each server and a row for each event. Time runs downward."""
    lanes = {name: LEFT + LANE * number for number, name in enumerate(servers)}
    text_x = LEFT + LANE * len(servers) - LANE // 2
    width = text_x + CHAR_WIDTH * max(len(event.text) for event in events)
    height = ROW * (len(events) + 2)
    shapes = []
    for name, x in lanes.items():
        shapes.append(tag("text", name, x=x + CHAR_WIDTH, y=ROW - 6, class_="server"))
        shapes.append(tag("line", x1=x, x2=x, y1=ROW, y2=height, class_="idle"))
    for row, event in enumerate(events, start=2):
        y = ROW * row
        shapes.append(tag("text", clock(event.time_s), x=LEFT / 2 - 10, y=y + 4, class_="tick"))
        shapes += _symbols(event, lanes, y)
        shapes.append(tag("text", event.text, x=text_x, y=y + 4))
    description = "; ".join(event.text for event in events)
    diagram = tag("svg", *shapes, width=width, height=height, class_="sequence", role="img", aria_label=description)
    return widgets.scroll(diagram, "Key events")


def _symbols(event: KeyEvent, lanes: Mapping[str, int], y: int) -> Iterator[Html]:
    """Draw a fault as a band, a server's own action as a dot, and a message as an arrow."""
    if not event.server:
        yield tag("rect", x=LEFT - 10, y=y - 4, width=LANE * (len(lanes) - 1) + 20, height=8, class_="fault")
        return
    x = lanes[event.server]
    yield tag("circle", cx=x, cy=y, r=4, class_="end append")
    if event.sender:
        start = lanes[event.sender]
        back = -6 if start < x else 6
        yield tag("path", d=f"M{start} {y}H{x + back}m{back} -4l{-back} 4l{back} 4", class_="message append")
