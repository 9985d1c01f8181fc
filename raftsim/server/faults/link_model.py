"""A link model that computes arrival times from delay, loss, duplication, ordering, and bandwidth."""

from collections.abc import Mapping
from dataclasses import dataclass
from math import inf
from typing import Any, Final, Literal

from raftsim.raft.messages import (
    Append,
    Install,
)
from raftsim.server.faults.delays import Delay, Draws, Uniform
from raftsim.server.peer_messages import MemberInfo, Packet, PeerMessage, is_urgent
from raftsim.server.requests import Relay, RelayReply
from raftsim.trace.events import DUPLICATE

HEADER_BYTES: Final = 64  # approximate overhead per message


Link = tuple[str, str]  # (source ID, destination ID), so a link has one direction

LossReason = Literal["cut", "blocked", "loss", "down", "dropped by hand", "queue", "request fault"]
CUT: Final = "cut"
BLOCKED: Final = "blocked"  # in both directions
LOSS: Final = "loss"
DOWN: Final = "down"  # the receiver is down, or has restarted since the message was sent
DROPPED: Final = "dropped by hand"
QUEUE: Final = "queue"  # the queue of a bandwidth-limited link was full
STRUCK: Final = "request fault"  # a client's request or its response was lost
# Effects on messages that aren't lost
THIN: Final = "thin"  # queued behind earlier messages because of the bandwidth limit
CLOG: Final = "clog"
SENT: Final = "sent"  # sent over a link whose model differs from the network default

DELAY: Final = Uniform(0.0005, 0.002)  # typical of a healthy network
RELAYED: Final = frozenset({Relay, RelayReply, MemberInfo})  # delivered in order and never lost in transit


@dataclass(frozen=True, slots=True)
class NetworkModel:
    """The properties of one direction of a link.

    `loss` and `duplicate` are probabilities. If `fifo` is set, messages are never reordered.

    Raft messages share the bandwidth of `bytes_per_s`. Each message waits for the ones ahead of it, and is dropped if
    the queue would exceed `queue_bytes`. As on live servers, votes and urgent heartbeats have their own queue.
    """

    delay: Delay = DELAY
    loss: float = 0.0
    duplicate: float = 0.0
    fifo: bool = False
    bytes_per_s: float = inf
    queue_bytes: int = 1 << 20

    def __post_init__(self) -> None:
        for name in ("loss", "duplicate"):
            if not 0 <= getattr(self, name) <= 1:
                raise ValueError(f"{name} must be a probability between 0 and 1, got {getattr(self, name)}")
        if self.bytes_per_s <= 0 or self.queue_bytes <= 0:
            raise ValueError(
                f"bandwidth and queue size must be positive, got {self.bytes_per_s} and {self.queue_bytes}"
            )


class LinkModel:
    """Randomly decides whether and when each message arrives on a set of links."""

    def __init__(self, rng: Draws) -> None:
        self._rng = rng
        self._last_arrival: dict[Link, float] = {}
        self._free_at: dict[Link, float] = {}  # when each bandwidth-limited link will have drained its queue
        self._urgent_free_at: dict[Link, float] = {}  # the same for its queue of urgent messages

    def send(
        self, link: Link, model: NetworkModel, message: PeerMessage | Packet, now: float
    ) -> list[float | LossReason]:
        """Return the arrival time or loss reason for each copy of a message sent at `now`."""
        rng = self._rng
        if model.loss and rng.random() < model.loss:
            return [LOSS]
        if model.duplicate and rng.random() < model.duplicate:
            return [self._travel(link, model, message, now), self._travel(link, model, message, now)]
        return [self._travel(link, model, message, now)]

    def in_order(self, link: Link, model: NetworkModel, now: float) -> float:
        """Return the arrival time of data on a connection, which is never before data that was sent earlier."""
        return self._after_earlier(link, now + model.delay.draw(self._rng))

    def _travel(self, link: Link, model: NetworkModel, message: PeerMessage | Packet, now: float) -> float | LossReason:
        overtakes = False
        if model.bytes_per_s < inf:
            overtakes = is_urgent(message)
            free_at = self._urgent_free_at if overtakes else self._free_at
            start = max(now, free_at.get(link, now))
            size = size_of(message)
            queued_bytes = (start - now) * model.bytes_per_s
            # An empty queue accepts a message of any size.
            if queued_bytes > 0 and queued_bytes + size > model.queue_bytes:
                return QUEUE
            sending_s = size / model.bytes_per_s
            if overtakes:  # both queues share the bandwidth
                self._free_at[link] = max(now, self._free_at.get(link, now)) + sending_s
            now = free_at[link] = start + sending_s  # when the last byte has been sent
        time = now + model.delay.draw(self._rng)
        return self._after_earlier(link, time) if model.fifo and not overtakes else time

    def _after_earlier(self, link: Link, time: float) -> float:
        time = max(time, self._last_arrival.get(link, -inf))
        self._last_arrival[link] = time
        return time


def size_of(message: PeerMessage | Packet) -> int:
    """Estimate a message's size on the wire, accurately enough for bandwidth limits."""
    if isinstance(message, Append):
        return HEADER_BYTES + sum([entry.size for entry in message.entries])
    if isinstance(message, Packet):
        return HEADER_BYTES + message.size
    return HEADER_BYTES + (len(message.data) if isinstance(message, Install) else 0)


def effects_of(changes: Mapping[str, Any]) -> set[str]:
    """Return the message effects that show whether these changes to a link's model were exercised."""
    effects = {"loss": LOSS, "duplicate": DUPLICATE, "bytes_per_s": THIN}
    return {effects.get(name, SENT) for name, value in changes.items() if value not in (0, inf)}


def zoned(
    zone_of: Mapping[str, str], matrix: Mapping[tuple[str, str], NetworkModel]
) -> dict[tuple[str, str], NetworkModel]:
    """Return the links between the servers in `zone_of`, for use in `World(links=...)`.

    The matrix may specify just one direction of a pair, and may omit pairs. Omitted links use the simulation's default
    network.
    """
    links = {}
    for src, src_zone in zone_of.items():
        for dst, dst_zone in zone_of.items():
            model = matrix.get((src_zone, dst_zone)) or matrix.get((dst_zone, src_zone))
            if src != dst and model is not None:
                links[src, dst] = model
    return links
