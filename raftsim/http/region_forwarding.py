"""Forward a request with a `region` parameter to a server in that region.

Forwarded requests carry a `Via` header and are never forwarded a second time. Otherwise, a request could loop when
servers disagree about which region they're in.

The server that a browser contacts decides which sites may use it, so the other region never sees the page's origin.
"""

from typing import Final

from raftsim.http.cors import allow_headers, is_preflight
from raftsim.http.request_response import BackgroundResponse, HttpRequest
from raftsim.http.server_interface import ServerInfo

_FORWARDED_PREFIXES: Final = (  # all other paths refer to the agent that receives the request
    "/v1/acl/",
    "/v1/agent/health",
    "/v1/agent/monitor",
    "/v1/event/stream",
    "/v1/namespace",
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


def forwarded(request: HttpRequest, info: ServerInfo) -> BackgroundResponse | None:
    """Forward a request to another known region and return its response, or None if no forwarding applies."""
    region = request.query.first("region")
    if region in ("", info.region) or not request.raw_path.startswith(_FORWARDED_PREFIXES):
        return None
    if _VIA in request.headers.get("via", ""):  # already forwarded
        return None
    if is_preflight(request):
        return None
    other_region = info.regions.get(region)
    if other_region is None:
        return None
    from raftsim.http.region_client import forward  # noqa: PLC0415 - the browser uses the routes, but has no aiohttp

    cors_headers = allow_headers(request, request.method, info)
    return BackgroundResponse(
        lambda _: forward(request, other_region, _VIA, cors_headers), stale=True, endless=request.raw_path in _ENDLESS
    )
