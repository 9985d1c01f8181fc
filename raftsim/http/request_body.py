"""Read an HTTP request body, limiting its size and how long it can take to arrive."""

import asyncio
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager

from aiohttp import web

from raftsim.http.client_connection import REQUEST_TIMEOUT, ClientConnection, expire_now
from raftsim.http.errors import HttpError, bad_request


def received_body(request: web.BaseRequest, max_bytes: int) -> bytes | None:
    """Return the body if it has fully arrived and isn't too large. Otherwise, return None, and use `RequestBody`."""
    content = request.content
    return content.read_nowait() if content.is_eof() and content.total_bytes <= max_bytes else None


class RequestBody:
    """A request body of at most `max_bytes` bytes.

    Its methods raise HttpError if the body is too large, malformed, incomplete, or too slow to arrive.
    """

    def __init__(
        self, request: web.BaseRequest, connection: ClientConnection, max_bytes: int, timeout_s: float
    ) -> None:
        self._content = request.content
        self._connection = connection
        self._max_bytes = max_bytes
        self._timeout_s = timeout_s
        if (request.content_length or 0) > max_bytes:
            raise self._too_large()

    async def read(self) -> bytes:
        """Read the entire body, which must arrive within `timeout_s`."""
        async with self._read_timeout():
            body = bytearray()
            async for chunk in self._content.iter_any():
                body += chunk
                if len(body) > self._max_bytes:
                    raise self._too_large()
            return bytes(body)

    async def pieces(self) -> AsyncIterator[bytes]:
        """Yield chunks of the body as they arrive. The `timeout_s` limit applies to each chunk separately."""
        size = 0
        while True:
            async with self._read_timeout():
                chunk = await self._content.readany()
            if not chunk:
                return
            size += len(chunk)
            if size > self._max_bytes:
                raise self._too_large()
            yield chunk

    @asynccontextmanager
    async def _read_timeout(self) -> AsyncIterator[None]:
        try:
            async with asyncio.timeout(self._timeout_s) as timeout:
                self._connection.when_half_closed(lambda: expire_now(timeout))
                yield
        except TimeoutError:
            if self._connection.half_closed:
                raise HttpError(400, "failed to read stream: unexpected EOF") from None
            raise HttpError(408, REQUEST_TIMEOUT, closes=True) from None
        except web.RequestPayloadError:
            raise bad_request() from None
        finally:
            self._connection.when_half_closed(None)

    def _too_large(self) -> HttpError:
        return HttpError(413, f"the request body is larger than {self._max_bytes} bytes", closes=True)
