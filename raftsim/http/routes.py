"""From a request to its handler: routes, pages of other sites, other regions."""

from __future__ import annotations

from collections.abc import AsyncGenerator, Callable
from functools import partial
from html import escape
from typing import TYPE_CHECKING, Final, NamedTuple
from urllib.parse import quote

from raftsim.http import authorization as needs
from raftsim.http.authorization import Handler, Requirement, guarded
from raftsim.http.endpoints import (
    acl_policies,
    acl_tokens,
    agent,
    nomad_objects,
    operator_configuration,
    operator_raft,
    snapshot,
    status,
    streams,
    variables,
)
from raftsim.http.params import require_method
from raftsim.http.query import unescape
from raftsim.http.request_response import (
    Answer,
    BackgroundResponse,
    HttpError,
    HttpRequest,
    HttpResponse,
    NodeRequest,
    ResponseHead,
    failure,
    rendered,
    text_response,
)
from raftsim.http.server_interface import OtherRegion, ServerInfo
from raftsim.server.requests import LINK_LOST, REFUSED, UNKNOWN, Outcome

if TYPE_CHECKING:
    from aiohttp import ClientResponse, ClientSession

# CORS headers, with which browsers let pages of other sites read a response (Fetch standard).
#
# As in Nomad, only the endpoints of variables have them.


def with_cors(handler: Handler, *methods: str) -> Handler:
    """`handler` with CORS headers that allow `methods` to pages of all sites."""

    def begin(request: HttpRequest, facts: ServerInfo) -> Answer:
        if request.method == "OPTIONS" and (wanted := request.headers.get("access-control-request-method")):
            return _preflight(request, wanted, methods)
        return go_on(request, handler, request, facts)

    def go_on(request: HttpRequest, step: Callable[..., Answer], *args: object) -> Answer:
        try:
            answer = step(*args)
        except HttpError as error:  # errors get the headers, too
            answer = text_response(error.status, error.text)
        if isinstance(answer, NodeRequest):
            return NodeRequest(answer.request, partial(go_on, request, rendered, answer), renders_failures=True)
        assert not isinstance(answer, BackgroundResponse), "what browsers may read is made at once"
        writes = step is rendered and request.method != "GET" and variables.RENEW not in request.query
        if writes and isinstance(answer, HttpResponse) and answer.status >= 400 and answer.status != 409:
            answer.headers["X-Nomad-Index"] = "0"  # as with every write that Nomad's leader refuses
        answer.headers["Vary"] = "Origin"
        if "origin" in request.headers and request.method in methods:
            answer.headers |= {"Access-Control-Allow-Origin": "*", "Access-Control-Allow-Credentials": "true"}
        return answer

    return begin


def _preflight(request: HttpRequest, wanted: str, methods: tuple[str, ...]) -> HttpResponse:
    """Answer a preflight request. If the method is not allowed, the CORS headers are missing."""
    headers = {"Vary": "Origin, Access-Control-Request-Method, Access-Control-Request-Headers"}
    if "origin" in request.headers and wanted in methods:
        headers |= {"Access-Control-Allow-Origin": "*", "Access-Control-Allow-Methods": wanted}
        if names := request.headers.get("access-control-request-headers"):
            headers["Access-Control-Allow-Headers"] = names
        headers["Access-Control-Allow-Credentials"] = "true"
    return HttpResponse(204, headers)


# Forwards requests with a `region` parameter to a server of that region, which answers them like its own.
#
# The header `Via` says that a request was forwarded, so no server forwards it again. Otherwise it would go round in
# circles when the servers disagree on their regions.

CONNECT_S: Final = 5.0
_REGIONAL: Final = (  # all others are about the agent that is asked
    *("/v1/acl/", "/v1/agent/health", "/v1/agent/monitor", "/v1/event/stream", "/v1/nodes", "/v1/operator/"),
    *("/v1/raftsim/members", "/v1/status/", "/v1/system/", "/v1/var"),
)
_VIA: Final = "1.1 raftsim"
_ENDLESS: Final = ("/v1/agent/monitor", "/v1/event/stream")
# Headers about one connection or its encoding, and those that each server adds itself.
_OWN_OF_REQUESTS: Final = {
    *("accept-encoding", "connection", "content-length", "expect", "host", "transfer-encoding", "via"),
}
_OWN_OF_RESPONSES: Final = {
    *("connection", "content-encoding", "content-length", "date", "transfer-encoding", "vary"),
    *("raftsim", "x-raft-commit-index", "x-raft-term"),
}


def forwarded(request: HttpRequest, facts: ServerInfo) -> BackgroundResponse | None:
    """The response of another region that this server knows; None if the request is not for one."""
    region = request.query.first("region")
    if region in ("", facts.region) or not request.raw_path.startswith(_REGIONAL):
        return None
    if _VIA in request.headers.get("via", ""):  # it was forwarded already
        return None
    other = facts.regions.get(region)
    if other is None:
        return None
    return BackgroundResponse(lambda _: _forward(request, other), stale=True, endless=request.raw_path in _ENDLESS)


async def _forward(
    request: HttpRequest, region: OtherRegion
) -> AsyncGenerator[HttpResponse | ResponseHead | bytes, None]:
    from aiohttp import ClientError, ClientSession, ClientTimeout

    timeout = ClientTimeout(total=None, sock_connect=CONNECT_S)
    async with ClientSession(timeout=timeout) as session:
        try:
            response = await _first_response(session, request, region)
            whole = response.status != 200 or "Content-Length" in response.headers
            body = await response.read() if whole else b""
        except ClientError:  # the connection was lost after the request was sent, so a write may have been done
            yield failure(Outcome(REFUSED if request.method == "GET" else UNKNOWN, reason=LINK_LOST))
            return
        async with response:
            headers = {name: text for name, text in response.headers.items() if name.lower() not in _OWN_OF_RESPONSES}
            if whole:
                yield HttpResponse(response.status, headers, body)
                return
            yield ResponseHead(headers)
            async for data in response.content.iter_any():
                yield data


async def _first_response(session: ClientSession, request: HttpRequest, region: OtherRegion) -> ClientResponse:
    """The response of the first server that accepts a connection. Raises HttpError if there is none."""
    from aiohttp import ClientConnectorError, ConnectionTimeoutError
    from yarl import URL

    headers = {name: text for name, text in request.headers.items() if name.lower() not in _OWN_OF_REQUESTS}
    headers["Via"] = ", ".join(filter(None, (request.headers.get("via"), _VIA)))
    reasons = []
    for url in region.urls:
        secured = url.startswith("https:")
        try:
            return await session.request(
                request.method,
                URL(f"{url}{request.raw_path}?{request.raw_query}", encoded=True),
                headers=headers,
                data=request.upload.pieces() if request.upload else request.body or None,
                allow_redirects=False,
                ssl=region.tls() if secured else True,
                server_hostname=region.server_name if secured else None,
            )
        except (ClientConnectorError, ConnectionTimeoutError) as error:
            reasons.append(str(error))
    raise HttpError(500, f"rpc error: failed to get conn: {'; '.join(reasons)}")


# The table of routes, from paths to handlers, with the matching rules of Go's ServeMux.

Segments = tuple[str | None, ...]


def _segments(path: str) -> Segments:
    """Each segment is decoded alone, so an encoded slash never separates segments."""
    return tuple(unescape(segment) for segment in path.split("/"))


class Route(NamedTuple):
    """Another method than the `methods` gets status 405. Without any, the handler decides: Nomad's errors differ."""

    methods: str
    requirement: Requirement
    handler: Handler


ROUTES: Final[dict[str, Route]] = {  # a path that ends in a slash is a subtree
    variables.PREFIX: Route("", needs.VARIABLE, variables.one_variable),  # the first subtree is found soonest
    "/v1/vars": Route("GET", needs.ANY_TOKEN, variables.list_variables),
    "/ui/": Route("GET HEAD", needs.NO_TOKEN, status.page),  # the requests of the page have a token
    "/.well-known/jwks.json": Route("GET", needs.NO_TOKEN, nomad_objects.signing_keys),
    "/v1/acl/bootstrap": Route("PUT POST", needs.NO_TOKEN, acl_tokens.bootstrap),
    "/v1/acl/policies": Route("GET", needs.ANY_TOKEN, acl_policies.list_policies),
    acl_policies.PREFIX: Route("", needs.OWN_POLICY, acl_policies.one_policy),
    "/v1/acl/role": Route("PUT POST", needs.MANAGEMENT_ONLY, acl_policies.create_role),
    acl_policies.ROLE_PREFIX: Route("", needs.OWN_ROLE, acl_policies.one_role),
    "/v1/acl/roles": Route("GET", needs.ANY_TOKEN, acl_policies.list_roles),
    "/v1/acl/token": Route("PUT POST", needs.MANAGEMENT_ONLY, acl_tokens.create),
    acl_tokens.PREFIX: Route("", needs.OWN_TOKEN, acl_tokens.one_token),
    "/v1/acl/token/onetime": Route("PUT POST", needs.ANY_TOKEN, acl_tokens.create_one_time),
    "/v1/acl/token/onetime/exchange": Route("PUT POST", needs.NO_TOKEN, acl_tokens.exchange),
    "/v1/acl/token/self": Route("GET", needs.TOKEN_SELF, acl_tokens.own),
    "/v1/acl/tokens": Route("GET", needs.MANAGEMENT_ONLY, acl_tokens.list_tokens),
    "/v1/agent/force-leave": Route("PUT POST", needs.FORCE_LEAVE, agent.force_leave),
    "/v1/agent/health": Route("GET", needs.NO_TOKEN, agent.health),
    "/v1/agent/join": Route("PUT POST", needs.JOIN, agent.join),
    "/v1/agent/members": Route("GET", needs.NODE_READ, agent.members),
    "/v1/agent/monitor": Route("", needs.AGENT_READ, streams.monitor),
    "/v1/agent/self": Route("GET", needs.AGENT_SELF, agent.about_self),
    "/v1/agent/servers": Route("GET PUT POST", needs.AGENT, agent.servers),
    "/v1/event/stream": Route("GET", needs.EVENTS, streams.event_stream),
    "/v1/metrics": Route("GET", needs.NO_TOKEN, agent.metrics),
    "/v1/namespace": Route("PUT POST", needs.MANAGEMENT_ONLY, nomad_objects.one_namespace),
    nomad_objects.NAMESPACE: Route("GET PUT POST DELETE", needs.NAMESPACE, nomad_objects.one_namespace),
    "/v1/namespaces": Route("GET", needs.ANY_TOKEN, nomad_objects.list_namespaces),
    "/v1/operator/autopilot/configuration": Route("", needs.OPERATOR, operator_configuration.autopilot),
    "/v1/operator/autopilot/health": Route("", needs.OPERATOR, operator_configuration.health),
    nomad_objects.KEYRING: Route("", needs.OPERATOR, nomad_objects.keyring),
    "/v1/operator/license": Route("GET PUT", needs.OPERATOR, nomad_objects.license),
    operator_raft.PREFIX: Route("", needs.MANAGEMENT_ONLY, operator_raft.dispatch),
    "/v1/operator/scheduler/configuration": Route("GET PUT POST", needs.OPERATOR, operator_configuration.scheduler),
    snapshot.PATH: Route("GET PUT POST", needs.SNAPSHOT, snapshot.snapshot),
    "/v1/raftsim/compaction": Route("GET PUT", needs.OPERATOR, status.compaction),
    "/v1/raftsim/events": Route("GET", needs.MANAGEMENT_ONLY, streams.trace_stream),
    "/v1/raftsim/fault": Route("GET PUT", needs.FAULTS, status.fault),
    "/v1/raftsim/fault/link": Route("GET PUT", needs.FAULTS, status.link_fault),
    "/v1/raftsim/members": Route("GET PUT", needs.MANAGEMENT_ONLY, operator_raft.members),
    # These two are needed before the first token exists. They contain no secrets and no variables.
    "/v1/raftsim/openapi.json": Route("GET", needs.NO_TOKEN, status.openapi),
    "/v1/raftsim/status": Route("GET", needs.NO_TOKEN, status.status),
    "/v1/regions": Route("GET", needs.NO_TOKEN, status.regions),
    "/v1/status/leader": Route("GET", needs.NO_TOKEN, status.leader),
    "/v1/status/peers": Route("GET", needs.NO_TOKEN, status.peers),
    "/v1/system/gc": Route("PUT", needs.MANAGEMENT_ONLY, nomad_objects.nothing_to_do),
    "/v1/system/reconcile/summaries": Route("PUT", needs.MANAGEMENT_ONLY, nomad_objects.nothing_to_do),
    **{
        path: Route("", needs.NODE_READ if path == "/v1/nodes" else needs.MANAGEMENT_ONLY, handler)
        for path, handler in nomad_objects.absent_routes()
    },
}
# Methods that pages of other sites may use (CORS).
_SHARED: Final = {"/v1/vars": ("HEAD", "GET"), variables.PREFIX: ("HEAD", "GET", "PUT", "DELETE")}


def _whole(path: str, route: Route) -> Handler:
    """The handler of `route` with the check of the method, authorization and CORS headers."""
    methods = route.methods.split()

    def checked(request: HttpRequest, facts: ServerInfo) -> Answer:
        require_method(request, *methods)
        return route.handler(request, facts)

    handler = guarded(route.requirement, checked if methods else route.handler)
    return with_cors(handler, *_SHARED[path]) if path in _SHARED else handler


_GUARDED_EXACT: Final = {path: _whole(path, route) for path, route in ROUTES.items() if not path.endswith("/")}
_GUARDED_SUBTREES: Final = [(path, _whole(path, route)) for path, route in ROUTES.items() if path.endswith("/")]
_EXACT: Final = {_segments(path): handler for path, handler in _GUARDED_EXACT.items()}
_SUBTREES: Final = {_segments(prefix.removesuffix("/")): handler for prefix, handler in _GUARDED_SUBTREES}


def handle(request: HttpRequest, facts: ServerInfo) -> Answer:
    """Find the handler of `request` and call it."""
    handler = _at_once(request.raw_path)
    if handler is None:
        if request.path == "/":
            return _redirect(request, "/ui/")
        clean = clean_path(request.raw_path)
        segments = _segments(clean)
        if segments in _SUBTREES:
            clean += "/"
        if clean != request.raw_path:
            return _redirect(request, clean)
        handler = _EXACT.get(segments) or _subtree(segments)
    if handler is None:
        return HttpResponse(404)
    try:
        return (forwarded(request, facts) if request.query else None) or handler(request, facts)
    except HttpError as error:
        return text_response(error.status, error.text)


def upload_limit(method: str, target: str) -> int:
    """The maximum size of an uploaded body, which the handler reads while it arrives; 0: the request is no upload."""
    uploads = method in snapshot.UPLOADS and target.partition("?")[0] == snapshot.PATH
    return snapshot.MAX_UPLOAD_BYTES if uploads else 0


def _at_once(path: str) -> Handler | None:
    """The fast way for the usual path, which is clean and not encoded. None: the path needs a closer look."""
    if "//" in path or "/." in path or "%" in path:
        return None
    handler = _GUARDED_EXACT.get(path)
    if handler is not None:
        return handler
    for prefix, handler in _GUARDED_SUBTREES:
        if path.startswith(prefix):
            return handler
    return None


def clean_path(path: str) -> str:
    """`path` without empty, `.` and `..` segments; a slash at the end stays."""
    clean: list[str] = []
    for segment in path.split("/"):
        if segment == "..":
            del clean[-1:]
        elif segment not in ("", "."):
            clean.append(segment)
    end = "/" if clean and path.endswith("/") else ""
    return "/" + "/".join(clean) + end


def _subtree(segments: Segments) -> Handler | None:
    return next((h for prefix, h in _SUBTREES.items() if segments[: len(prefix)] == prefix), None)


def _redirect(request: HttpRequest, path: str) -> HttpResponse:
    location = f"{path}?{request.raw_query}" if request.raw_query else path
    location = quote(location, safe="/?%:@!$&'()*+,;=~#[]", errors="surrogateescape")
    headers = {"Location": location}
    if request.method not in ("GET", "HEAD"):
        return HttpResponse(307, headers)
    headers["Content-Type"] = "text/html; charset=utf-8"
    body = f'<a href="{escape(location)}">Temporary Redirect</a>.\n\n' if request.method == "GET" else ""
    return HttpResponse(307, headers, body.encode())
