"""Describe a change to several of a server's links as one step of a run."""

from collections.abc import Iterable, Iterator
from itertools import groupby

from raftsim.trace.events import FAULT
from raftsim.trace.record import Record
from raftsim.trace.sentences import sentence
from raftsim.trace.server_names import Names


def fault_steps(records: Iterable[Record], names: Names) -> Iterator[tuple[float, str]]:
    """Yield the time and the description of each fault. Simultaneous, identical changes to links are merged."""
    for _, group in groupby(records, _link_change):
        first, *others = group
        if not others:
            yield first.time, sentence(first, names)
            continue
        links = ", ".join(f"{record.fields[1]} to {record.fields[2]}" for record in (first, *others))
        settings = first.fields[3]
        change = "are back to normal" if settings == "None" else f"have new settings: {settings}"
        yield first.time, f"the links from {links} {change}"


def _link_change(record: Record) -> object:
    """Return a key that two records only share if they can be merged."""
    is_link = record.kind == FAULT and record.fields[0] == "link"
    return (record.time, record.fields[3]) if is_link else object()
