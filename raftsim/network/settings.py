"""Limits, timeouts and TLS settings of all connections: peers, clients and the operator API."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Final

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


# The TLS settings of an agent, and the allowed protocol versions and cipher suites.

VERSIONS: Final = ("tls12", "tls13")
OLD_VERSIONS: Final = ("tls10", "tls11")  # Nomad accepts them as the oldest version; here they mean tls12
# Nomad's and OpenSSL's names of the cipher suites for TLS 1.2. Those of TLS 1.3 cannot be configured.
CIPHER_SUITES: Final = {
    "TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256": "ECDHE-ECDSA-AES128-GCM-SHA256",
    "TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384": "ECDHE-ECDSA-AES256-GCM-SHA384",
    "TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305": "ECDHE-ECDSA-CHACHA20-POLY1305",
    "TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256": "ECDHE-RSA-AES128-GCM-SHA256",
    "TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384": "ECDHE-RSA-AES256-GCM-SHA384",
    "TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305": "ECDHE-RSA-CHACHA20-POLY1305",
}
# Nomad's other suites: without forward secrecy, or with CBC. They are left out.
WEAK_SUITES: Final = frozenset(
    {
        "TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA",
        "TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA256",
        "TLS_ECDHE_ECDSA_WITH_AES_256_CBC_SHA",
        "TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA",
        "TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA256",
        "TLS_ECDHE_RSA_WITH_AES_256_CBC_SHA",
        "TLS_RSA_WITH_AES_128_CBC_SHA",
        "TLS_RSA_WITH_AES_128_CBC_SHA256",
        "TLS_RSA_WITH_AES_128_GCM_SHA256",
        "TLS_RSA_WITH_AES_256_CBC_SHA",
        "TLS_RSA_WITH_AES_256_GCM_SHA384",
    }
)


@dataclass(frozen=True, slots=True)
class TlsSettings:
    """The block `tls` of a configuration. Files are paths, "" for none."""

    http: bool = False  # TLS for the operator API
    rpc: bool = False  # mutual TLS between servers, and with clients of the Python library
    ca_file: str = ""
    cert_file: str = ""
    key_file: str = ""
    verify_server_hostname: bool = False  # peers must have a certificate for servers of this region
    verify_https_client: bool = False  # clients of the operator API must have a certificate
    min_version: str = "tls12"
    cipher_suites: tuple[str, ...] = tuple(CIPHER_SUITES)
    https_handshake_s: float = 5.0  # limit for the handshake at the operator API

    @property
    def problem(self) -> str:
        """The first key that needs a file which is not set, "" if there is none. No file is read."""
        for key, wanted, needs_ca in (
            ("tls.http", self.http, False),
            ("tls.verify_https_client", self.http and self.verify_https_client, True),
            ("tls.rpc", self.rpc, True),
        ):
            if wanted and not (self.cert_file and self.key_file):
                return f"{key} needs tls.cert_file and tls.key_file"
            if wanted and needs_ca and not self.ca_file:
                return f"{key} needs tls.ca_file"
        return ""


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
