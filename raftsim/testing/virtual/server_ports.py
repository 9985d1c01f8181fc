"""Serves the HTTP and RPC ports of simulated servers, using the same code as live servers."""

import logging
from collections.abc import Mapping
from typing import Final

from raftsim.http.http_server import HttpServer
from raftsim.network.addresses import endpoint
from raftsim.network.connection_warnings import ConnectionWarnings
from raftsim.network.inbound_connection import Listener
from raftsim.network.limits import RpcLimits
from raftsim.network.rpc_port import RpcPort
from raftsim.network.wire.cluster_key import NO_KEY
from raftsim.network.wire.handshake import Hello
from raftsim.raft.errors import ProtocolViolation
from raftsim.scenario.model.deletions import Deletions, buffered_deletions
from raftsim.scenario.simulated.agent_telemetry import AgentTelemetry
from raftsim.scenario.simulated.sim_agent import NO_PEERS, Inputs, Serving, SimAcl, SimAgent
from raftsim.server.change_events import Events
from raftsim.server.node_view import NodeView
from raftsim.server.peer_messages import PeerInfo
from raftsim.sim.server_clock import EPOCH_NS
from raftsim.sim.server_config import Observer
from raftsim.sim.world import World
from raftsim.trace.events import CRASH, FAULT, RUNTIME_EVENTS, SERVER_EVENTS, START, Event
from raftsim.virtual.event_loop import VirtualLoop

HTTP_PORT: Final = 24646
RPC_PORT: Final = 24647
_LOGGER: Final = logging.getLogger("raftsim.network")


def server_ips(count: int) -> dict[str, str]:
    """Return the IP addresses of the first `count` servers, by their default names."""
    return {f"n{number}": _ip(number) for number in range(1, count + 1)}


def _ip(number: int) -> str:
    return f"127.0.1.{number}"


class _StoppedClock:
    """A CPU clock on which work takes no time, so that the machine's speed can't affect the order of tasks."""

    def thread_time(self) -> float:
        return 0.0

    perf_counter = thread_time


class ServerPorts:
    """Opens each server's ports when it starts, and aborts its connections when it goes down.

    `ips` maps server names to IP addresses, and any other server gets one from its position. `servers_by_ip` has the
    servers that exist so far, and `routes` has their addresses in the Raft configuration. With `acl`, requests need
    tokens.
    """

    def __init__(self, ips: Mapping[str, str], *, acl: bool = False) -> None:
        self._ips = ips
        self._acl = acl
        self.servers_by_ip: dict[str, str] = {}
        self.routes: dict[tuple[str, int], str] = {}
        self._is_serving = False
        self._telemetry: dict[str, AgentTelemetry] = {}
        self._open: dict[str, tuple[HttpServer, Listener]] = {}
        self._now_s = 0.0
        self._unobserved: list[list[Observer]] = []  # observer lists for the event kinds that are currently skipped
        self._world: World
        self._loop: VirtualLoop
        self._inputs: Inputs

    def serve(self, world: World, loop: VirtualLoop, inputs: Inputs) -> None:
        """Start serving `world`. The servers' requests go to `inputs`.

        If it doesn't use this object's methods in its `observers` and `listener`, then the servers' metrics and event
        streams start now.
        """
        self._world = world
        self._loop = loop
        self._inputs = inputs
        self._is_serving = True
        if self.observe not in world.listeners[START]:
            for kind in (*SERVER_EVENTS, *RUNTIME_EVENTS):
                world.listeners[kind].append(self.observe)
        for name in world.names:
            self._add_server(name)
        if not self._telemetry:  # Every server is down.
            return
        needed = {START, CRASH}.union(*(telemetry.logged for telemetry in self._telemetry.values()))
        for topic, observers in world.listeners.items():
            if topic not in needed and self.observe in observers:  # Only the checkers get some kinds.
                observers.remove(self.observe)  # Skip most event kinds, because observing them is expensive.
                self._unobserved.append(observers)
        for name in world.alive:
            loop.call_soon(self._start, name)

    def start_incarnation(self, name: str) -> Events:
        """Start a new incarnation of a server."""
        telemetry = self._telemetry[name] = AgentTelemetry(name, lambda: EPOCH_NS / 1e9 + self._now_s)
        return telemetry.events

    def _add_server(self, name: str) -> None:
        host = self._world.hosts[name]
        if host.new_listener is None:
            host.set_listener(self.start_incarnation)
        self.servers_by_ip[self._ip_of(name)] = name
        self.routes[endpoint(host.info.address)] = name

    def _ip_of(self, name: str) -> str:
        return self._ips.get(name) or _ip(self._world.names.index(name) + 1)

    def url(self, name: str) -> str:
        """Return the URL of a server's HTTP API."""
        return f"http://{self._ip_of(name)}:{HTTP_PORT}"

    def deletions(self, name: str, indexes: range) -> Deletions:
        """Return the deletions that this server's event stream would report."""
        node = self._world.hosts[name].node
        if node is None:
            return Deletions()
        return buffered_deletions(self._telemetry[name].events, NodeView(node).opaque_index, indexes)

    def observe(self, event: Event) -> None:
        self._now_s = event.time
        if event.kind != FAULT and event.node in self._telemetry:  # A server has none when it first starts.
            self._telemetry[event.node].observe(event.kind, event.subject)
        if event.kind == CRASH and self._is_serving:
            self._loop.call_soon(self._abort, event.node)
        elif event.kind == START and self._is_serving:
            self._add_server(event.node)
            self._loop.call_soon(self._start, event.node)

    def observe_all(self) -> None:
        """Start observing every kind of event."""
        for observers in self._unobserved:
            observers.append(self.observe)
        self._unobserved.clear()

    def _start(self, name: str) -> None:
        self._loop.create_task(self._listen(name))

    async def _listen(self, name: str) -> None:
        host = self._world.hosts[name]
        if host.node is None or name in self._open:  # A server can restart twice before this loop runs.
            return
        ip = self._ip_of(name)
        serving = Serving((ip, HTTP_PORT), self._telemetry, self._inputs, self.observe_all)
        agent = SimAgent(self._world, name, SimAcl() if self._acl else None, serving)
        http = HttpServer(agent, ip, HTTP_PORT, bursts=False, cpu_clock=_StoppedClock())
        port = RpcPort(
            Hello(agent.cluster_id, host.node.info),
            RpcLimits(),
            ConnectionWarnings(_LOGGER, self._loop.time),
            self.url(name),
            tls=None,
            key=NO_KEY,
            check_identity=lambda _, __, done: done(NO_PEERS),
            greeted=lambda _: None,
            deliver=_reject,
            deliver_urgent=lambda hello, payload: _reject(hello.info, payload),
        )
        port.service = agent
        rpc = Listener(port)
        self._open[name] = http, rpc
        await http.start()
        await rpc.start(*endpoint(host.info.address))

    def close(self) -> None:
        """Close all ports and connections."""
        self._is_serving = False
        for name in list(self._open):
            self._abort(name)

    def _abort(self, name: str) -> None:
        for port in self._open.pop(name, ()):
            port.abort()


def _reject(_: PeerInfo, __: bytes) -> None:
    raise ProtocolViolation(NO_PEERS)
