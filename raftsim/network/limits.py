"""Limits and timeouts for peer, client, and HTTP API connections."""

from dataclasses import dataclass, field

from raftsim.network.wire.frames import MAX_FRAME_BYTES

UNLIMITED_FILES = 1 << 20
NO_CLIENTS = "ACLs are enabled and the client protocol doesn't support tokens, so use the HTTP API instead"


@dataclass(frozen=True, slots=True)
class RpcLimits:
    handshake_timeout_s: float = 5.0  # time allowed from connecting to receiving the peer's Hello
    reconnect_min_s: float = 0.05  # delay before the first redial, doubled after each failure
    reconnect_max_s: float = 1.0  # maximum delay between redials
    unacknowledged_s: float = 5.0  # Maximum time that sent data can go unacknowledged before the connection is closed.
    linger_s: float = 1.0  # time allowed to send final messages to a removed server
    guest_idle_s: float = 30.0  # idle timeout for links to servers outside the configuration
    max_frame_bytes: int = MAX_FRAME_BYTES
    max_outgoing_bytes: int = 64 << 20  # send buffer size per link, beyond which messages are dropped
    max_inbound: int = 256  # connections from other servers
    max_inbound_per_address: int = 0  # connections per address, including clients (0 means unlimited)
    # Maximum number of client connections. At the limit, a new client replaces the one that has been idle the longest,
    # or is rejected if none is idle.
    max_clients: int = 1024
    # With `only_owner`, a client is rejected with NO_CLIENTS unless it has the token whose digest is `owner`, if any.
    only_owner: bool = False
    owner: str = field(default="", repr=False)
    max_client_requests: int = 1024  # pending requests per client before the server stops reading from it
    # Whether a query with too many values is replaced by the empty query. Only set this for the built-in state machine,
    # which rejects both as invalid.
    limit_queries: bool = False
    max_guests: int = 256  # number of links to servers outside the configuration


@dataclass(frozen=True, slots=True)
class HttpLimits:
    """Configurable limits and timeouts for the operator API. A reload can replace them while the server is running."""

    # Maximum number of connections. At the limit, a new connection replaces the one that has been idle the longest, or
    # is rejected if none is idle.
    max_conns: int = 4096
    max_conns_per_client: int = 100  # open connections per address (0 means unlimited)
    max_head_bytes: int = 16 << 10  # maximum size of the request line and headers
    max_headers: int = 128
    max_body_bytes: int = 1 << 20
    head_s: float = 10  # time allowed from the first byte of the request line to the end of the headers
    body_s: float = 60
    idle_s: float = 3600  # time allowed between requests
    unread_s: float = 60  # Maximum time that a client can go without reading any response data.
