"""Interfaces between the operator API and the server behind it. Both live and simulated agents implement them."""

from collections.abc import AsyncGenerator, Callable, Collection, Mapping
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, Protocol

from raftsim.machine.acl_permissions import GrantsCache
from raftsim.network.file_budget import Share
from raftsim.network.remote_log import LogTap
from raftsim.server.change_events import Events
from raftsim.server.node_view import NodeView
from raftsim.server.requests import Outcome, Request
from raftsim.trace.server_event_buffer import ServerEventBuffer

if TYPE_CHECKING:  # simulated servers don't use these modules, and they start faster without importing them
    from ssl import SSLContext

    from raftsim.network.faults import Faults
    from raftsim.network.resolver import Resolver


class AclInfo(Protocol):
    """This server's local ACL settings and files, which aren't part of the replicated state."""

    @property
    def owner(self) -> str:
        """The digest of the owner's token, or "" if there is none.

        That token has full access to this server, even when the rest of the cluster is unavailable.
        """

    @property
    def grants_cache(self) -> GrantsCache:
        """What this server has parsed. A global cache would make a simulated run depend on earlier runs."""

    @property
    def min_ttl_ns(self) -> int:
        """The minimum lifetime of a new token that has an expiration time."""

    @property
    def max_ttl_ns(self) -> int: ...

    def reset_index(self) -> int:
        """Return the index in the reset file, or 0 if there is none.

        An operator writes this file after losing all tokens.
        """


@dataclass(frozen=True, slots=True)
class OtherRegion:
    """The information needed to reach another region.

    `urls` lists the operator APIs of its running servers, and `server_name` is the name in their certificates. `tls`
    returns the SSL context for connecting to them. Each connection counts toward `files`.
    """

    urls: tuple[str, ...]
    server_name: str
    tls: Callable[[], SSLContext]
    resolver: Resolver
    files: Share


@dataclass(frozen=True, slots=True)
class ApiSettings:
    """The parts of an agent's configuration that change how handlers respond."""

    dev_mode: bool
    bootstrap_expect: int
    prometheus_metrics: bool
    ui_enabled: bool
    allowed_origin: str  # the other site whose pages may use this server, "*" for every site, or "" for none


class ServerInfo(Protocol):
    """Everything that a handler can read about its server."""

    @property
    def node(self) -> NodeView:
        """A view of the Raft server's state, such as its status and members.

        To expose more state, you only need to add it to `NodeView`.
        """

    @property
    def cluster_id(self) -> str: ...

    @property
    def history_id(self) -> str: ...

    @property
    def name(self) -> str:
        """The server's name without its region, such as `n1`."""

    @property
    def region(self) -> str: ...

    @property
    def regions(self) -> Mapping[str, OtherRegion]:
        """The other regions that are known to have a running server, keyed by name."""

    @property
    def datacenter(self) -> str: ...

    @property
    def raft_protocol(self) -> int:
        """The Raft protocol version, either 2 or 3."""

    @property
    def api_settings(self) -> ApiSettings: ...

    @property
    def config(self) -> Mapping[str, object]:
        """The configuration that /v1/agent/self shows, with Go-style keys and no secrets. It's only for display."""

    @property
    def faults(self) -> Faults | None:
        """The injected faults, or None if this server was started without -faults."""

    @property
    def live_view(self) -> str:
        """The URL of the web UI that shows this cluster, or "" if there is none."""

    def verdict(self) -> Mapping[str, Any] | None:
        """Return the cluster's latest verdict as JSON data (ops/why/verdict.py), or None until there is one."""

    @property
    def events(self) -> Events:
        """Recent changes to this server's state machine."""

    @property
    def tape(self) -> ServerEventBuffer:
        """This server's recent trace records."""

    def follow_log(self, level: str, *, as_json: bool, location: bool) -> LogTap:
        """Subscribe to new log lines.

        `level` is `TRACE`, `DEBUG`, `INFO`, `WARN`, or `ERROR`. With `location`, each line includes its source file and
        line number.
        """

    def follow_log_of(self, address: str, level: str, *, as_json: bool, location: bool) -> AsyncGenerator[bytes]:
        """Stream the log of the server at `address`. See `remote_log.follow_log`."""

    @property
    def acl(self) -> AclInfo | None:
        """The ACL settings, or None if ACLs are disabled and every client has full access."""

    def metrics(self) -> dict[str, Any]:
        """Return this server's metrics. Names omit the common prefix, and samples are in milliseconds.

        These keys describe the last complete interval:

            "began_s": int (Unix time)
            "gauges": {name: float}
            "counters", "samples": {name: {"Count", "Max", "Mean", "Min", "Rate", "Stddev", "Sum"}}

        These keys are cumulative since the server started:

            "counted": {name: int}
            "sampled": {name: (count, sum)}
        """

    def wall_ns(self) -> int:
        """Return the Unix time in nanoseconds, which is used to timestamp variables and tokens."""

    def new_id(self) -> str:
        """Return a random, unguessable UUID."""

    def jitter(self, max_s: float) -> float:
        """Return a random duration of up to `max_s`."""


class AgentView(ServerInfo, Protocol):
    """What the HTTP server needs from the agent: server information and a way to send requests to the node."""

    def client_request(self, request: Request, done: Callable[[Outcome], None]) -> None:
        """Send `request` to the node, and call `done` with the outcome within a bounded time.

        `done` may be called before this method returns, or in the middle of the node's turn. It may also be called
        twice, in which case only the first call counts.
        """

    def clients_gone(self, waited: Collection[Callable[[Outcome], None]]) -> None:
        """Report that the clients waiting on these `client_request` callbacks have disconnected."""
