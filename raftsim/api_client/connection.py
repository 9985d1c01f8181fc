"""Connects `http.client` to a server over TCP, TLS, a Unix socket, or a proxy, with an overall deadline."""

import os
import socket
import ssl
import stat
from collections import deque
from collections.abc import Iterator, Mapping
from contextlib import suppress
from functools import partial
from http import HTTPStatus
from http.client import HTTPConnection, HTTPException, HTTPResponse, IncompleteRead
from io import BufferedReader
from math import inf
from typing import BinaryIO, Final, cast

from raftsim.api_client.deadline import Deadline, DeadlineReader
from raftsim.api_client.server_address import ServerAddress
from raftsim.base import system
from raftsim.base.host_addresses import FIRST_ATTEMPT_S, system_addresses

_CHUNK_BYTES: Final = 16 << 10  # one TLS record, because `sendall` restarts its timeout for each record


class Connection:
    """Sends requests to a single server, one at a time. All of the requests share `deadline`.

    It connects on the first request, and reconnects if a response announced that the server closes the connection. It
    never resends a request, because a write that got no response may have taken effect.
    """

    def __init__(self, server: ServerAddress, deadline: Deadline) -> None:
        self.deadline = deadline
        self._server = server
        self._response: HTTPResponse | None = None
        self._headers = {"Host": server.authority, "Accept-Encoding": "identity"}
        first_hop = server.proxy or server
        self._http = HTTPConnection(first_hop.host, first_hop.port)
        self._http.response_class = cast("type[HTTPResponse]", partial(_Response, deadline))
        if server.proxy and server.tls:
            # The default Host header would omit the brackets around an IPv6 address.
            host = f"[{server.host}]" if ":" in server.host else server.host.encode("idna").decode()
            self._http.set_tunnel(host, server.port, {"Host": f"{host}:{server.port}", **server.proxy.headers})
        elif server.proxy:
            self._headers.update(server.proxy.headers)

    def request(
        self, method: str, target: str, headers: Mapping[str, str], body: bytes | BinaryIO = b""
    ) -> HTTPResponse:
        """Send a request and read the response's status line and headers.

        The previous response must have been read completely. Header names must be in title case. During a file upload,
        the deadline restarts each time the server accepts a chunk.

        Raises ValueError if the request can't be encoded. Also raises OSError and HTTPException.
        """
        for token in (method, target, *headers):  # `http.client` allows spaces in methods and header names
            if not all("!" <= char <= "~" for char in token):
                raise ValueError(f"{token!r} contains a character that isn't allowed in HTTP")
        for name, value in headers.items():
            if "\r" in value or "\n" in value:  # `http.client` would quote the value, which may be a token
                raise ValueError(f"the {name} header contains a line break")
        headers = {**self._headers, **headers}
        if (size := _size(body)) and "Transfer-Encoding" not in headers:
            headers.setdefault("Content-Length", str(size))
        if self._http.sock is None:
            self._connect()
        self._update_timeout()
        # A server may reject the request before reading all of it. Its response still explains why.
        with suppress(BrokenPipeError, ConnectionResetError, ssl.SSLEOFError):
            self._http.request(method, target, None if size == 0 else self._request_chunks(body), headers)
        self._response = self._http.getresponse()
        return self._response

    def close(self) -> None:
        """Close the connection, even if a response is still arriving."""
        self._http.close()
        if self._response is not None:
            self._response.close()

    def _connect(self) -> None:
        server = self._server
        if server.unix_path is None:
            self._connect_tcp()
        else:
            self._http.sock = socket.socket(system.AF_UNIX)
            self._update_timeout()
            self._http.sock.connect(server.unix_path)
        if server.tls:  # HTTPSConnection can't verify a name other than the host's
            self._update_timeout()
            self._http.sock = server.tls.wrap_socket(self._http.sock, server_hostname=server.tls_server_name)

    def _connect_tcp(self) -> None:
        try:
            self._connect_to_any_address()
        except (OSError, HTTPException) as error:
            proxy = self._server.proxy
            if proxy is None or isinstance(error, TimeoutError):
                raise
            reason = (error.strerror or str(error)) if isinstance(error, OSError) else repr(error)
            raise OSError(f"can't connect through proxy {proxy.host}:{proxy.port}: {reason}") from error

    def _connect_to_any_address(self) -> None:
        """Divide the time among the host's addresses. `http.client` would give all of it to each one."""
        ips = system_addresses((self._server.proxy or self._server).host)
        attempts = deque((ip, FIRST_ATTEMPT_S if len(ips) > 1 else inf) for ip in ips)
        while True:
            self._http.host, limit_s = attempts.popleft()
            self._http.timeout = min(limit_s, self.deadline.remaining_s() / (len(attempts) + 1))
            try:
                self._http.connect()
            except OSError as error:
                self._http.close()
                timed_out = isinstance(error, TimeoutError)
                if timed_out and limit_s < inf:
                    attempts.append((self._http.host, inf))
                is_rejected_by_proxy = error.errno is None and not timed_out
                if is_rejected_by_proxy or not attempts:
                    raise
            else:
                return

    def _request_chunks(self, body: bytes | BinaryIO) -> Iterator[bytes]:
        """Yield a request's body, and set the timeout for sending each chunk."""
        if isinstance(body, bytes):
            for start in range(0, len(body), _CHUNK_BYTES):
                self._update_timeout()
                yield body[start : start + _CHUNK_BYTES]
        else:
            while chunk := body.read(_CHUNK_BYTES):
                self._update_timeout()
                yield chunk
                self.deadline.restart()

    def _update_timeout(self) -> None:
        self._http.sock.settimeout(self.deadline.remaining_s())


class _Response(HTTPResponse):
    """A response that must arrive before a deadline."""

    # Ctrl-C can interrupt `__init__`. The finalizer then prints a traceback unless `fp` is either None or still open.
    fp: BufferedReader = None  # type: ignore[assignment]

    def __init__(self, deadline: Deadline, sock: socket.socket, debuglevel: int = 0, method: str | None = None) -> None:
        super().__init__(sock, debuglevel, method)
        self._reader = DeadlineReader(sock, deadline)
        original, self.fp = self.fp, BufferedReader(self._reader)
        original.close()

    def begin(self) -> None:
        """Read the status line and headers of the final response."""
        super().begin()
        while self.status < HTTPStatus.OK:  # The only interim response that `http.client` skips is 100 Continue.
            self.headers = None  # type: ignore[assignment]
            super().begin()
        if self._reader.at_eof:  # Otherwise, truncated headers would look like a response with an empty body.
            raise IncompleteRead(b"")


def body_chunks(response: HTTPResponse) -> Iterator[bytes]:
    """Yield a response's body as it arrives. Raises IncompleteRead if the connection closes early."""
    with response:
        while chunk := response.read1(_CHUNK_BYTES):
            yield chunk
        if response.length:  # `read1` doesn't check the Content-Length
            raise IncompleteRead(b"", response.length)


def _size(body: bytes | BinaryIO) -> int | None:
    """Return the size of a request's body, or None for a pipe, which is sent with chunked encoding."""
    if isinstance(body, bytes):
        return len(body)
    file_status = os.fstat(body.fileno())
    return file_status.st_size if stat.S_ISREG(file_status.st_mode) else None
