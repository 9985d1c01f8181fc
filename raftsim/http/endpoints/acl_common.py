"""Helpers that the endpoints under /v1/acl/ share: checking that ACLs are enabled, and storing changes."""

from __future__ import annotations

import uuid
from collections.abc import Generator, Mapping
from typing import Any, Final

from raftsim.http.errors import HttpError, multierror
from raftsim.http.node_requests import Newer
from raftsim.http.params import check_region
from raftsim.http.request_response import HttpRequest, HttpResponse
from raftsim.http.server_interface import AclFacts, ServerInfo
from raftsim.machine import acl_machine
from raftsim.machine.acl_commands import add_command, create_command
from raftsim.machine.acl_records import Token
from raftsim.server.requests import Command, Outcome, Query, Request

STORED_OBJECTS: Final = Query(("acl-policies",))  # where objects without an effect are stored, too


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


def object_id(kind: str, name: str = "") -> str:
    """The id under which an object is stored: the same on all servers, and another one for each kind and name."""
    return str(uuid.uuid5(uuid.NAMESPACE_OID, f"{kind}/{name}"))
