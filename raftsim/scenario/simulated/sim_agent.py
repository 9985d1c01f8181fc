"""The protocol tier's stand-in for an agent, which scenarios, the virtual demo, and `virtual_cluster` all use.

tests/conformance/test_implementations.py compares its responses with a real agent's.
"""

import asyncio
import uuid
from collections.abc import AsyncGenerator, Callable, Collection, Mapping
from dataclasses import dataclass, replace
from functools import cache, cached_property
from random import Random
from typing import Any, Final, NoReturn, Protocol

from raftsim.agent.config import AgentConfig, load
from raftsim.agent.config_document import api_settings, document
from raftsim.agent.metrics import status_gauges
from raftsim.http.server_interface import AclInfo, ApiSettings, OtherRegion
from raftsim.machine.acl_permissions import GrantsCache
from raftsim.network.addresses import endpoint
from raftsim.network.remote_log import WINDOW_S, LogRequest, LogTap
from raftsim.network.wire.discovery_messages import Answer, DiscoveryRequest
from raftsim.raft.errors import ProtocolViolation
from raftsim.scenario.model.target import TargetError
from raftsim.scenario.simulated.agent_telemetry import AgentTelemetry
from raftsim.server.change_events import Events
from raftsim.server.requests import Outcome, Request
from raftsim.sim.server_clock import EPOCH_NS
from raftsim.sim.world import World
from raftsim.trace.server_event_buffer import ServerEventBuffer

NO_PEERS: Final = "simulated servers can't have peers outside the simulation"


class Inputs(Protocol):
    """The way into a `World` for clients' requests. `submit` returns the handle to pass to `hang_up`."""

    def submit(self, name: str, request: Request, done: Callable[[Outcome], None], /) -> object: ...

    def hang_up(self, handle: Any, /) -> None: ...


@dataclass(frozen=True, slots=True)
class Serving:
    """What an agent needs to serve clients on a port. Scenarios do without it, because telemetry slows every event.

    `telemetry` maps each server to its current incarnation. `on_trace` is called when a client requests trace records.
    """

    http_bind: tuple[str, int]
    telemetry: Mapping[str, AgentTelemetry]
    inputs: Inputs
    on_trace: Callable[[], None] = lambda: None


class SimAcl:
    """Implements `http.server_interface.AclInfo` with an agent's default limits."""

    min_ttl_ns = 60 * 10**9
    max_ttl_ns = 24 * 3600 * 10**9

    def __init__(self, reset_index: int = 0, owner: str = "") -> None:
        self.owner = owner
        self.grants_cache: GrantsCache = {}
        self._reset_index = reset_index

    def reset_index(self) -> int:
        return self._reset_index


class SimAgent:
    """Implements `AgentView` and the RPC port's service for a server that's up, until it next crashes or stops."""

    cluster_id = "simulated"
    region = "global"
    regions: Mapping[str, OtherRegion] = {}
    datacenter = "dc1"
    faults: None = None
    live_view = ""

    def __init__(self, world: World, name: str, acl: AclInfo | None = None, serving: Serving | None = None) -> None:
        host = self._host = world.hosts[name]
        assert host.node is not None, name
        self.name = name
        self.acl = acl
        self.node = host.node.view
        self.history_id = host.history.id
        self.raft_protocol = host.node.info.raft_protocol
        self.verdict: Callable[[], Mapping[str, Any] | None] = lambda: None  # A demo replaces this.
        self._world = world
        self._incarnation = host.incarnation
        self._serving = serving
        self._inputs: Inputs = serving.inputs if serving else world
        self._telemetry = serving.telemetry[name] if serving else None
        self.events = self._telemetry.events if self._telemetry else Events()
        self._rng = Random(f"{world.seed}/uuids/{name}/{world.events}")
        self._pending: dict[Callable[[Outcome], None], object] = {}  # handles to pass to `hang_up`

    @property
    def ended(self) -> bool:
        """Whether this incarnation has crashed or stopped."""
        return self._host.node is None or self._host.incarnation != self._incarnation

    def wall_ns(self) -> int:
        return EPOCH_NS + round(self._world.now * 1e9)

    def new_id(self) -> str:
        if self._serving:  # IDs also serve as token secrets, and the web UI displays the seed.
            return str(uuid.uuid4())
        return str(uuid.UUID(int=self._rng.getrandbits(128), version=4))

    def jitter(self, max_s: float) -> float:
        return self._rng.uniform(0, max_s)

    # Configuration

    @property
    def api_settings(self) -> ApiSettings:
        return api_settings(self._config)

    @property
    def config(self) -> Mapping[str, object]:
        return document(self._config)

    @cached_property
    def _config(self) -> AgentConfig:
        """The configuration that this server would have in a local cluster."""
        defaults = _default_config()
        initial_names = self._world.initial_names
        http_bind = self._serving.http_bind if self._serving else defaults.http_bind
        return replace(
            defaults,
            name=self.name,
            http_hosts=http_bind[:1],
            http_bind=http_bind,
            rpc_bind=endpoint(self._host.info.address),
            raft_protocol=self.raft_protocol,
            bootstrap_expect=len(initial_names) if self.name in initial_names else 0,
            acl_enabled=self.acl is not None,
            prometheus_metrics=self._telemetry is not None,
        )

    # Telemetry

    def metrics(self) -> dict[str, Any]:
        status = self.node.status(measured=False)
        if self._telemetry:
            return self._telemetry.metrics.view(status, len(self._pending))
        unmeasured: dict[str, object] = {group: {} for group in ("counters", "samples", "counted", "sampled")}
        return {"began_s": self.wall_ns() // 10**9, "gauges": status_gauges(status, 0, {}), **unmeasured}

    @property
    def tape(self) -> ServerEventBuffer:
        if not (self._serving and self._telemetry):
            reject_streaming()
        self._serving.on_trace()
        return self._telemetry.tape

    def follow_log(self, level: str, *, as_json: bool, location: bool) -> LogTap:
        if not self._telemetry:
            reject_streaming()
        return self._telemetry.follow_log(level, as_json=as_json, location=location)

    async def follow_log_of(self, address: str, level: str, *, as_json: bool, location: bool) -> AsyncGenerator[bytes]:
        if not self._serving:
            reject_streaming()
        name = next(
            (name for name, host in self._world.hosts.items() if host.node and host.info.address == address), ""
        )
        if not name:
            raise ConnectionRefusedError(address)
        incarnation = self._serving.telemetry[name]
        tap = incarnation.follow_log(level, as_json=as_json, location=location)
        try:
            while self._serving.telemetry[name] is incarnation:
                yield tap.take()
                await asyncio.sleep(WINDOW_S)
        finally:
            tap.close()

    # Clients

    def client_request(self, request: Request, done: Callable[[Outcome], None]) -> None:
        def on_outcome(outcome: Outcome) -> None:
            self._pending.pop(done, None)
            if not self.ended:  # if the server has exited, the connection is dropped instead
                done(outcome)

        self._pending[done] = self._inputs.submit(self.name, request, on_outcome)

    def clients_gone(self, callbacks: Collection[Callable[[Outcome], None]]) -> None:
        for done in callbacks:
            if done in self._pending:
                self._inputs.hang_up(self._pending[done])

    def leader_address(self) -> str:
        return self.node.leader_address

    def on_discovery_request(self, request: DiscoveryRequest, answer: Callable[[Answer], None]) -> None:  # noqa: ARG002
        raise ProtocolViolation(NO_PEERS)

    def open_log(self, wanted: LogRequest) -> LogTap:
        return self.follow_log(wanted.level, as_json=wanted.as_json, location=wanted.location)


def reject_streaming() -> NoReturn:
    raise TargetError("streaming responses (events and logs) are only available with -live")


@cache
def _default_config() -> AgentConfig:
    """Return an agent's defaults. They're cached, because loading them takes as long as serving many requests."""
    return replace(load((), {"name": "simulated"}, dev=True), dev=False)  # Only dev mode loads without a directory.
