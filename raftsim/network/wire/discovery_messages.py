"""The discovery messages: one request and one response between servers that may belong to different clusters.

They use the RPC port, and the connection closes after the response. The protocol is described in `server/discovery.py`.
"""

from dataclasses import dataclass
from typing import Any, Final

from raftsim.network.wire import packing, records
from raftsim.network.wire.frames import (
    frame,
)
from raftsim.network.wire.message_codec import ADDRESS, HISTORY, INCARNATION, INFO
from raftsim.network.wire.records import DATA, FLAG, ID, NUMBER, OPTIONAL_NUMBER, TEXT, Family, Field, Form
from raftsim.network.wire.refusal import require_recent_release, unpack_unless_refused
from raftsim.raft.config import Server
from raftsim.raft.errors import ProtocolViolation
from raftsim.server.discovery_view import MAX_INITIAL_SERVERS, DiscoveryView
from raftsim.server.regions import MAX_SERVERS, RegionServer

DISCOVERY_MAGIC: Final = "raftsim-knock"
DISCOVERY_VERSION: Final = 2


@dataclass(frozen=True, slots=True)
class DiscoveryRequest:
    """A discovery request, which carries the sender's view.

    If `joins` is set, the receiver also adds the sender to its cluster. See `cluster_key.py` for `nonce`.
    `removal` is None if an operator asked for the join. Otherwise, it's from the sender's last answer, or 0.

    `indirect` means that the sender only knows the receiver's address from a configuration, a dial, an earlier
    meeting, or its list of other regions, so a stranger may have it by now. A server without a cluster treats an
    indirect request from a member in its own region like a dial (`server/discovery.py`).
    `process` is set if the sender has just asked who is at the address. Any other process treats it as `indirect`.
    """

    view: DiscoveryView
    joins: bool = False
    nonce: bytes = b""
    removal: int | None = None
    indirect: bool = False
    process: str = ""


@dataclass(frozen=True, slots=True)
class Answer:
    """A discovery response. `refusal` is a one-line reason if the sender wasn't added, and "" otherwise.

    `removal` is the log index of the sender's removal if that's the reason, and 0 otherwise.

    `is_stranger` answers an `indirect` request from a server without a cluster. It means that the leader's current
    configuration doesn't have the sender.
    """

    view: DiscoveryView
    refusal: str = ""
    removal: int = 0
    is_stranger: bool = False


def _read_server(value: Any) -> tuple[str, str]:
    match value:
        case (id, address):
            return ID.read(id), ADDRESS.read(address)
    raise ProtocolViolation("expected a server ID and address in the initial configuration")


def _read_initial_servers(value: Any) -> tuple[tuple[str, str], ...]:
    servers: tuple[tuple[str, str], ...] = _SERVERS.read(value)
    _require_unique([id for id, _ in servers])
    return servers


def _read_first_disks(value: Any) -> tuple[Server, ...]:
    servers: tuple[Server, ...] = _VOTERS.read(value)
    _require_unique([server.id for server in servers])
    if not all(server.incarnation for server in servers):
        raise ProtocolViolation("expected an incarnation for every initial server")
    return servers


def _require_unique(ids: list[str]) -> None:
    if len(set(ids)) < len(ids):
        raise ProtocolViolation("duplicate server in the initial configuration")


def _read_disk(value: Any) -> tuple[str, int]:
    match value:
        case (id, incarnation):
            return ID.read(id), INCARNATION.read(incarnation)
    raise ProtocolViolation("expected an initial server's ID and incarnation")


def _read_url(value: Any) -> str:
    url: str = TEXT.read(value)
    if not url.startswith(("http://", "https://")):
        raise ProtocolViolation("expected an operator API URL")
    return url


_TOO_MANY: Final = "too many initial servers"
_MET: Final = records.rows_of(ADDRESS, MAX_INITIAL_SERVERS + 1, _TOO_MANY)
_DISKS: Final = records.rows_of(Field(_read_disk), MAX_INITIAL_SERVERS + 1, _TOO_MANY)
_SERVERS: Final = records.rows_of(Field(_read_server), MAX_INITIAL_SERVERS + 1, _TOO_MANY)
_VOTER: Final = Family[Server]("an initial server", Form(1, Server, ID, ADDRESS, INCARNATION))
_VOTERS: Final = records.rows_of(Field(_VOTER.from_plain, _VOTER.to_plain), MAX_INITIAL_SERVERS + 1, _TOO_MANY)
_REGION_SERVERS: Final = Family[RegionServer](
    "a server in a region", Form(1, RegionServer, ID, ADDRESS, Field(_read_url))
)
_REGION_SERVER: Final = Field(_REGION_SERVERS.from_plain, _REGION_SERVERS.to_plain)
_REGIONAL: Final = records.rows_of(_REGION_SERVER, MAX_SERVERS + 1, "too many servers from other regions")
_INITIAL_SERVERS: Final = Field(_read_initial_servers)
_VIEWS: Final = Family[DiscoveryView](
    "a discovery view",
    Form(
        1,
        DiscoveryView,
        INFO,
        TEXT,
        NUMBER,
        _MET,
        FLAG,
        _INITIAL_SERVERS,
        _REGIONAL,
        TEXT,
        FLAG,
        FLAG,
        HISTORY,
        TEXT,
        TEXT,
        _DISKS,
        INCARNATION,
        Field(_read_first_disks, _VOTERS.write),
        later=((), "", False, False, None, "", "", (), 0, ()),
    ),
)
_VIEW: Final = Field(_VIEWS.from_plain, _VIEWS.to_plain)
_DISCOVERY_MESSAGES: Final = Family[DiscoveryRequest | Answer](
    "a discovery message",
    Form(1, DiscoveryRequest, _VIEW, FLAG, DATA, OPTIONAL_NUMBER, FLAG, TEXT, later=(b"", None, False, "")),
    Form(2, Answer, _VIEW, TEXT, NUMBER, FLAG, later=(0, False)),
)


def encode_discovery(message: DiscoveryRequest | Answer) -> bytes:
    """Encode a discovery request or response as a complete frame."""
    return frame(packing.pack((DISCOVERY_MAGIC, DISCOVERY_VERSION, *_DISCOVERY_MESSAGES.to_plain(message))))


def is_discovery_message(payload: bytes) -> bool:
    """Return whether a connection's first frame is a discovery request, regardless of its version."""
    return bool(packing.after_magic(payload, DISCOVERY_MAGIC))


def decode_discovery_request(payload: bytes) -> DiscoveryRequest:
    """Decode a discovery request from a frame's payload. Raises ProtocolViolation."""
    message = _decode(payload)
    if not isinstance(message, DiscoveryRequest):
        raise ProtocolViolation("expected a discovery request, got a response")
    return message


def decode_answer(payload: bytes) -> Answer:
    """Decode a discovery response from a frame's payload. Raises ProtocolViolation."""
    message = _decode(payload)
    if not isinstance(message, Answer):
        raise ProtocolViolation("expected a discovery response, got a request")
    return message


def _decode(payload: bytes) -> DiscoveryRequest | Answer:
    match unpack_unless_refused(payload):
        case (str(magic), int(version), *_) if magic == DISCOVERY_MAGIC and version != DISCOVERY_VERSION:
            raise ProtocolViolation(
                f"discovery protocol mismatch: received version {version}, expected version {DISCOVERY_VERSION}"
            )
        case (str(magic), int(), *rest) if magic == DISCOVERY_MAGIC:
            message = _DISCOVERY_MESSAGES.from_plain(tuple(rest))
            require_recent_release(message.view.info)
            return message
    raise ProtocolViolation("the remote side doesn't speak the raftsim peer protocol")
