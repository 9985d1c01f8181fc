"""Queries the other members of a raftsim cluster that was started by hand.

A server knows only its peers' RPC addresses. An RPC port responds to an HTTP request with the URL of the server's API.
That doesn't work if the RPC ports use TLS or aren't reachable from this machine.

"""

from __future__ import annotations

import re
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from http.client import HTTPConnection, HTTPException
from typing import Final, cast

from raftsim.api_client.client import ApiError, Client, record
from raftsim.network.addresses import endpoint
from raftsim.network.wire.foreign_protocols import API_ADDRESS_MARKER
from raftsim.ops.why.status_facts import DEAD, MUTE
from raftsim.products.raftsim.endpoints import STATUS
from raftsim.server.status_types import ServerStatus

_TIMEOUT_S: Final = 1.5
_API: Final = re.compile(rf"{API_ADDRESS_MARKER} (https?://\S+)")
_MAX_BODY_BYTES: Final = 1 << 12


def reach_members(client: Client, own: ServerStatus) -> tuple[list[ServerStatus], dict[str, str]]:
    """The statuses of the members that answer, and the states of the processes of the others, by server id.

    `own`: the status of the server that `client` asks. If its own RPC port does not lead back to it, the addresses mean
    something else on this machine, and the result is empty.
    """
    servers = own["configuration"]["servers"]
    if not servers:
        return [], {}
    addresses = {server["id"]: server["address"] for server in servers}
    with ThreadPoolExecutor(max_workers=len(servers)) as pool:
        replies = dict(zip(addresses, pool.map(partial(_ask, client), addresses, addresses.values()), strict=True))
    if isinstance(replies.get(own["id"]), str | None):
        return [], {}
    statuses = [reply for reply in replies.values() if reply is not None and not isinstance(reply, str)]
    return statuses, {id: reply for id, reply in replies.items() if isinstance(reply, str)}


def _ask(client: Client, id: str, address: str) -> ServerStatus | str | None:
    """The status of this server, the state of its process if it gives none, or None if nothing is known."""
    connection = HTTPConnection(*endpoint(address), timeout=_TIMEOUT_S)
    try:
        connection.connect()
    except ConnectionRefusedError:
        return DEAD
    except OSError:
        return None
    try:
        connection.request("GET", "/")
        api = _API.search(connection.getresponse().read(_MAX_BODY_BYTES).decode(errors="replace"))
    except TimeoutError:
        return MUTE
    except (OSError, HTTPException):
        return None
    finally:
        connection.close()
    if api is None:
        return None
    member = Client(api[1], tls=client.tls)
    member.headers = {}  # no login of NOMAD_HTTP_AUTH for an address that another server names
    try:
        status = cast("ServerStatus", record(member.within(_TIMEOUT_S).read(STATUS)))
    except ApiError:
        return None
    return status if status.get("id") == id else None
