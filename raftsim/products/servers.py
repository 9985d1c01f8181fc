"""Defines `Servers`: the clients of one cluster, which `find_cluster.py` returns and queries use."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

from raftsim.api_client.client import Client


@dataclass(frozen=True, slots=True)
class Servers:
    """The servers of one cluster."""

    clients: Sequence[Client]
    product: str = ""  # a key of the registry, or empty if it isn't known yet
    token: str = ""

    @property
    def address(self) -> str:
        return ",".join(client.address for client in self.clients)
