"""The handshake of two servers: the Hello, the refusal, and the proof that both have the same key.

A Hello is the first frame in each direction, with id, cluster and protocol version. The dialler sends first. The
acceptor answers before it checks the Hello, so that both sides can log why they refuse. Both have the same data and
reach the same result; only the dialler can also check the id of the server that it meant to reach.

Servers of two versions can connect if each understands the other, so a cluster can be upgraded one server at a time. A
Hello therefore begins with the server's version and the oldest one that it understands. These two fields must never
change their place.
"""

from __future__ import annotations

import hmac
import secrets
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from typing import Any, Final

from raftsim.network.wire.frames import HEADER_BYTES, frame
from raftsim.network.wire.message_codec import DATA, INFO, TEXT, Family, Form, pack, unpack
from raftsim.raft.errors import ProtocolViolation
from raftsim.server.cluster_id import cluster_conflict
from raftsim.server.discovery import region_conflict
from raftsim.server.ports import OLDEST_PROTOCOL, PEER_PROTOCOL, PeerInfo

# The refusal: the frame that a server sends instead of a Hello, with the reason.

_MAGIC: Final = "raftsim-refusal"
_IDENTITY_TAKEN: Final = "identity taken"
_MAX_CHARS: Final = 500  # limits a stranger's text in the log


class IdentityTaken(ProtocolViolation):
    """A peer refuses this process because another one runs with the identity of the same server."""


class OtherCluster(ProtocolViolation):
    """The peer belongs to another cluster. Every retry fails the same way until an operator steps in."""


def encode_refusal(why: str, *, identity_taken: bool = False) -> bytes:
    """The refusal as a whole frame. `identity_taken`: the other side gets IdentityTaken."""
    return frame(pack((_MAGIC, why, _IDENTITY_TAKEN) if identity_taken else (_MAGIC, why)))


NO_CLEARTEXT: Final = encode_refusal("TLS is required here")


def unrefused(payload: bytes) -> Any:
    """The unpacked payload. Raises ProtocolViolation if it is a refusal."""
    match plain := unpack(payload):
        case (str(magic), str(why), str(kind)) if magic == _MAGIC and kind == _IDENTITY_TAKEN:
            raise IdentityTaken(why[:_MAX_CHARS] if why.isprintable() else repr(why[:_MAX_CHARS]))
        case (str(magic), str(why)) if magic == _MAGIC:
            raise ProtocolViolation(f"it refuses this side: {why[:_MAX_CHARS]!r}")
    return plain


# The key that servers share (`server.encrypt`): both ends of a connection prove that they have it.
#
# Each end sends a nonce. A proof is an HMAC of the role of its sender and of all messages so far. These contain both
# nonces, the ids of the servers and the protocol versions, so a proof is worth nothing on another connection. Questions
# and their answers are proved with their content.
#
# This authenticates the servers when a connection begins. It neither encrypts the messages that follow nor protects
# them from changes on their way: TLS does both.

DIALLER: Final = "dialler"  # of a link between two members
ACCEPTOR: Final = "acceptor"
ASKER: Final = "asker"  # of a question to any server
ANSWERER: Final = "answerer"
_CHALLENGE: Final = "raftsim-challenge"
_PROOF: Final = "raftsim-proof"
_NONCE_BYTES: Final = 32
ONE_KEY: Final = "only one of the two servers has a key (server.encrypt)"
OTHER_KEY: Final = "the two servers have different keys (server.encrypt)"


class KeyMismatch(ProtocolViolation):
    """The other server has no key, or another one."""


@dataclass(frozen=True, slots=True)
class ClusterKey:
    """`secret` b"": this server has no key. `verify`: servers without a key are refused."""

    secret: bytes = field(default=b"", repr=False)
    verify: bool = True

    def nonce(self) -> bytes:
        """A nonce for a first message, b"" without a key."""
        return secrets.token_bytes(_NONCE_BYTES) if self.secret else b""

    def demand(self, nonce: bytes) -> None:
        """Raise KeyMismatch if the other side has sent no nonce, and so has no key, but needs one."""
        if self.secret and self.verify and not nonce:
            raise KeyMismatch(ONE_KEY)

    def proof(self, role: str, *messages: bytes) -> bytes:
        """The proof of this side, as a whole frame. `messages`: the payloads so far, in their order."""
        return frame(pack((_PROOF, self._mac(role, messages))))

    def check(self, payload: bytes, role: str, *messages: bytes) -> None:
        """Raise KeyMismatch unless `payload` is the proof of the other side, which has this role."""
        match unrefused(payload):
            case (str(magic), bytes(mac)) if magic == _PROOF and hmac.compare_digest(mac, self._mac(role, messages)):
                return
        raise KeyMismatch(OTHER_KEY)

    def _mac(self, role: str, messages: tuple[bytes, ...]) -> bytes:
        mac = hmac.new(self.secret, digestmod="sha256")
        for part in (role.encode(), *messages):
            mac.update(len(part).to_bytes(8, "big") + part)
        return mac.digest()


NO_KEY: Final = ClusterKey()


class Question:
    """The answering end of a question. `challenge`: the frame that the asker must answer with a proof; b"": none.

    The constructor and `check` raise KeyMismatch, after telling the asker the reason with `write`.
    """

    def __init__(self, key: ClusterKey, payload: bytes, nonce: bytes, write: Callable[[bytes], None]) -> None:
        self._key = key
        self._messages = [payload]
        self._write = write
        self.challenge = b""
        with self._telling():
            key.demand(nonce)
        if key.secret and nonce:
            self.challenge = frame(pack((_CHALLENGE, key.nonce())))
            self._messages.append(self.challenge[HEADER_BYTES:])

    def check(self, payload: bytes) -> None:
        """Check that `payload` is the proof of the asker."""
        with self._telling():
            self._key.check(payload, ASKER, *self._messages)

    def proved(self, answer: bytes) -> bytes:
        """The frame `answer`, followed by the proof of this side if there was a challenge."""
        if not self.challenge:
            return answer
        return answer + self._key.proof(ANSWERER, *self._messages, answer[HEADER_BYTES:])

    @contextmanager
    def _telling(self) -> Iterator[None]:
        try:
            yield
        except KeyMismatch as mismatch:
            self._write(encode_refusal(str(mismatch)))
            raise


def is_challenge(payload: bytes) -> bool:
    """Whether the server that was asked has a key and wants a proof. Raises ProtocolViolation if it refuses."""
    match unrefused(payload):
        case (str(magic), bytes()) if magic == _CHALLENGE:
            return True
    return False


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
