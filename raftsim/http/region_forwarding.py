"""Forward a request with a `region` parameter to a server in that region.

Forwarded requests carry a `Via` header and are never forwarded a second time. Otherwise, a request could loop when
servers disagree about which region they're in.
"""

from __future__ import annotations

from collections.abc import AsyncGenerator
from typing import TYPE_CHECKING, Final

from raftsim.http.errors import HttpError
from raftsim.http.outcome_errors import failure_response
from raftsim.http.request_response import BackgroundResponse, HttpRequest, HttpResponse, ResponseHead
from raftsim.http.server_interface import OtherRegion, ServerInfo
from raftsim.server.requests import LINK_LOST, REFUSED, UNKNOWN, Outcome

if TYPE_CHECKING:
    from aiohttp import ClientResponse, ClientSession

CONNECT_S: Final = 5.0
_FORWARDED_PREFIXES: Final = (  # all other paths refer to the agent that receives the request
    "/v1/acl/",
    "/v1/agent/health",
    "/v1/agent/monitor",
    "/v1/event/stream",
    "/v1/nodes",
    "/v1/operator/",
    "/v1/raftsim/members",
    "/v1/raftsim/status",
    "/v1/status/",
    "/v1/system/",
    "/v1/var",
)
_VIA: Final = "1.1 raftsim"
_ENDLESS: Final = ("/v1/agent/monitor", "/v1/event/stream")
# Drop headers that apply to a single connection or its encoding, and headers that each server adds itself.
_DROPPED_REQUEST_HEADERS: Final = {
    "accept-encoding",
    "connection",
    "content-length",
    "expect",
    "host",
    "transfer-encoding",
    "via",
}
_DROPPED_RESPONSE_HEADERS: Final = {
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


def forwarded(request: HttpRequest, info: ServerInfo) -> BackgroundResponse | None:
    """Forward a request to another known region and return its response, or None if no forwarding applies."""
    region = request.query.first("region")
    if region in ("", info.region) or not request.raw_path.startswith(_FORWARDED_PREFIXES):
        return None
    if _VIA in request.headers.get("via", ""):  # already forwarded
        return None
    other_region = info.regions.get(region)
    if other_region is None:
        return None
    return BackgroundResponse(
        lambda _: _forward(request, other_region), stale=True, endless=request.raw_path in _ENDLESS
    )


async def _forward(
    request: HttpRequest, region: OtherRegion
) -> AsyncGenerator[HttpResponse | ResponseHead | bytes, None]:
    from aiohttp import ClientError, ClientSession, ClientTimeout

    timeout = ClientTimeout(total=None, sock_connect=CONNECT_S)
    async with ClientSession(timeout=timeout) as session:
        try:
            response = await _first_response(session, request, region)
            is_buffered = response.status != 200 or "Content-Length" in response.headers
            body = await response.read() if is_buffered else b""
        except ClientError:  # The connection was lost after the request was sent, so a write may have taken effect.
            yield failure_response(Outcome(REFUSED if request.method == "GET" else UNKNOWN, reason=LINK_LOST))
            return
        async with response:
            headers = {
                name: value for name, value in response.headers.items() if name.lower() not in _DROPPED_RESPONSE_HEADERS
            }
            if is_buffered:
                yield HttpResponse(response.status, headers, body)
                return
            yield ResponseHead(headers)
            async for data in response.content.iter_any():
                yield data


async def _first_response(session: ClientSession, request: HttpRequest, region: OtherRegion) -> ClientResponse:
    """Return the response from the first server that accepts a connection. Raises HttpError if none does."""
    from aiohttp import ClientConnectorError, ConnectionTimeoutError
    from yarl import URL

    headers = {name: value for name, value in request.headers.items() if name.lower() not in _DROPPED_REQUEST_HEADERS}
    headers["Via"] = ", ".join(filter(None, (request.headers.get("via"), _VIA)))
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
        except (ClientConnectorError, ConnectionTimeoutError) as error:
            errors.append(str(error))
    raise HttpError(500, f"rpc error: failed to get conn: {'; '.join(errors)}")
