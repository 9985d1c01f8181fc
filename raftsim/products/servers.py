"""Define `Servers`, the set of clients for one cluster. `find_cluster.py` creates it, and the queries use it."""

from collections.abc import Sequence
from dataclasses import dataclass

from raftsim.api_client.client import Client


@dataclass(frozen=True, slots=True)
class Servers:
    """The servers of one cluster."""

    clients: Sequence[Client]
    product: str = ""  # a registry key, or empty if the product isn't known yet
    token: str = ""
    is_first_confirmed: bool = False  # the first client's server has identified itself as the product

    @property
    def address(self) -> str:
        return ",".join(client.address for client in self.clients)
