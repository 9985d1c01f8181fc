"""Helpers for the snapshots and events of machines."""

from __future__ import annotations

import itertools
from collections.abc import Iterable
from typing import Any

from raftsim.machine.base import Change, Machine


def state(machine: Machine) -> bytes:
    return b"".join(machine.snapshot())


def cut(data: bytes, places: Iterable[int]) -> list[bytes]:
    edges = [0, *sorted(min(place, len(data)) for place in places), len(data)]
    return [data[start:end] for start, end in itertools.pairwise(edges)]


REPLACED = "replaced"


class Heard(list[Any]):
    """A listener that records all events."""

    def changed(self, change: Change) -> None:
        self.append(change)

    def replaced(self) -> None:
        self.append(REPLACED)
