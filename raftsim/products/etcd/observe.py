"""Observes an etcd member through its JSON gateway."""

import os
import re
from dataclasses import replace
from http import HTTPStatus
from typing import Any, Final

from raftsim.api_client.client import Response
from raftsim.products.etcd.endpoints import (
    AUTHENTICATE,
    DEBUG_VARIABLES,
    MEMBER_LIST,
    METRICS,
    PEER_MEMBERS,
    RANGE,
    STATUS,
    VERSION,
)
from raftsim.products.observation import Alarm, Member, Neighbor, Observation
from raftsim.products.observer import (
    MAX_MEMBERS,
    NotThisProduct,
    Observer,
    Repairs,
    ServerSession,
    describe_response,
    document_of,
    number_of,
    server_error,
    text_of,
)

_ALARM: Final = re.compile(r"(?:memberID:(\d+) +)?alarm:(\w+)")  # etcd omits an ID of zero
_ACTIVE_PEER: Final = re.compile(r'^etcd_network_active_peers\{.*Remote="(\w+)"\} (\d)', re.MULTILINE)
_SERVER_ID: Final = re.compile(r'^etcd_server_id\{server_id="(\w+)"\} 1', re.MULTILINE)
_CLIENT_PORT: Final = "2379"
_PEER_PORT: Final = "2380"
_REJECTIONS: Final = (HTTPStatus.BAD_REQUEST, HTTPStatus.UNAUTHORIZED, HTTPStatus.FORBIDDEN)
_HEALTH_READ: Final = {"key": "aGVhbHRo", "count_only": True}  # the key "health", which etcdctl also reads
# etcd checks permissions only after a quorum has confirmed the read.
_CONFIRMED_BUT_DENIED: Final = ("permission denied", "user name is empty")
_NO_GATEWAY: Final = (HTTPStatus.NOT_FOUND, HTTPStatus.METHOD_NOT_ALLOWED, HTTPStatus.UNSUPPORTED_MEDIA_TYPE)
_GATEWAY_HINT: Final = (
    "Set enable-grpc-gateway to true, or pass the address from --listen-client-http-urls if that's set."
    " Without the gateway, 'raftsim twin' can still read saved etcdctl output."
)
_REVISION: Final = """$(etcdctl endpoint status -w fields | awk '/"Revision"/ {print $3; exit}')"""


class EtcdObserver(Observer):
    repairs = Repairs(
        permissions="etcd needs a user with the role root: set ETCDCTL_USER",
        log_access=f"Pass the leader's client URL to -address, and allow requests for {DEBUG_VARIABLES}",
        inspect="etcdctl endpoint status --endpoints={addresses}",  # since 3.5, --cluster needs a quorum
        join_settings="--initial-cluster-state=existing and the other settings that 'etcdctl member add' printed",
        list_alarms="etcdctl alarm list",
        compact=f'etcdctl compact "{_REVISION}"',
        free_space=(
            ("Delete the keys that you don't need, or raise --quota-backend-bytes", ""),
            ("Defragment the members", "etcdctl defrag --endpoints={addresses}"),
            ("Clear the alarm", "etcdctl alarm disarm"),
        ),
    )

    def observe(self, session: ServerSession) -> Observation:
        response = session.first_request(VERSION)
        if "etcdserver" not in document_of(response):
            raise NotThisProduct(f"didn't report an etcd version: {describe_response(response)}")
        if session.token and not session.given:
            session.withhold_token_unless_known(_identifiers(session))
        status_response = _request_as_user(session, STATUS)
        if status_response and status_response.status in _NO_GATEWAY:
            raise NotThisProduct("is an etcd server, but doesn't serve the JSON gateway", _GATEWAY_HINT)
        status = document_of(status_response)
        is_learner = bool(status.get("isLearner"))  # a learner doesn't serve linearizable reads
        members_response = _request_as_user(session, MEMBER_LIST)
        listing = document_of(members_response)
        header = status.get("header") or listing.get("header") or {}
        members = tuple(_member(member) for member in listing.get("members", [])[:MAX_MEMBERS])
        own_id = _id(header.get("member_id"))
        if is_learner and not members and session.given:
            members = _members_from_peer_port(session, own_id)
        observation = Observation(
            address=session.client.address,
            denied="" if is_learner else _denial(members_response) or _denial(status_response),
            server_error=server_error(STATUS, status_response),
            id=own_id,
            name=next((member.name for member in members if member.id == own_id), ""),
            cluster_id=_id(header.get("cluster_id")),
            version=text_of(status.get("version") or document_of(response)["etcdserver"]),
            members=members,
        )
        if not status:
            return observation
        leader = _id(status.get("leader"))
        may_reach_leader = leader == own_id or session.given  # a load balancer can send each request elsewhere
        log_indexes = _read_log_indexes(session, leader) if leader and may_reach_leader else {}
        confirmed = _confirm_read(session) if leader and not is_learner else None
        # A learner never starts an election, so it keeps reporting a leader that it has lost.
        peers = tuple(member for member in members if not leader or (is_learner and member.id == leader))
        if is_learner and leader and not members:
            peers = (Member(id=leader),)
        if confirmed and may_reach_leader:
            peers = members
        return replace(
            observation,
            alarms=_alarms(status),
            is_leader=leader == own_id != "",
            leader=leader,
            neighbors=_read_neighbors(session, peers) if peers else (),
            term=number_of(status.get("raftTerm")),
            commit_index=number_of(status.get("raftIndex")),
            log_indexes=log_indexes,
            read_confirmed=confirmed,
            leader_contact_s=0.0 if confirmed else None,  # the read needed a round trip to the leader
        )


OBSERVER: Final = EtcdObserver()


def _identifiers(session: ServerSession) -> list[str]:
    """Return the member's cluster ID without logging in, or else its own ID, which the metrics show to anyone."""
    header = document_of(session.request(STATUS, {})).get("header")
    if header:
        return [_id(header.get("cluster_id"))]
    response = session.request(METRICS)
    return _SERVER_ID.findall(response.text) if response else []


def _request_as_user(session: ServerSession, path: str) -> Response | None:
    """Send a request. The token is `name:password`, which is only sent if the server requires a login."""
    response = session.request(path, {})
    if not _denial(response) or not session.token:
        return response
    name, _, password = session.token.partition(":")
    login = session.request(
        AUTHENTICATE, {"name": name, "password": password or os.environ.get("ETCDCTL_PASSWORD", "")}
    )
    auth_token = document_of(login).get("token")
    if not auth_token:
        return login
    session.client = session.client.without_nomad({"Authorization": str(auth_token)})
    return session.request(path, {})


def _denial(response: Response | None) -> str:
    if response is None or response.status not in _REJECTIONS:
        return ""
    if "CommonName" in response.text:  # with authentication, the gateway rejects every certificate that has one
        return f"{describe_response(response)}. Use a client certificate without a CommonName"
    return describe_response(response)


def _confirm_read(session: ServerSession) -> bool | None:
    """Return whether a linearizable read succeeded, or None if it failed for a reason unrelated to the quorum."""
    response = session.request(RANGE, _HEALTH_READ)
    if response is None or response.status in (HTTPStatus.SERVICE_UNAVAILABLE, HTTPStatus.GATEWAY_TIMEOUT):
        return False
    if response.status == HTTPStatus.OK or any(reason in response.text for reason in _CONFIRMED_BUT_DENIED):
        return True
    return None


def _read_log_indexes(session: ServerSession, leader: str) -> dict[str, int]:
    """Read the match indexes, or return {} unless the leader responds. The status only has the commit index."""
    raft = document_of(session.request(DEBUG_VARIABLES)).get("raft.status") or {}
    if raft.get("id") != leader:
        return {}
    followers = list((raft.get("progress") or {}).items())[:MAX_MEMBERS]
    return {id: int(progress["match"]) for id, progress in followers}


def _members_from_peer_port(session: ServerSession, own_id: str) -> tuple[Member, ...]:
    """Read the members from a learner that uses the default ports. Its client port doesn't list them."""
    origin, _, port = session.client.address.rstrip("/").rpartition(":")
    if port != _CLIENT_PORT:
        return ()
    peer_client = session.client.at(f"{origin}:{_PEER_PORT}").without_nomad({})
    response = ServerSession(peer_client, "", given=False).request(PEER_MEMBERS)
    listing = response.document() if response else None
    if not isinstance(listing, list):
        return ()
    members = tuple(_member(member | {"ID": member["id"]}) for member in listing[:MAX_MEMBERS])
    return members if any(member.id == own_id for member in members) else ()


def _read_neighbors(session: ServerSession, members: tuple[Member, ...]) -> tuple[Neighbor, ...]:
    """Read which peers the member is connected to. It only reports the peers that it has ever been connected to."""
    response = session.request(METRICS)
    connections = dict(_ACTIVE_PEER.findall(response.text)) if response else {}
    return tuple(
        Neighbor(member=member, alive=connections[member.id] == "1", over_raft=True)
        for member in members
        if member.id in connections
    )


def _alarms(status: dict[str, Any]) -> tuple[Alarm, ...]:
    matches = _ALARM.findall(" ".join(status.get("errors") or ()))[:MAX_MEMBERS]
    return tuple(Alarm(name=name, raised_by=_id(id), out_of_space=name == "NOSPACE") for id, name in matches)


def _member(member: dict[str, Any]) -> Member:
    client_urls = [str(url) for url in member.get("clientURLs", ()) if str(url).startswith("http")]
    return Member(
        id=_id(member["ID"]),
        name=text_of(member.get("name")),
        address=text_of(next(iter(member.get("peerURLs", ())), "")).rpartition("/")[2],
        voter=not member.get("isLearner"),
        api_address=next(iter(client_urls), ""),
    )


def _id(number: Any) -> str:
    """Format an ID in hexadecimal, as etcdctl does. Zero means no member."""
    return f"{int(number):x}" if number and int(number) else ""
