"""Parse variables from request bodies, and render variables and their locks in Nomad's JSON format."""

import re
from collections.abc import Mapping
from typing import Any, Final

from raftsim.http import errors, request_response
from raftsim.http.errors import HttpError
from raftsim.http.go_json import check_fields, check_strings, decode_body, duration_ns, encode, is_pretty
from raftsim.http.go_values import MAX_INT64, duration, quote
from raftsim.http.request_response import JSON, HttpRequest, HttpResponse
from raftsim.machine.acl_permissions import Access
from raftsim.machine.acl_policy import READ
from raftsim.machine.base import Slices
from raftsim.machine.variable_types import VariableData

_KINDS: Final = {
    **dict.fromkeys(("namespace", "path"), "string"),
    **dict.fromkeys(("createindex", "createtime", "modifyindex", "modifytime"), "number"),
    **dict.fromkeys(("items", "lock"), "object"),
}
_LOCK_KINDS: Final = {"id": "string", "ttl": "string number", "lockdelay": "string number"}
_TYPE: Final = "structs.VariableDecrypted"
_LOCK_TYPE: Final = "structs.VariableLock"
# Matches a variable's lock in encoded JSON. Nothing else can match, because quotes inside strings are escaped and item
# values are always strings.
_LOCK: Final = re.compile(
    rb'"Lock":( ?)\{\s*"ID": ?("(?:[^"\\]|\\.)*"),\s*"LockDelay": ?([0-9]+),\s*"TTL": ?([0-9]+)\s*\}'
)


def decode_variable(request: HttpRequest) -> dict[str, Any]:
    """Return the variable in the request body, with its keys and its lock's keys lowercased.

    Raises HttpError 400 with Go's error message if the body is invalid.
    """
    body = decode_body(request, _TYPE)
    if len(body) == 1 and type(body.get("items")) is dict:  # fast path for the common case
        return body
    check_fields(body, _TYPE, **_KINDS)
    lock = body.get("lock")
    if lock is not None:
        body["lock"] = lock = {name.lower(): value for name, value in lock.items()}
        check_fields(lock, _LOCK_TYPE, **_LOCK_KINDS)
    return body


def parse_items(body: Mapping[str, Any]) -> dict[str, str]:
    items = {key: "" if value is None else value for key, value in (body.get("items") or {}).items()}
    check_strings(items.values(), f"{_TYPE}.items")
    return items


def parse_lock_duration(lock: Mapping[str, Any], name: str) -> int:
    """Return a lock field in nanoseconds, or 0 if it's missing. The field may be a number or a duration string."""
    value = lock.get(name) or 0
    if isinstance(value, str):
        return duration_ns(value)
    if abs(value) > MAX_INT64:
        raise HttpError(400, f"time: invalid duration {quote(str(value))}")
    return int(value)


def encode_variables(value: object, *, pretty: bool = False) -> bytes:
    """Encode like `encode`, but give locks Nomad's key order and format their durations as strings."""
    return _with_nomad_locks(encode(value, pretty=pretty))


def variable_response(request: HttpRequest, value: object, headers: Mapping[str, str]) -> HttpResponse:
    """Return a 200 response containing a variable or a list of variables."""
    body = encode_variables(value, pretty=is_pretty(request))
    return HttpResponse(200, {"Content-Type": JSON, **headers}, body)


def conflict(
    request: HttpRequest, variable: object, namespace: str, path: str, headers: Mapping[str, str]
) -> HttpResponse:
    """Return a 409 response containing the current variable.

    The JSON is sent as text/plain, because Nomad writes the status before setting the content type.
    """
    placeholder = {
        "CreateIndex": 0,
        "CreateTime": 0,
        "ModifyIndex": 0,
        "ModifyTime": 0,
        "Namespace": namespace,
        "Path": path,
    }
    body = encode_variables(variable or placeholder, pretty=is_pretty(request))
    return HttpResponse(409, {"Content-Type": request_response.TEXT, **headers}, body)


def readable(request: HttpRequest, variable: VariableData) -> Slices[VariableData]:
    """Return a stored variable, omitting its items if the request's token can write it but not read it."""
    may_read = yield from request.access.variable(variable["Namespace"], variable["Path"], READ)
    return variable if may_read else without_items(variable)


def without_items(variable: VariableData) -> VariableData:
    visible = variable.copy()
    visible.pop("Items", None)
    return visible


def _with_nomad_locks(encoded: bytes) -> bytes:
    return _LOCK.sub(_format_lock, encoded) if b'"Lock":' in encoded else encoded


def _format_lock(match: re.Match[bytes]) -> bytes:
    space, id, delay, ttl = match.groups()
    durations = [duration(int(ns)).encode() if int(ns) else b"" for ns in (ttl, delay)]
    return b'"Lock":%b{"TTL":"%b","LockDelay":"%b","ID":%b}' % (space, *durations, id)


def without_secrets(variable: VariableData, access: Access) -> VariableData:
    """Omit the lock unless the caller has a management token, since the lock ID grants control of the lock."""
    if access.management:
        return variable
    visible = variable.copy()
    visible.pop("Lock", None)
    return visible


def invalid_variable(text: str) -> HttpError:
    return errors.ErrorAfterAuthorization(400, f"RPC Error:: 400,{text}")
