"""An HTTP port for every simulated server. Requests reach the server as simulation events."""

import asyncio
from collections.abc import Callable, Mapping
from functools import partial
from types import MappingProxyType
from typing import Any, Self

from raftsim.agent.free_ports import free_ports
from raftsim.http.http_server import HttpServer
from raftsim.network.addresses import LOOPBACK
from raftsim.network.listening import cannot_listen
from raftsim.scenario.interactive.input_log import InputLog
from raftsim.scenario.simulated.agent_telemetry import AgentTelemetry
from raftsim.scenario.simulated.sim_agent import Serving, SimAcl, SimAgent
from raftsim.server.change_events import Events
from raftsim.sim.server_clock import EPOCH_NS
from raftsim.sim.world import World
from raftsim.trace.events import Event


class HttpPorts:
    """Implements `virtual_cluster.ClientPorts`. The event loop runs only inside `serve` and `follow_servers`.

    `numbers` maps server names to ports, and servers that aren't listed get a free port. If `acl` is set, requests
    require a token.
    """

    def __init__(self, numbers: Mapping[str, int] = MappingProxyType({}), *, acl: bool = False) -> None:
        self.numbers = dict(numbers)
        self._acl = acl
        self.telemetry: dict[str, AgentTelemetry] = {}
        self._now_s = 0.0  # time of the latest event
        self._open: dict[str, Port] = {}
        self._live_view = ""
        self.verdict: Callable[[], Mapping[str, Any] | None] = lambda: None  # for the servers' status pages
        self._runner = asyncio.Runner()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()
        self._runner.close()

    def address(self, name: str) -> str:
        """Return the address where clients can reach this server."""
        return f"{LOOPBACK}:{self.numbers[name]}"

    def link_live_view(self, url: str) -> None:
        """Make the status page of every server, including servers that start later, link to this URL."""
        self._live_view = url
        for port in self._open.values():
            port.agent.live_view = url

    def start_incarnation(self, name: str) -> Events:
        incarnation = self.telemetry[name] = AgentTelemetry(name, lambda: EPOCH_NS / 1e9 + self._now_s)
        return incarnation.events

    def observe(self, event: Event) -> None:
        self._now_s = event.time
        if event.node in self.telemetry:
            self.telemetry[event.node].observe(event.kind, event.subject)

    def follow_servers(self, world: World, input_log: InputLog) -> None:
        """Close the connections to servers that are down, and open the ports of servers that are up.

        Connections are closed before any other input is handled. A host without power keeps them, and never reads from
        them. Raises OSError.
        """
        for name, port in list(self._open.items()):
            if port.agent.ended and world.hosts[name].has_power:
                port.abort()
                del self._open[name]
        for name in world.names:
            if name not in self.numbers:
                (self.numbers[name],) = free_ports(LOOPBACK, 1)
            if name not in self._open and world.hosts[name].node is not None:
                serving = Serving((LOOPBACK, self.numbers[name]), self.telemetry, input_log)
                agent = SimAgent(world, name, SimAcl() if self._acl else None, serving)
                agent.live_view = self._live_view
                agent.verdict = lambda: self.verdict()  # noqa: PLW0108 - it's set after the first servers start
                self._runner.run(
                    self._listen(Port(agent, self.numbers[name], partial(input_log.call_when_ready, name)))
                )

    def serve(self, seconds: float) -> None:
        self._runner.run(asyncio.sleep(seconds))

    def close(self) -> None:
        for port in self._open.values():
            self._runner.run(port.stop())
        self._open.clear()

    async def _listen(self, port: Port) -> None:
        name = port.agent.name
        try:
            await port.start()
        except OSError as error:
            raise cannot_listen(error, "clients", self.address(name)) from None
        self._open[name] = port


class Port(HttpServer):
    """The HTTP port for one incarnation of a server."""

    def __init__(self, agent: SimAgent, port: int, call_when_ready: Callable[[Callable[[], None]], None]) -> None:
        super().__init__(agent, LOOPBACK, port, names=(), bursts=False)
        self.agent = agent
        self._call_when_ready = call_when_ready

    def connect(self) -> asyncio.Protocol:
        return _Connection(super().connect(), self._call_when_ready)


class _Connection(asyncio.Protocol):
    """A client connection. Incoming data becomes a simulation event, and outgoing data is sent immediately."""

    def __init__(self, inner: asyncio.Protocol, call_when_ready: Callable[[Callable[[], None]], None]) -> None:
        self._inner = inner
        self._call_when_ready = call_when_ready
        self._loop = asyncio.get_running_loop()

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self._inner.connection_made(transport)

    def connection_lost(self, error: Exception | None) -> None:
        self._inner.connection_lost(error)

    def pause_writing(self) -> None:
        self._inner.pause_writing()

    def resume_writing(self) -> None:
        self._inner.resume_writing()

    def data_received(self, data: bytes) -> None:
        self._enqueue(self._inner.data_received, data)

    def eof_received(self) -> bool:
        self._enqueue(self._inner.eof_received)
        return True  # matches the inner protocol

    def _enqueue(self, callback: Callable[..., object], *args: Any) -> None:
        def arrive() -> None:
            self._loop.call_soon(callback, *args)

        self._call_when_ready(arrive)
