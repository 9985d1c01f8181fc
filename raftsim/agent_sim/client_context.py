"""What a client program needs to reach the simulated agents."""

from collections.abc import Iterable
from dataclasses import dataclass
from typing import Any

import aiohttp

from raftsim.client.client import Client
from raftsim.network.resolver import Lookup


@dataclass(frozen=True)
class ClientContext:
    """Creates real clients that use the simulated DNS. `addresses` are the servers' RPC addresses."""

    addresses: tuple[str, ...]
    lookup: Lookup

    def client(self, addresses: Iterable[str] | None = None, **options: Any) -> Client:
        return Client(self.addresses if addresses is None else addresses, lookup=self.lookup, **options)

    def http(self, **options: Any) -> aiohttp.ClientSession:
        # Despite its name, this resolver just calls the event loop. If aiodns is installed, the default one doesn't.
        return aiohttp.ClientSession(connector=aiohttp.TCPConnector(resolver=aiohttp.ThreadedResolver()), **options)
