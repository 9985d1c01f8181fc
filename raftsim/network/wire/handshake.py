"""The Hello that two servers exchange when they connect, and the checks that decide whether they accept each other.

A Hello is the first frame in each direction, with id, cluster and protocol version. The dialler sends first. The
acceptor answers before it checks the Hello, so that both sides can log why they refuse. Both have the same data and
reach the same result; only the dialler can also check the id of the server that it meant to reach.

Servers of two versions can connect if each understands the other, so a cluster can be upgraded one server at a time. A
Hello therefore begins with the server's version and the oldest one that it understands. These two fields must never
change their place.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Final

from raftsim.network.wire.frames import frame
from raftsim.network.wire.message_codec import INFO
from raftsim.network.wire.packing import pack
from raftsim.network.wire.records import DATA, TEXT, Family, Form
from raftsim.network.wire.refusal import OtherCluster, unrefused
from raftsim.raft.errors import ProtocolViolation
from raftsim.server.cluster_id import cluster_conflict
from raftsim.server.peer_messages import OLDEST_PROTOCOL, PEER_PROTOCOL, PeerInfo
from raftsim.server.regions import region_conflict

MAGIC: Final = "raftsim"


@dataclass(frozen=True, slots=True)
class Hello:
    """`process`: a random text that differs between processes. `nonce`: for the proof of the shared key.

    Earlier releases send neither these nor the region.
    """

    cluster_id: str
    info: PeerInfo
    region: str = ""
    process: str = ""
    nonce: bytes = b""


HELLOS: Final = Family[Hello]("a hello", Form(1, Hello, TEXT, INFO, TEXT, TEXT, DATA, later=("", "", b"")))


def encode_hello(hello: Hello) -> bytes:
    """The Hello as a whole frame."""
    return frame(pack((MAGIC, hello.info.peer_protocol, OLDEST_PROTOCOL, *HELLOS.to_plain(hello))))


def read_hello(payload: bytes, mine: int = PEER_PROTOCOL) -> Hello:
    """The Hello in `payload`. Raises ProtocolViolation if a server of version `mine` cannot talk to its sender."""
    match unrefused(payload):
        case (str(magic), int(theirs), *rest) if magic == MAGIC:
            if theirs < OLDEST_PROTOCOL:
                raise ProtocolViolation(f"it speaks peer protocol {theirs}, this server {OLDEST_PROTOCOL} to {mine}")
            match rest:
                case [int(oldest), *_] if oldest > mine:
                    raise ProtocolViolation(f"it speaks peer protocol {oldest} to {theirs}, this server {mine}")
                case [int(), *said]:
                    return HELLOS.from_plain(tuple(said))
            raise ProtocolViolation("not a hello")
    raise ProtocolViolation("it does not speak the raftsim peer protocol")


def accept_hello(payload: bytes, mine: Hello, *, expected: str | None = None) -> Hello:
    """The Hello of a peer. `expected` is the id of the server that was dialled.

    Raises ProtocolViolation with the reason when this server must not connect to it.
    """
    hello = read_hello(payload, mine.info.peer_protocol)
    if conflict := cluster_conflict(hello.info.name, hello.cluster_id, mine.cluster_id):
        raise OtherCluster(conflict)
    if conflict := region_conflict(hello.info, hello.region, mine.region):
        raise ProtocolViolation(conflict)
    if hello.info.id == mine.info.id:
        raise ProtocolViolation(f"it has this server's own id {mine.info.id!r}")
    if expected is not None and hello.info.id != expected:
        raise ProtocolViolation(f"server {hello.info.id!r} answered where {expected!r} was expected")
    return hello
