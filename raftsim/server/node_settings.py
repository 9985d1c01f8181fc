"""A node's limits and timeouts. The protocol's settings are in raft/settings.py."""

from __future__ import annotations

from dataclasses import dataclass

from raftsim.machine.autopilot_config import AUTOPILOT, AutopilotConfig


@dataclass(frozen=True, slots=True)
class NodeSettings:
    leader_wait_s: float = 5.0  # how long a request waits for a leader, then `No cluster leader`
    request_timeout_s: float = 15.0  # time for a request once there is a leader (for a read: leader_wait_s)
    apply_batch_entries: int = 1000  # entries applied in one turn, so that a long log does not block the server
    snapshot_threshold_entries: int = 8192  # take a snapshot when so many entries were applied since the last one
    snapshot_threshold_bytes: int = 64 << 20  # or so many bytes of entries
    trailing_entries: int = 10_240  # log entries kept before a snapshot, so that a slow follower needs no snapshot
    trailing_bytes: int = 64 << 20  # but no more than so many bytes of them
    snapshot_chunk_bytes: int = 1 << 20  # of a snapshot, in one message
    # so that a message with it fits into a frame (network/wire/frames.py):
    max_command_bytes: int = (32 << 20) - (16 << 10)
    max_pending_requests: int = 10_000  # more are refused as busy
    max_blocking_queries: int = 1024  # of the pending requests; each of them is evaluated again after every apply
    max_query_wait_s: float = 600.0  # upper limit for the wait of a blocking query
    autopilot: bool = False  # whether a leader promotes stable servers and removes dead ones
    dead_after_s: float = 60.0  # a server without contact for so long counts as dead, like `failed` in Nomad's gossip
    first_autopilot: AutopilotConfig = AUTOPILOT.default  # the autopilot's configuration in a new cluster
