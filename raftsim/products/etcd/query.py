"""Query etcd's JSON gateway for the member list, and then query each member for its status."""

from __future__ import annotations

import os
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from http import HTTPStatus
from typing import Any, Final

from raftsim.api_client.client import ApiError, Client, Response
from raftsim.base.errors import Failure
from raftsim.products.etcd.endpoints import AUTHENTICATE, MEMBER_LIST, STATUS
from raftsim.products.etcd.output import from_gateway, read_members, read_statuses
from raftsim.products.observed_cluster import Observed, Server
from raftsim.products.query import MAX_URLS, first_answer, with_short_timeout
from raftsim.products.servers import Servers

_STATUS_TIMEOUT_S: Final = 3.0  # a running member responds immediately
_REFUSALS: Final = (HTTPStatus.BAD_REQUEST, HTTPStatus.UNAUTHORIZED, HTTPStatus.FORBIDDEN)


def ask_cluster(servers: Servers) -> list[Observed]:
    """Return the member list and the status of each member that responds. Raises ApiError.

    The token has the form `name:password`.
    """
    client, members = first_answer(servers.clients, lambda first: _members(with_short_timeout(first), servers.token))
    return [read_members(members), *_statuses(servers.clients, client, members)]


def _members(client: Client, user: str) -> tuple[Client, dict[str, Any]]:
    """Return the client that was authorized to read the member list, along with the list. Raises ApiError.

    Most releases allow anyone to list members, so the password is only sent if the server requires it.
    """
    response = client.ask(MEMBER_LIST, {})
    if response.status in _REFUSALS and user:
        name, _, password = user.partition(":")
        login = client.ask(AUTHENTICATE, {"name": name, "password": password or os.environ.get("ETCDCTL_PASSWORD", "")})
        client = client.without_nomad({"Authorization": str(_document(client, login)["token"])})
        response = client.ask(MEMBER_LIST, {})
    return client, from_gateway(_document(client, response))


def _document(client: Client, response: Response) -> dict[str, Any]:
    document = response.document()
    if (
        response.status == HTTPStatus.OK
        and isinstance(document, dict)
        and ("members" in document or "token" in document)
    ):
        return document
    reason = document.get("message", "") if isinstance(document, dict) else " ".join(response.text.split())[:200]
    hint = ""
    if "CommonName" in reason:  # With authentication on, the gateway rejects any certificate with a CommonName.
        hint = ". Use a client certificate without a CommonName, or saved output: raftsim twin members.txt status.txt"
    elif response.status in _REFUSALS:
        hint = ". etcd needs a user with the role root: set ETCDCTL_USER"
    raise ApiError(f"{client.address} answered {response.status} ({reason}){hint}", status=response.status)


def _statuses(user_clients: Sequence[Client], client: Client, members: dict[str, Any]) -> list[Observed]:
    """Fetch member statuses from the client URLs that etcd lists and from the addresses that the user provided."""
    clients = {known.address: known for known in user_clients}
    ids = {}
    for member in members["members"]:
        for url in member.get("clientURLs", ()):
            if (other := _client_at(client, str(url))) is not None and len(clients) < MAX_URLS:
                clients.setdefault(other.address, other)
                ids[other.address] = member["ID"]
    with ThreadPoolExecutor(max_workers=16) as pool:
        responses = dict(zip(clients, pool.map(_status, clients.values()), strict=True))
    statuses = {}
    refused = {}
    for address, response in responses.items():
        status = from_gateway(response.document()) if response is not None else None
        header = status.get("header") if isinstance(status, dict) else None
        if header and header.get("cluster_id") == members["header"]["cluster_id"]:
            statuses[header["member_id"]] = {"Endpoint": address, "Status": status}
        elif response is not None and address in ids:
            refused[ids[address]] = Server(f"{ids[address]:x}", up=True)
    if not statuses:
        return []
    observed = read_statuses(list(statuses.values()))
    rejecting = tuple(server for id, server in refused.items() if id not in statuses)
    queried_all = all(member["ID"] in ids.values() for member in members["members"] if member.get("name"))
    return [replace(observed, servers=observed.servers + rejecting, asked_all=queried_all)]


def _client_at(client: Client, url: str) -> Client | None:
    """Return a client for a member's URL, or None if it's a Unix socket or would downgrade from HTTPS to HTTP."""
    schemes = ("https",) if client.address.startswith("https:") else ("http", "https")
    try:
        return client.at(url) if url.partition("://")[0] in schemes else None
    except Failure:  # The URL isn't a valid address.
        return None


def _status(client: Client) -> Response | None:
    """Return a member's status response, or None if it doesn't respond."""
    try:
        return client.within(_STATUS_TIMEOUT_S).ask(STATUS, {})
    except ApiError:
        return None
