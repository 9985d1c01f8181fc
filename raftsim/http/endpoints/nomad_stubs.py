"""Stub endpoints for Nomad features that raftsim doesn't support, such as jobs and client nodes.

Lists are empty, lookups find nothing, and writes are rejected with an explanation.
"""

import re
from collections.abc import Callable, Iterator
from dataclasses import replace
from functools import partial
from typing import Final

from raftsim.http import request_response
from raftsim.http.absent_objects import ABSENT, ENTERPRISE, AbsentKind, node_pool
from raftsim.http.blocking_queries import blocking_query, visible_query
from raftsim.http.endpoints.acl_common import require_acl
from raftsim.http.errors import HttpError
from raftsim.http.filters.expressions import Fields
from raftsim.http.filters.request_filter import RequestFilter
from raftsim.http.go_json import decode_body, json_response
from raftsim.http.go_values import MAX_INT64
from raftsim.http.node_requests import Steps, computed, node_handler
from raftsim.http.notes import NOTE
from raftsim.http.params import check_region, consistency_headers, regional_params, require_method
from raftsim.http.request_response import HandlerResult, HttpRequest, HttpResponse
from raftsim.http.server_interface import ServerInfo
from raftsim.machine.acl_permissions import Access
from raftsim.machine.acl_policy import READ
from raftsim.machine.base import Slices
from raftsim.server.requests import ReadMembership

_SEARCH_NOTE: Final = "Searches never match. To find variables or namespaces, list them with the prefix parameter."
_NO_FIELDS: Final = Fields(texts=(), numbers=())


def absent_routes() -> Iterator[tuple[str, Callable[[HttpRequest, ServerInfo], HandlerResult]]]:
    """Yield a path and handler for each stub. A path with a trailing slash matches its whole subtree."""
    yield "/v1/search", search
    yield "/v1/search/fuzzy", search
    yield "/v1/agent/keyring/", gossip_keyring
    for kind in ABSENT:
        for path in kind.list_paths:
            yield f"/v1/{path}", partial(_list, kind)
        for path in kind.item_paths:
            yield f"/v1/{path}", partial(_item, kind)


@node_handler
def _list(kind: AbsentKind, request: HttpRequest, info: ServerInfo) -> Steps:
    """List the built-in objects of this kind, if any, or fail if there's no leader.

    A blocking query waits until it times out, unless the token's permissions for those objects change.
    """
    if request.method != "GET":
        raise _unsupported_error(kind, request)
    params = regional_params(request, info)
    if "/acl/" in request.path:
        require_acl(request, info)
    RequestFilter(params.filter, _NO_FIELDS)
    if kind.has_uuids and (non_hex := re.search("[^0-9a-f-]", params.prefix)):
        problem = f"Invalid UUID: encoding/hex: invalid byte: U+{ord(non_hex[0]):04X} '{non_hex[0]}'"
        raise HttpError(500, f"{kind.singular} lookup failed: index error: {problem}")
    index = kind.index
    if kind.built_in and info.acl is not None:
        index = max(index, (yield visible_query(request, params, info, ("acl-policies",))).value["index"])
    else:
        yield blocking_query(("acl-bootstrap",), replace(params, index=MAX_INT64 if params.index else 0), info)
    names = [name for name in kind.built_in if name.startswith(params.prefix)]
    if names:
        names = yield from computed(_readable_pools(names, request.access))
    rows = [node_pool(name, kind.built_in[name]) for name in names]
    return json_response(request, rows, consistency_headers(index, params, info))


@node_handler
def _item(kind: AbsentKind, request: HttpRequest, info: ServerInfo) -> Steps:
    if request.method != "GET" or not kind.singular:
        raise _unsupported_error(kind, request)
    params = regional_params(request, info)
    yield ReadMembership(stale=params.stale)
    headers = consistency_headers(kind.index, params, info)
    *parents, name = request.path.split("/")
    if len(parents) > 3 and any(name in other.list_paths for other in ABSENT):  # e.g., /v1/job/ID/allocations
        return json_response(request, [], headers)
    if name in kind.built_in:
        return json_response(request, node_pool(name, kind.built_in[name]), headers)
    return request_response.text_response(404, f"{kind.singular} not found", headers)


def _unsupported_error(kind: AbsentKind, request: HttpRequest) -> HttpError:
    is_list = request.path.removeprefix("/v1/") in kind.list_paths
    if is_list and not kind.list_accepts_writes:
        return HttpError(405, "Invalid method")
    return HttpError(501, kind.reason)


def _readable_pools(names: list[str], access: Access) -> Slices[list[str]]:
    readable = []
    for name in names:
        if access.management or READ in (yield from access.capabilities("node_pool", name)):
            readable.append(name)  # noqa: PERF401 - a comprehension can't yield
    return readable


@node_handler
def search(request: HttpRequest, info: ServerInfo) -> Steps:
    """Respond to a search with no matches. `nomad status ID` uses this to look up an ID across all object types."""
    require_method(request, "PUT", "POST")
    context = decode_body(request, "structs.SearchRequest").get("context") or "all"
    params = regional_params(request, info)
    yield ReadMembership(stale=params.stale)
    contexts = [context] if isinstance(context, str) and context != "all" else []
    metadata = {"Index": 0, "KnownLeader": True, "LastContact": 0, "NextToken": ""}
    matches = {"Matches": dict.fromkeys(contexts), "Truncations": dict.fromkeys(contexts, False)}
    return json_response(request, metadata | matches, consistency_headers(0, params, info) | {NOTE: _SEARCH_NOTE})


def gossip_keyring(_: HttpRequest, info: ServerInfo) -> HttpResponse:
    """Fail as Nomad does when gossip encryption is off, and add the reason. Nomad's message alone suggests a fault."""
    members = len(info.node.members())
    reason = (
        "raftsim has no gossip keyring, so this is expected on a healthy cluster. "
        "To change the key that authenticates servers, set server.encrypt in their configuration"
    )
    raise HttpError(500, f"{members}/{members} nodes reported failure: {reason}")


def no_op(request: HttpRequest, info: ServerInfo) -> HttpResponse:
    """Accept a request to run garbage collection or reconcile job summaries. With no jobs, both are no-ops."""
    check_region(request.query, info)
    return HttpResponse()


def license(request: HttpRequest, _: ServerInfo) -> HttpResponse:
    """Handle the license endpoint, which only Nomad Enterprise implements."""
    if request.method == "PUT":
        raise HttpError(501, ENTERPRISE)
    return HttpResponse(204)
