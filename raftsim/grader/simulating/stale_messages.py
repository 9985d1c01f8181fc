"""Deliver copies of old messages, at the times when a server is most likely to mistake them for new ones."""

from collections import Counter, defaultdict
from dataclasses import replace
from functools import partial
from typing import Any, Final

from raftsim.grader.simulating.draws import MessageDraws
from raftsim.grader.simulating.host import UserHost
from raftsim.raft.roles import CANDIDATE, LEADER
from raftsim.sim.simulation import Simulation
from raftsim.trace import events
from raftsim.trace.events import Event

# The following durations are in election timeouts.
LONGEST_DELAY: Final = 6.0
RELEASE_TIME: Final = 0.2  # held messages arrive within this long after their recipient restarts or changes its role

# If each reply triggers another request, duplicates multiply exponentially, so both kinds are limited.
MAX_COPIES: Final = 25  # per election timeout
MAX_DUPLICATES: Final = 300  # the network's immediate duplicates, per run

# A held message waits for its recipient to restart or take on one of these roles. None is a random delay instead.
_OCCASIONS: Final = (None, None, events.START, CANDIDATE, LEADER, LEADER)


class StaleMessages:
    """Copies a `fraction` of all messages, including lost ones, until `end` is called."""

    def __init__(self, world: Simulation[UserHost], unit_s: float, fraction: float, draws: MessageDraws) -> None:
        self._world = world
        self._unit_s = unit_s
        self._fraction = fraction
        self._draws = draws
        self._copies: Counter[int] = Counter()  # keyed by the time, in whole election timeouts
        self._held: defaultdict[tuple[str, str], list[Any]] = defaultdict(list)  # keyed by (recipient, occasion)
        self._ended = False
        world.listeners[events.SEND].append(self._on_send)
        world.listeners[events.START].append(self._release)
        world.listeners[events.ROLE].append(self._release)

    def end(self) -> None:
        """Discard the copies that haven't been delivered."""
        self._ended = True
        self._held.clear()

    def _on_send(self, event: Event) -> None:
        network = self._world.network
        if network.model.duplicate and network.duplicated >= MAX_DUPLICATES:
            network.model = replace(network.model, duplicate=0.0)
        period = int(event.time / self._unit_s)
        if self._ended or self._copies[period] >= MAX_COPIES or not self._fraction:
            return
        message: Any = event.subject
        rng = self._draws_for(message)
        if rng.random() >= self._fraction:
            return
        occasion = rng.choice(_OCCASIONS)
        self._copies[period] += 1
        self._world.hosts[event.node].emit(events.DUPLICATE, message)
        if occasion is None:
            self._deliver_within(LONGEST_DELAY, message)
        else:
            self._held[message.dst, occasion].append(message)

    def _release(self, event: Event) -> None:
        subject: Any = event.subject
        occasion = subject.role if event.kind == events.ROLE else event.kind
        for message in self._held.pop((event.node, occasion), ()):
            self._deliver_within(RELEASE_TIME, message)

    def _deliver_within(self, longest: float, message: Any) -> None:
        delay_s = self._draws_for(message).random() ** 2 * longest * self._unit_s
        self._world.after(delay_s, partial(self._deliver, message))

    def _draws_for(self, message: Any) -> MessageDraws:
        return self._draws.at(self._world.now, f"echo/{message.src}/{message.dst}/{type(message).__name__}")

    def _deliver(self, message: Any) -> None:
        if not self._ended:
            self._world.hosts[message.dst].deliver(message)
