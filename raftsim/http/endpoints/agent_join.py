"""/v1/agent/join and /v1/agent/force-leave: adds servers to the member list, or marks them as gone."""

from __future__ import annotations

from typing import Final

from raftsim.http import errors
from raftsim.http.errors import HttpError
from raftsim.http.go_json import json_response
from raftsim.http.go_values import parse_bool
from raftsim.http.node_requests import Steps, asks
from raftsim.http.request_response import HttpRequest, HttpResponse
from raftsim.http.server_interface import ServerInfo
from raftsim.server.requests import ContactServers, ForceLeave

MAX_ADDRESSES: Final = 25  # in one request
_DEPRECATED: Final = "anonymous server join is deprecated and will be removed in a future version of Nomad"


@asks
def join(request: HttpRequest, _: ServerInfo) -> Steps:
    """Contact the servers at the `address` parameters and form one cluster. The status is 200 even if none answers."""
    addresses = request.query.get("address", [])
    if not any(addresses):
        raise HttpError(400, "missing address to join")
    if len(addresses) > MAX_ADDRESSES:
        raise HttpError(400, f"more than {MAX_ADDRESSES} addresses to join")
    met = (yield ContactServers(tuple(addresses))).value
    # Nomad's clients take any error for a failure.
    error = errors.multierror(*met["errors"]) if met["errors"] and not met["joined"] else ""
    warning = "" if request.access.agent("write") else _DEPRECATED
    return json_response(request, {"error": error, "num_joined": met["joined"], "warning": warning})


@asks
def force_leave(request: HttpRequest, _: ServerInfo) -> Steps:
    """`node`: the member name of a server that is gone. `prune`: hide it from the list of members."""
    name = request.query.first("node")
    if not name:
        raise HttpError(400, "missing node to force leave")
    prune = parse_bool(request.query.first("prune") or "false")
    if prune is None:
        raise HttpError(400, "invalid prune value")
    yield ForceLeave(name, prune)
    return HttpResponse()
