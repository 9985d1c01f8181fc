"""Tracking of the known servers in other regions.

Each region has its own cluster, and Raft messages never cross regions. Where Nomad uses gossip, raftsim spreads this
information in discovery messages. Each message lists the sender and some servers outside the receiver's region. A
server that hasn't responded for SILENCE_S is no longer listed, so all servers eventually forget it.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Final

from raftsim.server.peer_messages import PeerInfo

MAX_SERVERS: Final = 32  # maximum number of servers from other regions to remember and send
SILENCE_S: Final = 15.0
FORGET_S: Final = 86_400.0  # how long to keep querying an unresponsive server in case it comes back


@dataclass(frozen=True, slots=True)
class RegionServer:
    """A server's region, peer address, and operator API URL."""

    region: str
    address: str
    url: str


class Regions:
    """The known servers in other regions. `mine` is this server."""

    def __init__(self, mine: RegionServer) -> None:
        self.mine = mine
        self._heard: dict[str, tuple[RegionServer, float]] = {}  # each server and its last contact time, by address

    def merge(self, servers: Sequence[RegionServer], now: float) -> bool:
        """Record the servers listed in a discovery message, and return whether the sender is in this region.

        The sender comes first in the list.
        """
        if not servers:
            return True
        sender, *others = servers
        self._heard.pop(sender.address, None)
        self._add(sender, now)
        for other in others:
            if other.address not in self._heard:
                self._add(other, now)
        return sender.region == self.mine.region

    def _add(self, server: RegionServer, now: float) -> None:
        """Remember a server in another region.

        This server's own address is skipped, because others may still list it under the region that it had before a
        restart.
        """
        is_remote = server.region != self.mine.region and server.address != self.mine.address
        if is_remote and len(self._heard) < MAX_SERVERS:
            self._heard[server.address] = server, now

    def alive(self, now: float) -> list[RegionServer]:
        return [server for server, last_contact in self._heard.values() if now - last_contact <= SILENCE_S]

    def advertised(self, now: float) -> tuple[RegionServer, ...]:
        """Return the servers to list in a discovery message, starting with this one."""
        return self.mine, *self.alive(now)

    def addresses(self, now: float) -> list[str]:
        """Return the addresses of the servers to check for liveness."""
        self._heard = {
            address: (server, last_contact)
            for address, (server, last_contact) in self._heard.items()
            if now - last_contact <= FORGET_S
        }
        return list(self._heard)


def region_conflict(info: PeerInfo, region: str, own_region: str) -> str:
    """Return why a server in `region` can't join a cluster in `own_region`, or "" if it can."""
    if not own_region or region in ("", own_region):
        return ""
    name = info.name.removesuffix(f".{region}")
    message = f"{name or info.id} is in region {region}, but this server is in {own_region}"
    return message if message.isprintable() else repr(message)
