"""Handle /v1/namespaces and /v1/namespace/, which list, read, write, and delete namespaces.

A namespace can hold variables without being created first. Its stored entry contains only descriptive metadata.
"""

import json
from base64 import b64encode
from collections.abc import Iterable, Sequence
from hashlib import sha256
from itertools import chain
from typing import Any, Final

from raftsim.http import request_response
from raftsim.http.absent_objects import ENTERPRISE
from raftsim.http.blocking_queries import visible_query
from raftsim.http.endpoints.acl_common import STORED_OBJECTS, object_id, policy_change_response
from raftsim.http.endpoints.pagination import list_response
from raftsim.http.errors import HttpError, multierror
from raftsim.http.go_json import check_fields, check_strings, decode_body, json_response
from raftsim.http.go_values import quote, quote_excerpt
from raftsim.http.node_requests import Steps, computed, node_handler
from raftsim.http.notes import NOTE
from raftsim.http.params import ReadParams, check_region, consistency_headers, regional_params
from raftsim.http.request_response import HttpRequest
from raftsim.http.server_interface import ServerInfo
from raftsim.machine import acl_commands
from raftsim.machine.acl_commands import MAX_NAME_CHARS
from raftsim.machine.acl_policy import MAX_RULES_BYTES
from raftsim.machine.acl_records import PolicyData
from raftsim.machine.acl_roles import objects, policy_name, put_object_command
from raftsim.machine.base import Slices
from raftsim.server.requests import Command, Query

NAMESPACE: Final = "/v1/namespace/"
_ALL_VARIABLES: Final = Query(("list", "*", ""), stale=True)
_KIND: Final = "Namespace"  # the kind under which namespaces are stored
_STORED_FIELDS: Final = ("Capabilities", "Meta")
_ENTERPRISE_FIELDS: Final = ("ConsulConfiguration", "NodePoolConfiguration", "VaultConfiguration")
_CAPABILITY_FIELDS: Final = ("DisabledNetworkModes", "DisabledTaskDrivers", "EnabledNetworkModes", "EnabledTaskDrivers")
_CAPABILITIES_NOTE: Final = "The capabilities are stored but have no effect, because raftsim has no jobs."
_DEFAULT: Final = "default"


@node_handler
def list_namespaces(request: HttpRequest, info: ServerInfo) -> Steps:
    """List the namespaces that have a stored entry or contain variables.

    A token sees only the namespaces that its policies mention.
    """
    params = regional_params(request, info)
    result = (yield _read(request, params, info)).value
    used = result["variables"].namespaces()
    namespaces = yield from computed(_namespaces(result["policies"], used))
    return list_response(
        request,
        (namespaces[name] if name.startswith(params.prefix) else None for name in sorted(namespaces)),
        params,
        lambda namespace: str(namespace["Name"]),
        consistency_headers(result["index"], params, info),
        keep=lambda namespace: request.access.any_variable(namespace["Name"]),
    )


@node_handler
def handle_namespace(request: HttpRequest, info: ServerInfo) -> Steps:
    """Read, write, or delete a namespace. PUT and POST are also accepted at /v1/namespace."""
    name = request.path.removeprefix(NAMESPACE.rstrip("/")).removeprefix("/")
    if not name and request.path == NAMESPACE:
        raise HttpError(400, "Missing Namespace Name")
    if request.method in ("PUT", "POST"):
        return (yield from _put(request, info, name))
    params = regional_params(request, info)
    if request.method == "DELETE":
        return (yield from _delete(name))
    result = (yield _read(request, params, info)).value
    used = [name] if result["variables"].has_namespace(name) else []
    namespaces = yield from computed(_namespaces(result["policies"], used))
    headers = consistency_headers(result["index"], params, info)
    if (namespace := namespaces.get(name)) is None:
        return request_response.text_response(404, "Namespace not found", headers)
    return json_response(request, namespace, headers)


def _read(request: HttpRequest, params: ReadParams, info: ServerInfo) -> Query:
    variables = ("namespaces",) if info.node.has_standard_machine else _ALL_VARIABLES.query
    return visible_query(request, params, info, STORED_OBJECTS.query, variables)


def _put(request: HttpRequest, info: ServerInfo, path_name: str) -> Steps:
    body = _namespace_body(request)
    name = body.get("name") or ""
    description = body.get("description") or ""
    if path_name and name != path_name:
        raise HttpError(400, "Namespace name does not match request path")
    check_region(request.query, info)
    problem = f"description longer than {MAX_NAME_CHARS}" if len(description) > MAX_NAME_CHARS else ""
    if not acl_commands.is_policy_name(name):
        problem = f"invalid name {quote_excerpt(name)}. Must match regex ^[a-zA-Z0-9-]{{1,128}}$"
    if any(body.get(key.lower()) is not None for key in _ENTERPRISE_FIELDS):
        problem = f"{' or '.join(_ENTERPRISE_FIELDS)}: {ENTERPRISE}"
    content = {_KIND: name, **{key: body[key.lower()] for key in _STORED_FIELDS if body.get(key.lower()) is not None}}
    if len(json.dumps(content)) > MAX_RULES_BYTES:
        problem = f"longer than {MAX_RULES_BYTES} bytes"
    if problem:
        raise HttpError(500, f"Invalid namespace {quote_excerpt(name)}: {multierror(problem)}")
    if quota := body.get("quota"):
        raise HttpError(500, f"namespace {quote(name)} using non-existent quota {quote_excerpt(quota)}")
    result = (yield Command(put_object_command(object_id(_KIND, name), description, content))).value
    note = {NOTE: _CAPABILITIES_NOTE} if "Capabilities" in content else {}
    return request_response.HttpResponse(200, {**policy_change_response(result).headers, **note})


def _namespace_body(request: HttpRequest) -> dict[str, Any]:
    """Return the body's fields, keyed by lowercase name.

    The types are checked because storing a field with the wrong type would prevent Go clients from reading the
    namespace list.
    """
    go_type = "structs.Namespace"
    body = decode_body(request, go_type)
    check_fields(
        body, go_type, name="string", description="string", quota="string", meta="object", capabilities="object"
    )
    capabilities = {key.lower(): value for key, value in (body.get("capabilities") or {}).items()}
    check_fields(capabilities, f"{go_type}Capabilities", **dict.fromkeys(_CAPABILITY_FIELDS, "array"))
    limits = {key: capabilities.get(key.lower()) for key in _CAPABILITY_FIELDS}
    for key, values in {"Meta": (body.get("meta") or {}).values(), **limits}.items():
        check_strings(values or (), f"{go_type}.{key}")
    return {**body, "capabilities": None if body.get("capabilities") is None else limits}


def _delete(name: str) -> Steps:
    """Delete a namespace's stored entry. Nothing may wait between the check for variables and the command."""
    # The token is read with the same consistency as the first query, so a write must not start with a stale query.
    policies = (yield STORED_OBJECTS).value["policies"]
    stored_name = policy_name(object_id(_KIND, name))
    if name == _DEFAULT:
        raise HttpError(500, "can not delete default namespace")
    if (yield _ALL_VARIABLES).value["variables"].has_namespace(name):
        raise HttpError(500, multierror(f"namespace {quote(name)} has variables associated with it"))
    if all(policy["name"] != stored_name for policy in policies):
        raise HttpError(500, "namespace not found")
    return policy_change_response((yield Command(acl_commands.delete_policies_command([stored_name]))).value)


def _namespaces(policies: Sequence[PolicyData], used: Iterable[str]) -> Slices[dict[str, dict[str, Any]]]:
    """Return the namespaces, keyed by name. `used` names the namespaces that contain variables."""
    defaults: dict[str, Any] = dict.fromkeys(_STORED_FIELDS + _ENTERPRISE_FIELDS)
    defaults |= {"CreateIndex": 1, "ModifyIndex": 1, "Description": "", "Quota": ""}
    namespaces = {}
    for name in chain(used, [_DEFAULT]):
        namespaces[name] = {**defaults, "Name": name, "Hash": b64encode(sha256(name.encode()).digest()).decode()}
        yield
    namespaces[_DEFAULT]["Description"] = "Default shared namespace"
    for stored in objects(policies, _KIND):
        namespaces[stored[_KIND]] = {
            **defaults,
            "Name": stored[_KIND],
            "Description": stored["description"],
            "CreateIndex": stored["create_index"],
            "ModifyIndex": stored["modify_index"],
            "Hash": b64encode(stored["hash"]).decode(),
            **{key: stored[key] for key in _STORED_FIELDS if key in stored},
        }
        yield
    return namespaces
