"""The client protocol: a hello and a welcome, followed by requests and responses.

Clients connect to the same port as peers, and the first frame distinguishes them. The client numbers its requests, and
responses can arrive in any order. Tags and field order are part of the protocol, so changing either requires a new
CLIENT_VERSION.
"""

from dataclasses import dataclass, field
from typing import Any, Final

import msgpack

from raftsim.machine.acl_records import Views
from raftsim.machine.base import Slices
from raftsim.machine.variable_table import VariableList
from raftsim.network.wire import packing
from raftsim.network.wire.frames import frame
from raftsim.network.wire.message_codec import OUTCOMES, REQUESTS
from raftsim.network.wire.packing import pack, unpack_with_body
from raftsim.network.wire.records import ID, NUMBER, TEXT, Family, Form
from raftsim.network.wire.refusal import unpack_unless_refused
from raftsim.raft.errors import ProtocolViolation
from raftsim.server.requests import Command, Outcome, Query

CLIENT_MAGIC: Final = "raftsim-client"
CLIENT_VERSION: Final = 1

ClientRequest = Command | Query

_QUERY_PATH: Final = (1, 1)  # the position of `Query.query` in a request
_RESULT_PATH: Final = (1, 2)  # the position of `Outcome.value` in a response
_PACKER: Final = msgpack.Packer()
_PACKED: Final = "msgpack"  # cache key for a part's packed bytes


@dataclass(frozen=True, slots=True)
class ClientHello:
    """The client's first frame. `cluster_id` is the cluster that it expects, or "" to accept any cluster."""

    cluster_id: str


@dataclass(frozen=True, slots=True)
class OwnerHello(ClientHello):
    """The first frame of a live scenario's own connection to a server with ACLs. `token` is the owner token."""

    token: str = field(repr=False)


@dataclass(frozen=True, slots=True)
class Welcome:
    """Sent when the server accepts a client. `leader_address` is the leader's RPC address, or "" if it's unknown."""

    cluster_id: str
    server_id: str
    leader_address: str
    history_id: str = ""


@dataclass(frozen=True, slots=True)
class ClientRejection:
    """Sent with the reason when the server rejects a client. The server then closes the connection."""

    why: str


@dataclass(slots=True)
class Answer:
    """The response to request `number`.

    `leader_address` is the leader's address if the request was forwarded, and "" otherwise.
    """

    number: int
    outcome: Outcome
    leader_address: str


_HELLOS: Final = Family[ClientHello | Welcome | ClientRejection](
    "a hello",
    Form(1, ClientHello, TEXT),
    Form(2, Welcome, TEXT, ID, TEXT, TEXT),
    Form(3, ClientRejection, TEXT),
    Form(4, OwnerHello, TEXT, TEXT),
)


def encode_hello(hello: ClientHello | Welcome | ClientRejection) -> bytes:
    """Encode a hello, or the response to one, as a complete frame."""
    return frame(pack((CLIENT_MAGIC, CLIENT_VERSION, *_HELLOS.to_plain(hello))))


def is_client(payload: bytes) -> bool:
    """Return whether a connection's first frame is from a client, regardless of its protocol version."""
    return bool(packing.after_magic(payload, CLIENT_MAGIC))


def decode_hello(payload: bytes) -> ClientHello | Welcome | ClientRejection:
    """Decode a hello from a frame's payload. Raises ProtocolViolation."""
    match unpack_unless_refused(payload):
        case (str(magic), int(version), *_) if magic == CLIENT_MAGIC and version != CLIENT_VERSION:
            raise ProtocolViolation(
                f"client protocol mismatch: received version {version}, expected version {CLIENT_VERSION}"
            )
        case (str(magic), int(), *rest) if magic == CLIENT_MAGIC:
            return _HELLOS.from_plain(tuple(rest))
    raise ProtocolViolation("the remote side doesn't speak the raftsim client protocol")


def encode_request(number: int, request: ClientRequest) -> bytes:
    """Encode a numbered request as a complete frame."""
    return frame(pack((number, REQUESTS.to_plain(request))))


def decode_request(payload: bytes, limit_queries: bool = False) -> tuple[int, ClientRequest]:
    """Decode a request from a frame's payload. Raises ProtocolViolation if it isn't one that clients may send.

    With `limit_queries`, a query with too many values becomes the empty query.
    """
    return unpack_with_body(payload, _read_request, _QUERY_PATH, limit_queries)


def _read_request(plain: Any) -> tuple[int, ClientRequest]:
    if type(plain) is tuple and len(plain) == 2:
        request = REQUESTS.from_plain(plain[1])
        if type(request) is Command or type(request) is Query:
            return NUMBER.read(plain[0]), request
    raise ProtocolViolation("expected a client request")


def encode_answer(response: Answer) -> bytes:
    """Encode a response as a complete frame."""
    return frame(pack((response.number, OUTCOMES.to_plain(response.outcome), response.leader_address)))


def encode_list(response: Answer) -> Slices[bytes]:
    """Like `encode_answer`, but encode a response that contains a long list in time slices."""
    pieces: list[bytes] = []
    yield from _pack_list((response.number, OUTCOMES.to_plain(response.outcome), response.leader_address), pieces)
    return frame(b"".join(pieces))


def _pack_list(plain: Any, pieces: list[bytes]) -> Slices[None]:
    """Pack `plain` and append it to `pieces`. Each part of a `VariableList` caches its bytes for later responses."""
    if type(plain) is VariableList:
        header_index = len(pieces)
        length = 0
        pieces.append(b"")
        for part in plain.parts():
            packed = part.result(_PACKED)
            if packed is None:
                packed = part.keep(_PACKED, b"".join(map(pack, part.metadata())))
            pieces.append(packed)
            length += len(part)
            yield
        pieces[header_index] = _PACKER.pack_array_header(length)
    elif type(plain) is Views:
        pieces.append(_PACKER.pack_array_header(len(plain)))
        for view in plain:
            pieces.append(pack(view))
            yield
    elif type(plain) is dict:
        pieces.append(_PACKER.pack_map_header(len(plain)))
        for key, value in plain.items():
            pieces.append(pack(key))
            yield from _pack_list(value, pieces)
    elif type(plain) is tuple:
        pieces.append(_PACKER.pack_array_header(len(plain)))
        for value in plain:
            yield from _pack_list(value, pieces)
    else:
        pieces.append(pack(plain))


def decode_answer(payload: bytes) -> Answer:
    """Decode a response from a frame's payload. Raises ProtocolViolation."""
    return unpack_with_body(payload, _read_answer, _RESULT_PATH)


def _read_answer(plain: Any) -> Answer:
    if type(plain) is tuple and len(plain) == 3:
        number, outcome, leader_address = plain
        return Answer(NUMBER.read(number), OUTCOMES.from_plain(outcome), TEXT.read(leader_address))
    raise ProtocolViolation("expected a response")
