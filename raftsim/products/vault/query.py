"""Query a Vault cluster through its active server."""

from __future__ import annotations

from http import HTTPStatus
from typing import Any, Final
from urllib.parse import urlsplit

from raftsim.api_client.client import ApiError, Client, Response
from raftsim.products.hashicorp.query import OperatorApi, ask_leader
from raftsim.products.observed_cluster import Observed
from raftsim.products.query import Election, with_short_timeout
from raftsim.products.vault.endpoints import AUTOPILOT_STATE, LEADER, RAFT_CONFIGURATION, SEAL_STATUS

_POLICY_PATH: Final = RAFT_CONFIGURATION.removeprefix("/v1/")
_ELECTION_ADVICE: Final = "An election can take half a minute; if it lasts, see on each server: vault status"


class VaultApi(OperatorApi):
    permissions = f'Vault needs a token whose policy has "read" for {_POLICY_PATH}: set VAULT_TOKEN'
    detail_paths = (AUTOPILOT_STATE,)

    def members(self, client: Client) -> tuple[Client, Observed, bool]:
        active, response = _ask_active_server(client)
        return active, self.read(active, response), True

    def named_leader(self, client: Client) -> str:
        return urlsplit(str(_leader_status(client).get("leader_cluster_address") or "")).netloc


ask_cluster: Final = VaultApi().ask_cluster


def _ask_active_server(client: Client) -> tuple[Client, Response]:
    """Return a client for Vault's active server, along with its Raft configuration response. Raises ApiError.

    A standby redirects to the active server. The token is only sent to the redirect target if Vault also reports that
    server as its leader.
    """
    response = ask_leader(client, RAFT_CONFIGURATION)
    if response is None:
        raise _no_active_server(client)
    if response.status not in (HTTPStatus.TEMPORARY_REDIRECT, HTTPStatus.PERMANENT_REDIRECT):
        return client, response
    leader = _leader_status(client).get("leader_address") or ""
    target = urlsplit(response.location)
    reported = urlsplit(str(leader))
    original = urlsplit(client.address)
    if not reported.netloc or target[:2] != reported[:2] or target.scheme not in ("https", original.scheme):
        origin = f"{target.scheme}://{target.hostname}"
        raise ApiError(f"{client.address} redirects to {origin}, which it does not name as its leader")
    active = client.at(f"{reported.scheme}://{reported.netloc}")
    try:
        return active, with_short_timeout(active).ask(RAFT_CONFIGURATION)
    except ApiError as error:
        raise Election(f"No leader answers: {error}. {_ELECTION_ADVICE}") from None


def _no_active_server(client: Client) -> ApiError:
    """Return an error that explains why this Vault server can't list its peers.

    Raises ApiError if the server doesn't respond at all.
    """
    seal = with_short_timeout(client.without_nomad({})).ask(SEAL_STATUS).document()
    if not isinstance(seal, dict):
        seal = {}
    address = client.address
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
    return Election(f"No leader: {address} knows no active server that answers. {_ELECTION_ADVICE}")


def _leader_status(client: Client) -> dict[str, Any]:
    """Return the server's leader status, which doesn't require a token."""
    document = client.without_nomad({}).ask(LEADER).document()
    return document if isinstance(document, dict) else {}
