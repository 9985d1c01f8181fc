"""The data of discovery (discovery.py): what a server tells other servers about itself, and what it decides."""

from dataclasses import dataclass
from typing import Final

from raftsim.raft.config import Config, Server
from raftsim.server.history import History
from raftsim.server.initial_disks import InitialDisks
from raftsim.server.peer_messages import PeerInfo
from raftsim.server.regions import RegionServer

MAX_INITIAL_SERVERS: Final = 25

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
    - `coordinated`: always true. A server with 0.6.0 treats a view without it as one from 0.2.0.
    - `has_term`: whether its cluster has held an election.
    - `history`: a member's history.
    - `stage`: one of the stages above.
    - `configured_id`: the cluster ID in an undecided server's configuration.
    - `started`: the initial servers that a member knows to have run before the first election (initial_disks.py).
    - `incarnation`: the incarnation of its disk (raft/disk_incarnation.py).
    - `first_disks`: replaces `first` if the initial configuration lists incarnations. An earlier release would build a
      different first entry from `first`.
    """

    info: PeerInfo
    cluster_id: str = ""  # "" if undecided
    expect: int = 0
    met: tuple[str, ...] = ()
    complete: bool = False
    first: tuple[tuple[str, str], ...] = ()
    regional: tuple[RegionServer, ...] = ()
    process: str = ""
    coordinated: bool = True
    has_term: bool = False
    history: History | None = None
    stage: str = READY
    configured_id: str = ""
    started: InitialDisks = ()
    incarnation: int = 0
    first_disks: tuple[Server, ...] = ()

    @property
    def initial_servers(self) -> tuple[Server, ...]:
        return self.first_disks or tuple(Server(id, address) for id, address in self.first)

    @property
    def is_sole(self) -> bool:
        """Whether the server has no cluster, and would bootstrap one alone."""
        return not self.cluster_id and len(self.first) == 1

    @property
    def known_history(self) -> History:
        """A member's history."""
        return self.history or History(self.cluster_id)

    @property
    def region(self) -> str:
        """The server's region, or "" if it reports none."""
        return self.regional[0].region if self.regional else ""

    def has_initial_server(self, id: str) -> bool:
        return any(server.id == id for server in self.initial_servers)


@dataclass(frozen=True, slots=True)
class Decision:
    """The result of discovery. `first` is the initial configuration, or None to join with an empty log.

    `started` is copied from a member of a running cluster. During a bootstrap, a copy could be outdated.
    """

    cluster_id: str
    history: History
    first: Config | None
    started: InitialDisks = ()
