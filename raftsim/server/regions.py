"""Tracks the known servers of other regions. Each region has its own cluster, and Raft messages never cross regions.

Discovery messages carry this knowledge, in place of Nomad's gossip: each names the sender and some servers of regions
other than the receiver's. A server that has not answered for SILENCE_S is not named, so all servers forget it.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Final

from raftsim.server.peer_messages import PeerInfo

MAX_SERVERS: Final = 32  # of other regions, remembered and sent
SILENCE_S: Final = 15.0
FORGET_S: Final = 86_400.0  # a silent server is asked for so long, in case it comes back


@dataclass(frozen=True, slots=True)
class RegionServer:
    """A server, its address for peers, and the URL of its operator API."""

    region: str
    address: str
    url: str


class Regions:
    """`mine`: this server."""

    def __init__(self, mine: RegionServer) -> None:
        self.mine = mine
        self._heard: dict[str, tuple[RegionServer, float]] = {}  # with the time of its last sign of life, by address

    def hear(self, servers: Sequence[RegionServer], now: float) -> bool:
        """Take in the servers in a discovery message, the sender first. False: the sender is of another region.

        An older version tells of none, and knows no regions.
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
        """Others may still know this server by a region that it was in before a restart."""
        elsewhere = server.region != self.mine.region and server.address != self.mine.address
        if elsewhere and len(self._heard) < MAX_SERVERS:
            self._heard[server.address] = server, now

    def alive(self, now: float) -> list[RegionServer]:
        return [server for server, last in self._heard.values() if now - last <= SILENCE_S]

    def told(self, now: float) -> tuple[RegionServer, ...]:
        """The servers for a discovery message, this one first."""
        return self.mine, *self.alive(now)

    def addresses(self, now: float) -> list[str]:
        """The servers to ask for a sign of life."""
        self._heard = {
            address: (server, last) for address, (server, last) in self._heard.items() if now - last <= FORGET_S
        }
        return list(self._heard)


def region_conflict(info: PeerInfo, region: str, own: str) -> str:
    """The reason why a server in `region` cannot be in a cluster of the region `own`, "" if it can.

    `region` is "" if the server's release does not send it. Then the region stands at the end of its member name.
    """
    if not region and not info.name.endswith(f".{own}"):
        region = info.name.partition(".")[2]
    if not own or region in ("", own):
        return ""
    name = info.name.removesuffix(f".{region}")
    text = f"{name or info.id} is in region {region}, this server in {own}"
    return text if text.isprintable() else repr(text)
