"""Carry messages over ordered connections that never duplicate, as TCP does.

Each direction of a link has its own connection. A connection delivers a prefix of what was sent on it: a late message
holds up the later ones, and a lost message breaks the connection. The sender then opens a new one. It may also give up
on a stalled connection, whose messages still arrive, after the messages on its successor.
"""

from collections import deque
from collections.abc import Mapping
from dataclasses import dataclass, field
from itertools import count
from typing import Any, NamedTuple, Protocol

from raftsim.grader.simulating.cluster import UserCluster
from raftsim.grader.simulating.draws import MessageDraws
from raftsim.server.faults.link_model import CUT, DOWN, LOSS, Link, LossReason
from raftsim.sim.network import Endpoint


class ConnectedHost(Endpoint, Protocol):
    """What the connections need from a host."""

    def deliver_on(self, connection: int, message: Any) -> None: ...
    def connection_ended(self, connection: Connection) -> None: ...


class _InFlight(NamedTuple):
    message: Any
    arrival: float
    is_lost: bool


@dataclass(slots=True, eq=False)
class Connection:
    """A connection between two processes. Later connections have higher numbers."""

    number: int
    link: Link
    incarnations: tuple[int, int]  # the sender's and the receiver's incarnation
    queue: deque[_InFlight] = field(default_factory=deque)
    stalled_until: float = 0.0
    broken_by: LossReason | None = None


class Connections:
    """All the connections in one run. They take their delays, losses, cuts, and clogs from the cluster's network."""

    def __init__(self, cluster: UserCluster, hosts: Mapping[str, ConnectedHost], draws: MessageDraws) -> None:
        self._network = cluster.network
        self._timeline = cluster.timeline
        self._hosts = hosts
        self._draws = draws
        self._numbers = count(1)
        self._current: dict[Link, Connection] = {}
        self._busy: dict[int, Connection] = {}  # the connections with messages in flight, keyed by number

    def send(self, message: Any) -> None:
        connection = self._open((message.src, message.dst))
        model = self._network.models.get(connection.link, self._network.model)
        rng = self._draws.at(self._timeline.now, f"{message.src}/{message.dst}/{type(message).__name__}")
        arrival = self._timeline.now + model.delay.draw(rng)
        connection.queue.append(_InFlight(message, arrival, is_lost=rng.random() < model.loss))
        if connection.number not in self._busy:
            self._busy[connection.number] = connection
            self._timeline.at(arrival, self._deliver, connection)

    def close(self, connection: Connection) -> bool:
        """Stop sending on a connection. Return whether its sender was still using it."""
        sender = self._hosts[connection.link[0]]
        is_in_use = (
            self._current.get(connection.link) is connection and connection.incarnations[0] == sender.incarnation
        )
        if is_in_use:
            del self._current[connection.link]
        return is_in_use

    def stall(self, link: Link, for_s: float, patience_s: float) -> None:
        """Stall a link's current connection. Its sender gives up on it after `patience_s`."""
        connection = self._open(link)
        now = self._timeline.now
        connection.stalled_until = now + for_s
        self._timeline.at(now + patience_s, self._hosts[link[0]].connection_ended, connection)

    def end_delays(self) -> None:
        """Let all messages in flight arrive. Otherwise, one very late message could block a link for the whole run."""
        now = self._timeline.now
        for connection in self._current.values():
            connection.stalled_until = 0.0
        for connection in self._busy.values():
            connection.stalled_until = 0.0
            connection.queue = deque(item._replace(arrival=now) for item in connection.queue)
            self._timeline.at(now, self._deliver, connection)

    def _open(self, link: Link) -> Connection:
        sender, receiver = self._hosts[link[0]], self._hosts[link[1]]
        connection = self._current.get(link)
        if connection is None or connection.incarnations[0] != sender.incarnation:
            connection = self._current[link] = Connection(
                next(self._numbers), link, (sender.incarnation, receiver.incarnation)
            )
        return connection

    def _deliver(self, connection: Connection) -> None:
        """Deliver the messages that are due, and schedule the next delivery."""
        receiver = self._hosts[connection.link[1]]
        while connection.queue:
            message, arrival, is_lost = connection.queue[0]
            due = max(arrival, connection.stalled_until, self._network.clogs.get(connection.link, 0.0))
            if due > self._timeline.now:
                self._timeline.at(due, self._deliver, connection)
                return
            connection.queue.popleft()
            if connection.broken_by is None and (reason := self._obstacle(connection, is_lost=is_lost)):
                connection.broken_by = reason
                self._hosts[connection.link[0]].connection_ended(connection)
            if connection.broken_by is None:
                receiver.deliver_on(connection.number, message)
            else:
                self._network.drop(receiver, message, connection.broken_by)
        self._busy.pop(connection.number, None)

    def _obstacle(self, connection: Connection, *, is_lost: bool) -> LossReason | None:
        receiver = self._hosts[connection.link[1]]
        if connection.link in self._network.cuts:
            return CUT
        if receiver.node is None or receiver.incarnation != connection.incarnations[1]:
            return DOWN
        return LOSS if is_lost else None
