"""The key that servers share (`server.encrypt`), and how both ends of a connection prove that they have it.

Each end sends a nonce. A proof is an HMAC of the role of its sender and of all messages so far. These contain both
nonces, the ids of the servers and the protocol versions, so a proof is worth nothing on another connection. Questions
and their answers are proved with their content.

This authenticates the servers when a connection begins. It neither encrypts the messages that follow nor protects
them from changes on their way: TLS does both.
"""

from __future__ import annotations

import hmac
import secrets
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from typing import Final

from raftsim.network.wire.frames import HEADER_BYTES, frame
from raftsim.network.wire.packing import pack
from raftsim.network.wire.refusal import encode_refusal, unrefused
from raftsim.raft.errors import ProtocolViolation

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
