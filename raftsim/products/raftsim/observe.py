"""Observes a raftsim server through its status, which doesn't require a token."""

import re
from http import HTTPStatus
from typing import TYPE_CHECKING, Final, cast

from raftsim.api_client.errors import ApiError
from raftsim.base.errors import Failure
from raftsim.network.wire.foreign_protocols import API_ADDRESS_MARKER
from raftsim.products.observation import FollowerReport, LeaderReport, Member, Observation
from raftsim.products.observer import (
    MAX_MEMBERS,
    REQUEST_TIMEOUT_S,
    NotThisProduct,
    Observer,
    Repairs,
    ServerSession,
    describe_response,
    document_of,
    text_of,
)
from raftsim.products.raftsim.endpoints import STATUS
from raftsim.products.raftsim.round_trips import delayed_followers
from raftsim.server.status_types import ServerStatus

if TYPE_CHECKING:
    from raftsim.api_client.client import Client

_API_ADDRESS: Final = re.compile(rf"{API_ADDRESS_MARKER} (https?://\S+)")


class RaftsimObserver(Observer):
    repairs = Repairs(
        permissions="raftsim needs a token with operator:read: set NOMAD_TOKEN",
        log_access="Pass the leader's address to -address",
        recovery_guide="raftsim guide recover-from-quorum-loss",
    )
    silence_s = 1.0
    commit_s = 1.0
    has_detailed_status = True
    guesses_api_addresses = True

    def observe(self, session: ServerSession) -> Observation:
        response = session.first_request(STATUS, probe="true")
        if response.status != HTTPStatus.OK:
            raise NotThisProduct(f"didn't report its status: {describe_response(response)}")
        status = cast("ServerStatus", document_of(response))
        region = session.client.common.get("region")
        if region and not status["name"].endswith(f".{region}"):  # earlier releases ignore the parameter
            raise NotThisProduct(f"isn't in region {region}. Use the address of a server in that region")
        leader_status = None
        if status["role"] != "leader" and status["leader"] and session.given:
            leader_status = cast("ServerStatus", document_of(session.request(STATUS, leader="true")))
        return observation_of(session.client.address, status, leader_status)

    def locate_api(self, raft_address: str) -> str:
        """Send an HTTP request to the RPC port, which responds with the URL of its API unless it uses TLS."""
        from raftsim.api_client.client import Client  # noqa: PLC0415 - a browser can't import it

        try:
            client = Client(f"http://{raft_address}").without_nomad({})
            match = _API_ADDRESS.search(client.within(REQUEST_TIMEOUT_S).request("/").text)
        except ApiError, Failure:
            return ""
        return match[1] if match else ""

    def client_at(self, client: Client, address: str) -> Client:
        return client.at(address).without_nomad({})


OBSERVER: Final = RaftsimObserver()


def observation_of(address: str, status: ServerStatus, leader_status: ServerStatus | None = None) -> Observation:
    """Convert a server's status, and the leader's status if the server forwarded a request for it.

    `leader_contact_s` stays unset. Links can fail in one direction, so only the leader can confirm a follower.
    """
    is_leader = status["role"] == "leader"
    leader_status = status if is_leader else leader_status
    members = members_in(status)
    return Observation(
        address=address,
        id=text_of(status["id"]),
        name=text_of(status["name"]),
        raft_address=text_of(status["address"]),
        # Servers with different histories are separate clusters. An earlier release's history has the cluster's ID.
        cluster_id=text_of(status.get("history_id") or status.get("cluster_id")) if members else "",
        initialized=bool(members),
        is_leader=is_leader,
        leader=text_of(status["leader"]),
        term=int(status["term"]),
        commit_index=int(status["commit_index"]),
        members=members,
        report=_report(leader_status) if leader_status and leader_status["role"] == "leader" else None,
        status=status,
    )


def members_in(status: ServerStatus) -> tuple[Member, ...]:
    return tuple(
        Member(
            id=text_of(server["id"]),
            address=text_of(server["address"]),
            name=text_of(server.get("name")),
            voter=bool(server["voter"]),
        )
        for server in status["configuration"]["servers"][:MAX_MEMBERS]
    )


def _report(status: ServerStatus) -> LeaderReport:
    alive = {server["id"]: server.get("alive") for server in status["configuration"]["servers"]}
    delayed = delayed_followers(status)
    followers = tuple(
        FollowerReport(
            id=text_of(follower["id"]),
            # A new leader starts this clock when it's elected, before the follower has acknowledged anything.
            contact_s=float(follower["last_contact_s"]) if follower["match_index"] else None,
            # A wiped voter's acknowledgments don't count until the leader has given it a new vote.
            index=0 if follower.get("lost_data") else int(follower["match_index"]),
            connected=alive.get(follower["id"]),
            was_delayed=follower["id"] in delayed,
        )
        for follower in status["followers"][:MAX_MEMBERS]
    )
    return LeaderReport(
        leader=text_of(status["id"]),
        members=members_in(status),
        followers=followers,
        term=int(status["term"]),
        commit_index=int(status["commit_index"]),
        last_index=int(status["last_log_index"]),
        status=status,
    )
