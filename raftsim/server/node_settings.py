"""A node's limits and timeouts. The protocol's settings are in raft/settings.py."""

from dataclasses import dataclass

from raftsim.base.address_removal import AddressRemoval
from raftsim.machine.autopilot_config import AUTOPILOT, AutopilotConfig
from raftsim.machine.scheduler_config import SCHEDULER, SchedulerConfig


@dataclass(frozen=True, slots=True)
class NodeSettings:
    leader_wait_s: float = 5.0  # how long a request waits for a leader before failing with `No cluster leader`
    request_timeout_s: float = 15.0  # timeout for a request once there's a leader (reads use leader_wait_s)
    # These two model products whose new leaders have work to do before they serve reads and writes.
    leader_setup_s: float = 0.0  # the time that this always takes
    member_wait_s: float = 0.0  # the time that it takes if a member doesn't respond
    # These two model how products handle removals.
    address_removal: int = AddressRemoval.WORKS.value  # a plain number, because settings go to other processes
    reconcile_interval_s: float = 0.0  # how often a leader re-adds removed servers that are running, or 0 for never
    apply_batch_entries: int = 1000  # entries applied per turn, so that a long log doesn't block the server
    snapshot_threshold_entries: int = 8192  # number of applied entries that triggers a snapshot
    snapshot_threshold_bytes: int = 64 << 20  # total size of applied entries that triggers a snapshot
    trailing_entries: int = 10_240  # entries kept behind a snapshot, so that a slow follower can catch up from the log
    trailing_bytes: int = 64 << 20  # upper limit on the total size of those entries
    snapshot_chunk_bytes: int = 1 << 20  # maximum snapshot data per message
    # A message that carries a command must fit in one frame (network/wire/frames.py).
    max_command_bytes: int = (32 << 20) - (16 << 10)
    max_pending_requests: int = 10_000  # Maximum number of pending requests. Further requests are refused as busy.
    # Maximum number of pending blocking queries. They have a separate limit because a single write may wake all of
    # them.
    max_blocking_queries: int = 1024
    max_query_wait_s: float = 600.0  # the longest that a blocking query can wait
    autopilot: bool = False  # whether a leader promotes stable servers and removes dead ones
    # Time without contact after which a server is considered dead, like `failed` in Nomad's gossip.
    dead_after_s: float = 60.0
    permanent_non_voters: tuple[str, ...] = ()  # servers that autopilot never promotes, by name without the region
    first_autopilot: AutopilotConfig = AUTOPILOT.default  # the autopilot configuration for a new cluster
    first_scheduler: SchedulerConfig = SCHEDULER.default  # the scheduler configuration for a new cluster
