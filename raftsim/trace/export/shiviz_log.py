"""Exports a trace for ShiViz, which draws the causal order. Each event has two lines: `host {vector clock}` and text.

A file that ShiViz opens begins with the expression for its parser, and a line for the delimiter of several
executions.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator
from typing import Final

from raftsim.trace import events
from raftsim.trace.event_json import compact
from raftsim.trace.file import Record
from raftsim.trace.sentences import printable, sentence
from raftsim.trace.server_names import Names

_WORLD: Final = "world"  # the host of events without a server
PARSER: Final = r"(?<host>\S*) (?<clock>{.*})\n(?<event>.*)"
_HEARD_ELSEWHERE: Final = {events.SEND, events.REQUEST, events.OUTCOME, events.FAULT}  # can cause events elsewhere


def shiviz(records: Iterable[Record], names: Names) -> Iterator[str]:
    """All events, with the vector clocks that follow from the delivered messages."""
    yield PARSER
    yield ""
    clocks: defaultdict[str, dict[str, int]] = defaultdict(dict)
    clock_at: dict[int, dict[str, int]] = {}
    for record in records:
        host = "_".join(printable(record.node).split()) or _WORLD
        clock = clocks[host]
        for other, count in clock_at.get(record.cause or 0, {}).items():
            clock[other] = max(clock.get(other, 0), count)
        clock[host] = clock.get(host, 0) + 1
        if record.kind in _HEARD_ELSEWHERE:
            clock_at[record.seq] = dict(clock)
        yield f"{host} {compact(dict(sorted(clock.items())))}"
        yield f"{record.seq} {sentence(record, names)}"
