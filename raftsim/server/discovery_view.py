"""What a server tells other servers about itself during discovery (discovery.py)."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from typing import Final

from raftsim.base.lazy_dataclass import dataclass
from raftsim.server.cluster_id import printable
from raftsim.server.history import History
from raftsim.server.peer_messages import PeerInfo
from raftsim.server.regions import RegionServer

# The stages of a server without a cluster
SEARCHING: Final = "searching"  # it can't rule out an existing cluster, so it takes no part in a bootstrap
READY: Final = "ready"  # it found no cluster
# The stages of a member
BOOTSTRAPPING: Final = "bootstrapping"  # it's an initial server, and hasn't seen an election
LEADERLESS: Final = "leaderless"
LED: Final = "led"


@dataclass(frozen=True, slots=True)
class DiscoveryView:
    """What a server reports about itself in a discovery message.

    - `met`: the sorted addresses of the servers that it has met, including its own.
    - `complete`: whether it has met every server on its join list.
    - `first`: the (ID, address) pairs of its cluster's initial servers, if they are still known. An undecided server
      sends them if its configuration lists them.
    - `regional`: the server itself, followed by some servers in other regions.
    - `process`: a random string that is unique to the process.
    - `coordinated`: whether the server lets a coordinator choose the cluster ID.
    - `has_term`: whether its cluster has held an election.
    - `history`: a member's history.
    - `reported_stage`: see `stage`.
    - `configured_id`: the cluster ID in an undecided server's configuration.
    - `started`: while a member is bootstrapping, the IDs of the other initial servers that it has had a link to.

    Releases before 0.3.0 don't send `coordinated` and the later fields. Releases before 0.4.0 don't send `history` and
    the later fields.
    """

    info: PeerInfo
    cluster_id: str = ""  # "" if undecided
    expect: int = 0
    met: tuple[str, ...] = ()
    complete: bool = False
    first: tuple[tuple[str, str], ...] = ()
    regional: tuple[RegionServer, ...] = ()
    process: str = ""
    coordinated: bool = False
    has_term: bool = False
    history: History | None = None
    reported_stage: str = ""
    configured_id: str = ""
    started: tuple[str, ...] = ()

    @property
    def stage(self) -> str:
        """The server's stage. An earlier release doesn't report its leader, so it's assumed to have one if it can."""
        if self.reported_stage:
            return self.reported_stage
        if not self.cluster_id:
            return READY
        if self.has_term:
            return LED
        if self.has_initial_server(self.info.id):
            return BOOTSTRAPPING
        # The server was added later or has compacted its log. If it reports terms, it hasn't seen one yet.
        return LEADERLESS if self.coordinated else LED

    @property
    def known_history(self) -> History:
        """A member's history, including the one that an earlier release implies."""
        return self.history or History(self.cluster_id)

    @property
    def region(self) -> str:
        """The server's region, or "" if its release is too old to report it."""
        return self.regional[0].region if self.regional else ""

    def has_initial_server(self, id: str) -> bool:
        return any(initial_id == id for initial_id, _ in self.first)

    def supersedes(self, other: DiscoveryView) -> bool:
        """Return whether this member's history is from a later recovery of the other member's cluster."""
        return self.cluster_id == other.cluster_id and self.known_history.recoveries > other.known_history.recoveries


def describe_members(members: Mapping[str, DiscoveryView], silent: Collection[str]) -> str:
    """Explain why an empty server can't join these members, which are keyed by address.

    `silent` has the addresses of the members that have stopped responding.
    """
    names: dict[str, list[str]] = {}  # by history ID
    for address, view in sorted(members.items()):
        suffix = " (no longer responding)" if address in silent else ""
        names.setdefault(view.known_history.id, []).append(printable(view.info.name) + suffix)
    if any(view.stage == LED for view in members.values()):
        histories = " and ".join(f"history {id!r} on {', '.join(holders)}" for id, holders in names.items())
        return (
            f"found {histories}. Stop the servers whose history is abandoned, move their data directories aside, and "
            "restart this server"
        )
    cluster_id = min(view.cluster_id for view in members.values())
    holders = ", ".join(name for group in names.values() for name in group)
    return (
        f"found cluster {cluster_id!r} on {holders}, but it has no leader, and this server has no data to vote with. "
        "Restart that cluster's other servers, or recover it with peers.json if a majority have lost their data. To "
        "bootstrap a new cluster instead, stop all servers, move every data directory aside, and start them again"
    )
