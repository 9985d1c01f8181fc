"""Parse and validate the body of a request to create or update an ACL token."""

from collections.abc import Mapping
from datetime import datetime
from typing import Any, Final

from raftsim.http.endpoints import acl_json
from raftsim.http.endpoints.acl_common import invalid
from raftsim.http.errors import HttpError
from raftsim.http.go_json import check_fields, check_strings, decode_body, duration_ns, kind
from raftsim.http.go_values import duration
from raftsim.http.request_response import HttpRequest
from raftsim.http.server_interface import AclInfo, ServerInfo
from raftsim.machine import acl_commands, acl_roles
from raftsim.machine.acl_commands import MAX_POLICIES_PER_TOKEN, is_uuid
from raftsim.machine.acl_records import CLIENT, MANAGEMENT, Token, TokenData
from raftsim.machine.acl_roles import Role

_TOKEN_TYPE: Final = "structs.ACLToken"
_KINDS: Final = {  # the JSON type of each field, keyed by lowercase name
    "accessorid": "string",
    "secretid": "string",
    "name": "string",
    "type": "string",
    "policies": "array",
    "roles": "array",
    "global": "bool",
    "expirationtime": "string",
}


def token_body(request: HttpRequest) -> Mapping[str, Any]:
    """Return the body's fields, keyed by lowercase name. Raises HttpError if a field has the wrong JSON type."""
    body = decode_body(request, _TOKEN_TYPE)
    check_fields(body, _TOKEN_TYPE, **_KINDS)
    check_strings(body.get("policies") or [], f"{_TOKEN_TYPE}.policies")
    policies = body.get("policies")
    return {**body, "policies": acl_roles.stored_policies(policies or []), "has_empty_list": policies == []}


def with_role_links(body: Mapping[str, Any], existing_roles: Mapping[str, Role]) -> Mapping[str, Any]:
    """Return `body` with its roles added to its policies, which is how role links are stored.

    Raises HttpError if a role isn't in `existing_roles`.
    """
    policies = list(body.get("policies") or [])
    by_name = {role.name: role for role in reversed(list(existing_roles.values()))}
    for entry in body["roles"]:
        link = {name.lower(): value for name, value in entry.items()} if isinstance(entry, dict) else {}
        key = link.get("id") or link.get("name") or ""
        known = existing_roles if link.get("id") else by_name
        if not isinstance(key, str) or key not in known:
            raise HttpError(400, f"cannot find role {key}")
        if (stored := acl_roles.policy_name(known[key].id)) not in policies:
            policies.append(stored)
    return {**body, "policies": policies}


def new_token(acl: AclInfo, info: ServerInfo, body: Mapping[str, Any]) -> Token:
    """Build the token that `body` describes.

    The accessor ID and secret are generated unless `body` supplies them, which is allowed only for client tokens.
    Raises HttpError if the token is invalid.
    """
    accessor = (body.get("accessorid") or "").lower()
    secret = (body.get("secretid") or "").lower()
    if not accessor:
        if secret:
            raise invalid("token", "a secret ID requires an accessor ID")
        accessor, secret = info.new_id(), info.new_id()
    elif body.get("type") != CLIENT:
        raise invalid("token", "only client tokens can be created with a custom accessor ID and secret ID")
    elif not (is_uuid(accessor) and is_uuid(secret)):
        raise invalid("token", "accessor ID and secret ID must be UUIDs")
    return _token(acl, info.wall_ns(), body, accessor, secret)


def check_unchanged(body: Mapping[str, Any], old: TokenData) -> None:
    """Raise HttpError if `body` changes the secret or expiration of the token `old`. Omitted fields are unchanged."""
    if (body.get("secretid") or old["secret"]).lower() != old["secret"]:
        raise invalid("token", "cannot update secret ID")
    if _ttl(body) not in (0, old["ttl_ns"]):
        raise invalid("token", "cannot update expiration TTL")
    if _time(body) not in (0, _time({"expirationtime": acl_json.format_time(old["expires_ns"])})):
        raise invalid("token", "cannot update expiration time")


def _token(acl: AclInfo, now_ns: int, body: Mapping[str, Any], accessor: str, secret: str) -> Token:
    name, type, policies, is_global = token_attributes(body)
    ttl_ns = _ttl(body)
    expires_ns = _time(body)
    if ttl_ns and not expires_ns:
        expires_ns = now_ns + ttl_ns
    if expires_ns and expires_ns < now_ns + acl.min_ttl_ns:
        raise invalid("token", f"expiration time cannot be less than {duration(acl.min_ttl_ns)} in the future")
    if expires_ns > now_ns + acl.max_ttl_ns:
        raise invalid("token", f"expiration time cannot be more than {duration(acl.max_ttl_ns)} in the future")
    return Token(
        accessor,
        secret,
        name=name,
        type=type,
        policies=policies,
        is_global=is_global,
        create_ns=now_ns,
        expires_ns=expires_ns,
        ttl_ns=ttl_ns,
    )


def token_attributes(body: Mapping[str, Any]) -> tuple[str, str, tuple[str, ...], bool]:
    """Return the token's name, type, policies, and global flag. Raises HttpError if any of them is invalid."""
    name = body.get("name") or ""
    type = body.get("type") or ""
    policies = tuple(body.get("policies") or [])
    if len(name) > acl_commands.MAX_NAME_CHARS:
        raise invalid("token", "token name too long")
    if type == CLIENT and not policies:
        raise invalid("token", "client token missing policies or roles")
    if type == MANAGEMENT and policies:
        raise invalid("token", "management token cannot be associated with policies or roles")
    if type not in (CLIENT, MANAGEMENT):
        raise invalid("token", "token type must be client or management")
    if len(policies) > MAX_POLICIES_PER_TOKEN:
        raise invalid("token", f"a token can have at most {MAX_POLICIES_PER_TOKEN} policies")
    if body.get("has_empty_list") and len(policies) < MAX_POLICIES_PER_TOKEN:
        policies = (*policies, acl_roles.EMPTY_LIST)
    return name, type, policies, bool(body.get("global"))


def _ttl(body: Mapping[str, Any]) -> int:
    """Return the TTL in nanoseconds. The body may specify it as a number or as a duration string."""
    ttl = body.get("expirationttl") or 0
    if isinstance(ttl, str):
        ttl = duration_ns(ttl)
    if not isinstance(ttl, int | float) or not float(ttl).is_integer():
        raise HttpError(400, f"json: cannot unmarshal {kind(ttl)} into Go struct field {_TOKEN_TYPE}.ExpirationTTL")
    if ttl < 0:
        raise invalid("token", f"token expiration TTL '{duration(int(ttl))}' should not be negative")
    return int(ttl)


def _time(body: Mapping[str, Any]) -> int:
    text = body.get("expirationtime") or ""
    if not text:
        return 0
    try:
        timestamp = datetime.fromisoformat(text)
        if timestamp.tzinfo is None:
            raise ValueError
        return int(timestamp.timestamp()) * 10**9 + timestamp.microsecond * 1000
    except ValueError, OverflowError:
        raise HttpError(400, f'parsing time "{text[:40]}": not a valid RFC 3339 timestamp') from None
