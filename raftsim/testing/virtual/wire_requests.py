"""Finds the requests and responses in the bytes of a connection to a server's HTTP or RPC port."""

import re
from collections.abc import Iterator
from typing import Final, NamedTuple, Protocol

from raftsim.machine.base import InvalidRequest
from raftsim.machine.sessions import REGISTER_PREFIX, inner_command
from raftsim.machine.variable_commands import decode_command
from raftsim.network.wire.client_protocol import ClientRequest, decode_answer, decode_request, is_client
from raftsim.network.wire.frames import HEADER_BYTES, FrameDecoder
from raftsim.raft.errors import ProtocolViolation
from raftsim.server.requests import Command

_LONGEST_LINE: Final = 1 << 16  # A server rejects a longer request line.
_REQUEST_LINE: Final = re.compile(rb"\s*([A-Z]+) (\S+) HTTP/1\.\d\r?\n")
_FINAL_STATUS: Final = re.compile(rb"HTTP/1\.\d ([2-5]\d\d)")
_READ_METHODS: Final = ("GET", "HEAD", "OPTIONS")
_METHOD_NAME: Final = re.compile(rb"([A-Za-z_]\w{0,99})(?: |$)")
_SESSION: Final = REGISTER_PREFIX[:1]


class WireRequest(NamedTuple):
    """`offset` is where the request starts in its packet, or 0 if it started in an earlier one."""

    offset: int
    id: int  # The response has the same one.
    method: str
    target: str
    is_write: bool


class WireResponse(NamedTuple):
    offset: int
    id: int
    status: str


class WireReader(Protocol):
    """Reads the packets of one connection in order, and ignores whatever it doesn't understand."""

    def requests(self, data: bytes) -> Iterator[WireRequest]: ...
    def responses(self, data: bytes) -> Iterator[WireResponse]: ...


class HttpReader:
    """Relies on the client waiting for each response, so whatever it sends until then belongs to the same request."""

    def __init__(self) -> None:
        self._line = b""
        self._is_in_request = False

    def requests(self, data: bytes) -> Iterator[WireRequest]:
        if self._is_in_request:
            return
        self._line = (self._line + data[:_LONGEST_LINE])[:_LONGEST_LINE]
        match = _REQUEST_LINE.match(self._line)
        if b"\n" in self._line:
            self._line = b""
        if match:
            self._is_in_request = True
            method, target = (part.decode("ascii", "backslashreplace") for part in match.groups())
            yield WireRequest(0, 0, method, target, method not in _READ_METHODS)

    def responses(self, data: bytes) -> Iterator[WireResponse]:
        if self._is_in_request and (match := _FINAL_STATUS.match(data)):
            self._is_in_request = False
            yield WireResponse(0, 0, match[1].decode())


class RpcReader:
    """Reads the protocol of `raftsim.client`, in which many requests can be pending on one connection."""

    def __init__(self) -> None:
        self._sent = FrameDecoder()
        self._received = FrameDecoder()
        self._is_client: bool | None = None  # None until the first frame
        self._is_welcome = False

    def requests(self, data: bytes) -> Iterator[WireRequest]:
        try:
            for offset, payload in self._frames(self._sent, data):
                if self._is_client is None:
                    self._is_client = is_client(payload)
                elif self._is_client:
                    number, request = decode_request(payload)
                    is_write = isinstance(request, Command)
                    yield WireRequest(offset, number, "COMMAND" if is_write else "QUERY", _name(request), is_write)
        except ProtocolViolation:
            self._is_client = False

    def responses(self, data: bytes) -> Iterator[WireResponse]:
        try:
            for offset, payload in self._frames(self._received, data):
                if self._is_welcome:
                    answer = decode_answer(payload)
                    yield WireResponse(offset, answer.number, answer.outcome.kind)
                self._is_welcome = True
        except ProtocolViolation:
            self._is_client = False

    def _frames(self, decoder: FrameDecoder, data: bytes) -> Iterator[tuple[int, bytes]]:
        """Yield the offset and the payload of each frame that ends in `data`."""
        if self._is_client is False:
            return
        offset = -decoder.buffered_bytes
        for payload in decoder.feed(data):
            yield max(0, offset), payload
            offset += HEADER_BYTES + len(payload)


def _name(request: ClientRequest) -> str:
    """Return a request's operation and its variable's path. Other arguments would make every request its own kind."""
    if isinstance(request, Command):
        return _command_name(inner_command(request.data))
    match request.query:
        case (_, str(call)) if name := _METHOD_NAME.match(call.encode(errors="replace")):
            return name[1].decode()
        case (str(operation), str(), str(path), *_):
            return f"{operation} {path}".rstrip()
        case (str(operation), *_):
            return operation
    return "data"


def _command_name(data: bytes) -> str:
    if data.startswith(_SESSION):
        return "open-session" if data.startswith(REGISTER_PREFIX) else "close-session"
    if name := _METHOD_NAME.match(data):
        return name[1].decode()
    try:
        operation, _, path, *_ = decode_command(data)
    except InvalidRequest, ValueError:
        return "data"
    return f"{operation} {path}"
