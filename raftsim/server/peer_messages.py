"""The peer protocol's version, and its messages other than Raft's own (raft/messages.py)."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Final

from raftsim.raft.messages import Message
from raftsim.server.requests import Relay, RelayReply

PEER_PROTOCOL: Final = 8  # the version of the peer protocol in this program: see rolling_upgrades.py
OLDEST_PROTOCOL: Final = 6  # the oldest version that it still supports


@dataclass(frozen=True, slots=True)
class Ping:
    """A sign of life from `src`, without a reply."""

    src: str
    dst: str


@dataclass(frozen=True, slots=True)
class PeerInfo:
    """A server's description of itself, sent when a link opens: id, member name (`n1.global`), address, raft protocol,
    datacenter, version of the program, version of the peer protocol."""

    id: str
    name: str
    address: str
    raft_protocol: int
    datacenter: str = "dc1"
    build: str = ""
    peer_protocol: int = PEER_PROTOCOL


@dataclass(frozen=True, slots=True)
class Known:
    """The latest information about one server: see roster.py."""

    info: PeerInfo
    mark: str = ""  # "", or one of the marks in roster.py
    stamp: int = 0


@dataclass(frozen=True, slots=True)
class MemberInfo:
    """Everything that `src` knows about servers, for another member."""

    src: str
    dst: str
    known: tuple[Known, ...]


PeerMessage = Message | Relay | RelayReply | Ping | MemberInfo


@dataclass(frozen=True, slots=True)
class Packet:
    """A part of a simulated TCP connection between a server and its client: see sim/connections.py.

    `size`: bytes of data. `text`: the first line of an HTTP request or response, otherwise "".
    """

    src: str
    dst: str
    connection: int
    kind: str
    size: int
    text: str
