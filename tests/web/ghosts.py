"""Record each server's state as the checkers compute it, in the web UI's format."""

from typing import Any

from raftsim.check.all_checkers import Checkers
from raftsim.check.expected_state import ExpectedServer
from raftsim.trace.events import CRASH, START, WIPE, Event

EVERY = 61  # events; a prime, so that all kinds of events are among them


class Ghosts:
    """An observer of a run. `states` has the state of every server by number of event."""

    def __init__(self) -> None:
        self.states: dict[int, dict[str, dict[str, Any]]] = {}
        self._judges = Checkers()
        self._seen = 0
        self._up: dict[str, bool] = {}

    def __call__(self, event: Event) -> None:
        self._judges.observe(event)
        self._seen += 1
        if event.kind in (START, CRASH, WIPE):
            self._up[event.node] = event.kind == START
        if self._seen % EVERY == 0:
            nodes = self._judges.expected.nodes
            self.states[self._seen] = {name: self._state(nodes[name]) for name in self._up}

    def _state(self, node: ExpectedServer) -> dict[str, Any]:
        config = node.config
        up = self._up[node.name]
        running = {
            "role": node.role,
            "term": node.term,
            "vote": node.hard[1],
            "commit": node.commit,
            "applied": node.applied,
            "voters": None if config is None else list(config.voters),
            "log": node.log.terms[1:],
        }
        snapshot = 0 if node.snapshot is None else node.snapshot.index
        return {"up": up, "snapshot": snapshot, "disk": node.durable_log.terms[1:]} | (running if up else {})
