"""The peer protocol version, and the peer messages that aren't part of Raft itself (raft/messages.py)."""

from dataclasses import dataclass
from typing import Final

from raftsim.raft.messages import Append, AppendReply, Message, Vote, VoteReply
from raftsim.server.requests import Relay, RelayReply

PEER_PROTOCOL: Final = 11  # the peer protocol version of this release (see rolling_upgrades.py)
OLDEST_RELEASE: Final = "0.6.0"  # the oldest release that can share a cluster with this one
OLDEST_PROTOCOL: Final = 10  # that release's version
OLDEST_STORED_PROTOCOL: Final = 6  # the oldest version that a saved scenario or configuration may have


def emulation_problem(peer_protocol: int) -> str:
    """Return why a server can't run with this `peer_protocol` setting, or "" if it can."""
    if peer_protocol >= OLDEST_PROTOCOL:
        return ""
    return (
        f"peer_protocol {peer_protocol} needs raftsim {OLDEST_RELEASE} to run. With this release, remove the setting, "
        f"or set it to {OLDEST_PROTOCOL} or later"
    )


@dataclass(frozen=True, slots=True)
class Probe:
    """A leader's check that `target` is running, or the answer (reachability.py). Other members forward both.

    `term`, `round`, and `sent_at` say when the leader sent the probe, and `address` is where it expected the target. An
    answer has the target's `join_id`, unless the target's disk has been stalled for a long time. It has `moved_to` if
    the target is at another address.
    """

    leader: str
    target: str
    term: int
    round: int
    sent_at: float
    address: str = ""
    answered: bool = False
    join_id: str = ""
    moved_to: str | None = None


@dataclass(frozen=True, slots=True)
class Ping:
    """A keepalive message from `src`. It has either a probe, or the members that `src` hasn't heard from recently."""

    src: str
    dst: str
    probe: Probe | None = None
    silent: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True)
class CommitProbe:
    """A message of commit_probes.py, which defines the kinds. Only a sync's result has `sync_s` and `error`."""

    src: str
    dst: str
    kind: str
    round: float = 0.0
    sync_s: float = 0.0
    error: str = ""


@dataclass(frozen=True, slots=True)
class PeerInfo:
    """A server's description of itself, sent when a link opens.

    `name` is the member name, such as `n1.global`. `build` is the raftsim version, and `peer_protocol` is the peer
    protocol version. `join_id` is a random ID for the process, or "" if the process never asks to join on its own.
    `bootstraps_alone` is whether its settings make it the sole initial server (sole_servers.py).
    """

    id: str
    name: str
    address: str
    raft_protocol: int
    datacenter: str = "dc1"
    build: str = ""
    peer_protocol: int = PEER_PROTOCOL
    join_id: str = ""
    bootstraps_alone: bool = False

    @property
    def is_too_old(self) -> bool:
        """Whether the server predates OLDEST_RELEASE. 0.5.0 has the same protocol, but doesn't tie votes to disks."""
        return self.peer_protocol < OLDEST_PROTOCOL or self.build.startswith("0.5.")

    def moved_from(self, address: str) -> str | None:
        """Return this server's address if it should replace `address`. In Raft protocol 2, servers can't move."""
        return None if self.raft_protocol == 2 or self.address == address else self.address


@dataclass(frozen=True, slots=True)
class Known:
    """The latest information about one server (see roster.py)."""

    info: PeerInfo
    mark: str = ""  # "", or one of the marks in roster.py
    stamp: int = 0


@dataclass(frozen=True, slots=True)
class MemberInfo:
    """The complete roster of `src`, sent to another member."""

    src: str
    dst: str
    known: tuple[Known, ...]


PeerMessage = Message | Relay | RelayReply | Ping | CommitProbe | MemberInfo


def is_urgent(message: object) -> bool:
    """Return whether the network should deliver `message` ahead of queued data, because a timeout depends on it."""
    if isinstance(message, (Append, AppendReply)):
        return message.urgent
    return isinstance(message, (Vote, VoteReply))


@dataclass(frozen=True, slots=True)
class Packet:
    """A packet on a simulated TCP connection between a server and a client (see sim/connections.py).

    `size` is the payload size in bytes. `text` is the first line of an HTTP request or response, or "" for other
    packets.
    """

    src: str
    dst: str
    connection: int
    kind: str
    size: int
    text: str
