"""The lowest layer of the protocols between servers: addresses, the detection of foreign protocols, and frames."""

from __future__ import annotations

import re
from ipaddress import AddressValueError, IPv4Address, IPv6Address
from struct import Struct
from typing import Final

from raftsim.raft.errors import ProtocolViolation

# Reads network addresses. It decides for all files, options, requests and messages whether a text is an address.

RPC_PORT: Final = 4647  # Nomad's default ports
GOSSIP_PORT: Final = 4648
_LABEL: Final = r"(?!-)[\w-]{1,63}"
_NAME: Final = re.compile(rf"{_LABEL}(?:\.{_LABEL})*\.?")
_DIGITS: Final = re.compile(r"(?:.*\.)?[0-9]+\.?")  # only an IPv4 address ends in a number
_ZONE: Final = re.compile(r"%[\w.-]+")


def endpoint(address: str) -> tuple[str, int]:
    """The host and port in `host:port` or `[v6]:port`. Raises ValueError, with one sentence, for anything else."""
    host, _, port = address.rpartition(":")
    digits = port.isascii() and port.isdigit() and len(port) <= 5
    if not digits or not 0 < int(port) < 1 << 16 or (":" in host) != host.startswith("[") or not _is_host(host):
        raise ValueError(f"{address!r} is not an address: host:port is expected")
    return host.strip("[]"), int(port)


def is_address(text: str) -> bool:
    try:
        endpoint(text)
    except ValueError:
        return False
    return True


def host_of(text: str) -> str:
    """The host in `text`, which has no port: a name or an IP address. An IPv6 address may stand in brackets, which are
    removed. Raises ValueError, with one sentence, for anything else.
    """
    if not _is_host(text):
        raise ValueError(f"{text!r} is not a host: a name or an IP address is expected")
    return text.strip("[]")


def has_name(address: str) -> bool:
    """Whether the host in `host:port` is a name, and no IP address."""
    return not address.startswith("[") and not _DIGITS.fullmatch(address.rpartition(":")[0])


def _is_host(text: str) -> bool:
    bracketed = text.startswith("[") and text.endswith("]")
    if bracketed or ":" in text:
        return _is_ip(IPv6Address, _ZONE.sub("", text[1:-1] if bracketed else text))
    return _is_ip(IPv4Address, text) if _DIGITS.fullmatch(text) else _NAME.fullmatch(text) is not None


def _is_ip(version: type[IPv4Address | IPv6Address], text: str) -> bool:
    try:
        version(text)
    except AddressValueError:
        return False
    return "%" not in text  # a second zone


# Recognises programs that speak HTTP or TLS at the RPC port, and HTTP servers that a server dialled by mistake.

# The first four bytes of each protocol. As the length of a frame they exceed every limit.
HEAD_BYTES: Final = 4
_REQUESTS: Final = tuple(
    method[:HEAD_BYTES]
    for method in (b"GET ", b"HEAD", b"POST", b"PUT ", b"DELETE", b"OPTIONS", b"PATCH", b"CONNECT", b"TRACE", b"PRI ")
)
HTTP_RESPONSE: Final = b"HTTP"
_TLS: Final = b"\x16\x03"

HTTP_PORT: Final = f"it answers in HTTP: this is an HTTP port, and servers join at the RPC port, by default {RPC_PORT}"


class ForeignProtocol(ProtocolViolation):
    """The other side speaks no peer protocol. `requests`: it sent an HTTP request, and can read an HTTP response."""

    def __init__(self, text: str, *, requests: bool = False) -> None:
        super().__init__(text)
        self.requests = requests

    def at_rpc_port(self, api_url: str) -> str:
        """The reason with the place of the HTTP API, for the side that accepted the connection."""
        return f"{self}: this is the RPC port{_api_at(api_url)}"

    def response(self, api_url: str) -> bytes:
        """The HTTP response to a request; nothing for another protocol."""
        return _response(f"This is the RPC port of a server{_api_at(api_url)}") if self.requests else b""


def foreign_protocol(head: bytes) -> ForeignProtocol | None:
    """The protocol that begins with `head`, None if it may be that of peers."""
    if head.startswith(_REQUESTS):
        return ForeignProtocol("it sent an HTTP request", requests=True)
    if head.startswith(HTTP_RESPONSE):
        return ForeignProtocol(HTTP_PORT)
    if head.startswith(_TLS):
        return ForeignProtocol("it speaks TLS, which is not spoken here")
    return None


def _api_at(url: str) -> str:
    return f"; the API is at {url}" if url else ""


def _response(text: str) -> bytes:
    body = f"{text}\n".encode()
    head = "HTTP/1.1 400 Bad Request\r\nContent-Type: text/plain; charset=utf-8\r\nConnection: close\r\n"
    return f"{head}Content-Length: {len(body)}\r\n\r\n".encode() + body


# Frames: a payload after its length, in four bytes, big-endian.
#
# The length is checked before any byte of the payload is stored, so a false length cannot make the receiver use memory.

_HEADER: Final = Struct(">I")
HEADER_BYTES: Final = _HEADER.size
MAX_FRAME_BYTES: Final = 32 << 20
MAX_FIRST_BYTES: Final = 16 << 10  # of a Hello or a discovery message: limits the memory that a stranger can use


def frame(payload: bytes) -> bytes:
    """The payload as a whole frame."""
    return _HEADER.pack(len(payload)) + payload


class FrameDecoder:
    """Splits a stream of bytes into payloads. The limit is small for strangers and can be raised later."""

    def __init__(self, max_frame_bytes: int = MAX_FRAME_BYTES) -> None:
        self.max_frame_bytes = max_frame_bytes
        self._buffer = bytearray()

    @property
    def in_frame(self) -> bool:
        """Whether the last frame is incomplete."""
        return bool(self._buffer)

    def feed(self, data: bytes) -> list[bytes]:
        """The payloads that `data` completes, in order. Raises ProtocolViolation for a frame longer than the limit."""
        buffer = self._buffer
        buffer += data
        payloads: list[bytes] = []
        start = 0
        while len(buffer) - start >= HEADER_BYTES:
            (length,) = _HEADER.unpack_from(buffer, start)
            if length > self.max_frame_bytes:
                too_long = f"a frame of {length} bytes exceeds the limit of {self.max_frame_bytes}"
                raise foreign_protocol(_HEADER.pack(length)) or ProtocolViolation(too_long)
            end = start + HEADER_BYTES + length
            if end > len(buffer):
                break
            payloads.append(bytes(buffer[start + HEADER_BYTES : end]))
            start = end
        del buffer[:start]
        return payloads
