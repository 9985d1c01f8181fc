"""A read-only view of a node, with everything that the operator API can show about a server.

To expose something new, add a method or property to `NodeView`. Endpoints access it as `facts.node`, on both live and
simulated servers.
"""

from collections.abc import Callable, Iterator
from typing import Any, Final, Protocol

from raftsim.machine.base import SnapshotCheck
from raftsim.machine.continuity import WithContinuity
from raftsim.raft.config import Config, Server
from raftsim.raft.log import Restored
from raftsim.raft.output import Committed, ConfigChanged, RoleChanged
from raftsim.raft.raft import Raft
from raftsim.server.acl_replay import AclReplay
from raftsim.server.autopilot import Autopilot
from raftsim.server.catch_up import CatchUp
from raftsim.server.commit_probes import CommitProbes
from raftsim.server.compaction import Compaction
from raftsim.server.discovery import Discovery, describe_found_servers, describe_unresolved
from raftsim.server.failure_detector import FailureDetector, KnownServer
from raftsim.server.fresh_indexes import FreshIndexes
from raftsim.server.history import Recovery
from raftsim.server.latency_samples import LatencySamples
from raftsim.server.leader_duties import LeaderDuties
from raftsim.server.machine_layers import MachineLayers
from raftsim.server.operator_restore import RestoreBuffer
from raftsim.server.peer_messages import PeerInfo
from raftsim.server.ports import Clock
from raftsim.server.raft_status import reasons, removals, status, votes
from raftsim.server.request_router import RequestRouter
from raftsim.server.rolling_upgrades import UpgradeGate
from raftsim.server.snapshot_restore import SnapshotRestore
from raftsim.server.sole_servers import missing_sole_servers
from raftsim.server.status_types import (
    LookupProblem,
    MemberStatus,
    MemoryStatus,
    ServerStatus,
    SlowDiskStatus,
    WhyStatus,
)
from raftsim.server.transfer_meter import TransferMeter
from raftsim.trace.events import APPLY, COMMIT, CONFIG, ROLE, START, SYNCED

START_EVENT_ENTRIES: Final = 100  # maximum number of log entries in the START event


class NodeView:
    """Reads the node's current state on every call. Results are plain data unless noted otherwise.

    `discovery` is only set while the server has no cluster.
    """

    def __init__(self, node: NodeParts, discovery: Discovery | None = None) -> None:
        self._node = node
        self._discovery = discovery
        # Hostnames in `retry_join` that failed to resolve, with the reason. The agent sets this.
        self.unresolved: dict[str, str] = {}
        self.lookup_problems: Callable[[], list[LookupProblem]] | None = None  # also set by the agent
        self.disk_problem: Callable[[], SlowDiskStatus | None] | None = None  # also set by the agent
        self.recoveries = 0  # also set by the agent
        self.recovery: Recovery | None = None  # also set by the agent
        self._transfers = TransferMeter()

    @property
    def parts(self) -> NodeParts:
        """The node's live objects, for simulations that read single values after every event."""
        return self._node

    @property
    def id(self) -> str:
        return self._node.info.id

    @property
    def term(self) -> int:
        return self._node.raft.term

    @property
    def commit_index(self) -> int:
        return self._node.raft.commit

    def has_member_before(self, protocol: int) -> bool:
        """Return whether a member is known to speak an earlier peer protocol, and so can't read a newer command."""
        return self._node.gate.has_member_before(protocol)

    @property
    def address_removal(self) -> int:
        """How this server handles a removal by address. See `AddressRemoval`."""
        return self._node.router.jobs.settings.address_removal

    @property
    def has_data(self) -> bool:
        """Whether this server has received anything from a leader. The first entry only lists the initial servers."""
        return self._node.raft.log.last_index > 1

    @property
    def opaque_index(self) -> int:
        """The last index, as clients see it, at which this server can't tell whether anything changed.

        A lower index than the offset may be from another history. A custom state machine's snapshot doesn't say when
        its state last changed.
        """
        node = self._node
        return node.continuity.offset + (0 if node.layers.is_standard else node.snapshot_restore.restored_index)

    @property
    def leader_token(self) -> int | None:
        """A fencing token for this leader, or None until it has applied the entries of earlier leaders.

        Terms start over in a rebuilt cluster, and a recovery can reuse them, so the token includes the index offset.
        """
        node = self._node
        is_current = node.raft.ready and node.applied_index >= node.raft.term_start_index
        return node.raft.term + node.continuity.offset if is_current and not node.fresh_indexes.is_due() else None

    @property
    def leader_address(self) -> str:
        """The leader's address for peers and clients, or "" if no leader is known."""
        raft = self._node.raft
        return raft.config.address(raft.leader or "") or ""

    def has_initial_config(self, name: str) -> bool:
        """Return whether this server's settings include an initial "autopilot" or "scheduler" configuration."""
        return self._node.duties.initial_config.has(name)

    @property
    def has_standard_machine(self) -> bool:
        """Whether this server runs the default state machine, rather than a custom one."""
        return self._node.layers.is_standard

    @property
    def check_class_snapshot(self) -> SnapshotCheck | None:
        """The function that validates a snapshot of this server's plain class, if it runs one."""
        return self._node.layers.check_class_snapshot

    def initial_servers(self) -> tuple[Server, ...]:
        """Return the cluster's initial servers, or () once entry 1 has been compacted."""
        log = self._node.raft.log
        first = log.slice(0, 1) if log.base_index == 0 else []
        config = first[0].data if first else None
        if not isinstance(config, Config):
            return ()
        return config.servers

    def members(self) -> list[KnownServer]:
        """Return the cluster members and their health as this server sees them (see `FailureDetector.members`)."""
        return self._node.failure_detector.members(self._node.clock.now())

    def missing_sole_servers(self) -> list[PeerInfo]:
        """Return the removed servers that this one must keep dialing (see sole_servers.py)."""
        return missing_sole_servers(self._node.raft.config, self._node.failure_detector.roster.known)

    def lookup_on_empty_server(self, secret_digest: str) -> dict[str, Any] | None:
        """Return the result of an "acl" query, or None unless this server is empty and hasn't heard from a leader."""
        return self._node.layers.acl.query(("acl", secret_digest)) if self._node.catch_up.looks_new else None

    def acl_replay(self) -> AclReplay | None:
        """Return what it takes to check a token against this server's log.

        Return None if there's a leader, which will say what's committed, or if the snapshot hasn't been restored yet.
        """
        node = self._node
        raft, applied = node.raft, node.applied_index
        if raft.leader is not None or (raft.snapshot is not None and applied < raft.snapshot.index):
            return None
        unapplied = raft.log.slice(applied, raft.log.last_index)
        return AclReplay(node.layers.acl.copy(), applied + node.continuity.offset + 1, unapplied)

    def state_as_events(self) -> Iterator[tuple[str, object]]:
        """Return events that reconstruct the current state. Their subjects are objects from raft/, not plain data."""
        return state_as_events(self._node.raft, self._node.durable_seq, self._node.applied_index)

    def sample_transfers(self) -> None:
        """Update `why.transfers` in the status. The agent calls this once per second."""
        self._transfers.sample(self._node.raft, self._node.failure_detector, self._node.clock.now())

    def status(self, *, measured: bool = True) -> ServerStatus:
        """Return the body of /v1/raftsim/status.

        If `measured` is true, the status includes latency statistics. Computing them doubles the cost of the call.
        """
        node = self._node
        now = node.clock.now()
        raft_status = status(node.raft, now)
        servers = raft_status["configuration"]["servers"]
        for server in servers:
            peer_info = node.failure_detector.roster.info(server["id"])
            server["name"] = peer_info.name if peer_info else None
            server["alive"] = node.failure_detector.is_alive(server["id"], now)
        raft_reasons = reasons(node.raft, now)
        why: WhyStatus = {
            **raft_reasons,  # type: ignore[typeddict-item]  # mypy expects the optional keys to come from here
            "rejected": node.failure_detector.rejected(now),
            "waits_for": self._waits_for(raft_reasons["memory"], servers),
            "waits_for_join": False,
            "waits_for_leader": False,
        }
        if self._discovery is not None:
            why["waits_for"] = self._discovery.waits_for
            why["waits_for_join"] = self._discovery.waits_for_join
            why["waits_for_leader"] = self._discovery.waits_for_leader
        if self.lookup_problems is not None and (lookups := self.lookup_problems()):
            why["lookups"] = lookups
        if transfers := self._transfers.view(node.raft):
            why["transfers"] = transfers
        if self.disk_problem is not None and (slow_disk := self.disk_problem()):
            why["slow_disk"] = slow_disk
        if probes := node.commit_probes.view(now):
            why["probes"] = probes
        if node.layers.boundary is not None and node.layers.boundary.snapshot_error:
            why["snapshot_error"] = node.layers.boundary.snapshot_error
        if removed := removals(node.raft.config):
            why["removed"] = removed
        if servers and node.raft.leader is None:
            why["votes"] = votes(node.raft)
        if servers:
            why["last_write"] = node.compaction.writes.last_write(node.raft.log, node.raft.log.last_index)
        if self.recovery:
            why["recovered_from"] = {"history_id": self.recovery.previous.id, "term": self.recovery.term}
        if self.recoveries:
            why["recoveries"] = self.recoveries
        server_status: ServerStatus = {
            **raft_status,  # type: ignore[typeddict-item]  # mypy expects the optional keys to come from here
            "why": why,
            "name": node.info.name,
            "address": node.info.address,
            "raft_protocol": node.info.raft_protocol,
            "peer_protocol": node.info.peer_protocol,
            "applied_index": node.applied_index,
            "index_offset": node.continuity.offset,
            "pending_requests": len(node.router.jobs.open),
            "compaction": node.compaction.policy,
            "autopilot": node.autopilot.view(),
        }
        if measured:
            server_status["measured"] = node.latencies.view()
        return server_status

    def _waits_for(self, memory: MemoryStatus | None, servers: list[MemberStatus]) -> str | None:
        """Describe the missing initial servers that keep the cluster from electing a leader, if any."""
        if memory is None or not memory["not_met"] or memory["lost_since_met_by"]:
            return None
        missing = [server for server in servers if server["id"] in memory["not_met"] or not server["alive"]]
        names = [(server["name"] or "").rpartition(".")[0] or server["address"] for server in missing]
        awaited = [name for name in names if name not in self.unresolved]
        return "; ".join(
            [
                describe_found_servers(len(servers) - len(missing), len(servers), awaited),
                *describe_unresolved(self.unresolved),
            ]
        )


class NodeParts(Protocol):
    """The `Node` attributes that the view reads. Importing `Node` here would create an import cycle."""

    info: PeerInfo
    raft: Raft
    clock: Clock
    router: RequestRouter
    failure_detector: FailureDetector
    catch_up: CatchUp
    fresh_indexes: FreshIndexes
    commit_probes: CommitProbes
    gate: UpgradeGate
    compaction: Compaction
    autopilot: Autopilot
    duties: LeaderDuties
    latencies: LatencySamples
    continuity: WithContinuity
    snapshot_restore: SnapshotRestore
    restore_buffer: RestoreBuffer
    layers: MachineLayers
    applied_index: int
    durable_seq: int


def state_as_events(raft: Raft, durable_seq: int, applied_index: int) -> Iterator[tuple[str, object]]:
    """Yield the current state as (kind, subject) pairs, in the form that an observer receives."""
    log = raft.log
    base = max(log.base_index, log.last_index - START_EVENT_ENTRIES)
    yield START, Restored(raft.hard, log.slice(base, log.last_index), base, log.term_at(base) or 0, raft.snapshot)
    yield SYNCED, durable_seq
    index, config = raft.configs[-1]
    yield CONFIG, ConfigChanged(index, config)
    yield ROLE, RoleChanged(raft.role, raft.term, raft.leader)
    yield COMMIT, Committed(raft.commit, raft.role, raft.term)
    if applied_index > base:
        yield APPLY, (applied_index, log.slice(applied_index - 1, applied_index)[0])
