"""Define `AutopilotSettings`, the autopilot configuration of a real cluster."""

from dataclasses import dataclass


@dataclass(frozen=True, slots=True, kw_only=True)
class AutopilotSettings:
    """The names are the products' own, with `_s` added to durations."""

    cleanup_dead_servers: bool
    min_quorum: int
    server_stabilization_time_s: float
    last_contact_threshold_s: float
    max_trailing_logs: int
    dead_server_last_contact_threshold_s: float | None = None  # None if gossip decides when a server is dead
