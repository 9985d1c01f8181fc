"""Clients that keep watching each server, and that read from it as soon as it starts. `ClientRules` checks them.

Their requests are stale, so they also wait on servers that are cut off, and they add no messages to a run.
"""

from collections.abc import Sequence
from functools import partial
from random import Random
from typing import Final

from raftsim.server.requests import OK, Outcome, Query, ReadState
from raftsim.sim.workload import NAMESPACE
from raftsim.sim.world import World
from raftsim.trace.events import START, Event

_WAITS_S: Final = (0.2, 2.0, 10.0)
_MAX_PAUSE_S: Final = 2.0  # between a response and the next query
_STARTUP_DELAYS_S: Final = (0.0, 0.002, 0.05, 0.3)


class Readers:
    """`keys` are the variables that the other clients write. No request starts after `until_s`."""

    def __init__(self, world: World, keys: Sequence[str], until_s: float) -> None:
        self._world = world
        self._queries = [("get", NAMESPACE, key) for key in keys]
        self._until_s = until_s
        self._rngs: dict[str, Random] = {}  # by server, so that one server's faults don't change the others' requests
        for name in world.names:
            self._add_server(name)
        world.listeners[START].append(self._on_start)

    def _add_server(self, name: str) -> None:
        self._rngs[name] = Random(f"{self._world.seed}/readers/{name}")
        self._pause(name)

    def _on_start(self, event: Event) -> None:
        if self._world.now >= self._until_s:
            return
        if event.node not in self._rngs:
            self._add_server(event.node)
        rng = self._rngs[event.node]
        read = ReadState(stale=True) if rng.random() < 0.3 else Query(rng.choice(self._queries), stale=True)
        self._world.after(rng.choice(_STARTUP_DELAYS_S), partial(self._world.submit, event.node, read))

    def _pause(self, name: str, _: Outcome | None = None) -> None:
        self._world.after(self._rngs[name].uniform(0, _MAX_PAUSE_S), partial(self._read, name))

    def _read(self, name: str) -> None:
        if self._world.now < self._until_s:
            query = self._rngs[name].choice(self._queries)
            self._world.submit(name, Query(query, stale=True), partial(self._watch, name, query))

    def _watch(self, name: str, query: tuple[str, ...], read: Outcome) -> None:
        if read.kind != OK:
            self._pause(name)
            return
        watch = Query(query, stale=True, after=read.value["index"], wait_s=self._rngs[name].choice(_WAITS_S))
        self._world.submit(name, watch, partial(self._pause, name))
