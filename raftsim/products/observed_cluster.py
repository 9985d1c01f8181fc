"""Describe the members of a real cluster, as reported by the product's tools."""

from dataclasses import dataclass, field
from enum import StrEnum
from typing import Final

from raftsim.products.autopilot_settings import AutopilotSettings
from raftsim.products.facts import Product, release
from raftsim.products.registry import product_titled
from raftsim.server.status_types import ServerStatus

UNKNOWN: Final = "(unknown)"  # the name shown by Nomad and Consul for a server that's only in the Raft configuration


class Unreadable(ValueError):
    """Raised for output that can't be parsed or used. The message is worded to follow a filename."""


class Assumption(StrEnum):
    """A reason to treat a server as down without proof."""

    NO_RESPONSE = "it didn't respond"
    NO_LEADER = "the cluster has no leader"
    UNHEALTHY = "it's reported as unhealthy"
    BEHIND = "it isn't keeping up with the leader's log"
    REPLACED = "a server with another ID has its name or address"


@dataclass(frozen=True, slots=True)
class Server:
    """What's known about one server. Fields that the output doesn't provide are "" or None."""

    id: str
    name: str = ""
    address: str = ""  # for Raft
    voter: bool | None = None
    leader: bool | None = None
    up: bool | None = None
    zone: str = ""
    version: str = ""
    last_contact: str = ""
    assumption: str = ""  # why `up` is False although there's no proof
    has_real_id: bool = True  # if false, `id` is only a stand-in, such as a name, which commands must not use
    healthy: bool | None = None  # false if autopilot says so, or if the server knows of no leader
    sealed: bool | None = None  # a sealed server doesn't take part in Raft, even if it's up
    left: bool = False  # it left the gossip pool gracefully
    endpoints: tuple[str, ...] = ()  # the host:port of each of its API addresses
    log_index: int | None = None  # its last or committed index, whichever the saved output has
    unapplied: int = 0  # the number of committed entries that it hasn't applied
    may_be_slow: bool = False  # it's running, but a quorum may not be able to depend on it
    lacks_new_term: bool = False  # it has recent contact, but no entry from the leader's term, as after an election


@dataclass(frozen=True, slots=True)
class Observed:
    """A description of a cluster, based on one or more outputs."""

    product: str  # the product's title
    servers: tuple[Server, ...]
    lists_members: bool = True  # `servers` are exactly the Raft members
    may_list_others: bool = False  # `servers` can include non-members, as gossip does
    has_conflict: bool = False  # the outputs disagree about the members or their votes
    may_be_split: bool = False  # servers that should be members may have formed another cluster
    is_diagnosed: bool = False  # it comes from the running cluster rather than from saved output
    is_probed: bool = False  # every working member's disk and link to the leader were tested
    warnings: tuple[str, ...] = ()  # sentences about the cluster's problems, and about what couldn't be verified
    product_assumed: bool = False  # nothing in the output identifies the product
    alarms: tuple[str, ...] = ()  # active alarms that make the cluster reject writes, such as NOSPACE
    autopilot: AutopilotSettings | None = None
    cluster_id: str = ""
    errors: tuple[str, ...] = ()  # error messages that were saved along with the output
    delay_s: tuple[float, float] | None = None  # the median and 99th percentile message latency
    status: ServerStatus | None = field(default=None, compare=False)  # the source, if it's a raftsim status

    @property
    def facts(self) -> Product:
        """The product's behavior and commands, for the oldest release that any server is running."""
        versions = [server.version for server in self.servers if server.version[:1].isdecimal()]
        return product_titled(self.product).at(min((version[:64] for version in versions), key=release, default=""))


def host_and_port(url: object) -> str:
    """Return the host:port in a URL whose scheme is optional, or "" if `url` isn't a string."""
    return url.rpartition("://")[2].partition("/")[0] if isinstance(url, str) else ""
