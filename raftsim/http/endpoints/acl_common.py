"""Helpers of the endpoints below /v1/acl/: the check that ACLs are on, pagination, JSON of tokens and policies."""

from __future__ import annotations

from base64 import b64encode
from bisect import bisect_left, bisect_right
from collections.abc import Callable, Generator, Iterable, Mapping
from datetime import UTC, datetime
from typing import Any, Final

from raftsim.http.go_json import is_pretty, list_in_slices, ordered_response
from raftsim.http.params import ReadParams, check_region
from raftsim.http.query import duration, parse_uint
from raftsim.http.request_response import JSON, HttpError, HttpRequest, HttpResponse, Newer, SlicedResponse, multierror
from raftsim.http.server_interface import AclFacts, ServerInfo
from raftsim.machine import acl_machine
from raftsim.machine.acl_commands import Role, add_command, create_command, plain_policies, role_ids
from raftsim.machine.acl_policy import rules_json
from raftsim.machine.acl_records import Token
from raftsim.machine.base import Slices
from raftsim.server.requests import Command, Outcome, Request

ZERO_TIME: Final = "0001-01-01T00:00:00Z"


def require_acl(request: HttpRequest, facts: ServerInfo) -> AclFacts:
    """Call it after all other checks of the request. Raises HttpError 400 if ACLs are off."""
    check_region(request.query, facts)
    if facts.acl is None:
        raise HttpError(400, "ACL support disabled")
    return facts.acl


def invalid(what: str, problem: str) -> HttpError:
    """The error for an invalid `what` (token or policy), in the format of Go's multierror, which Nomad uses."""
    return HttpError(400, f"{what} 0 invalid: {multierror(problem)}")


def store(token: Token) -> Generator[Request | Newer, Outcome, dict[str, Any]]:
    """Store a new token. Returns the result of the command. Raises HttpError if the token was not stored."""
    older = Command(create_command(token))
    stored: dict[str, Any] = (yield Newer(Command(add_command(token)), older)).value
    if stored["result"] == acl_machine.FULL:
        # The leader removes expired tokens late, or never if leaders change often. This makes room for the new one.
        stored = (yield older).value
    if stored["result"] == acl_machine.TAKEN:
        raise HttpError(400, "another token has this accessor or this secret; nothing was done")
    if stored["result"] == acl_machine.FULL:
        raise HttpError(400, f"there are {acl_machine.MAX_TOKENS} tokens, as many as there may be")
    return stored


def policies_changed(done: Mapping[str, Any]) -> HttpResponse:
    """The response for the result of a command that changes policies. Raises HttpError if there was no room."""
    if done["result"] == acl_machine.FULL:
        raise HttpError(400, f"there are {acl_machine.MAX_POLICIES} policies and roles, as many as there may be")
    return HttpResponse(200, {"X-Nomad-Index": str(done["index"])})


def list_response(
    request: HttpRequest,
    items: Iterable[dict[str, Any] | None],
    params: ReadParams,
    token_of: Callable[[dict[str, Any]], str],
    headers: dict[str, str],
) -> SlicedResponse:
    """The page that begins at `params.next_token`. `items` are sorted by token. None: it is not shown."""

    def body() -> Slices[list[bytes]]:
        listed = []
        for item in items:
            if item is not None:
                listed.append(item)
            yield
        page, next_token = _page(listed, params, token_of)
        if next_token:
            headers["X-Nomad-Nexttoken"] = next_token
        return (yield from list_in_slices(page, pretty=is_pretty(request)))

    headers["Content-Type"] = JSON
    return SlicedResponse(body(), headers)


def _page(
    items: list[dict[str, Any]], params: ReadParams, token_of: Callable[[dict[str, Any]], str]
) -> tuple[list[dict[str, Any]], str]:
    """The page, and the token of the next one. A page is found even if its first item was deleted."""

    def position(item: dict[str, Any]) -> tuple[int, str]:
        return _position(token_of(item))

    start, wanted = 0, _position(params.next_token)
    if params.next_token and items:
        if position(items[0]) > position(items[-1]):  # descending
            start = len(items) - bisect_right(items[::-1], wanted, key=position)
        else:
            start = bisect_left(items, wanted, key=position)
    end = start + params.per_page if params.per_page > 0 else len(items)
    return items[start:end], token_of(items[end]) if end < len(items) else ""


def _position(token: str) -> tuple[int, str]:
    """The sort key of a page token `<index>.<id>` or `<id>`."""
    number, dot, rest = token.partition(".")
    index = parse_uint(number)
    return (index, rest) if dot and isinstance(index, int) else (0, token)


def token_response(
    request: HttpRequest, token: Mapping[str, Any], roles: Mapping[str, str] | None, headers: Mapping[str, str]
) -> HttpResponse:
    """A whole token with its secret."""
    return ordered_response(request, whole(token, roles), headers)


def whole(token: Mapping[str, Any], roles: Mapping[str, str] | None) -> dict[str, Any]:
    """A token with its secret. The keys have Nomad's order."""
    ttl = duration(token["ttl_ns"]) if token["ttl_ns"] else ""
    return {"ExpirationTTL": ttl, "AccessorID": token["accessor"], "SecretID": token["secret"], **stub(token, roles)}


def stub(token: Mapping[str, Any], roles: Mapping[str, str] | None) -> dict[str, Any]:
    """A token without its secret, for lists. `roles`: the names of the roles that exist, by id; None if not known."""
    ids = role_ids(token["policies"])
    links = [{"ID": id, "Name": roles[id] if roles else ""} for id in ids if roles is None or id in roles]
    return {
        "AccessorID": token["accessor"],
        "Name": token["name"],
        "Type": token["type"],
        "Policies": plain_policies(token["policies"]) or None,
        "Roles": links or None,
        "Global": token["is_global"],
        "Hash": _hash(token),
        "CreateTime": time(token["create_ns"]) or ZERO_TIME,
        "ExpirationTime": time(token["expires_ns"]),
        "CreateIndex": token["create_index"],
        "ModifyIndex": token["modify_index"],
    }


def whole_policy(policy: Mapping[str, Any]) -> dict[str, Any]:
    """A policy with its rules."""
    return {**policy_stub(policy), "Rules": policy["text"], "RulesJSON": rules_json(policy["text"])}


def shown_role(role: Role) -> dict[str, Any]:
    return {
        "CreateIndex": role.create_index,
        "Description": role.description,
        "Hash": b64encode(role.hash).decode(),
        "ID": role.id,
        "ModifyIndex": role.modify_index,
        "Name": role.name,
        "Policies": [{"Name": name} for name in role.policies],
    }


def policy_stub(policy: Mapping[str, Any]) -> dict[str, Any]:
    """A policy without its rules."""
    return {
        "CreateIndex": policy["create_index"],
        "Description": policy["description"],
        "Hash": _hash(policy),
        "JobACL": None,
        "ModifyIndex": policy["modify_index"],
        "Name": policy["name"],
    }


def time(ns: int) -> str | None:
    """Nanoseconds since 1970 in RFC 3339, without trailing zeros; None for 0, which means no time."""
    if not ns:
        return None
    seconds, fraction = divmod(ns, 10**9)
    text = datetime.fromtimestamp(seconds, UTC).strftime("%Y-%m-%dT%H:%M:%S")
    return text + (f".{fraction:09d}".rstrip("0") if fraction else "") + "Z"


def _hash(record: Mapping[str, Any]) -> str | None:
    return b64encode(record["hash"]).decode() if record["hash"] else None
