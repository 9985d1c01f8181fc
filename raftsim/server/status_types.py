"""Types for a server's status, which is the result of `NodeView.status` and the body of GET /v1/raftsim/status.

Start reading at `ServerStatus`, which comes last because it's built from the other types. A status is plain JSON data,
and its keys are public (docs/reference/extensions-api.md). Servers are identified by ID unless noted otherwise. This
module imports only `typing`, so any command can use it without slowing down its startup.
"""

from typing import NotRequired, TypedDict


class MemberStatus(TypedDict):
    """A server in the configuration. `NodeView.status` adds `name` and `alive`, which the protocol doesn't know."""

    id: str
    address: str
    voter: bool
    returning: bool  # it lost its data, and regains its vote once it has caught up
    name: NotRequired[str | None]  # None if this server has never seen it
    alive: NotRequired[bool]  # whether this server heard from it recently


class ConfigurationStatus(TypedDict):
    """The configuration in effect on this server."""

    index: int
    committed: bool
    servers: list[MemberStatus]


class FollowerStatus(TypedDict):
    """The leader's replication progress for one follower."""

    id: str
    match_index: int
    next_index: int
    state: str  # "probe", "replicate", or "snapshot"
    lost_data: NotRequired[bool]  # it's still listed as a voter, but it was wiped, so it doesn't count toward a quorum
    last_contact_s: float


class ElectionStatus(TypedDict):
    """The last election in which this server campaigned."""

    term: int
    pre_vote: bool
    granted: list[str]
    refused: dict[str, str]  # the values are those in raft/vote_refusals.py
    silent: list[str]


class UncommittedStatus(TypedDict):
    """The range of uncommitted entries, and the voters that lack a durable copy of the first one."""

    first: int
    last: int
    missing: list[str]


class MemoryStatus(TypedDict):
    """The confirmations that a server needs after starting with an empty disk (raft/disk_incarnation.py)."""

    not_met: list[str]  # initial servers that haven't responded yet
    lost_since_met_by: list[str]  # Servers that were in contact with this server before it lost its disk.


class RaftReasons(TypedDict):
    """The part of `why` that depends only on the protocol's state."""

    last_election: ElectionStatus | None
    uncommitted: UncommittedStatus | None
    change_waits: str | None  # a message that explains why a membership change can't start
    cannot_lead: dict[str, str]  # members that couldn't currently be elected, each with a message
    memory: MemoryStatus | None


class LookupProblem(TypedDict):
    """A hostname whose DNS lookup is slow or failing."""

    host: str
    slow: bool
    duration_s: float  # of the last lookup, or of the pending one if that has already taken longer
    error: str | None  # why the last lookup failed
    addresses: list[str]  # the last good addresses, which the server keeps using


class SlowDiskStatus(TypedDict):
    """A disk whose syncs are consistently too slow for the election timeout."""

    sync_s: float  # the duration of the last sync, or of the pending one if `stuck` is set
    limit_s: float
    stuck: bool


class ProbeResult(TypedDict):
    """What the leader's commit probes show about one member."""

    id: str
    lost: int | None  # the probes of the last burst that weren't echoed in time, or None until a burst is over
    age_s: float | None  # since the start of the last round whose sync finished, or None if there's none
    sync_s: float  # the duration of that sync
    error: str  # why that sync failed, or "" if it succeeded
    waiting_s: float  # how long the leader has waited for the next sync


class ProbeStatus(TypedDict):
    """The results of the leader's commit probes (commit_probes.py)."""

    limit_s: float  # a longer sync is too slow for the election timeout
    burst: int  # probes per follower and round
    too_old: list[str]  # members whose release can't answer probes
    servers: list[ProbeResult]


class TransferStatus(TypedDict):
    """The leader's transfer to a follower that is catching up."""

    id: str
    kind: str  # "snapshot" or "log"
    target_index: int  # the end of the leader's log
    done_bytes: int
    total_bytes: int | None  # an estimate for the log, and None until the leader has read a snapshot's first chunk
    bytes_per_s: int
    elapsed_s: float
    remaining_s: float | None  # None unless the missing data is known to be shrinking
    stalled: bool  # the follower is running, but hasn't acknowledged data for several seconds


class LastWriteStatus(TypedDict):
    """The last log entry that may have changed the data."""

    term: int
    index: int
    compacted: bool  # if so, it's unknown whether the entry was a write


class OriginStatus(TypedDict):
    """The history that a recovery started from. Entries in terms after `term` were appended since then."""

    history_id: str
    term: int


class VotesStatus(TypedDict):
    """Which disks hold the votes. Incarnations are strings, because JSON parsers may round large numbers."""

    incarnation: str  # the one that this server votes with
    quorums: list[dict[str, str]]  # each voter's incarnation, for each half of the configuration


class WhyStatus(RaftReasons):
    """Explanations of the current state."""

    rejected: NotRequired[dict[str, str]]  # members whose connections were rejected recently, each with a message
    waits_for: NotRequired[str | None]  # a message that explains why this server isn't in a running cluster yet
    # Whether the server needs a manual join, because it has no cluster and no address to try.
    waits_for_join: NotRequired[bool]
    # Whether the server has no data, and has found a cluster that it can't join until that cluster has a leader.
    waits_for_leader: NotRequired[bool]
    lookups: NotRequired[list[LookupProblem]]  # omitted if there are none
    transfers: NotRequired[list[TransferStatus]]  # omitted if there are none
    slow_disk: NotRequired[SlowDiskStatus]  # omitted unless the disk is slow
    probes: NotRequired[ProbeStatus]  # only on a leader that was recently asked to probe
    snapshot_error: NotRequired[str]  # why a custom state machine's last snapshot failed; omitted if it didn't
    removed: NotRequired[dict[str, str]]  # the cause of each former member's removal; omitted if there are none
    votes: NotRequired[VotesStatus]  # omitted if this server has a leader or no cluster
    last_write: NotRequired[LastWriteStatus]
    recovered_from: NotRequired[OriginStatus]  # only on a server that applied the peers.json file
    recoveries: NotRequired[int]  # the forced recoveries that led to this history; omitted if there were none


class LatencySummary(TypedDict):
    """The distribution of recent latencies. The times are None if there are no samples."""

    count: int
    min_ms: float | None
    median_ms: float | None
    p90_ms: float | None
    p99_ms: float | None
    max_ms: float | None


class RoundTripSummary(LatencySummary):
    """Round-trip times from the leader to one follower."""

    id: str


class MeasuredStatus(TypedDict):
    """Recent latencies of this server's disk and, on the leader, of each follower."""

    syncs: LatencySummary
    round_trips: list[RoundTripSummary]


class ServerHealthStatus(TypedDict):
    """One server's health, as seen by autopilot on the leader."""

    id: str
    address: str
    name: str | None
    leader: bool
    voter: bool
    alive: bool
    healthy: bool
    trouble: str  # a message that explains why it's unhealthy, or "" if it's healthy
    last_contact_s: float
    last_term: int
    last_index: int
    stable_since_ns: int


class PlannedChangeStatus(TypedDict):
    """A membership change that autopilot plans to make."""

    id: str
    does: str  # "promote" or "remove"
    held_back: str  # a message that explains why it has to wait, or "" if it can start


class AutopilotStatus(TypedDict):
    """The cluster's health, and the decisions from autopilot's last check."""

    acts: bool  # whether autopilot carries out its decisions
    healthy: bool
    failure_tolerance: int
    voters: list[str]  # most trusted first
    servers: list[ServerHealthStatus]
    wishes: list[PlannedChangeStatus]


class CompactionPolicy(TypedDict):
    """When a server takes a snapshot, and how much of the log it keeps afterward."""

    snapshot_threshold_entries: int
    snapshot_threshold_bytes: int
    trailing_entries: int
    trailing_bytes: int


class RaftStatus(TypedDict):
    """The part of the status that depends only on the protocol's state."""

    id: str
    role: str  # "follower", "pre-candidate", "candidate", or "leader"
    term: int
    vote: str | None
    leader: str | None
    leader_address: str  # "" if there's no leader
    ready: bool  # whether this is a leader that has committed an entry in its term
    commit_index: int
    last_log_index: int
    last_log_term: int
    snapshot_index: int  # 0 if there's no snapshot
    snapshot_term: int
    # Seconds since the last contact with the leader. It's 0.0 on the leader, and None if there has been no contact.
    last_contact_s: float | None
    configuration: ConfigurationStatus
    followers: list[FollowerStatus]  # empty except on the leader


class ServerStatus(RaftStatus):
    """The complete status of one server."""

    why: WhyStatus
    name: str  # the member name, such as "n1.global"
    address: str  # the address that peers connect to
    raft_protocol: int
    peer_protocol: int
    applied_index: int
    index_offset: int  # what the state machine adds to log indexes (machine/continuity.py)
    pending_requests: int
    compaction: CompactionPolicy
    autopilot: AutopilotStatus | None  # None except on the leader
    measured: NotRequired[MeasuredStatus]  # omitted by `status(measured=False)`, which the simulator uses
    cluster_id: NotRequired[str]  # added by the HTTP API and the agent, but not to a status fetched from the leader
    history_id: NotRequired[str]  # added along with `cluster_id`
