"""The peer protocol version, and the peer messages that aren't part of Raft itself (raft/messages.py)."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Final

from raftsim.raft.messages import Append, AppendReply, Message, Vote, VoteReply
from raftsim.server.requests import Relay, RelayReply

PEER_PROTOCOL: Final = 9  # the peer protocol version of this release (see rolling_upgrades.py)
OLDEST_PROTOCOL: Final = 6  # the oldest version that is still supported


@dataclass(frozen=True, slots=True)
class Ping:
    """A keepalive message from `src`. It gets no reply."""

    src: str
    dst: str


@dataclass(frozen=True, slots=True)
class PeerInfo:
    """A server's description of itself, sent when a link opens.

    `name` is the member name, such as `n1.global`. `build` is the raftsim version, and `peer_protocol` is the peer
    protocol version.
    """

    id: str
    name: str
    address: str
    raft_protocol: int
    datacenter: str = "dc1"
    build: str = ""
    peer_protocol: int = PEER_PROTOCOL


@dataclass(frozen=True, slots=True)
class Known:
    """The latest information about one server (see roster.py)."""

    info: PeerInfo
    mark: str = ""  # "", or one of the marks in roster.py
    stamp: int = 0


@dataclass(frozen=True, slots=True)
class MemberInfo:
    """The complete roster of `src`, sent to another member."""

    src: str
    dst: str
    known: tuple[Known, ...]


PeerMessage = Message | Relay | RelayReply | Ping | MemberInfo


def is_urgent(message: object) -> bool:
    """Return whether the network should deliver `message` ahead of queued data, because a timeout depends on it."""
    if isinstance(message, (Append, AppendReply)):
        return message.urgent
    return isinstance(message, (Vote, VoteReply))


@dataclass(frozen=True, slots=True)
class Packet:
    """A packet on a simulated TCP connection between a server and a client (see sim/connections.py).

    `size` is the payload size in bytes. `text` is the first line of an HTTP request or response, or "" for other
    packets.
    """

    src: str
    dst: str
    connection: int
    kind: str
    size: int
    text: str
