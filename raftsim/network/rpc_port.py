"""The settings and callbacks shared by all connections on a server's RPC port."""

from collections.abc import Callable, Collection
from dataclasses import dataclass, field
from typing import Protocol

from raftsim.network.acceptor import Acceptor
from raftsim.network.connection_warnings import ConnectionWarnings
from raftsim.network.dialer import Dialer
from raftsim.network.limits import RpcLimits
from raftsim.network.remote_log import LogRequest, LogTap
from raftsim.network.time_slices import TimeSlices
from raftsim.network.tls.ports import TlsPorts
from raftsim.network.wire.cluster_key import ClusterKey
from raftsim.network.wire.discovery_messages import Answer as DiscoveryAnswer
from raftsim.network.wire.discovery_messages import DiscoveryRequest
from raftsim.network.wire.handshake import Hello
from raftsim.server.peer_messages import PeerInfo
from raftsim.server.requests import Outcome, Request


class Service(Protocol):
    """The server methods that handle requests from clients and non-members."""

    def client_request(self, request: Request, done: Callable[[Outcome], None]) -> None: ...
    def clients_gone(self, callbacks: Collection[Callable[[Outcome], None]]) -> None: ...
    def leader_address(self) -> str: ...
    def on_discovery_request(self, request: DiscoveryRequest, respond: Callable[[DiscoveryAnswer], None]) -> None: ...
    def open_log(self, request: LogRequest) -> LogTap: ...


CheckIdentity = Callable[[PeerInfo, str, Callable[[str], None]], None]  # see `IdentityClaims.check`


@dataclass(slots=True)
class RpcPort:
    """The settings for a server's inbound and outbound connections, and the handlers for received messages.

    `greeted` is called for each peer that dials in, and `deliver` is called with that peer's payloads. If `deliver`
    raises ProtocolViolation, the connection is closed.

    With `tls`, both sides present certificates, and a connection is only treated as a peer if it has a server
    certificate. `api_url` is the URL of this server's HTTP API, which is shown to clients that connect to the RPC port
    by mistake.
    """

    own_hello: Hello
    limits: RpcLimits
    warnings: ConnectionWarnings
    api_url: str
    tls: TlsPorts | None
    key: ClusterKey
    check_identity: CheckIdentity
    greeted: Callable[[Hello], None]
    deliver: Callable[[PeerInfo, bytes], None]
    deliver_urgent: Callable[[Hello, bytes], None]  # for payloads on a connection that this server dialed
    disk_conflict: Callable[[Hello], str] = lambda _: ""  # returns why a peer's disk must be rejected
    service: Service = field(init=False)  # handles client requests, and is set before the port opens
    time_slices: TimeSlices = field(default_factory=TimeSlices)  # used to encode large client responses
    dialer: Dialer = field(default_factory=Dialer)
    acceptor: Acceptor = field(default_factory=Acceptor)
