"""The model of a link: delay, loss, duplicates, order and bandwidth, and the arrival times that follow from it."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from math import inf
from random import Random
from typing import Any, Final, Literal

from raftsim.raft.messages import (
    Append,
    Install,
)
from raftsim.server.faults.delays import Delay, Uniform
from raftsim.server.peer_messages import MemberInfo, Packet, PeerMessage
from raftsim.server.requests import Relay, RelayReply
from raftsim.trace.events import DUPLICATE

HEADER_BYTES: Final = 64  # of any message, about


Link = tuple[str, str]  # (src id, dst id): one direction

LossReason = Literal["cut", "blocked", "loss", "down", "dropped by hand", "queue"]
CUT: Final = "cut"
BLOCKED: Final = "blocked"  # in both directions
LOSS: Final = "loss"
DOWN: Final = "down"  # the receiver is down, or is not the process it was sent to any more
DROPPED: Final = "dropped by hand"
QUEUE: Final = "queue"  # the queue for the link's bandwidth was full
# effects on messages that are not lost
THIN: Final = "thin"  # waited for earlier messages because of the bandwidth
CLOG: Final = "clog"
SENT: Final = "sent"  # over a link that differs from the network

DELAY: Final = Uniform(0.0005, 0.002)  # of a good network
RELAYED: Final = frozenset({Relay, RelayReply, MemberInfo})  # these travel in order and are never lost on their way


@dataclass(frozen=True, slots=True)
class NetworkModel:
    """One direction of one link. `loss` and `duplicate` are probabilities; `fifo`: no message overtakes another.

    Raft messages share `bytes_per_s`: each waits for those before it, and is lost if more than `queue_bytes` wait.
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
            raise ValueError(f"bandwidth and queue must be positive, got {self.bytes_per_s} and {self.queue_bytes}")


class LinkModel:
    """Draws the fate of every message on some links."""

    def __init__(self, rng: Random) -> None:
        self._rng = rng
        self._last_arrival: dict[Link, float] = {}
        self._free_at: dict[Link, float] = {}  # when a link of limited bandwidth has sent everything that is queued

    def send(
        self, link: Link, model: NetworkModel, message: PeerMessage | Packet, now: float
    ) -> list[float | LossReason]:
        """For each copy of a message that is sent `now`: its arrival time, or the reason why it is lost."""
        rng = self._rng
        if model.loss and rng.random() < model.loss:
            return [LOSS]
        if model.duplicate and rng.random() < model.duplicate:
            return [self._travel(link, model, message, now), self._travel(link, model, message, now)]
        return [self._travel(link, model, message, now)]

    def in_order(self, link: Link, model: NetworkModel, now: float) -> float:
        """The arrival time of data on a connection: after everything that was sent over it before."""
        return self._after_earlier(link, now + model.delay.draw(self._rng))

    def _travel(self, link: Link, model: NetworkModel, message: PeerMessage | Packet, now: float) -> float | LossReason:
        if model.bytes_per_s < inf:
            begin = max(now, self._free_at.get(link, now))
            size = size_of(message)
            waiting = (begin - now) * model.bytes_per_s
            if waiting > 0 and waiting + size > model.queue_bytes:  # an empty queue takes a message of any size
                return QUEUE
            now = begin + size / model.bytes_per_s  # when the last byte has left
            self._free_at[link] = now
        time = now + model.delay.draw(self._rng)
        return self._after_earlier(link, time) if model.fifo else time

    def _after_earlier(self, link: Link, time: float) -> float:
        time = max(time, self._last_arrival.get(link, -inf))
        self._last_arrival[link] = time
        return time


def size_of(message: PeerMessage | Packet) -> int:
    """The size of a message on the wire, accurate enough for bandwidth."""
    if isinstance(message, Append):
        return HEADER_BYTES + sum([entry.size for entry in message.entries])
    if isinstance(message, Packet):
        return HEADER_BYTES + message.size
    return HEADER_BYTES + (len(message.data) if isinstance(message, Install) else 0)


def effects_of(changes: Mapping[str, Any]) -> set[str]:
    """The effects that prove that these changes of a link's model were felt."""
    signs = {"loss": LOSS, "duplicate": DUPLICATE, "bytes_per_s": THIN}
    return {signs.get(name, SENT) for name, value in changes.items() if value not in (0, inf)}


def zoned(
    zone_of: Mapping[str, str], matrix: Mapping[tuple[str, str], NetworkModel]
) -> dict[tuple[str, str], NetworkModel]:
    """The links between the servers named in `zone_of`, for `World(links=...)`.

    The matrix may have one direction of a pair only, and need not have all pairs: other links are as the world's
    network.
    """
    links = {}
    for src, here in zone_of.items():
        for dst, there in zone_of.items():
            model = matrix.get((here, there)) or matrix.get((there, here))
            if src != dst and model is not None:
                links[src, dst] = model
    return links
