"""Notices a leader and a follower that repeat one exchange, which could otherwise keep a simulation busy for hours."""

from __future__ import annotations

from collections import Counter
from typing import Final

from raftsim.raft.messages import Append, Install
from raftsim.sim.world import World
from raftsim.storm.leader_rules import LEADER_RULES
from raftsim.storm.rules import Rules
from raftsim.trace.events import SEND, Event

_LOOP_REPEATS: Final = 100


class MessageLoops(Rules):
    def __init__(self, world: World) -> None:
        super().__init__(world, LEADER_RULES)
        self._sent: Counter[tuple[object, ...]] = Counter()
        self._count_until = 0.0
        world.listeners[SEND].append(self._on_send)

    def _on_send(self, event: Event) -> None:
        message = event.subject
        if isinstance(message, Append):
            position = message.prev_index, message.commit
        elif isinstance(message, Install):
            position = message.meta.index, message.offset
        else:
            return
        if event.time > self._count_until:
            self._count_until = event.time + self._raft(event.node).settings.heartbeat_interval_s
            self._sent.clear()
        key = message.dst, message.term, message.round, position
        self._sent[key] += 1
        if self._sent[key] == _LOOP_REPEATS:
            follower = self._world.name_of(message.dst)
            self._report(event.node, f"sent {follower} the same message {_LOOP_REPEATS} times between two heartbeats")
