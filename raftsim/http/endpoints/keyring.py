"""Handle /v1/operator/keyring/ and /.well-known/jwks.json.

The root keys go through the same states as Nomad's, but they don't encrypt or sign any data. They exist because
operators rehearse key rotation, and because clients wait for a public key to appear.
"""

import heapq
import uuid
from base64 import urlsafe_b64encode
from collections.abc import Callable, Generator, Mapping
from hashlib import shake_256
from typing import Any, Final

from raftsim.http.blocking_queries import blocking_query
from raftsim.http.endpoints.acl_common import STORED_OBJECTS, policy_change_response, store_if_unchanged
from raftsim.http.errors import HttpError
from raftsim.http.go_json import json_response
from raftsim.http.go_values import parse_bool, parse_int, quote
from raftsim.http.node_requests import Attempt, Steps, computed, node_handler
from raftsim.http.notes import NOT_ENCRYPTED, NOTE
from raftsim.http.params import consistency_headers, regional_params
from raftsim.http.request_response import HttpRequest
from raftsim.http.server_interface import ServerInfo
from raftsim.machine import root_keys
from raftsim.machine.acl_machine import CHANGED
from raftsim.machine.acl_records import PolicyData
from raftsim.machine.base import Slices
from raftsim.machine.root_keys import ACTIVE, INACTIVE, MAX_ROOT_KEYS, PREPUBLISHED, Keyring, RootKey, is_in_use
from raftsim.machine.variable_table import VariableList
from raftsim.server.requests import OK, Query

KEYRING: Final = "/v1/operator/keyring/"
_KEY_BYTES: Final = 256
_NOTE: Final = {NOTE: NOT_ENCRYPTED}
# A local read is enough, because it follows a linearizable one.
_ALL_VARIABLES: Final = Query(("list", "*", ""), stale=True)

Change = Callable[[Keyring, list[int]], Keyring]  # receives the keyring and the variables' modify times


@node_handler
def keyring(request: HttpRequest, info: ServerInfo) -> Steps:
    """List the root keys, add one, or delete one."""
    match (request.method.replace("POST", "PUT"), *request.path.removeprefix(KEYRING).split("/")):
        case ("GET", "keys"):
            keys, headers = yield from _read(request, info)
            return json_response(request, [_render(key) for key in keys], headers | _NOTE)
        case ("PUT", "rotate"):
            return (yield from _rotate(request, info))
        case ("DELETE", "key", id):
            return (yield from _delete(request, info, id))
    raise HttpError(405, "Invalid method")


@node_handler
def signing_keys(request: HttpRequest, info: ServerInfo) -> Steps:
    """List a public key for each root key, as Nomad does for its workload identities."""
    keys, headers = yield from _read(request, info)
    return json_response(request, {"keys": [_public_key(key, info) for key in keys]}, headers)


def _read(request: HttpRequest, info: ServerInfo) -> Generator[Any, Any, tuple[list[RootKey], dict[str, str]]]:
    """Return the keys, sorted by ID as in Nomad, and the response headers."""
    params = regional_params(request, info)
    stored = (yield blocking_query(root_keys.QUERY, params, info)).value
    keys = sorted(_keyring(stored["policy"], info).keys, key=lambda key: key.id)
    return keys, consistency_headers(stored["index"], params, info)


def _rotate(request: HttpRequest, info: ServerInfo) -> Steps:
    publish_text = request.query.first("publish_time") or "0"
    publish_ns = parse_int(publish_text, bits=64)
    if isinstance(publish_ns, str):
        raise HttpError(500, f"invalid publish_time: strconv.ParseInt: parsing {quote(publish_text)}: {publish_ns}")
    regional_params(request, info)
    full = "full" in request.query and parse_bool(request.query.first("full")) is not False
    if full and publish_ns > 0:
        raise HttpError(500, "keyring cannot be prepublished and full rotated at the same time")
    key = RootKey(info.new_id(), PREPUBLISHED if publish_ns > 0 else ACTIVE, info.wall_ns(), max(publish_ns, 0))

    def rotated(current: Keyring, write_times_ns: list[int]) -> Keyring:
        changed = current.with_key(key)
        if key.state == ACTIVE:
            changed = changed.activated(key.id, info.wall_ns())
        return _within_limit(changed.rekeyed() if full else changed, write_times_ns)

    result = yield from _change(info, rotated, needs_variables=lambda current: len(current.keys) >= MAX_ROOT_KEYS)
    headers = {**policy_change_response(result).headers, **_NOTE}
    return json_response(request, {"Index": result["index"], "Key": _render(key)}, headers)


def _within_limit(current: Keyring, write_times_ns: list[int]) -> Keyring:
    """Drop the oldest unused key if there are too many. Nomad's garbage collector also drops those eventually."""
    if len(current.keys) <= MAX_ROOT_KEYS:
        return current
    for key in current.keys:
        if key.state == INACTIVE and not is_in_use(key, write_times_ns):
            return current.without(key.id)
    raise HttpError(
        400,
        f"can't add a root key: all {MAX_ROOT_KEYS} keys are in use or prepublished. "
        "Do a full rotation, or remove a prepublished key",
    )


def _delete(request: HttpRequest, info: ServerInfo, id: str) -> Steps:
    force = parse_bool(request.query.first("force") or "false")
    if force is None:
        raise HttpError(422, "invalid force parameter")
    regional_params(request, info)

    def removed(current: Keyring, write_times_ns: list[int]) -> Keyring:
        key = current.get(id)
        if key is None:
            raise HttpError(500, "root key not found" if id else "root key ID is required")
        if key.state == ACTIVE:
            raise HttpError(500, "active root key cannot be deleted - call rotate first")
        if is_in_use(key, write_times_ns) and not force:
            raise HttpError(500, "root key in use, cannot delete")
        return current.without(id)

    result = yield from _change(info, removed, needs_variables=lambda _: not force)
    headers = {**policy_change_response(result).headers, **_NOTE}
    return json_response(request, {"Index": result["index"]}, headers)


def _change(
    info: ServerInfo, change: Change, *, needs_variables: Callable[[Keyring], bool]
) -> Generator[Any, Any, Mapping[str, Any]]:
    """Apply `change` to the stored keyring, retrying after a concurrent change. Returns the command's result."""
    while True:
        stored = (yield STORED_OBJECTS).value
        policy = next((view for view in stored["policies"] if view["name"] == root_keys.POLICY_NAME), None)
        current = _keyring(policy, info)
        write_times_ns = (yield from _write_times()) if needs_variables(current) else []
        result = yield from store_if_unchanged(stored["index"], change(current, write_times_ns).command())
        if result["result"] != CHANGED:
            return result


def _write_times() -> Generator[Any, Any, list[int]]:
    """Return the modify time of every variable, in order. A custom state machine has no variables."""
    outcome = yield Attempt(_ALL_VARIABLES)
    variables = outcome.value.get("variables") if outcome.kind == OK and isinstance(outcome.value, dict) else None
    return (yield from computed(_sorted_modify_times(variables))) if isinstance(variables, VariableList) else []


def _sorted_modify_times(variables: VariableList) -> Slices[list[int]]:
    runs = []
    for part in variables.parts():
        runs.append(sorted(variable["ModifyTime"] for variable in part.metadata()))
        yield
    times_ns = []
    for time_ns in heapq.merge(*runs):
        times_ns.append(time_ns)
        yield
    return times_ns


def _keyring(policy: PolicyData | None, info: ServerInfo) -> Keyring:
    return Keyring.initial(initial_key_id(info.cluster_id)) if policy is None else Keyring.stored(policy)


def initial_key_id(cluster_id: str) -> str:
    return str(uuid.uuid5(uuid.NAMESPACE_OID, cluster_id))


def _render(key: RootKey) -> dict[str, Any]:
    return {
        "Algorithm": "aes256-gcm",
        "CreateIndex": key.create_index,
        "CreateTime": key.create_ns,
        "KeyID": key.id,
        "ModifyIndex": key.modify_index,
        "PublishTime": key.publish_ns,
        "State": key.state,
    }


def _public_key(key: RootKey, info: ServerInfo) -> dict[str, str]:
    """Return a well-formed RSA key. Its modulus is a hash, so there's no matching private key."""
    seed = info.cluster_id if key.id == initial_key_id(info.cluster_id) else key.id  # as published by earlier releases
    modulus_bytes = bytearray(shake_256(seed.encode()).digest(_KEY_BYTES))
    modulus_bytes[0] |= 0x80  # Make the modulus full-length and odd, like any product of two large primes.
    modulus_bytes[-1] |= 1
    modulus = urlsafe_b64encode(modulus_bytes).rstrip(b"=").decode()
    return {"alg": "RS256", "e": "AQAB", "kid": key.id, "kty": "RSA", "n": modulus, "use": "sig"}
