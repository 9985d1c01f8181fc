"""Faults that target the leader. Faults on randomly chosen servers would rarely hit it at the right time."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from random import Random
from typing import Final

from raftsim.bughunt.swarm.client_requests import read, write
from raftsim.faults.kinds.links import ClogLinks, Isolate
from raftsim.server.requests import TransferLeadership
from raftsim.sim.world import World
from raftsim.trace.events import CONFIG, Event

ISOLATED_READS: Final = 60  # reads sent to an isolated leader
KEY: Final = "doubt"


class LeaderFaults:
    """Injects faults at the current leader.

    `probability` is the chance of a fault in each step of the storm, and `timeout_s` is the maximum election timeout.
    `change` asks a server for a random membership change if the run includes those, and `crash` kills a server.
    """

    def __init__(
        self, world: World, timeout_s: float, change: Callable[[str], None], crash: Callable[[str], None], seed: int
    ) -> None:
        self._crash = crash
        self._world = world
        self._timeout_s = timeout_s
        self._change = change
        self._rng = Random(f"{seed}/aimed")
        self._active = True
        self.probability = self._rng.choice([0, 0.03, 0.1])
        world.listeners[CONFIG].append(self._interrupt_change)

    def inject(self) -> None:
        leader = self._world.leader()
        if self._rng.random() < self.probability and leader is not None and len(self._world.names) > 1:
            self._rng.choice([self._delay, self._isolate_and_read])(leader)

    def end(self) -> None:
        """Cancel the remaining steps of any faults in progress."""
        self._active = False

    def _interrupt_change(self, event: Event) -> None:
        """Occasionally kill a leader right after it appends a configuration, so that it can't roll the change back."""
        if self._active and event.node == self._world.leader() and self._rng.random() < self.probability:
            self._after(self._rng.uniform(0, self._timeout_s / 10), partial(self._crash, event.node))

    def _delay(self, leader: str) -> None:
        """Clog one direction of one of the leader's links, so that messages arrive late, possibly in a later term."""
        link = leader, self._rng.choice([name for name in self._world.names if name != leader])
        src, dst = link if self._rng.random() < 0.5 else reversed(link)
        for_s = self._timeout_s * self._rng.uniform(0.2, 3)
        self._world.faults.inject_untracked(ClogLinks(frozenset([(src, dst)]), for_s, may_shorten=True))

    def _isolate_and_read(self, leader: str) -> None:
        """Isolate the leader, possibly during a transfer or a membership change, and send it many reads.

        Its new entries are never committed, while the other servers commit writes that it doesn't know about.
        """
        world, rng = self._world, self._rng
        roll = rng.random()
        if roll < 0.4:
            world.submit(leader, TransferLeadership())
        elif roll < 0.7:
            self._change(leader)
        self._after(rng.uniform(0, 0.02), lambda: world.faults.inject(Isolate(leader)))
        for number in range(ISOLATED_READS):
            delay_s = 3 * self._timeout_s * number / ISOLATED_READS
            self._after(delay_s, lambda: world.submit(leader, read(world, KEY)))
            if number % 4 == 0:
                self._after(delay_s, partial(self._write, rng.choice(world.names)))

    def _write(self, name: str) -> None:
        self._world.submit(name, write(self._world, KEY, repr(self._world.now)))

    def _after(self, delay_s: float, action: Callable[[], object]) -> None:
        def run_if_active() -> None:
            if self._active:
                action()

        self._world.after(delay_s, run_if_active)
