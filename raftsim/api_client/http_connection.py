"""A minimal HTTP/1.1 client. Importing `http.client` would take longer than most commands take to run."""

from __future__ import annotations

import os
import socket
import stat
import time
from collections.abc import Callable, Iterator, Mapping
from contextlib import suppress
from io import BufferedReader, RawIOBase
from types import MappingProxyType
from typing import TYPE_CHECKING, BinaryIO, Final

if TYPE_CHECKING:
    from _typeshed import WriteableBuffer


_MAX_LINE_BYTES: Final = 64 << 10
_MAX_HEADERS: Final = 100
_PIECE_BYTES: Final = 64 << 10
_OK: Final = 200
_WITHOUT_BODY: Final = (204, 304)
_BODY_EXPECTED: Final = ("PATCH", "POST", "PUT")


class HttpError(Exception):
    """The response is not valid HTTP/1."""


class BadStatusLine(HttpError):
    """The response doesn't start with a valid status line."""


class IncompleteRead(HttpError):
    """The connection closed before the response was complete."""


class TimeLimit:
    """An overall deadline that spans any number of socket operations."""

    def __init__(self, seconds: float) -> None:
        self.seconds = seconds
        self.restart()

    def restart(self) -> None:
        """Reset the deadline to the full duration. Call this when the server makes progress."""
        self._end = time.monotonic() + self.seconds

    def left_s(self) -> float:
        """Return the timeout for the next operation.

        Once the deadline has passed, the timeout is just long enough to read bytes that have already arrived.
        """
        return max(self._end - time.monotonic(), 0.001)


class _TimedReader(RawIOBase):
    """Reads from a socket, subject to a `TimeLimit`."""

    def __init__(self, sock: socket.socket, limit: TimeLimit) -> None:
        self._socket = sock
        self._limit = limit

    def readable(self) -> bool:
        return True

    def readinto(self, buffer: WriteableBuffer) -> int:
        self._socket.settimeout(self._limit.left_s())
        return self._socket.recv_into(buffer)


class HttpConnection:
    """Sends requests to a single server, one at a time. All of the requests share `limit`.

    It connects on the first request, and reconnects if the server closed the connection after a response. `connect` is
    called with the remaining time. `headers` are sent with every request.
    """

    def __init__(
        self,
        connect: Callable[[float], socket.socket],
        host: str,
        limit: TimeLimit,
        headers: Mapping[str, str] = MappingProxyType({}),
    ) -> None:
        self.limit = limit
        self._connect = connect
        self._headers = {"Host": host, "Accept-Encoding": "identity", **headers}
        self._socket: socket.socket | None = None
        self._reader: BufferedReader | None = None
        self._closing = False  # the most recent response indicated that the server will close the connection

    def request(
        self, method: str, target: str, headers: Mapping[str, str], body: bytes | BinaryIO = b""
    ) -> HttpResponse:
        """Send a request and read the response's status line and headers.

        The previous response must have been read completely. Header names must be in title case. During a file upload,
        the time limit restarts each time the server accepts a chunk.

        Raises ValueError if the request can't be encoded. Also raises OSError and HttpError.
        """
        framing = {} if {"Content-Length", "Transfer-Encoding"} & headers.keys() else _framing(method, body)
        head = _head(method, target, {**self._headers, **framing, **headers})
        if self._closing:
            self.close()
        if self._socket is None or self._reader is None:
            self._socket = self._connect(self.limit.left_s())
            self._reader = BufferedReader(_TimedReader(self._socket, self.limit))
        # A server may reject the request before reading all of it. Its response still explains why.
        with suppress(BrokenPipeError, ConnectionResetError):
            for piece in _request_chunks(head, body, chunked="Transfer-Encoding" in framing):
                self._send(self._socket, piece)
                if not isinstance(body, bytes):
                    self.limit.restart()
        response = HttpResponse(self._reader, method)
        self._closing = response.closes
        return response

    def _send(self, sock: socket.socket, data: bytes) -> None:
        remaining = memoryview(data)
        while remaining:
            sock.settimeout(self.limit.left_s())
            remaining = remaining[sock.send(remaining) :]

    def close(self) -> None:
        """Close the connection. The next request opens a new one."""
        for resource in (self._reader, self._socket):
            if resource is not None:
                resource.close()
        self._reader = self._socket = None
        self._closing = False


class HttpResponse:
    """An HTTP response. The constructor reads the status line and headers, and `pieces` reads the body.

    `closes` is true if the server closes the connection after this response.
    """

    def __init__(self, reader: BufferedReader, method: str) -> None:
        self._reader = reader
        version = ""
        self.status = 0
        while self.status < _OK:  # skip interim (1xx) responses
            version, self.status, self.reason = self._status_line()
            self.headers = self._fields()
        length = self.header("Content-Length")
        self._length = int(length) if length.isdecimal() else None  # None means read until the connection closes
        self._chunked = self.header("Transfer-Encoding").lower() == "chunked"
        if method == "HEAD" or self.status in _WITHOUT_BODY:
            self._length = 0
            self._chunked = False
        reads_until_close = self._length is None and not self._chunked
        self.closes = reads_until_close or version == "HTTP/1.0" or "close" in self.header("Connection").lower()

    def header(self, name: str) -> str:
        """Return a header's value, or "" if it's missing. Repeated headers are joined with commas."""
        return ", ".join(value for field, value in self.headers if field.lower() == name.lower())

    def pieces(self) -> Iterator[bytes]:
        """Yield the body in chunks as they arrive. Raises IncompleteRead if the connection closes early."""
        if self._chunked:
            while size := self._chunk_size():
                yield from self._exactly(size)
                self._line()
            self._fields()  # discard the trailers
        elif self._length is not None:
            yield from self._exactly(self._length)
        else:
            while piece := self._reader.read1(_PIECE_BYTES):
                yield piece

    def _exactly(self, size: int) -> Iterator[bytes]:
        while size > 0:
            piece = self._reader.read1(min(size, _PIECE_BYTES))
            if not piece:
                raise IncompleteRead(f"expected {size} more bytes")
            size -= len(piece)
            yield piece

    def _chunk_size(self) -> int:
        digits = self._line().partition(";")[0].strip()
        try:
            return int(digits, 16)
        except ValueError:
            raise HttpError(f"invalid chunk size {digits!r}") from None

    def _status_line(self) -> tuple[str, int, str]:
        """Read the status line and return the HTTP version, status code, and reason phrase."""
        line = self._reader.readline(_MAX_LINE_BYTES).decode("latin-1")
        if not line:
            raise ConnectionResetError("Remote end closed connection without response")
        version, _, rest = line.rstrip("\r\n").partition(" ")
        code, _, reason = rest.strip().partition(" ")
        if not version.startswith("HTTP/1.") or len(code) != 3 or not code.isdecimal():
            raise BadStatusLine(line)
        return version, int(code), reason.strip()

    def _fields(self) -> list[tuple[str, str]]:
        """Read header fields up to the next blank line."""
        fields: list[tuple[str, str]] = []
        while line := self._line():
            name, _, value = line.partition(":")
            fields.append((name.strip(), value.strip()))
            if len(fields) > _MAX_HEADERS:
                raise HttpError(f"more than {_MAX_HEADERS} headers")
        return fields

    def _line(self) -> str:
        line = self._reader.readline(_MAX_LINE_BYTES)
        if len(line) == _MAX_LINE_BYTES:
            raise HttpError(f"line is longer than {_MAX_LINE_BYTES} bytes")
        if not line.endswith(b"\n"):
            raise IncompleteRead("expected a complete line")
        return line.decode("latin-1").rstrip("\r\n")


def _framing(method: str, body: bytes | BinaryIO) -> dict[str, str]:
    """Return the header that tells the server where the body ends."""
    if isinstance(body, bytes):
        return {"Content-Length": str(len(body))} if body or method in _BODY_EXPECTED else {}
    file_status = os.fstat(body.fileno())
    if stat.S_ISREG(file_status.st_mode):
        return {"Content-Length": str(file_status.st_size)}
    return {"Transfer-Encoding": "chunked"}  # a pipe's length isn't known in advance


def _head(method: str, target: str, headers: Mapping[str, str]) -> bytes:
    """Encode the request line and headers. Raises ValueError."""
    for token in (method, target, *headers):
        if not all("!" <= char <= "~" for char in token):
            raise ValueError(f"{token!r} contains a character that isn't allowed in HTTP")
    lines = [f"{method} {target} HTTP/1.1", *(f"{name}: {value}" for name, value in headers.items())]
    return "\r\n".join([*lines, "", ""]).encode("latin-1")


def _request_chunks(head: bytes, body: bytes | BinaryIO, *, chunked: bool) -> Iterator[bytes]:
    """Yield the encoded request in chunks."""
    if isinstance(body, bytes):
        yield head + body
        return
    yield head
    while piece := body.read(_PIECE_BYTES):
        yield b"%x\r\n%b\r\n" % (len(piece), piece) if chunked else piece
    if chunked:
        yield b"0\r\n\r\n"
