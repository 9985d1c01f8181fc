"""The refusal frame, which a server sends instead of a Hello to explain why it's rejecting a connection."""

from typing import Any, Final

from raftsim import __version__
from raftsim.network.wire.frames import frame
from raftsim.network.wire.packing import pack, unpack
from raftsim.raft.errors import ProtocolViolation
from raftsim.server.cluster_id import printable
from raftsim.server.peer_messages import OLDEST_RELEASE, PeerInfo

_MAGIC: Final = "raftsim-refusal"
_IDENTITY_TAKEN: Final = "identity taken"
_MAX_CHARS: Final = 500  # limits how much untrusted text ends up in the log


class IdentityTaken(ProtocolViolation):
    """A peer rejected this process because another process or disk has taken its place."""


class OtherCluster(ProtocolViolation):
    """The peer belongs to another cluster or history. Every retry fails the same way until an operator steps in."""


class OldPeer(ProtocolViolation):
    """The peer's release is too old. It can't work that out from a Hello, so it gets the message in a refusal."""


def require_recent_release(info: PeerInfo) -> None:
    """Raise OldPeer if the server can't share a cluster with this release."""
    if info.is_too_old:
        raise OldPeer(
            f"{printable(info.name)} runs a release before {OLDEST_RELEASE}, which can't share a cluster with "
            f"{__version__}. Upgrade every server to {OLDEST_RELEASE} first, or stop all servers and upgrade them "
            "together"
        )


def encode_refusal(reason: str, *, identity_taken: bool = False) -> bytes:
    """Encode a refusal as a complete frame. With `identity_taken`, the other side raises IdentityTaken."""
    return frame(pack((_MAGIC, reason, _IDENTITY_TAKEN) if identity_taken else (_MAGIC, reason)))


NO_CLEARTEXT: Final = encode_refusal("TLS is required")


def unpack_unless_refused(payload: bytes) -> Any:
    """Unpack and return the payload. Raises ProtocolViolation if it's a refusal."""
    match plain := unpack(payload):
        case (str(magic), str(reason), str(kind)) if magic == _MAGIC and kind == _IDENTITY_TAKEN:
            raise IdentityTaken(reason[:_MAX_CHARS] if reason.isprintable() else repr(reason[:_MAX_CHARS]))
        case (str(magic), str(reason)) if magic == _MAGIC:
            raise ProtocolViolation(f"the remote side rejected the connection: {reason[:_MAX_CHARS]!r}")
    return plain
