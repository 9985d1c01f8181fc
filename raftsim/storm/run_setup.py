"""The cluster, network, disks, and clients of a swarm run. A plan's `setup` has the values that aren't the default."""

from collections.abc import Mapping
from dataclasses import dataclass, fields
from math import inf
from typing import Any, Final

from raftsim.machine.autopilot_config import AutopilotConfig
from raftsim.raft.settings import Settings
from raftsim.server.faults.delays import Delay, Exponential, Normal
from raftsim.server.faults.link_model import DELAY, NetworkModel
from raftsim.server.node_settings import NodeSettings
from raftsim.sim.clients import Load
from raftsim.sim.disk import RECORDS, DiskModel, Form
from raftsim.sim.keyed_random import SLOT_S
from raftsim.sim.workload import Mix

MAX_SERVERS: Final = 7
DELAYS: Final[Mapping[str, Delay]] = {
    "lan": DELAY,
    "wan": Normal(0.01, 0.005),
    "jittery": Exponential(0.005),
    "congested": Exponential(0.05),
}
LARGE_VALUE_BYTES: Final = 60_000
_LARGE_CHUNK_BYTES: Final = 10_000  # With smaller chunks, large values would take too long to simulate.
_QUEUED_HEARTBEATS: Final = 20  # the longest queue on a limited link, in heartbeat intervals
_OPEN_LOOP_RATE: Final = 6  # Open-loop clients keep sending during an outage, which is slow to simulate.

_SETTINGS: Final = Settings()
_NODE: Final = NodeSettings()
_DISK: Final = DiskModel()
_LOAD: Final = Load()


@dataclass(frozen=True)
class Setup:
    """The defaults are those of a `World` without clients. The shrinker may reset any field by itself."""

    servers: int = 3
    raft_protocol: int = 2
    founded: bool = True  # False covers stored configurations that don't list their disks
    slot_s: float = SLOT_S
    keep_copies: bool = True  # whether lost disks always leave a quorum
    min_up_s: float = 0.0
    min_down_s: float = 0.0

    pre_vote: bool = True
    check_quorum: bool = True
    stickiness: bool = True
    fast_failover: bool = True
    clock_drift: float = 0.0  # Any other value enables leases, along with the settings that they require.
    timeout_scale: float = 1.0
    max_append_entries: int = _SETTINGS.max_append_entries
    max_inflight_appends: int = _SETTINGS.max_inflight_appends
    max_uncommitted_bytes: int = _SETTINGS.max_uncommitted_bytes

    snapshot_threshold_entries: int = _NODE.snapshot_threshold_entries
    trailing_entries: int = _NODE.trailing_entries
    snapshot_chunk_bytes: int = _NODE.snapshot_chunk_bytes
    apply_batch_entries: int = _NODE.apply_batch_entries
    max_command_bytes: int = _NODE.max_command_bytes

    pings: bool = False
    autopilot: bool = False
    dead_after_s: float = _NODE.dead_after_s
    stabilization_s: float = _NODE.first_autopilot.server_stabilization_time_ns / 1e9
    min_quorum: int = 0

    delay: str = "lan"
    loss: float = 0.0
    duplicate: float = 0.0
    fifo: bool = False
    bytes_per_heartbeat: int = 0  # the bandwidth of every link, or 0 for no limit

    disk_form: Form = RECORDS
    sync_max_s: float = _DISK.sync_max_s
    save_max_s: float = _DISK.save_max_s

    clients: int = 0
    requests_per_s: float = 12.0
    open_loop: bool = False
    sessions: bool = True
    answer_timeout_s: float = _LOAD.answer_timeout_s
    patience_s: float = _LOAD.patience_s
    keys: int = 1
    deletes: bool = False
    cas: bool = False
    lists: bool = False

    def changes(self) -> dict[str, Any]:
        """Return the values that differ from the defaults."""
        return {field.name: value for field in fields(self) if (value := getattr(self, field.name)) != field.default}

    @property
    def protected(self) -> bool:
        """Whether the settings prevent a removed server from disrupting the cluster (dissertation 4.2.3).

        Without pre-vote, it can still cause an election through a member that has just restarted.
        """
        return self.settings.stickiness and (self.pre_vote or self.check_quorum)

    @property
    def allows_large_values(self) -> bool:
        """Whether the limits leave room for values of `LARGE_VALUE_BYTES`."""
        fits = min(self.max_command_bytes, self.max_uncommitted_bytes) >= 2 * LARGE_VALUE_BYTES
        return fits and self.snapshot_chunk_bytes >= _LARGE_CHUNK_BYTES

    @property
    def settings(self) -> Settings:
        has_leases = self.clock_drift > 0
        return Settings(
            pre_vote=self.pre_vote,
            check_quorum=self.check_quorum,
            stickiness=self.stickiness or has_leases,
            fast_failover=self.fast_failover and not has_leases,
            lease_reads=has_leases,
            max_clock_drift=self.clock_drift or _SETTINGS.max_clock_drift,
            max_append_entries=self.max_append_entries,
            max_inflight_appends=self.max_inflight_appends,
            max_uncommitted_bytes=self.max_uncommitted_bytes,
        ).scaled(self.timeout_scale)

    @property
    def node_settings(self) -> NodeSettings:
        return NodeSettings(
            snapshot_threshold_entries=self.snapshot_threshold_entries,
            trailing_entries=self.trailing_entries,
            snapshot_chunk_bytes=self.snapshot_chunk_bytes,
            apply_batch_entries=self.apply_batch_entries,
            max_command_bytes=self.max_command_bytes,
            autopilot=self.autopilot,
            dead_after_s=self.dead_after_s,
            first_autopilot=AutopilotConfig(
                server_stabilization_time_ns=round(self.stabilization_s * 1e9), min_quorum=self.min_quorum
            ),
        )

    @property
    def network(self) -> NetworkModel:
        return NetworkModel(
            DELAYS[self.delay],
            loss=self.loss,
            duplicate=self.duplicate,
            fifo=self.fifo,
            bytes_per_s=(self.bytes_per_heartbeat or inf) / self.settings.heartbeat_interval_s,
            queue_bytes=_QUEUED_HEARTBEATS * self.bytes_per_heartbeat or NetworkModel().queue_bytes,
        )

    @property
    def disk(self) -> DiskModel:
        return DiskModel(
            sync_max_s=self.sync_max_s, save_min_s=_DISK.sync_min_s, save_max_s=self.save_max_s, form=self.disk_form
        )

    @property
    def load(self) -> Load:
        return Load(
            clients=self.clients,
            mix=Mix(keys=self.keys, deletes=int(self.deletes), cas=4 if self.cas else 0, lists=int(self.lists)),
            sessions=self.sessions,
            open_loop_interval_s=self.clients / min(self.requests_per_s, _OPEN_LOOP_RATE) if self.open_loop else None,
            think_s=self.clients / self.requests_per_s,
            answer_timeout_s=self.answer_timeout_s,
            patience_s=self.patience_s,
        )
