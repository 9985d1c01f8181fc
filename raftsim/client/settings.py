"""The client's limits and timeouts."""

from dataclasses import dataclass

from raftsim.network.wire.frames import MAX_FRAME_BYTES


@dataclass(frozen=True, slots=True)
class ClientSettings:
    """Limits and timeouts for a client."""

    timeout_s: float = 30.0  # how long to keep retrying a call, when it's safe to retry
    connect_timeout_s: float = 1.0  # how long to wait for a server to accept the client
    # How long to wait for a response before closing the connection. It's longer than a server waits for a leader.
    answer_timeout_s: float = 6.0
    retry_min_s: float = 0.02  # initial retry delay, doubled after each retry
    retry_max_s: float = 0.5  # maximum delay between retries
    follow_pause_s: float = 0.5  # delay after a failed attempt to connect to the leader
    watch_wait_s: float = 60.0  # how long each of a watch's blocking queries waits
    max_addresses: int = 64  # includes both the initial addresses and leader addresses learned later
    max_frame_bytes: int = MAX_FRAME_BYTES
    probe_interval_s: float = 2.0  # how often to check that the server holding a blocking query is still up to date
