"""The Hello that two servers exchange when they connect, and the checks that decide whether they accept each other.

A Hello is the first frame in each direction, and contains the server ID, cluster ID, history, and protocol version.
The dialer sends first. The acceptor replies with its own Hello even if it rejects the dialer's, so that both sides can
log the reason. Both sides have the same data and reach the same conclusion.

Servers running different versions can connect as long as each understands the other, which allows rolling upgrades. A
Hello therefore starts with the server's protocol version and the oldest version that it supports. These two fields must
never move.
"""

from dataclasses import dataclass
from typing import Final

from raftsim.network.wire.frames import frame
from raftsim.network.wire.message_codec import HISTORY, INCARNATION, INFO
from raftsim.network.wire.packing import pack
from raftsim.network.wire.records import DATA, FLAG, TEXT, Family, Form
from raftsim.network.wire.refusal import OtherCluster, require_recent_release, unpack_unless_refused
from raftsim.raft.errors import ProtocolViolation
from raftsim.server.history import History, peer_conflict
from raftsim.server.peer_messages import OLDEST_PROTOCOL, PEER_PROTOCOL, PeerInfo
from raftsim.server.regions import region_conflict

MAGIC: Final = "raftsim"


@dataclass(frozen=True, slots=True)
class Hello:
    """The first message on a link.

    `process` is a random string that's unique to each process, and `nonce` is used to prove the shared key.
    `reads_urgent` is always true. A server with 0.6.0 sends no urgent messages without it (transport.py).
    `incarnation` and `is_empty_founder` describe the sender's disk (server/initial_disks.py).
    `target` is the ID of the server that the dialer wants to reach. It's empty in the acceptor's Hello.
    """

    cluster_id: str
    info: PeerInfo
    region: str = ""
    process: str = ""
    nonce: bytes = b""
    history: History | None = None
    reads_urgent: bool = True
    incarnation: int = 0
    is_empty_founder: bool = False
    target: str = ""


class WrongServer(ProtocolViolation):
    """Raised when a dial reaches another server of the same cluster. `hello` is from that server."""

    def __init__(self, target: str, hello: Hello) -> None:
        super().__init__(f"expected server {target!r}, but reached {hello.info.id!r}")
        self.hello = hello


HELLOS: Final = Family[Hello](
    "a hello",
    Form(
        1,
        Hello,
        TEXT,
        INFO,
        TEXT,
        TEXT,
        DATA,
        HISTORY,
        FLAG,
        INCARNATION,
        FLAG,
        TEXT,
        later=("", "", b"", None, False, 0, False, ""),
    ),
)


def encode_hello(hello: Hello) -> bytes:
    """Encode a Hello as a complete frame."""
    return frame(pack((MAGIC, hello.info.peer_protocol, OLDEST_PROTOCOL, *HELLOS.to_plain(hello))))


def read_hello(payload: bytes, own_version: int = PEER_PROTOCOL) -> Hello:
    """Decode the Hello in `payload`.

    Raises ProtocolViolation if the sender no longer supports `own_version`. The Hello of a server that's too old is
    still decoded, because its dial must keep an empty server from bootstrapping another cluster.
    """
    match unpack_unless_refused(payload):
        case (str(magic), int(peer_version), *rest) if magic == MAGIC:
            match rest:
                case [int(oldest), *_] if oldest > own_version:
                    raise ProtocolViolation(
                        f"peer protocol mismatch: the peer supports versions {oldest} to {peer_version}, "
                        f"but this server uses {own_version}"
                    )
                case [int(), *fields]:
                    return HELLOS.from_plain(tuple(fields))
            raise ProtocolViolation("expected a hello")
    raise ProtocolViolation("the remote side doesn't speak the raftsim peer protocol")


def accept_hello(payload: bytes, own_hello: Hello) -> Hello:
    """Decode and validate a peer's Hello.

    Raises ProtocolViolation with the reason if this server must not connect to the peer.
    """
    hello = read_hello(payload, own_hello.info.peer_protocol)
    require_recent_release(hello.info)
    if conflict := peer_conflict(
        hello.info.name, hello.cluster_id, hello.history, own_hello.cluster_id, own_hello.history
    ):
        raise OtherCluster(conflict)
    if conflict := region_conflict(hello.info, hello.region, own_hello.region):
        raise ProtocolViolation(conflict)
    if hello.info.id == own_hello.info.id:
        raise ProtocolViolation(f"the peer has the same ID as this server ({own_hello.info.id!r})")
    return hello
