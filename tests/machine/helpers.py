"""Helpers for the snapshots and events of machines."""

import itertools
from collections.abc import Iterable
from typing import Any

import msgpack
from hypothesis import strategies as st

from raftsim.machine.base import Change, Machine


def state(machine: Machine) -> bytes:
    return b"".join(machine.snapshot())


def cut(data: bytes, places: Iterable[int]) -> list[bytes]:
    edges = [0, *sorted(min(place, len(data)) for place in places), len(data)]
    return [data[start:end] for start, end in itertools.pairwise(edges)]


@st.composite
def with_one_field_replaced(draw: st.DrawFn, commands: st.SearchStrategy[bytes]) -> bytes:
    """Generate msgpack commands that are valid except, possibly, for one field. Random bytes rarely even decode."""
    fields = msgpack.unpackb(draw(commands))
    position = draw(st.integers(0, len(fields) - 1))
    values = [None, True, -1, 0, 1, 2**63, 1.5, "", "a", "b", "*", b"", b"a", [], {}, {"k": "v"}, {"k": 1}]
    if draw(st.booleans()):
        values = [value for value in values if type(value) is type(fields[position])]
    fields[position] = draw(st.sampled_from(values))
    return msgpack.packb(fields)


REPLACED = "replaced"


class Heard(list[Any]):
    """A listener that records all events."""

    def changed(self, change: Change) -> None:
        self.append(change)

    def replaced(self) -> None:
        self.append(REPLACED)
