"""What the servers of a running cluster reported, in the same types for every product.

These are plain facts with no conclusions. A field is "" or None if the server didn't report it. `ops/why` draws the
conclusions.
"""

from dataclasses import dataclass, field
from enum import StrEnum
from urllib.parse import urlsplit

from raftsim.local_cluster.injected_fault import InjectedFault
from raftsim.products.autopilot_settings import AutopilotSettings
from raftsim.server.status_types import ServerStatus


class Reachability(StrEnum):
    """The result of contacting a port."""

    OK = "ok"
    REFUSED = "refused"  # nothing is listening
    SILENT = "silent"  # the kernel accepted the connection, but the process didn't respond
    UNREACHABLE = "unreachable"  # no connection, for example because packets are dropped
    TLS = "tls"  # the handshake failed, or only one side uses TLS
    INVALID = "invalid"  # the response didn't come from this product
    UNKNOWN = "unknown"  # this machine ran out of time or resources, which says nothing about the server


class Source(StrEnum):
    """Where an API address came from."""

    GIVEN = "given"  # the user
    LISTED = "listed"  # a server, or the plan of a local cluster
    GUESSED = "guessed"  # a member's host with another server's API port, so a failure there proves nothing


@dataclass(frozen=True, slots=True, kw_only=True)
class Member:
    """A server in a Raft configuration. `id` is the product's real ID, and `address` is the Raft address."""

    id: str = ""
    address: str = ""
    name: str = ""
    voter: bool | None = None
    api_address: str = ""
    version: str = ""
    zone: str = ""  # its redundancy zone


@dataclass(frozen=True, slots=True, kw_only=True)
class Neighbor:
    """A server that the observed server knows of outside Raft, for example through gossip. It may not be a member."""

    member: Member
    alive: bool
    over_raft: bool = False  # `alive` is the state of a Raft connection, which ends as soon as the process exits


@dataclass(frozen=True, slots=True, kw_only=True)
class GossipActivity:
    """What a server's gossip did in its last metrics interval."""

    received: bool  # any packet arrived
    probe_succeeded: bool  # another server acknowledged a probe, so packets flow in both directions
    saw_failure: bool  # a probe timed out, or some server came under suspicion


@dataclass(frozen=True, slots=True, kw_only=True)
class RaftTimings:
    """How long a server's Raft operations took on average in its last metrics interval."""

    heartbeats_s: dict[str, float] = field(default_factory=dict)  # a leader's round trips, by follower ID
    appends_s: dict[str, float] = field(default_factory=dict)  # these also include the follower's disk writes
    entry_appends_s: dict[str, float] = field(default_factory=dict)  # only the appends that had entries
    log_write_s: float | None = None  # None if it didn't write to its own log


@dataclass(frozen=True, slots=True, kw_only=True)
class Alarm:
    """A condition that makes the whole cluster reject writes."""

    name: str
    raised_by: str  # a server's ID, or "" if the alarm doesn't name one
    out_of_space: bool = False


@dataclass(frozen=True, slots=True, kw_only=True)
class FollowerReport:
    """The leader's view of one follower."""

    id: str
    contact_s: float | None  # the time since their last contact, or None if the follower never responded
    index: int | None = None  # the last log index that the follower acknowledged
    connected: bool | None = None  # whether any messages arrive from it, even if it doesn't acknowledge entries
    was_delayed: bool = False  # some of its recent responses were late


@dataclass(frozen=True, slots=True, kw_only=True)
class LeaderReport:
    """A response that only a leader can produce. It may have been forwarded by the server that was queried."""

    leader: str  # its ID
    members: tuple[Member, ...]
    followers: tuple[FollowerReport, ...] = ()
    age_s: float = 0.0  # how old `followers` can be, because autopilot only updates its report periodically
    term: int | None = None
    commit_index: int | None = None
    last_index: int | None = None
    autopilot: AutopilotSettings | None = None
    status: ServerStatus | None = None  # the leader's /v1/raftsim/status


@dataclass(frozen=True, slots=True, kw_only=True)
class Observation:
    """Everything that one API address reported at one time."""

    address: str
    source: Source = Source.GIVEN
    at_s: float = 0.0  # when the first request was sent, in seconds since the start of the survey
    reach: Reachability = Reachability.OK
    error: str = ""  # why `reach` isn't OK
    hint: str = ""  # how to fix that error
    denied: str = ""  # the error of a request for the members that lacked permission
    server_error: str = ""  # how a request failed that the server can handle without the others
    fails_requests: bool = False  # it's the leader, and unrelated requests with the token all got an internal error

    is_server: bool = True  # False for an agent that only forwards requests
    id: str = ""
    name: str = ""
    raft_address: str = ""
    cluster_id: str = ""
    version: str = ""

    initialized: bool = True  # False if it has no cluster yet
    sealed: bool = False
    removed: bool = False  # it knows that it was removed
    alarms: tuple[Alarm, ...] = ()

    is_leader: bool = False
    leader: str | None = None  # the ID or Raft address of the leader it reports, or "" if it reports that it has none
    term: int | None = None
    commit_index: int | None = None
    last_index: int | None = None  # the end of its log, including uncommitted entries
    log_indexes: dict[str, int] = field(default_factory=dict)  # how far each log reaches according to the leader, by ID
    log_indexes_age_s: float = 0.0  # how old `log_indexes` can be
    main_loop_active: bool | None = None  # whether the loop that appends the leader's entries is running
    gossip: GossipActivity | None = None
    metrics_interval: str = ""  # identifies the past interval that the two fields above describe, if it's from metrics
    leader_contact_s: float | None = None  # the time since it received a Raft message from the leader
    heartbeat_s: float | None = None  # the time since it reached the leader outside Raft
    read_confirmed: bool | None = None  # whether a quorum confirmed a read that was sent to this server
    forwarding_timed_out: bool = False  # it didn't respond to a request that it has to forward to the leader
    heartbeat_counts: dict[str, int] = field(default_factory=dict)  # a leader's recent successful heartbeats, by ID
    timings: RaftTimings | None = None

    members: tuple[Member, ...] = ()  # its own copy of the configuration, which can be stale
    neighbors: tuple[Neighbor, ...] = ()
    report: LeaderReport | None = None
    status: ServerStatus | None = None  # its /v1/raftsim/status

    @property
    def responded(self) -> bool:
        return self.reach is Reachability.OK

    @property
    def known_members(self) -> tuple[Member, ...]:
        """The leader's configuration if this observation has it, or else the server's own."""
        return self.report.members if self.report and self.report.members else self.members


@dataclass(frozen=True, slots=True)
class Origin:
    """See `OriginStatus`."""

    history_id: str
    term: int


@dataclass(frozen=True, slots=True, kw_only=True)
class LogSummary:
    """What a raftsim server's log says about elections and membership. See also `VotesStatus`."""

    cluster_id: str
    history_id: str
    recoveries: int
    last_term: int
    last_index: int
    members: tuple[Member, ...]
    last_write: tuple[int, int]  # its term and index, or an upper bound
    is_write_compacted: bool
    origin: Origin | None  # only known to the survivors of a recovery
    removals: dict[str, str]  # the cause of each former member's removal, by ID
    quorums: tuple[dict[str, str], ...]
    incarnation: str | None  # "" if it's unknown, as in `quorums`, or None if the server reports that it has no vote

    @property
    def end(self) -> tuple[int, int]:
        return self.last_term, self.last_index


@dataclass(frozen=True, slots=True, kw_only=True)
class PendingPeers:
    """A peers.json file, which forces a recovery at the server's next start."""

    path: str
    addresses: tuple[str, ...] = ()  # empty if the file is invalid
    history_id: str = ""  # the history on the server's disk, if it's known


@dataclass(frozen=True, slots=True, kw_only=True)
class LocalProcess:
    """A server of a local cluster, whose process raftsim can inspect."""

    id: str
    name: str  # as `raftsim cluster node` knows it
    cluster: str = ""  # the value for -name, or "" if there's only one local cluster
    running: bool = True
    paused: bool = False
    is_powered_off: bool = False
    stop_reason: str = ""  # why it exited, if its log says so
    api_address: str = ""
    raft_address: str = ""
    lacks_files: bool = False  # it's running without a log or an identity on the disk, as an empty server also does
    was_removed: bool = False  # it was removed on request before a recovery, and hasn't run since
    # These are only read if there's something to repair.
    is_recovering: bool = False  # `raftsim cluster recover` hasn't finished
    log: LogSummary | None = None
    is_empty: bool = False
    is_corrupt: bool = False
    rejected_file: str = ""  # a file without data that keeps it from starting
    taken_address: str = ""  # an address that it couldn't listen on
    pending_peers: PendingPeers | None = None


@dataclass(frozen=True, slots=True, kw_only=True)
class Round:
    """One observation of every known address, and the state of the Raft ports by address."""

    observations: tuple[Observation, ...]
    ports: dict[str, Reachability] = field(default_factory=dict)


@dataclass(frozen=True, slots=True, kw_only=True)
class Survey:
    """All rounds of observations, oldest first. The last round is the current state."""

    product: str  # a key of the registry
    rounds: tuple[Round, ...]
    processes: tuple[LocalProcess, ...] = ()
    faults: tuple[InjectedFault, ...] = ()  # in a local cluster
    client_flags: tuple[str, ...] = ()  # the options that other commands also need to reach these servers
    keep: str = ""  # the name of a server whose history the user has chosen to keep


def host_in(address: str) -> str:
    """Return the host of a URL or of `host:port`, or "" if it has none."""
    try:
        return urlsplit(address if "://" in address else f"//{address}").hostname or ""
    except ValueError:
        return ""
