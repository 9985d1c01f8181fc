"""Handle /v1/agent/join and /v1/agent/force-leave, which add servers to the member list or mark them as left."""

from typing import Final

from raftsim.http import errors
from raftsim.http.errors import HttpError
from raftsim.http.go_json import json_response
from raftsim.http.go_values import parse_bool
from raftsim.http.node_requests import Steps, node_handler, result_of
from raftsim.http.request_response import HttpRequest, HttpResponse
from raftsim.http.server_interface import ServerInfo
from raftsim.server.requests import ContactServers, ForceLeave

MAX_ADDRESSES: Final = 25  # per request


@node_handler
def join(request: HttpRequest, _: ServerInfo) -> Steps:
    """Contact the servers in the `address` parameters and form a cluster with them.

    The status is 200 even if none of them responds.
    """
    addresses = request.query.get("address", [])
    if not any(addresses):
        raise HttpError(400, "missing address to join")
    if len(addresses) > MAX_ADDRESSES:
        raise HttpError(400, f"too many addresses to join (the limit is {MAX_ADDRESSES})")
    result = yield from result_of(ContactServers(tuple(addresses)))
    # Nomad clients treat any error as a failure, so report errors only if no server was joined.
    error = errors.multierror(*result["errors"]) if result["errors"] and not result["joined"] else ""
    return json_response(request, {"error": error, "num_joined": result["joined"], "warning": ""})


@node_handler
def force_leave(request: HttpRequest, _: ServerInfo) -> Steps:
    """Mark the member named by `node` as left. With `prune`, also hide it from the member list."""
    name = request.query.first("node")
    if not name:
        raise HttpError(400, "missing node to force leave")
    prune = parse_bool(request.query.first("prune") or "false")
    if prune is None:
        raise HttpError(400, "invalid prune value")
    yield ForceLeave(name, prune)
    return HttpResponse()
