"""The client's limits and timeouts."""

from __future__ import annotations

from dataclasses import dataclass

from raftsim.network.wire.frames import MAX_FRAME_BYTES


@dataclass(frozen=True, slots=True)
class ClientSettings:
    """Limits and timeouts of a client."""

    timeout_s: float = 30.0  # how long a call is repeated, if that is safe
    connect_timeout_s: float = 1.0  # until the server has accepted the client
    answer_timeout_s: float = 6.0  # then the connection is closed; longer than a server waits for a leader
    retry_min_s: float = 0.02  # before the first retry; it doubles ...
    retry_max_s: float = 0.5  # ... up to this one
    follow_pause_s: float = 0.5  # after a failed attempt to connect to the leader
    watch_wait_s: float = 60.0  # one blocking query of a watch
    max_addresses: int = 64  # given ones, and those of leaders that were named
    max_frame_bytes: int = MAX_FRAME_BYTES
    probe_interval_s: float = 2.0  # between checks that the server of a blocking query is still up to date
