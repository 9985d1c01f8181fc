"""Handle /v1/raftsim/compaction, which reads and changes the thresholds for taking a snapshot."""

from dataclasses import fields
from typing import Final

from raftsim.http.errors import HttpError
from raftsim.http.go_json import decode_body, json_response
from raftsim.http.node_requests import Attempt, Steps, node_handler
from raftsim.http.outcome_errors import failure_response
from raftsim.http.request_response import HttpRequest
from raftsim.http.server_interface import ServerInfo
from raftsim.server.requests import INVALID, OK, SetCompaction

_POLICY: Final = tuple(field.name for field in fields(SetCompaction))


@node_handler
def compaction(request: HttpRequest, info: ServerInfo) -> Steps:
    """Respond with the snapshot thresholds. PUT overrides the specified thresholds until the server restarts."""
    if request.method == "GET":
        return json_response(request, info.node.status()["compaction"])
    outcome = yield Attempt(_policy(request))
    if outcome.kind == OK:
        return json_response(request, SetCompaction.value_of(outcome))
    if outcome.reason == INVALID:
        raise HttpError(400, outcome.detail)
    return failure_response(outcome)


def _policy(request: HttpRequest) -> SetCompaction:
    settings = decode_body(request, "raftsim.Compaction")
    for name, value in settings.items():
        if name not in _POLICY:
            raise HttpError(400, f'unknown compaction setting "{name}" (expected one of {", ".join(_POLICY)})')
        if type(value) is not float or not value.is_integer():
            raise HttpError(400, f'"{name}" must be an integer')
    return SetCompaction(**{name: int(value) for name, value in settings.items()})
