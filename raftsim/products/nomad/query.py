"""Query a Nomad cluster. Reading its Raft configuration requires a management token, so there are fallbacks."""

from __future__ import annotations

from http import HTTPStatus
from typing import Final

from raftsim.api_client.client import Client, Response
from raftsim.products.hashicorp.endpoints import AUTOPILOT_HEALTH, STATUS_PEERS
from raftsim.products.hashicorp.query import OperatorApi, ask_leader
from raftsim.products.nomad.facts import FACTS
from raftsim.products.observed_cluster import Observed, Server


class NomadApi(OperatorApi):
    permissions = "Nomad needs a token with operator:read: set NOMAD_TOKEN"

    def ask_leader_for_members(self, client: Client) -> Response | None:
        response = super().ask_leader_for_members(client)
        if response and response.status == HTTPStatus.FORBIDDEN:
            return ask_leader(client, AUTOPILOT_HEALTH)
        return response

    def read_stale_members(self, client: Client, response: Response) -> Observed:
        if response.status == HTTPStatus.FORBIDDEN:
            peers = client.ask(STATUS_PEERS, stale="true").document()
            if peers and isinstance(peers, list):
                servers = tuple(Server(str(peer), address=str(peer), leader=False) for peer in peers)
                return Observed(FACTS.title, servers)
        return super().read_stale_members(client, response)


ask_cluster: Final = NomadApi().ask_cluster
