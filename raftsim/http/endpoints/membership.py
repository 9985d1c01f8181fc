"""Handle /v1/raftsim/members, which reads and changes the voters and non-voters.

Nomad has no such endpoint, because only its autopilot can make these changes.
"""

from typing import Any, Final

from raftsim.http.errors import HttpError
from raftsim.http.go_json import decode_body, json_response
from raftsim.http.node_requests import Attempt, Steps, node_handler, result_of
from raftsim.http.outcome_errors import failure_response, not_found
from raftsim.http.params import check_region, regional_params
from raftsim.http.request_response import HttpRequest, HttpResponse
from raftsim.http.server_interface import ServerInfo
from raftsim.machine.acl_commands import is_uuid
from raftsim.network.addresses import endpoint
from raftsim.raft.roles import LEARNER, REMOVE, VOTER
from raftsim.server import requests
from raftsim.server.requests import OK, ChangeMembership, ReadMembership

MAX_CHANGES: Final = 25  # per request
_OPS: Final = {"voter": VOTER, "non-voter": LEARNER, "remove": REMOVE}
_NEEDS_ID: Final = (
    ". To add a new server in Raft protocol 3, also specify its ID (-peer-id). "
    'The new server reports it as "id" at /v1/raftsim/status'
)
_KEYS: Final = ("op", "id", "address")


@node_handler
def members(request: HttpRequest, info: ServerInfo) -> Steps:
    """List the members. For PUT, apply the changes in the body atomically and respond once they're committed."""
    if request.method == "GET":
        stale = regional_params(request, info).stale
        return json_response(request, (yield from result_of(ReadMembership(stale=stale))))
    changes = _changes(request, info)
    check_region(request.query, info)
    outcome = yield Attempt(ChangeMembership(changes))
    if outcome.kind == OK:
        return HttpResponse()
    if outcome.reason == requests.INVALID:
        raise HttpError(400, f"nothing was changed: {outcome.detail}")
    if outcome.reason == requests.NOT_FOUND:
        may_be_new = (LEARNER, "", outcome.detail.get("address")) in changes
        raise HttpError(400, not_found(**outcome.detail) + (_NEEDS_ID if may_be_new else ""))
    return failure_response(outcome)


def _changes(request: HttpRequest, info: ServerInfo) -> tuple[tuple[str, str, str], ...]:
    changes = decode_body(request, "raftsim.Changes").get("changes")
    if not isinstance(changes, list) or not 0 < len(changes) <= MAX_CHANGES:
        raise HttpError(400, f'"changes" must be a list of 1 to {MAX_CHANGES} objects')
    return tuple(_change(number, item, info.raft_protocol) for number, item in enumerate(changes, 1))


def _change(number: int, item: Any, raft_protocol: int) -> tuple[str, str, str]:
    if not isinstance(item, dict) or not item.keys() <= set(_KEYS):
        raise HttpError(400, f"change {number}: expected an object with the keys {', '.join(_KEYS)}")
    op, id, address = (item.get(key, "") for key in _KEYS)
    if not isinstance(op, str) or op not in _OPS:
        raise HttpError(400, f'change {number}: "op" must be one of {", ".join(_OPS)}')
    if not isinstance(id, str) or not isinstance(address, str) or not (id or address):
        raise HttpError(400, f'change {number}: specify the server with "id" or "address"')
    is_address = raft_protocol == 2 and not is_uuid(id)  # a UUID identifies a server that uses Raft protocol 3
    try:
        # Don't validate removals, because an earlier release may have added a server with an invalid address.
        if op != "remove":
            if address:
                endpoint(address)
            if id and is_address:
                endpoint(id)
    except ValueError as error:
        raise HttpError(400, f"change {number}: {error}") from None
    if is_address:
        if id and address and id != address:
            raise HttpError(400, f"change {number}: with raft_protocol 2, a server's ID must match its address")
        id = address = id or address
    return _OPS[op], id, address
