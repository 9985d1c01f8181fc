"""Send a response through aiohttp's writer, without the default headers that Nomad doesn't have.

aiohttp's own response classes always add `Server` and `Content-Type`. Only a `web.Application` can remove them again,
and its router and signals would take a tenth of a busy leader's time. So the classes here choose the framing headers
by the same rules as aiohttp's. The writer still validates and encodes the headers, encodes the chunks, and waits for
slow clients.
"""

from __future__ import annotations

import time
from collections.abc import Mapping
from email.utils import formatdate
from functools import lru_cache
from typing import Final

from aiohttp import HttpVersion10, HttpVersion11, hdrs, web
from aiohttp.abc import AbstractStreamWriter

SIZED_BYTES: Final = 2048  # as in Nomad, larger bodies use chunked encoding, except for HTTP/1.0 clients
_BODILESS_STATUSES: Final = (204, 304)


class WireResponse(web.StreamResponse):
    """A response to `request`. More headers can be added until `prepare` is called.

    `size` is the Content-Length, or None to use chunked encoding if the client supports it. `closes` closes the
    connection after the response.
    """

    def __init__(
        self, request: web.BaseRequest, status: int, headers: Mapping[str, str], size: int | None, *, closes: bool
    ) -> None:
        super().__init__(status=status, headers=headers)
        self.has_body = status not in _BODILESS_STATUSES and request.method != hdrs.METH_HEAD
        self._writer = request.writer
        self._is_head_written = False
        version = request.version
        # Without a length or chunked encoding, closing the connection marks the end of the body.
        ends_by_closing = size is None and version < HttpVersion11
        self._stays_open = request.keep_alive and not closes and not ends_by_closing

        all_headers = self.headers
        if size is None:
            if self.has_body and not ends_by_closing:
                self._writer.enable_chunking()
                all_headers[hdrs.TRANSFER_ENCODING] = "chunked"
        elif self.has_body or (size and status not in _BODILESS_STATUSES):
            all_headers[hdrs.CONTENT_LENGTH] = str(size)
        all_headers[hdrs.DATE] = _http_date(int(time.time()))
        if self._stays_open and version == HttpVersion10:
            all_headers[hdrs.CONNECTION] = "keep-alive"
        elif not self._stays_open and version == HttpVersion11:
            all_headers[hdrs.CONNECTION] = "close"

    @property
    def keep_alive(self) -> bool:
        return self._stays_open

    async def prepare(self, request: web.BaseRequest) -> AbstractStreamWriter:
        """Pass the headers to the writer, which sends them together with the first data."""
        if not self._is_head_written:
            self._is_head_written = True
            major, minor = request.version
            await self._writer.write_headers(f"HTTP/{major}.{minor} {self.status} {self.reason}", self.headers)
        return self._writer


class BufferedResponse(WireResponse):
    """A response with a complete body, which aiohttp sends in one system call after the handler returns."""

    def __init__(
        self, request: web.BaseRequest, status: int, headers: Mapping[str, str], body: bytes, *, closes: bool = False
    ) -> None:
        is_chunked = len(body) > SIZED_BYTES and request.version >= HttpVersion11
        super().__init__(request, status, headers, None if is_chunked else len(body), closes=closes)
        self._content = body if self.has_body else b""

    async def write_eof(self, data: bytes = b"") -> None:
        await self._writer.write_eof(self._content + data)


class StreamedResponse(WireResponse):
    """A response whose body is sent with `write`. `size` is the length of the body, if known."""

    def __init__(self, request: web.BaseRequest, status: int, headers: Mapping[str, str], size: int | None) -> None:
        super().__init__(request, status, headers, size if request.version < HttpVersion11 else None, closes=False)

    async def prepare(self, request: web.BaseRequest) -> AbstractStreamWriter:
        """Send the headers immediately, because the first chunk may be a long way off."""
        writer = await super().prepare(request)
        writer.send_headers()
        return writer

    async def write(self, data: bytes | bytearray | memoryview) -> None:
        await self._writer.write(data)

    async def write_eof(self, data: bytes = b"") -> None:
        await self._writer.write_eof(data)


@lru_cache(maxsize=1)
def _http_date(unix_s: int) -> str:
    return formatdate(unix_s, usegmt=True)
