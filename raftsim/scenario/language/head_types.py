"""The top-level scenario keys that Python programs pass to a cluster. The parser checks their values in more detail."""

from collections.abc import Mapping, Sequence
from typing import Any, TypedDict

from raftsim.base.tiers import Tier
from raftsim.machine.plain_class import MachineFactory
from raftsim.scenario.language.argument_types import Duration
from raftsim.scenario.language.condition_types import Condition, FinalCondition


class _Server(TypedDict, total=False):
    id: str
    zone: str
    address: str
    raft_id: str
    product_id: str
    product_name: str
    product_zone: str
    voter: bool | str
    up: bool | str
    sealed: bool
    slow: bool


class _Snapshot(TypedDict, total=False):
    threshold: int
    trailing: int
    adaptive: bool


class _Autopilot(TypedDict, total=False):
    cleanup_dead_servers: bool
    min_quorum: int
    server_stabilization_time: str
    last_contact_threshold: str
    max_trailing_logs: int
    dead_server_last_contact_threshold: str


class ClusterSection(TypedDict, total=False):
    nodes: int | Sequence[_Server]
    heartbeat: Duration
    election: Duration | Sequence[Duration]
    prevote: bool
    check_quorum: bool
    lease_reads: bool
    snapshot: _Snapshot
    raft_protocol: int
    acl: bool
    peer_protocol: int
    pings: bool
    check_rules: bool
    leader: str
    product: str
    version: str | float
    safeguards: bool
    retry_join: bool
    probed: bool
    membership: str
    alarms: Sequence[str]
    autopilot: str | _Autopilot


class _Settings(TypedDict, total=False):
    commit_delay: Duration
    fast_failover: bool
    failover_delay_max: Duration
    stickiness: bool
    own_timeout: bool
    initial_timeout_multiplier: int
    leader_lease: bool
    lease_reads: bool
    max_clock_drift: str | float
    max_append_entries: int
    max_append_bytes: int
    max_inflight_appends: int
    max_inflight_bytes: int
    max_uncommitted_bytes: int
    confirm_changes: bool
    leader_wait: Duration
    request_timeout: Duration
    leader_setup: Duration
    member_wait: Duration
    apply_batch_entries: int
    snapshot_threshold_entries: int
    snapshot_threshold_bytes: int
    trailing_entries: int
    trailing_bytes: int
    snapshot_chunk_bytes: int
    max_command_bytes: int
    max_pending_requests: int
    max_blocking_queries: int
    max_query_wait: Duration
    autopilot: bool
    dead_after: Duration


class _Link(TypedDict, total=False):
    delay: Duration | Sequence[Duration] | Mapping[str, Any]
    loss: str | float
    duplicate: str | float
    reorder: bool
    bandwidth: str | float
    queue_bytes: int


class _Network(_Link, total=False):
    zones: Mapping[str, _Link]


class _Disks(TypedDict, total=False):
    sync: Duration | Sequence[Duration]
    save: Duration | Sequence[Duration]
    form: str


class _Clock(TypedDict, total=False):
    drift: str | float
    max_error: Duration


class _Mix(TypedDict, total=False):
    get: float
    put: float
    cas: float
    delete: float


class _ClientGroup(TypedDict, total=False):
    name: str
    count: int
    mix: _Mix
    keys: int
    rate: str | float
    sticky: str
    zone: str
    retry: str


class Head(TypedDict, total=False):
    """The top-level scenario keys that configure a cluster, apart from its state machines."""

    name: str
    about: str
    paper: str
    violates: str
    require_effects: bool
    default_within: Duration
    tier: Tier
    cluster: ClusterSection
    settings: _Settings
    needs: str | Sequence[str]
    optional: str | Sequence[str]
    network: _Network
    disks: _Disks
    clock: Mapping[str, _Clock]
    clients: Sequence[_ClientGroup]
    background: Mapping[str, Any]  # Its keys come from the fault catalog.
    always: Condition | Sequence[Condition]
    expect: Condition | FinalCondition | Sequence[Condition | FinalCondition]


class HeadWithMachine(Head, total=False):
    machine: str | MachineFactory
    previous_machine: str | MachineFactory
