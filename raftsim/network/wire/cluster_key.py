"""The shared cluster key (`server.encrypt`), and how both ends of a connection prove that they have it.

Each end sends a nonce. A proof is an HMAC over the sender's role and all messages so far. Those messages contain both
nonces, the server IDs, and the protocol versions, so a proof can't be replayed on another connection. For a one-off
request, the proofs also cover the contents of the request and the response.

This only authenticates the servers at the start of a connection. It doesn't encrypt later messages or protect them from
tampering. Use TLS for that.
"""

import hmac
import secrets
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from typing import Final

from raftsim.network.wire.frames import HEADER_BYTES, frame
from raftsim.network.wire.packing import pack
from raftsim.network.wire.refusal import encode_refusal, unpack_unless_refused
from raftsim.raft.errors import ProtocolViolation

DIALER: Final = "dialler"  # Roles on a link between two members. These strings are part of the protocol.
ACCEPTOR: Final = "acceptor"
REQUESTER: Final = "asker"  # roles in a one-off request to any server
RESPONDER: Final = "answerer"
_CHALLENGE: Final = "raftsim-challenge"
_PROOF: Final = "raftsim-proof"
_NONCE_BYTES: Final = 32
MISSING_KEY_MESSAGE: Final = "only one of the two servers has a key (server.encrypt)"
WRONG_KEY_MESSAGE: Final = "the two servers have different keys (server.encrypt)"
CLOSED_MESSAGE: Final = (
    "a server with ACLs accepts no peers until it's restarted with a gossip key (server.encrypt), or with tls.rpc and "
    "tls.verify_server_hostname"
)


class KeyMismatch(ProtocolViolation):
    """The other server's key is missing or different."""


@dataclass(frozen=True, slots=True)
class ClusterKey:
    """A server's cluster key. `secret` is b"" if it has none. With `verify`, servers without a key are rejected.

    If `is_closed`, every server is rejected (see agent/peer_authentication.py).
    """

    secret: bytes = field(default=b"", repr=False)
    verify: bool = True
    is_closed: bool = False

    def nonce(self) -> bytes:
        """Return a new nonce for the first message, or b"" if there's no key."""
        return secrets.token_bytes(_NONCE_BYTES) if self.secret else b""

    def require_open(self) -> None:
        """Raise KeyMismatch if this server must not talk to any other."""
        if self.is_closed:
            raise KeyMismatch(CLOSED_MESSAGE)

    def demand(self, nonce: bytes) -> None:
        """Raise KeyMismatch if a key is required but the other side sent no nonce, which means that it has no key."""
        self.require_open()
        if self.secret and self.verify and not nonce:
            raise KeyMismatch(MISSING_KEY_MESSAGE)

    def proof(self, role: str, *messages: bytes) -> bytes:
        """Return this side's proof as a complete frame. `messages` are the payloads exchanged so far, in order."""
        return frame(pack((_PROOF, self._mac(role, messages))))

    def check(self, payload: bytes, role: str, *messages: bytes) -> None:
        """Raise KeyMismatch unless `payload` is a valid proof from the other side, whose role is `role`."""
        match unpack_unless_refused(payload):
            case (str(magic), bytes(mac)) if magic == _PROOF and hmac.compare_digest(mac, self._mac(role, messages)):
                return
        raise KeyMismatch(WRONG_KEY_MESSAGE)

    def _mac(self, role: str, messages: tuple[bytes, ...]) -> bytes:
        mac = hmac.new(self.secret, digestmod="sha256")
        for part in (role.encode(), *messages):
            mac.update(len(part).to_bytes(8, "big") + part)
        return mac.digest()


NO_KEY: Final = ClusterKey()


class KeyChallenge:
    """The responder's side of the key exchange for a one-off request.

    `challenge` is the frame that the requester must answer with a proof, or b"" if no proof is needed. On a mismatch,
    the constructor and `check` send the reason to the requester with `write`, then raise KeyMismatch.
    """

    def __init__(self, key: ClusterKey, payload: bytes, nonce: bytes, write: Callable[[bytes], None]) -> None:
        self._key = key
        self._messages = [payload]
        self._write = write
        self.challenge = b""
        with self._reporting_mismatch():
            key.demand(nonce)
        if key.secret and nonce:
            self.challenge = frame(pack((_CHALLENGE, key.nonce())))
            self._messages.append(self.challenge[HEADER_BYTES:])

    def check(self, payload: bytes) -> None:
        """Verify that `payload` is the requester's proof."""
        with self._reporting_mismatch():
            self._key.check(payload, REQUESTER, *self._messages)

    def with_proof(self, response: bytes) -> bytes:
        """Return the `response` frame, followed by this side's proof if there was a challenge."""
        if not self.challenge:
            return response
        return response + self._key.proof(RESPONDER, *self._messages, response[HEADER_BYTES:])

    @contextmanager
    def _reporting_mismatch(self) -> Iterator[None]:
        try:
            yield
        except KeyMismatch as mismatch:
            self._write(encode_refusal(str(mismatch)))
            raise


def is_challenge(payload: bytes) -> bool:
    """Return whether `payload` is a challenge, meaning that the server has a key and requires a proof.

    Raises ProtocolViolation if it's a refusal.
    """
    match unpack_unless_refused(payload):
        case (str(magic), bytes()) if magic == _CHALLENGE:
            return True
    return False
