"""Shared helpers for the /v1/acl/ endpoints, which check that ACLs are enabled and store changes."""

import uuid
from collections.abc import Generator, Mapping
from typing import Any, Final

from raftsim.http.errors import HttpError, multierror
from raftsim.http.params import check_region
from raftsim.http.request_response import HttpRequest, HttpResponse
from raftsim.http.server_interface import AclInfo, ServerInfo
from raftsim.machine import acl_machine
from raftsim.machine.acl_commands import add_command, create_command, if_unchanged_command
from raftsim.machine.acl_records import Token
from raftsim.server.requests import Command, Outcome, Query, Request

# Objects that have no effect in raftsim are stored alongside the policies.
STORED_OBJECTS: Final = Query(("acl-policies",))


def require_acl(request: HttpRequest, info: ServerInfo) -> AclInfo:
    """Return the server's ACL settings, or raise HttpError 400 if ACLs are disabled.

    Call this after all other validation of the request.
    """
    check_region(request.query, info)
    if info.acl is None:
        raise HttpError(400, "ACL support disabled")
    return info.acl


def invalid(kind: str, problem: str) -> HttpError:
    """Return the error for an invalid token, policy, or role, in the Go multierror format that Nomad uses."""
    return HttpError(400, f"{kind} 0 invalid: {multierror(problem)}")


def store(token: Token) -> Generator[Request, Outcome, dict[str, Any]]:
    """Store a new token and return the command's result. Raises HttpError if the token wasn't stored."""
    result: dict[str, Any] = (yield Command(add_command(token))).value
    if result["result"] == acl_machine.FULL:
        # The leader removes expired tokens only after a delay, and may never do so if leadership changes often. The
        # other command removes them itself, which frees up space for the new token.
        result = (yield Command(create_command(token))).value
    if result["result"] == acl_machine.TAKEN:
        raise HttpError(400, "another token already uses this accessor ID or secret ID; nothing was changed")
    if result["result"] == acl_machine.FULL:
        raise HttpError(400, f"can't create token: the limit of {acl_machine.MAX_TOKENS} tokens has been reached")
    return result


def store_if_unchanged(policies_index: int, command: bytes) -> Generator[Request, Outcome, dict[str, Any]]:
    """Apply a policy command unless a policy has changed since `policies_index`, and return the command's result."""
    conditional = Command(if_unchanged_command(policies_index, command))
    result: dict[str, Any] = (yield conditional).value
    return result


def policy_change_response(result: Mapping[str, Any]) -> HttpResponse:
    """Return the response for a command that changes policies. Raises HttpError if the policy limit was reached."""
    if result["result"] == acl_machine.FULL:
        raise HttpError(400, f"the limit of {acl_machine.MAX_POLICIES} policies and roles has been reached")
    return HttpResponse(200, {"X-Nomad-Index": str(result["index"])})


def object_id(kind: str, name: str = "") -> str:
    """Return the ID under which an object is stored. It's unique to the kind and name, and the same on every server."""
    return str(uuid.uuid5(uuid.NAMESPACE_OID, f"{kind}/{name}"))
