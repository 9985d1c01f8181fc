"""Send a forwarded request to a server in another region, and relay its response."""

import socket
from collections.abc import AsyncGenerator, Mapping
from contextlib import AsyncExitStack
from typing import Final

from aiohttp import (
    ClientConnectorError,
    ClientError,
    ClientResponse,
    ClientSession,
    ClientTimeout,
    ConnectionTimeoutError,
    TCPConnector,
)
from aiohttp.abc import AbstractResolver, ResolveResult
from yarl import URL

from raftsim.http.errors import HttpError
from raftsim.http.outcome_errors import failure_response
from raftsim.http.request_response import HttpRequest, HttpResponse, ResponseHead
from raftsim.http.send_once import send_once
from raftsim.http.server_interface import OtherRegion
from raftsim.network.resolver import Resolver
from raftsim.network.tls import TlsError
from raftsim.server.requests import LINK_LOST, REFUSED, UNKNOWN, Outcome

CONNECT_S: Final = 5.0
# Drop headers that apply to a single connection or its encoding, and headers that each server adds itself.
_DROPPED_REQUEST_HEADERS: Final = {
    "accept-encoding",
    "connection",
    "content-length",
    "expect",
    "host",
    "origin",
    "sec-fetch-site",
    "transfer-encoding",
    "via",
}
_DROPPED_RESPONSE_HEADERS: Final = {
    "access-control-allow-origin",
    "connection",
    "content-encoding",
    "content-length",
    "date",
    "server",
    "transfer-encoding",
    "vary",
    "raftsim",
    "x-raft-commit-index",
    "x-raft-term",
}


class _SharedResolver(AbstractResolver):
    """Adapts the server's resolver to aiohttp."""

    def __init__(self, resolver: Resolver) -> None:
        self._resolver = resolver

    async def resolve(self, host: str, port: int = 0, family: int = socket.AF_UNSPEC) -> list[ResolveResult]:  # noqa: ARG002
        return [
            ResolveResult(
                hostname=host,
                host=ip,
                port=port,
                family=socket.AF_INET6 if ":" in ip else socket.AF_INET,
                proto=socket.IPPROTO_TCP,
                flags=socket.AI_NUMERICHOST,
            )
            for ip in await self._resolver.resolve(host)
        ]

    async def close(self) -> None:
        """Do nothing, because the server's resolver outlives the request."""


async def forward(
    request: HttpRequest, region: OtherRegion, via: str, added_headers: Mapping[str, str]
) -> AsyncGenerator[HttpResponse | ResponseHead | bytes]:
    """Yield the response in the form of `BackgroundResponse.run`.

    `via` is appended to the request's Via header, and `added_headers` to the response's headers.
    """
    timeout = ClientTimeout(total=None, sock_connect=CONNECT_S)
    async with AsyncExitStack() as stack:
        try:
            stack.enter_context(region.files.use())
        except OSError as error:
            raise HttpError(500, f"rpc error: failed to get conn: {error.strerror}") from error
        connector = TCPConnector(resolver=_SharedResolver(region.resolver), use_dns_cache=False)
        middlewares = () if request.method == "GET" else (send_once,)
        session = ClientSession(connector=connector, timeout=timeout, middlewares=middlewares)
        await stack.enter_async_context(session)
        try:
            response = await _first_response(session, request, region, via)
            is_buffered = response.status != 200 or "Content-Length" in response.headers
            body = await response.read() if is_buffered else b""
        except ClientError:  # The connection was lost after the request was sent, so a write may have taken effect.
            yield failure_response(Outcome(REFUSED if request.method == "GET" else UNKNOWN, reason=LINK_LOST))
            return
        async with response:
            headers = {
                name: value for name, value in response.headers.items() if name.lower() not in _DROPPED_RESPONSE_HEADERS
            }
            headers |= added_headers
            if is_buffered:
                yield HttpResponse(response.status, headers, body)
                return
            yield ResponseHead(headers)
            async for data in response.content.iter_any():
                yield data


async def _first_response(
    session: ClientSession, request: HttpRequest, region: OtherRegion, via: str
) -> ClientResponse:
    """Return the response from the first server that accepts a connection. Raises HttpError if none does."""
    headers = {name: value for name, value in request.headers.items() if name.lower() not in _DROPPED_REQUEST_HEADERS}
    headers["Via"] = ", ".join(filter(None, (request.headers.get("via"), via)))
    errors = []
    for url in region.urls:
        uses_tls = url.startswith("https:")
        try:
            return await session.request(
                request.method,
                URL(f"{url}{request.raw_path}?{request.raw_query}", encoded=True),
                headers=headers,
                data=request.upload.pieces() if request.upload else request.body or None,
                allow_redirects=False,
                ssl=region.tls() if uses_tls else True,
                server_hostname=region.server_name if uses_tls else None,
            )
        except (ClientConnectorError, ConnectionTimeoutError, TlsError) as error:
            errors.append(str(error))
    raise HttpError(500, f"rpc error: failed to get conn: {'; '.join(errors)}")
