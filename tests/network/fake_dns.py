"""A scripted replacement for the system's resolver."""

import asyncio
import socket

from raftsim.network.dialer import Dialer
from raftsim.network.resolver import Resolver


class FakeDns:
    """Resolves the hostnames in `records`, each after its entry in `delays_s`."""

    def __init__(self, **records):
        self.records = records
        self.delays_s = {}
        self.is_down = False
        self.queries = []

    def dialer(self):
        return Dialer(Resolver(self.lookup))

    async def lookup(self, host):
        self.queries.append(host)
        await asyncio.sleep(self.delays_s.get(host, 0))
        if self.is_down:
            raise socket.gaierror(socket.EAI_AGAIN, "temporary failure")
        if host not in self.records:
            raise socket.gaierror(socket.EAI_NONAME, "unknown name")
        return self.records[host]
