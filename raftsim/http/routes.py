"""Map each path to its handler, using the same matching rules as Go's ServeMux."""

from html import escape
from typing import Final, NamedTuple
from urllib.parse import quote

from raftsim.http import acl_requirements as needs
from raftsim.http import cors
from raftsim.http.absent_requirements import requirement_for
from raftsim.http.acl_requirements import Requirement
from raftsim.http.authorization import guarded
from raftsim.http.endpoints import (
    acl_bootstrap,
    acl_one_time_tokens,
    acl_policies,
    acl_roles,
    acl_tokens,
    agent,
    agent_join,
    cluster_page,
    compaction,
    event_stream,
    faults,
    keyring,
    log_monitor,
    membership,
    metrics,
    namespaces,
    nomad_stubs,
    openapi,
    operator_autopilot,
    operator_raft,
    operator_scheduler,
    snapshot,
    status,
    trace_stream,
    variables,
)
from raftsim.http.errors import HttpError
from raftsim.http.params import require_method
from raftsim.http.query import unescape
from raftsim.http.region_forwarding import forwarded
from raftsim.http.request_response import Handler, HandlerResult, HttpRequest, HttpResponse, text_response
from raftsim.http.server_interface import ServerInfo

Segments = tuple[str | None, ...]


class Route(NamedTuple):
    """An endpoint. `methods` is a space-separated list, and any other method gets a 405 response.

    If `methods` is empty, the handler checks the method itself, because Nomad's error differs from endpoint to
    endpoint.
    """

    methods: str
    requirement: Requirement
    handler: Handler


ROUTES: Final[dict[str, Route]] = {  # a path with a trailing slash matches its whole subtree
    # Subtrees are tried in order, so the first one listed is the fastest to match.
    variables.PREFIX: Route("", needs.VARIABLE, variables.handle_variable),
    "/v1/vars": Route("GET", needs.ANY_TOKEN, variables.list_variables),
    "/ui/": Route("GET HEAD", needs.NO_TOKEN, cluster_page.page),  # the page's own API requests carry a token
    "/.well-known/jwks.json": Route("GET", needs.NO_TOKEN, keyring.signing_keys),
    "/v1/acl/bootstrap": Route("PUT POST", needs.NO_TOKEN, acl_bootstrap.bootstrap),
    "/v1/acl/policies": Route("GET", needs.ANY_TOKEN, acl_policies.list_policies),
    acl_policies.PREFIX: Route("", needs.OWN_POLICY, acl_policies.handle_policy),
    "/v1/acl/role": Route("PUT POST", needs.MANAGEMENT_ONLY, acl_roles.create_role),
    acl_roles.ROLE_PREFIX: Route("", needs.OWN_ROLE, acl_roles.handle_role),
    "/v1/acl/roles": Route("GET", needs.ANY_TOKEN, acl_roles.list_roles),
    "/v1/acl/token": Route("PUT POST", needs.MANAGEMENT_ONLY, acl_tokens.create),
    acl_tokens.PREFIX: Route("", needs.OWN_TOKEN, acl_tokens.handle_token),
    "/v1/acl/token/onetime": Route("PUT POST", needs.ANY_TOKEN, acl_one_time_tokens.create_one_time),
    "/v1/acl/token/onetime/exchange": Route("PUT POST", needs.NO_TOKEN, acl_one_time_tokens.exchange),
    "/v1/acl/token/self": Route("GET", needs.TOKEN_SELF, acl_tokens.token_self),
    "/v1/acl/tokens": Route("GET", needs.MANAGEMENT_ONLY, acl_tokens.list_tokens),
    "/v1/agent/force-leave": Route("PUT POST", needs.FORCE_LEAVE, agent_join.force_leave),
    "/v1/agent/health": Route("GET", needs.NO_TOKEN, agent.health),
    "/v1/agent/join": Route("PUT POST", needs.JOIN, agent_join.join),
    "/v1/agent/members": Route("GET", needs.MEMBERS, agent.members),
    "/v1/agent/monitor": Route("", needs.AGENT_READ, log_monitor.monitor),
    "/v1/agent/self": Route("GET", needs.AGENT_SELF, agent.agent_self),
    "/v1/agent/servers": Route("GET PUT POST", needs.AGENT, agent.servers),
    "/v1/event/stream": Route("GET", needs.EVENTS, event_stream.event_stream),
    "/v1/metrics": Route("GET", needs.NO_TOKEN, metrics.metrics),
    "/v1/namespace": Route("PUT POST", needs.MANAGEMENT_ONLY, namespaces.handle_namespace),
    namespaces.NAMESPACE: Route("GET PUT POST DELETE", needs.NAMESPACE, namespaces.handle_namespace),
    "/v1/namespaces": Route("GET", needs.ANY_TOKEN, namespaces.list_namespaces),
    "/v1/operator/autopilot/configuration": Route("", needs.OPERATOR, operator_autopilot.autopilot),
    "/v1/operator/autopilot/health": Route("", needs.OPERATOR, operator_autopilot.health),
    keyring.KEYRING: Route("", needs.KEYRING, keyring.keyring),
    "/v1/operator/license": Route("GET PUT", needs.LICENSE, nomad_stubs.license),
    operator_raft.PREFIX: Route("", needs.RAFT, operator_raft.dispatch),
    "/v1/operator/scheduler/configuration": Route("GET PUT POST", needs.OPERATOR, operator_scheduler.scheduler),
    snapshot.PATH: Route("GET PUT POST", needs.SNAPSHOT, snapshot.snapshot),
    "/v1/raftsim/compaction": Route("GET PUT", needs.OPERATOR, compaction.compaction),
    "/v1/raftsim/events": Route("GET", needs.MANAGEMENT_ONLY, trace_stream.trace_stream),
    "/v1/raftsim/fault": Route("GET PUT", needs.FAULTS, faults.fault),
    "/v1/raftsim/fault/link": Route("GET PUT", needs.FAULTS, faults.link_fault),
    "/v1/raftsim/members": Route("GET PUT", needs.MANAGEMENT_ONLY, membership.members),
    # These two endpoints are needed before the first token exists. Neither exposes any secrets or variables.
    "/v1/raftsim/openapi.json": Route("GET", needs.NO_TOKEN, openapi.openapi),
    "/v1/raftsim/status": Route("GET", needs.NO_TOKEN, status.status),
    "/v1/regions": Route("GET", needs.NO_TOKEN, status.regions),
    "/v1/status/leader": Route("GET", needs.NO_TOKEN, status.leader),
    "/v1/status/peers": Route("GET", needs.NO_TOKEN, status.peers),
    "/v1/system/gc": Route("PUT", needs.MANAGEMENT_ONLY, nomad_stubs.no_op),
    "/v1/system/reconcile/summaries": Route("PUT", needs.MANAGEMENT_ONLY, nomad_stubs.no_op),
    **{path: Route("", requirement_for(path), handler) for path, handler in nomad_stubs.absent_routes()},
}


def _segments(path: str) -> Segments:
    """Split a path and decode each segment separately, so that an encoded slash never acts as a separator."""
    return tuple(unescape(segment) for segment in path.split("/"))


def _wrapped_handler(path: str, route: Route) -> Handler:
    """Wrap the route's handler with method checking, authorization, and CORS headers."""
    methods = route.methods.split()

    def checked(request: HttpRequest, info: ServerInfo) -> HandlerResult:
        require_method(request, *methods)
        return route.handler(request, info)

    handler = guarded(route.requirement, checked if methods else route.handler)
    return cors.with_cors(handler) if path in cors.METHODS else handler


_GUARDED_EXACT: Final = {
    path: _wrapped_handler(path, route) for path, route in ROUTES.items() if not path.endswith("/")
}
_GUARDED_SUBTREES: Final = [
    (path, _wrapped_handler(path, route)) for path, route in ROUTES.items() if path.endswith("/")
]
_EXACT: Final = {_segments(path): handler for path, handler in _GUARDED_EXACT.items()}
_SUBTREES: Final = {_segments(prefix.removesuffix("/")): handler for prefix, handler in _GUARDED_SUBTREES}


def handle(request: HttpRequest, info: ServerInfo) -> HandlerResult:
    """Find and call the handler for `request`."""
    handler = _match_plain_path(request.raw_path)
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
        if request.query and (response := forwarded(request, info)):
            return response
        return handler(request, info)
    except HttpError as error:
        return text_response(error.status, error.text)


def upload_limit(method: str, target: str) -> int:
    """Return the maximum body size for an upload that the handler streams, or 0 if the request isn't an upload."""
    is_upload = method in snapshot.UPLOADS and target.partition("?")[0] == snapshot.PATH
    return snapshot.MAX_UPLOAD_BYTES if is_upload else 0


def _match_plain_path(path: str) -> Handler | None:
    """Quickly look up the handler for a clean, unencoded path. Returns None if a full lookup is needed."""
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
    """Remove empty segments from `path`, and resolve `.` and `..`. A trailing slash is preserved."""
    clean: list[str] = []
    for segment in path.split("/"):
        if segment == "..":
            del clean[-1:]
        elif segment not in ("", "."):
            clean.append(segment)
    end = "/" if clean and path.endswith("/") else ""
    return "/" + "/".join(clean) + end


def _subtree(segments: Segments) -> Handler | None:
    for prefix, handler in _SUBTREES.items():
        if segments[: len(prefix)] == prefix:
            return handler
    return None


def _redirect(request: HttpRequest, path: str) -> HttpResponse:
    location = f"{path}?{request.raw_query}" if request.raw_query else path
    location = quote(location, safe="/?%:@!$&'()*+,;=~#[]", errors="surrogateescape")
    headers = {"Location": location}
    if request.method not in ("GET", "HEAD"):
        return HttpResponse(307, headers)
    headers["Content-Type"] = "text/html; charset=utf-8"
    body = f'<a href="{escape(location)}">Temporary Redirect</a>.\n\n' if request.method == "GET" else ""
    return HttpResponse(307, headers, body.encode())
