"""The peers that a server stays connected to: all members, plus removed servers until they learn of their removal."""

from raftsim.raft.config import Config
from raftsim.raft.raft import Raft
from raftsim.server.ports import Network


class PeerLinks:
    """Keeps the network's peer list up to date. `addresses` maps each linked peer's ID to its address."""

    def __init__(self, raft: Raft, network: Network) -> None:
        self._raft = raft
        self._network = network
        self.addresses: dict[str, str] = {}
        self._last_config: Config | None = None

    def update(self) -> None:
        """Notify the network if the peers have changed. This is called after every protocol event."""
        raft = self._raft
        config = self._raft.config
        if config is self._last_config and len(self.addresses) < len(config.servers):
            return  # the configuration is unchanged, and no removed server is still linked
        self._last_config = config
        links = {server.id: server.address for server in config.servers if server.id != raft.id}
        for removed_id in sorted(raft.progress.keys() & self.addresses.keys() - links.keys()):
            links[removed_id] = self.addresses[removed_id]
        if links != self.addresses:
            self.addresses = links
            self._network.set_peers(links)
