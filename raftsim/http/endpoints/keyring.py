"""Handle /v1/operator/keyring/ and /.well-known/jwks.json with a single placeholder root key.

The key doesn't encrypt or sign any data. It exists because operators rehearse key rotation, and because clients wait
for a public key to appear.
"""

from __future__ import annotations

import uuid
from base64 import urlsafe_b64encode
from collections.abc import Mapping, Sequence
from hashlib import shake_256
from typing import Any, Final

from raftsim.http.blocking_queries import blocking_query
from raftsim.http.endpoints.acl_common import STORED_OBJECTS, object_id, policy_change_response
from raftsim.http.errors import HttpError
from raftsim.http.go_json import json_response
from raftsim.http.node_requests import Steps, node_handler
from raftsim.http.params import consistency_headers, regional_params
from raftsim.http.request_response import HttpRequest
from raftsim.http.server_interface import ServerInfo
from raftsim.machine.acl_roles import objects, put_object_command
from raftsim.server.requests import Command, ReadMembership

KEYRING: Final = "/v1/operator/keyring/"
_ROOT_KEY: Final = "RootKey"
_KEY_BYTES: Final = 256


@node_handler
def keyring(request: HttpRequest, info: ServerInfo) -> Steps:
    """List, rotate, or delete the root key.

    `keys` lists the key and `rotate` replaces it. Deleting `key/ID` always fails, because old keys aren't kept.
    """
    action = (request.method.replace("POST", "PUT"), *request.path.removeprefix(KEYRING).split("/"))
    params = regional_params(request, info)
    match action:
        case ("GET", "keys"):
            stored = (yield blocking_query(STORED_OBJECTS.query, params)).value
            key = _root_key(stored["policies"], info)
            return json_response(request, [key], consistency_headers(stored["index"], params, info))
        case ("PUT", "rotate"):
            if request.query.first("publish_time") not in ("", "0"):
                raise HttpError(
                    501,
                    "raftsim has a single root key and can't prepublish a new one; omit publish_time to rotate "
                    "immediately",
                )
            content = {_ROOT_KEY: info.new_id(), "CreateTime": info.wall_ns()}
            result = (yield Command(put_object_command(object_id(_ROOT_KEY), "", content))).value
            headers = policy_change_response(result).headers
            key = _root_key((yield STORED_OBJECTS).value["policies"], info)
            return json_response(request, {"Index": result["index"], "Key": key}, headers)
        case ("DELETE", "key", id):
            if id == _root_key((yield STORED_OBJECTS).value["policies"], info)["KeyID"]:
                raise HttpError(500, "active root key cannot be deleted - call rotate first")
            raise HttpError(500, "root key not found")
    raise HttpError(405, "Invalid method")


def _root_key(policies: Sequence[Mapping[str, Any]], info: ServerInfo) -> dict[str, Any]:
    """Return the current root key. The initial key is derived from the cluster ID and has no creation time."""
    initial_key = {_ROOT_KEY: str(uuid.uuid5(uuid.NAMESPACE_OID, info.cluster_id)), "CreateTime": 0, "modify_index": 1}
    [key] = objects(policies, _ROOT_KEY) or [initial_key]
    return {
        "Algorithm": "aes256-gcm",
        "CreateIndex": key["modify_index"],
        "CreateTime": key["CreateTime"],
        "KeyID": key[_ROOT_KEY],
        "ModifyIndex": key["modify_index"],
        "PublishTime": 0,
        "State": "active",
    }


@node_handler
def signing_keys(request: HttpRequest, info: ServerInfo) -> Steps:
    """List the public keys for Nomad's workload identities.

    raftsim doesn't sign anything, but clients wait for a key to appear, so every server reports the same well-formed
    key. Its modulus is a hash of the cluster ID rather than the product of two known primes, so there's no matching
    private key.
    """
    params = regional_params(request, info)
    index = (yield ReadMembership(stale=params.stale)).value["index"]
    return json_response(request, {"keys": [_key(info.cluster_id)]}, consistency_headers(index, params, info))


def _key(cluster_id: str) -> dict[str, str]:
    modulus_bytes = bytearray(shake_256(cluster_id.encode()).digest(_KEY_BYTES))
    modulus_bytes[0] |= 0x80  # Make the modulus full-length and odd, like any product of two large primes.
    modulus_bytes[-1] |= 1
    modulus = urlsafe_b64encode(modulus_bytes).rstrip(b"=").decode()
    kid = uuid.uuid5(uuid.NAMESPACE_OID, cluster_id)
    return {"alg": "RS256", "e": "AQAB", "kid": str(kid), "kty": "RSA", "n": modulus, "use": "sig"}
