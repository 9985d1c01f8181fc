"""Export a trace for ShiViz, which visualizes causal order.

Each event takes two lines: `host {vector clock}`, then a description. ShiViz expects the file to start with the
parser's regular expression, followed by a line for the delimiter between executions.
"""

from collections import defaultdict
from collections.abc import Iterable, Iterator
from typing import Final

from raftsim.trace import events
from raftsim.trace.event_json import compact
from raftsim.trace.record import Record
from raftsim.trace.sentences import printable, sentence
from raftsim.trace.server_names import Names

_WORLD: Final = "world"  # the host for events that have no server
PARSER: Final = r"(?<host>\S*) (?<clock>{.*})\n(?<event>.*)"
# These can cause events on other hosts.
_CROSS_HOST_CAUSES: Final = {events.SEND, events.REQUEST, events.OUTCOME, events.FAULT}


def shiviz(records: Iterable[Record], names: Names) -> Iterator[str]:
    """Yield every event with its vector clock, derived from the delivered messages."""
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
        if record.kind in _CROSS_HOST_CAUSES:
            clock_at[record.seq] = dict(clock)
        yield f"{host} {compact(dict(sorted(clock.items())))}"
        yield f"{record.seq} {sentence(record, names)}"
