"""Asks the servers of a real cluster for its members and their states, with requests that only read."""

from __future__ import annotations

import os
import socket
import time
from collections.abc import Callable, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from http import HTTPStatus
from typing import Any, Final, TypeVar
from urllib.parse import urlsplit

from raftsim.api_client.client import Answer, ApiError, Client
from raftsim.base.errors import Failure
from raftsim.network.addresses import endpoint
from raftsim.products.find_cluster import SEAL_OF_VAULT, STATUS, Servers
from raftsim.products.observed_cluster import CONSUL, ETCD, NOMAD, RAFTSIM, VAULT, Observed, Server, View
from raftsim.products.read_output import from_gateway, read_document, read_members, read_statuses

T = TypeVar("T")

_CONFIGURATION: Final = "/v1/operator/raft/configuration"
_OF_VAULT: Final = "/v1/sys/storage/raft/configuration"
_LEADER_OF_VAULT: Final = "/v1/sys/leader"
_HEALTH: Final = "/v1/operator/autopilot/health"
_MEMBERS: Final = "/v1/agent/members"  # also without a leader
_DETAILS: Final = {
    NOMAD: (_HEALTH, _MEMBERS),
    CONSUL: (_HEALTH, "/v1/operator/autopilot/state", _MEMBERS),
    VAULT: ("/v1/sys/storage/raft/autopilot/state",),
    RAFTSIM: (_HEALTH, _MEMBERS),
}
_RIGHTS: Final = {
    NOMAD: "Nomad needs a token with operator:read: set NOMAD_TOKEN",
    CONSUL: "Consul needs a token with operator:read: set CONSUL_HTTP_TOKEN",
    VAULT: f'Vault needs a token whose policy has "read" for {_OF_VAULT.removeprefix("/v1/")}: set VAULT_TOKEN',
    RAFTSIM: "raftsim needs a token with operator:read: set NOMAD_TOKEN",
}
_VAULT_ELECTS: Final = "An election can take half a minute; if it lasts, see on each server: vault status"
_FORWARDED_S: Final = 4.0  # a leader that works answers sooner; without one, Nomad answers after 5 s
_PORT_S: Final = 2.0
NEXT_REPORT_S: Final = 4.0  # the autopilot makes one every 2 s
_AGAIN_S: Final = 0.25


class Election(ApiError):
    """The servers tell nothing now, and may do so in a few seconds."""


def ask_cluster(servers: Servers) -> list[Observed]:
    """The cluster as its servers describe it, in several parts. Raises ApiError and Unreadable."""
    if servers.product == ETCD:
        return ask_etcd(servers.clients, servers.token)
    product = servers.product or NOMAD
    outputs = _first_answer(servers.clients, lambda client: _described(client, product))
    return [*outputs, *_views(servers.clients, product, outputs[0])]


def _first_answer(clients: Sequence[Client], ask: Callable[[Client], T]) -> T:
    """The result of `ask` for the first client with which it succeeds. Raises ApiError with the errors of all."""
    errors = []
    for client in clients:
        try:
            return ask(client)
        except ApiError as error:
            errors.append(error)
    passing = any(isinstance(error, Election) for error in errors)
    raise errors[0] if len(errors) == 1 else (Election if passing else ApiError)("; ".join(map(str, errors)))


def _described(client: Client, product: str) -> list[Observed]:
    """The configuration, the details that one server knows, and the members that answer. Raises ApiError."""
    if product == VAULT:
        client, answer = _of_active_vault(client)
        members, led = _read(client, answer, product), True
    else:
        members, led = _configuration(client, product)
    client = _hasty(client)
    details = {path: _detail(client, path) for path in _DETAILS[product] if led or path == _MEMBERS}
    outputs = [one for some in details.values() for one in some]
    if product == RAFTSIM:  # a leader knows more
        return [members, *outputs, *(_detail(client, STATUS, leader="true") or _detail(client, STATUS))]
    heard = _heard_by_leader(client, *details[_HEALTH]) if details.get(_HEALTH) else {}
    return [_as_seen(members, heard, led=led), *outputs]


def _hasty(client: Client) -> Client:
    """A client that does not wait for a frozen leader, or for the end of an election."""
    return client.within(_FORWARDED_S)


def _configuration(client: Client, product: str) -> tuple[Observed, bool]:
    """The members, and whether a leader told them. Raises ApiError."""
    answer = _of_leader(client, _CONFIGURATION)
    if answer and answer.status == HTTPStatus.FORBIDDEN and product == NOMAD:  # only a management token may read it
        answer = _of_leader(client, _HEALTH)
    if answer:
        return _read(client, answer, product), True
    answer = _hasty(client).ask(_CONFIGURATION, stale="true")
    if answer.status == HTTPStatus.FORBIDDEN and product == NOMAD:
        peers = client.ask("/v1/status/peers", stale="true").document()
        if peers and isinstance(peers, list):
            return Observed(NOMAD, tuple(Server(str(one), address=str(one), leader=False) for one in peers)), False
    return _read(client, answer, product), False


def _of_leader(client: Client, path: str) -> Answer | None:
    """The answer to a request that a server passes on to its leader; None if no leader gave one."""
    try:
        answer = _hasty(client).ask(path)
    except ApiError as error:
        if not isinstance(error.__cause__, TimeoutError):
            raise
        return None
    return None if answer.status >= HTTPStatus.INTERNAL_SERVER_ERROR else answer


def _heard_by_leader(client: Client, first: Observed) -> dict[str, bool]:
    """Whether each follower answered the leader between this report of the autopilot and the next; {} if not known.

    The report of Nomad repeats the last answer of a silent server, with its last contact to the nanosecond.
    """
    contacts = {one.id: one.last_contact for one in first.servers if one.up and not one.leader}
    end = time.monotonic() + NEXT_REPORT_S
    while contacts and time.monotonic() < end:
        time.sleep(_AGAIN_S)
        later = [one for report in _detail(client, _HEALTH) for one in report.servers if one.id in contacts]
        heard = {one.id: one.last_contact != contacts[one.id] for one in later}
        if any(heard.values()):
            return heard
    return {}


def _as_seen(members: Observed, heard: Mapping[str, bool], *, led: bool) -> Observed:
    """The members with the states that their Raft ports and `heard` show.

    The ports prove nothing if none answers, or not that of a leader that has just answered: a firewall is in the way.
    """
    asked = members.servers[:MAX_URLS]
    with ThreadPoolExecutor(max_workers=len(asked)) as pool:
        answers = dict(zip(asked, pool.map(port_answers, (one.address for one in asked)), strict=True))
    reached = any(answers[one] for one in [one for one in asked if led and one.leader] or asked)
    servers = []
    for one in members.servers:
        port, reported = answers.get(one), False if one.up is False else heard.get(one.id)
        only_port = reached and reported is not False and not (port or (port is None and reported))
        up = False if only_port else reported if reported is not None else port or one.up
        # A server names a dead leader until its own election timeout has passed.
        leads = bool(one.leader and (up or (led and up is None)))
        servers.append(replace(one, up=up, leader=leads, runs=False if only_port else port or None))
    return replace(members, servers=tuple(servers), may_be_late=not reached and not heard)


def port_answers(address: str) -> bool | None:
    """Whether a process works behind this Raft port; None if this machine cannot connect.

    No byte is sent. A server closes a connection that ends so, and logs no error. For a frozen server the kernel
    accepts the connection, but does not close it.
    """
    try:
        connection = socket.create_connection(endpoint(address), _PORT_S)
    except (OSError, ValueError) as error:
        return False if isinstance(error, ConnectionRefusedError) else None
    with connection:
        try:
            connection.shutdown(socket.SHUT_WR)
            connection.recv(1)
        except OSError as error:
            return not isinstance(error, TimeoutError)
    return True


def _detail(client: Client, path: str, **query: str) -> list[Observed]:
    """The answer, if the server has it in time."""
    try:
        return [_read(client, client.ask(path, **query), NOMAD)]
    except ApiError:
        return []


def _read(client: Client, answer: Answer, product: str) -> Observed:
    """The cluster in an answer. An unhealthy one has status 429. Raises ApiError, which names the missing right."""
    if answer.status in (HTTPStatus.OK, HTTPStatus.TOO_MANY_REQUESTS) and (document := answer.document()):
        if isinstance(document, dict) and not document.get("Servers", True):
            raise Election(f"{client.address} lists no servers: it has no cluster yet, or its leader has just begun")
        return read_document(document)
    text = " ".join(answer.text.split())[:200]
    if answer.status == HTTPStatus.FORBIDDEN:
        text = f"{text}). {_RIGHTS[product]}, or -token" if text else f"no right). {_RIGHTS[product]}, or -token"
        raise ApiError(f"Unexpected response code: 403 ({text}", status=answer.status, body=answer.text)
    if answer.status == HTTPStatus.OK:
        raise ApiError(f"{client.address} answered with invalid JSON")
    raise ApiError(
        f"Unexpected response code: {answer.status}" + f" ({text})" * bool(text), status=answer.status, body=answer.text
    )


def _of_active_vault(client: Client) -> tuple[Client, Answer]:
    """The active server of Vault, and its answer. Raises ApiError.

    A standby redirects to it. The token follows only if Vault itself names that server as its leader.
    """
    answer = _of_leader(client, _OF_VAULT)
    if answer is None:
        raise _without_active_vault(client)
    if answer.status not in (HTTPStatus.TEMPORARY_REDIRECT, HTTPStatus.PERMANENT_REDIRECT):
        return client, answer
    leader = _leader_of_vault(client).get("leader_address") or ""
    target, named, asked = urlsplit(answer.location), urlsplit(str(leader)), urlsplit(client.address)
    if not named.netloc or target[:2] != named[:2] or target.scheme not in ("https", asked.scheme):
        place = f"{target.scheme}://{target.hostname}"
        raise ApiError(f"{client.address} redirects to {place}, which it does not name as its leader")
    active = client.at(f"{named.scheme}://{named.netloc}")
    try:
        return active, _hasty(active).ask(_OF_VAULT)
    except ApiError as error:
        raise Election(f"No leader answers: {error}. {_VAULT_ELECTS}") from None


def _without_active_vault(client: Client) -> ApiError:
    """The reason why this server of Vault does not tell its peers. Raises ApiError if it answers nothing."""
    seal = _hasty(client.without_nomad({})).ask(SEAL_OF_VAULT).document()
    seal, address = seal if isinstance(seal, dict) else {}, client.address
    join = f"vault operator raft join -address={address} LEADER_ADDRESS"
    if seal.get("removed_from_cluster"):
        return ApiError(
            f"{address} was removed from its cluster, and cannot be unsealed."
            f" To add it again, stop it, empty its data folder, start it, and: {join}"
        )
    if seal.get("initialized") is False:
        return ApiError(f"{address} belongs to no cluster yet. To add it to one: {join}")
    if seal.get("sealed"):
        unseal = f"vault operator unseal -address={address}"
        return ApiError(f"{address} is sealed, so it does not tell its peers. Unseal it: {unseal}")
    return Election(f"No leader: {address} knows no active server that answers. {_VAULT_ELECTS}")


def _leader_of_vault(client: Client) -> dict[str, Any]:
    """The answer to a request that needs no token."""
    document = client.without_nomad({}).ask(_LEADER_OF_VAULT).document()
    return document if isinstance(document, dict) else {}


def _views(clients: Sequence[Client], product: str, cluster: Observed) -> list[Observed]:
    """The leader that each of several servers names."""
    views = []
    for client in clients if len(clients) > 1 else ():
        try:
            views.append(View(client.address, _named_leader(_hasty(client), product)))
        except ApiError:
            continue
    return [Observed(cluster.product, cluster.servers, lists_members=False, views=tuple(views))] if views else []


def _named_leader(client: Client, product: str) -> str:
    """The Raft address of the leader, "" without one. Raises ApiError."""
    if product == VAULT:
        return urlsplit(str(_leader_of_vault(client).get("leader_cluster_address") or "")).netloc
    answer = client.ask("/v1/status/leader")
    leader = answer.document()
    if isinstance(leader, str) or "No cluster leader" in answer.text:
        return str(leader or "")
    raise ApiError(f"{client.address} does not tell its leader")


# Asks etcd for its members over its JSON gateway, and each member for its status. All calls only read.

_ETCD_MEMBERS: Final = "/v3/cluster/member/list"
_ETCD_STATUS: Final = "/v3/maintenance/status"
_LOGIN: Final = "/v3/auth/authenticate"
_ETCD_TIMEOUT_S: Final = 3.0  # for a status: a member that runs answers at once
_REFUSALS: Final = (HTTPStatus.BAD_REQUEST, HTTPStatus.UNAUTHORIZED, HTTPStatus.FORBIDDEN)
MAX_URLS: Final = 100


def ask_etcd(clients: Sequence[Client], user: str) -> list[Observed]:
    """The members, and the statuses of those that answer. `user`: `name:password`, "" for none. Raises ApiError."""
    client, members = _first_answer(clients, lambda first: _members(_hasty(first), user))
    return [read_members(members), *_statuses(clients, client, members)]


def _members(client: Client, user: str) -> tuple[Client, dict[str, Any]]:
    """The list of members, and the client that was allowed to read it. Raises ApiError.

    Most releases list them to everyone. So the password is sent only if the server asks for it.
    """
    answer = client.ask(_ETCD_MEMBERS, {})
    if answer.status in _REFUSALS and user:
        name, _, password = user.partition(":")
        login = client.ask(_LOGIN, {"name": name, "password": password or os.environ.get("ETCDCTL_PASSWORD", "")})
        client = client.without_nomad({"Authorization": str(_etcd_document(client, login)["token"])})
        answer = client.ask(_ETCD_MEMBERS, {})
    return client, from_gateway(_etcd_document(client, answer))


def _etcd_document(client: Client, answer: Answer) -> dict[str, Any]:
    document = answer.document()
    if answer.status == HTTPStatus.OK and isinstance(document, dict) and ("members" in document or "token" in document):
        return document
    reason = document.get("message", "") if isinstance(document, dict) else " ".join(answer.text.split())[:200]
    help = ""
    if "CommonName" in reason:  # with authentication, the gateway refuses every certificate that has one
        help = ". Use a client certificate without a CommonName, or saved output: raftsim twin members.txt status.txt"
    elif answer.status in _REFUSALS:
        help = ". etcd needs a user with the role root: set ETCDCTL_USER"
    raise ApiError(f"{client.address} answered {answer.status} ({reason}){help}", status=answer.status)


def _statuses(given: Sequence[Client], client: Client, members: dict[str, Any]) -> list[Observed]:
    """The statuses of the members, at the client URLs that etcd lists and at the addresses that the user gave."""
    clients = {one.address: one for one in given}
    ids = {}
    for member in members["members"]:
        for url in member.get("clientURLs", ()):
            if (other := _at(client, str(url))) is not None and len(clients) < MAX_URLS:
                clients.setdefault(other.address, other)
                ids[other.address] = member["ID"]
    with ThreadPoolExecutor(max_workers=16) as pool:
        answers = dict(zip(clients, pool.map(_status, clients.values()), strict=True))
    statuses = {}
    refused = {}
    for address, answer in answers.items():
        status = from_gateway(answer.document()) if answer is not None else None
        header = status.get("header") if isinstance(status, dict) else None
        if header and header.get("cluster_id") == members["header"]["cluster_id"]:
            statuses[header["member_id"]] = {"Endpoint": address, "Status": status}
        elif answer is not None and address in ids:
            refused[ids[address]] = Server(f"{ids[address]:x}", up=True)
    if not statuses:
        return []
    observed = read_statuses(list(statuses.values()))
    more = tuple(server for id, server in refused.items() if id not in statuses)
    asked = all(member["ID"] in ids.values() for member in members["members"] if member.get("name"))
    return [replace(observed, servers=observed.servers + more, asked_all=asked)]


def _at(client: Client, url: str) -> Client | None:
    """A client of a member. None for a socket file, and for an open connection after an encrypted one."""
    schemes = ("https",) if client.address.startswith("https:") else ("http", "https")
    try:
        return client.at(url) if url.partition("://")[0] in schemes else None
    except Failure:  # no address
        return None


def _status(client: Client) -> Answer | None:
    """The answer of a member; None without one."""
    try:
        return client.within(_ETCD_TIMEOUT_S).ask(_ETCD_STATUS, {})
    except ApiError:
        return None
