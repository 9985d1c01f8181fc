"""Handle /v1/raftsim/fault and /v1/raftsim/fault/link, which inject faults into a server started with `-faults`."""

from typing import TYPE_CHECKING

from raftsim.base.log_markers import CLOCK_JUMP
from raftsim.http.errors import HttpError
from raftsim.http.go_json import decode_body, json_response
from raftsim.http.request_response import HttpRequest, HttpResponse
from raftsim.http.server_interface import ServerInfo

if TYPE_CHECKING:  # simulated servers run these handlers too, and must not import asyncio
    from raftsim.network.faults import Faults


def link_fault(request: HttpRequest, info: ServerInfo) -> HttpResponse:
    """Report the blocked peers and the number of dropped messages. PUT replaces the set of blocked peers first."""
    faults = _allowed_faults(request, info).links
    if request.method == "PUT":
        faults.block(_peer_ids(request))
    return json_response(request, {"blocked": sorted(faults.blocked), "dropped": faults.dropped})


def fault(request: HttpRequest, info: ServerInfo) -> HttpResponse:
    """Report the injected faults and their effects so far. PUT changes the faults first."""
    faults = _allowed_faults(request, info)
    headers = {}
    if request.method == "PUT":
        sections = decode_body(request, "raftsim.Fault")
        before_s = faults.clock.now() if "clock" in sections else None
        try:
            faults.change(sections)
        except ValueError as error:
            raise HttpError(400, str(error)) from None
        if before_s is not None:
            headers[CLOCK_JUMP] = f"{faults.clock.now() - before_s:.3f}"
    return json_response(request, {**faults.report(), "active": faults.active()}, headers)


def _allowed_faults(request: HttpRequest, info: ServerInfo) -> Faults:
    if info.faults is None:
        raise HttpError(403, "this server was started without -faults")
    if not is_loopback(request.remote):
        raise HttpError(403, "faults can only be injected from the host that this server runs on")
    return info.faults


def _peer_ids(request: HttpRequest) -> list[str]:
    ids = decode_body(request, "raftsim.LinkFault").get("block")
    if not isinstance(ids, list) or not all(isinstance(id, str) for id in ids):
        raise HttpError(400, '"block" must be a list of server IDs')
    return ids


def is_loopback(remote: str) -> bool:
    return remote == "::1" or remote.removeprefix("::ffff:").startswith("127.")
