"""The peers that a server keeps links to: all members, and a removed server until it has learned of its removal."""

from __future__ import annotations

from raftsim.raft.config import Config
from raftsim.raft.raft import Raft
from raftsim.server.ports import Network


class PeerLinks:
    """`addresses`: the address of each linked peer, by id."""

    def __init__(self, raft: Raft, network: Network) -> None:
        self._raft = raft
        self._network = network
        self.addresses: dict[str, str] = {}
        self._made_for: Config | None = None

    def update(self) -> None:
        """Tell the network if the peers have changed. Called after every event of the protocol."""
        raft = self._raft
        config = self._raft.config
        if config is self._made_for and len(self.addresses) < len(config.servers):
            return  # same configuration, and no removed server among the peers
        self._made_for = config
        links = {server.id: server.address for server in config.servers if server.id != raft.id}
        for leaving in sorted(raft.progress.keys() & self.addresses.keys() - links.keys()):
            links[leaving] = self.addresses[leaving]
        if links != self.addresses:
            self.addresses = links
            self._network.set_peers(links)
