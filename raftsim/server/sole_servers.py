"""Keeps the first server of a cluster that grew from one from starting a second cluster after it loses its disk.

Such a server listens before it bootstraps, so a member's dial stops it (planned_discovery.py). But replacing a disk
usually takes longer than autopilot waits, and members don't dial a removed server. They make an exception for this one,
until it's back, another member has its address, or an operator forces it to leave.
"""

from collections.abc import Iterable, Mapping

from raftsim.raft.config import Config
from raftsim.server.discovery_view import DiscoveryView
from raftsim.server.membership_planner import DEAD
from raftsim.server.peer_messages import Known, PeerInfo


def missing_sole_servers(config: Config, known: Mapping[str, Known]) -> list[PeerInfo]:
    """Return the servers that autopilot has removed, and that would bootstrap alone. `known` is the roster."""
    records = (known.get(removal.id) for removal in config.removed if removal.cause == DEAD)
    infos = [record.info for record in records if record and record.info.bootstraps_alone and not record.mark]
    addresses = {server.address for server in config.servers}
    return [info for info in infos if config.address(info.id) is None and info.address not in addresses]


def is_returning(view: DiscoveryView, missing: Iterable[PeerInfo]) -> bool:
    """Return whether one of the `missing` servers is about to bootstrap again. A wiped server may have a new ID."""
    return view.is_sole and any((info.name, info.address) == (view.info.name, view.info.address) for info in missing)
