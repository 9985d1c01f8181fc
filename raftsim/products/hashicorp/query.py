"""Query a cluster through the operator API that Nomad, Consul, and raftsim share. Vault uses a variant of it."""

from __future__ import annotations

import time
from collections.abc import Callable, Mapping, Sequence
from http import HTTPStatus
from typing import Any, ClassVar, Final

from raftsim.api_client.client import ApiError, Client, Response
from raftsim.products.hashicorp.endpoints import AGENT_MEMBERS, AUTOPILOT_HEALTH, RAFT_CONFIGURATION, STATUS_LEADER
from raftsim.products.hashicorp.json_output import read_api_response
from raftsim.products.hashicorp.raft_ports import with_port_states
from raftsim.products.observed_cluster import Observed, ReportedLeader
from raftsim.products.query import Election, first_answer, with_short_timeout
from raftsim.products.servers import Servers

NEXT_REPORT_S: Final = 4.0  # autopilot produces a report every 2 s
_POLL_INTERVAL_S: Final = 0.25

Reader = Callable[[Any], Observed]  # parses a JSON response, or raises Unreadable


class OperatorApi:
    """The queries that describe a cluster. Products override the parts that differ. Methods raise ApiError."""

    permissions: ClassVar[str]  # the hint to show after a 403 response
    detail_paths: ClassVar[tuple[str, ...]] = (AUTOPILOT_HEALTH, AGENT_MEMBERS)

    def ask_cluster(self, servers: Servers) -> list[Observed]:
        outputs = first_answer(servers.clients, self._describe)
        return [*outputs, *self._views(servers.clients, outputs[0])]

    def members(self, client: Client) -> tuple[Client, Observed, bool]:
        """Return the client to use for further queries, the members, and whether the list came from a leader."""
        response = self.ask_leader_for_members(client)
        if response:
            return client, self.read(client, response), True
        response = with_short_timeout(client).ask(RAFT_CONFIGURATION, stale="true")
        return client, self.read_stale_members(client, response), False

    def ask_leader_for_members(self, client: Client) -> Response | None:
        return ask_leader(client, RAFT_CONFIGURATION)

    def read_stale_members(self, client: Client, response: Response) -> Observed:
        return self.read(client, response)

    def with_states(
        self, client: Client, members: Observed, details: Mapping[str, Observed], *, has_leader: bool
    ) -> list[Observed]:
        """Return the members, updated with evidence of which servers are up, followed by the `details`.

        `details` is keyed by API path.
        """
        health = details.get(AUTOPILOT_HEALTH)
        heard = self._heard_by_leader(client, health) if health else {}
        return [with_port_states(members, heard, has_leader=has_leader), *details.values()]

    def named_leader(self, client: Client) -> str:
        """Return the Raft address of the leader that this server reports, or "" if it reports none."""
        response = client.ask(STATUS_LEADER)
        leader = response.document()
        if isinstance(leader, str) or "No cluster leader" in response.text:
            return str(leader or "")
        raise ApiError(f"{client.address} does not tell its leader")

    def detail(self, client: Client, path: str, reader: Reader = read_api_response, /, **query: str) -> Observed | None:
        """Query an optional endpoint, and return None if the request fails."""
        try:
            return self.read(client, client.ask(path, **query), reader)
        except ApiError:
            return None

    def read(self, client: Client, response: Response, reader: Reader = read_api_response) -> Observed:
        """Parse a cluster description from a response. An unhealthy cluster responds with status 429."""
        if response.status in (HTTPStatus.OK, HTTPStatus.TOO_MANY_REQUESTS) and (document := response.document()):
            if isinstance(document, dict) and not document.get("Servers", True):
                raise Election(
                    f"{client.address} lists no servers: it has no cluster yet, or its leader has just begun"
                )
            return reader(document)
        if response.status == HTTPStatus.OK:
            raise ApiError(f"{client.address} answered with invalid JSON")
        message = f"Unexpected response code: {response.status}"
        reason = " ".join(response.text.split())[:200]
        if response.status == HTTPStatus.FORBIDDEN:
            message += f" ({reason or 'no right'}). {self.permissions}, or -token"
        elif reason:
            message += f" ({reason})"
        raise ApiError(message, status=response.status, body=response.text)

    def _describe(self, client: Client) -> list[Observed]:
        """Return the members, followed by any details that this server can provide."""
        client, members, has_leader = self.members(client)
        client = with_short_timeout(client)
        details = {}
        for path in self.detail_paths:
            can_respond = has_leader or path == AGENT_MEMBERS
            if can_respond and (detail := self.detail(client, path)):
                details[path] = detail
        return self.with_states(client, members, details, has_leader=has_leader)

    def _heard_by_leader(self, client: Client, first: Observed) -> dict[str, bool]:
        """Return whether the leader heard from each follower between two autopilot reports, or {} if that's unknown.

        For an unresponsive server, Nomad's report repeats the last response, so its last contact is identical down to
        the nanosecond.
        """
        contacts = {server.id: server.last_contact for server in first.servers if server.up and not server.leader}
        deadline = time.monotonic() + NEXT_REPORT_S
        while contacts and time.monotonic() < deadline:
            time.sleep(_POLL_INTERVAL_S)
            report = self.detail(client, AUTOPILOT_HEALTH)
            if report is None:
                continue
            followers = [server for server in report.servers if server.id in contacts]
            heard = {server.id: server.last_contact != contacts[server.id] for server in followers}
            if any(heard.values()):
                return heard
        return {}

    def _views(self, clients: Sequence[Client], cluster: Observed) -> list[Observed]:
        """If the user gave several addresses, collect the leader that each server reports."""
        if len(clients) < 2:
            return []
        views = []
        for client in clients:
            try:
                views.append(ReportedLeader(client.address, self.named_leader(with_short_timeout(client))))
            except ApiError:
                continue
        return [Observed(cluster.product, cluster.servers, lists_members=False, views=tuple(views))] if views else []


def ask_leader(client: Client, path: str) -> Response | None:
    """Send a request that the server forwards to its leader. Return None if no leader responds."""
    try:
        response = with_short_timeout(client).ask(path)
    except ApiError as error:
        if not isinstance(error.__cause__, TimeoutError):
            raise
        return None
    return None if response.status >= HTTPStatus.INTERNAL_SERVER_ERROR else response
