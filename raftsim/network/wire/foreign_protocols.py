"""Detects HTTP or TLS traffic sent to the RPC port, and HTTP servers that were dialed by mistake."""

from typing import Final

from raftsim.network.addresses import RPC_PORT
from raftsim.raft.errors import ProtocolViolation

# `raftsim why` looks for the URL after this text, including in responses from other releases, so it must not change.
API_ADDRESS_MARKER: Final = "the API is at"

# Each protocol is recognized by its first four bytes. Read as a frame length, they exceed every size limit.
HEAD_BYTES: Final = 4
_REQUESTS: Final = tuple(
    method[:HEAD_BYTES]
    for method in (b"GET ", b"HEAD", b"POST", b"PUT ", b"DELETE", b"OPTIONS", b"PATCH", b"CONNECT", b"TRACE", b"PRI ")
)
HTTP_RESPONSE: Final = b"HTTP"
_TLS: Final = b"\x16\x03"

HTTP_PORT: Final = (
    f"the remote side is an HTTP port, but servers must join through the RPC port ({RPC_PORT} by default)"
)


class ForeignProtocol(ProtocolViolation):
    """The other side is speaking a different protocol.

    `requests` is true if it sent an HTTP request, and can therefore read an HTTP response.
    """

    def __init__(self, text: str, *, requests: bool = False) -> None:
        super().__init__(text)
        self.requests = requests

    def at_rpc_port(self, api_url: str) -> str:
        """Return the error message for the accepting side, including the HTTP API's URL."""
        return f"{self} (this is the RPC port{_api_at(api_url)})"

    def response(self, api_url: str) -> bytes:
        """Return the HTTP response to send, or b"" if the other side didn't send an HTTP request."""
        return _response(f"This is a server's RPC port{_api_at(api_url)}") if self.requests else b""


def foreign_protocol(head: bytes) -> ForeignProtocol | None:
    """Identify the protocol that starts with `head`. Return None if it could be the peer protocol."""
    if head.startswith(_REQUESTS):
        return ForeignProtocol("received an HTTP request", requests=True)
    if head.startswith(HTTP_RESPONSE):
        return ForeignProtocol(HTTP_PORT)
    if head.startswith(_TLS):
        return ForeignProtocol("received an unexpected TLS handshake")
    return None


def _api_at(url: str) -> str:
    has_api = url and not url.endswith(":0")  # Discovery requires a URL, so a server without an API advertises port 0.
    return f"; {API_ADDRESS_MARKER} {url}" if has_api else ""


def _response(text: str) -> bytes:
    body = f"{text}\n".encode()
    head = "HTTP/1.1 400 Bad Request\r\nContent-Type: text/plain; charset=utf-8\r\nConnection: close\r\n"
    return f"{head}Content-Length: {len(body)}\r\n\r\n".encode() + body
