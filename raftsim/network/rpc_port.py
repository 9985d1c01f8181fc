"""The settings and callbacks that all connections of a server's RPC port share."""

from __future__ import annotations

from collections.abc import Callable, Collection
from dataclasses import dataclass, field
from typing import Protocol

from raftsim.network.connection_warnings import ConnectionWarnings
from raftsim.network.limits import RpcLimits
from raftsim.network.remote_log import LogTap, LogWanted
from raftsim.network.time_slices import TimeSlices
from raftsim.network.tls.ports import TlsPorts
from raftsim.network.wire.cluster_key import ClusterKey
from raftsim.network.wire.discovery_messages import Answer as KnockAnswer
from raftsim.network.wire.discovery_messages import DiscoveryRequest
from raftsim.network.wire.handshake import Hello
from raftsim.server.peer_messages import PeerInfo
from raftsim.server.requests import Outcome, Request


class Service(Protocol):
    """The methods of a server that its connections with clients and non-members call."""

    def client_request(self, request: Request, done: Callable[[Outcome], None]) -> None: ...
    def clients_gone(self, waited: Collection[Callable[[Outcome], None]]) -> None: ...
    def leader_address(self) -> str: ...
    def knocked(self, knock: DiscoveryRequest, answer: Callable[[KnockAnswer], None]) -> None: ...
    def log_wanted(self, wanted: LogWanted) -> LogTap: ...


CheckIdentity = Callable[[PeerInfo, str, Callable[[str], None]], None]  # see `IdentityClaims.check`


@dataclass(slots=True)
class RpcPort:
    """The settings of a server's connections in both directions, and the functions that handle received messages.

    `greeted` is called for every peer that dials in, `deliver` with its payloads. If `deliver` raises
    ProtocolViolation, the connection is closed. With `tls`, both sides show certificates, and only the certificate of a
    server makes a connection a peer's. `api_url`: the HTTP API of this server, for clients that took the RPC port for
    it.
    """

    mine: Hello
    limits: RpcLimits
    warnings: ConnectionWarnings
    api_url: str
    tls: TlsPorts | None
    key: ClusterKey
    check_identity: CheckIdentity
    greeted: Callable[[PeerInfo], None]
    deliver: Callable[[PeerInfo, bytes], None]
    service: Service = field(init=False)  # handles the requests of clients; set before the port opens
    time_slices: TimeSlices = field(default_factory=TimeSlices)  # for long answers to clients
