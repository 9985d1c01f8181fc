"""Limits and timeouts for the connections of peers, clients, and the HTTP API."""

from __future__ import annotations

from dataclasses import dataclass

from raftsim.network.wire.frames import MAX_FRAME_BYTES

NO_CLIENTS = "ACLs are on, and the client protocol has no tokens: use the HTTP API"


@dataclass(frozen=True, slots=True)
class RpcLimits:
    handshake_timeout_s: float = 5.0  # from the start of a connection to the peer's Hello
    reconnect_min_s: float = 0.05  # the first delay before dialling again; it doubles ...
    reconnect_max_s: float = 1.0  # ... up to this one
    unacknowledged_s: float = 5.0  # a connection with unacknowledged bytes is closed after this time
    linger_s: float = 1.0  # time to send the last messages to a server that was removed
    guest_idle_s: float = 30.0  # an unused link to a server outside the configuration is closed after this time
    max_frame_bytes: int = MAX_FRAME_BYTES
    max_outgoing_bytes: int = 64 << 20  # the send buffer of one link; messages beyond it are dropped
    max_inbound: int = 256  # connections from other servers
    max_inbound_per_address: int = 0  # connections from one address, with clients; 0: no limit
    # Connections of clients. A new one beyond the limit replaces the one that was idle for longest; without an idle one
    # it is refused. 0: all are refused with NO_CLIENTS.
    max_clients: int = 1024
    max_client_requests: int = 1024  # pending requests of one client; above, the server stops reading from it
    max_guests: int = 256  # remembered addresses of servers outside the configuration


@dataclass(frozen=True, slots=True)
class HttpLimits:
    """Configurable limits and timeouts of the operator API. A reload may replace them while the server runs."""

    max_conns: int = 4096  # open connections; a new one replaces the longest idle one, or is refused if none is idle
    max_conns_per_client: int = 100  # open connections of one address; 0: unlimited
    max_head_bytes: int = 16 << 10  # request line and headers
    max_headers: int = 128
    max_body_bytes: int = 1 << 20
    head_s: float = 10  # from the first byte of a head to its last
    body_s: float = 60
    idle_s: float = 3600  # between two requests
    unread_s: float = 60  # while the client reads no byte of a response
