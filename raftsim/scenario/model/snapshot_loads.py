"""Collects the snapshots that simulated servers load, so that a run's output can show them."""

from collections import deque
from typing import Final, NamedTuple

from raftsim.trace.events import RESTORE, START, Event

_MAX_UNREPORTED: Final = 64


class SnapshotLoad(NamedTuple):
    server: str
    snapshot_index: int
    is_received: bool  # whether it came from a leader, instead of from the server's disk at startup


class SnapshotLoads:
    """An observer. A run removes the loads from `unreported` as it prints them."""

    kinds: Final = (START, RESTORE)

    def __init__(self) -> None:
        self.unreported: deque[SnapshotLoad] = deque(maxlen=_MAX_UNREPORTED)
        self._stored: dict[str, object] = {}  # the snapshot that each server started with, until it has loaded one

    def __call__(self, event: Event) -> None:
        if event.kind == START:
            self._stored[event.node] = event.subject.snapshot
        elif event.kind == RESTORE:
            is_received = event.subject != self._stored.pop(event.node, None)
            self.unreported.append(SnapshotLoad(event.node, event.subject.index, is_received))
