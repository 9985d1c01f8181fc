"""An HTTP port for every simulated server. Requests reach the server as events of the simulation."""

from __future__ import annotations

import asyncio
import logging
import uuid
from collections.abc import AsyncGenerator, Callable, Collection, Mapping
from functools import cache, partial
from types import MappingProxyType
from typing import Any, Self

from raftsim.agent.addresses import LOOPBACK, free_ports
from raftsim.agent.agent import combined
from raftsim.agent.config import load
from raftsim.agent.logs import LAYOUTS, LEVELS, RAFT, EventLog, LogFollower, LogFollowers
from raftsim.agent.metrics import Metrics
from raftsim.agent.startup import document
from raftsim.http.http_server import HttpServer
from raftsim.network.peer_streams import cannot_listen
from raftsim.network.remote_log import WINDOW_S, LogTap
from raftsim.scenario.interactive.paced_target import InputLog
from raftsim.scenario.simulated.sim_api import SimAcl, SimAgent
from raftsim.server.change_events import Events
from raftsim.server.requests import Outcome, Request
from raftsim.sim.virtual_time import EPOCH_NS
from raftsim.sim.world import World
from raftsim.trace.events import Event
from raftsim.trace.server_event_buffer import ServerEventBuffer

# The agent of a simulated server with a real port: its log, metrics and trace, for the operator API.


class Life:
    """The observers of one life of a simulated server: log, metrics and events, as a real agent has, in virtual time.

    `now` returns the virtual time in seconds since 1970. `observe` gets the events. The log and the metrics need only
    those of the kinds `logged`, the `tape` needs all.
    """

    def __init__(self, name: str, now: Callable[[], float]) -> None:
        self.events = Events()
        self.tape = ServerEventBuffer(name, now)
        self.metrics = Metrics(clock=now, wall=now)
        self._taps = LogFollowers(lambda: None)
        self._now = now
        logger = logging.Logger(RAFT)  # noqa: LOG001 - a logger of its own: all servers are in one process
        logger.addFilter(self._date)
        logger.addHandler(self._taps)
        log = EventLog(logger)
        self.logged = {*log.acts, *self.metrics.acts}
        self.observe = combined(log.acts, self.metrics.acts, self.tape.acts)

    def follow_log(self, level: str, *, as_json: bool, location: bool) -> LogFollower:
        """See `ServerInfo`."""
        return self._taps.open(LEVELS[level], LAYOUTS[as_json, location])

    def _date(self, record: logging.LogRecord) -> bool:
        record.created = self._now()
        return True


class VirtualAgent(SimAgent):
    """Serves one life of the server `name`: from a start to the next crash. `lives`: the present one of each server.

    `inputs`: the way of requests to the servers.
    """

    def __init__(
        self, world: World, name: str, lives: Mapping[str, Life], inputs: World | InputLog, port: int, *, acl: bool
    ) -> None:
        super().__init__(world, name)
        self._number = world.hosts[name].life
        self._lives = lives
        self._life = lives[name]
        self._inputs = inputs
        self._asked: dict[Callable[[Outcome], None], Any] = {}  # the handles for `hang_up`
        self.events = self._life.events
        self.acl = SimAcl(0) if acl else None
        self.config = _configuration(name, port, self.raft_protocol, acl)

    @property
    def ended(self) -> bool:
        """Whether the server has crashed or stopped since."""
        host = self._world.hosts[self.name]
        return host.node is None or host.life != self._number

    @property
    def tape(self) -> ServerEventBuffer:
        return self._life.tape

    def metrics(self) -> dict[str, Any]:
        return self._life.metrics.view(self.node.status(measured=False), len(self._asked))

    def wall_ns(self) -> int:
        return EPOCH_NS + super().wall_ns()

    def new_id(self) -> str:
        """Not drawn from the seed, which the page shows: ids are also the secrets of tokens."""
        return str(uuid.uuid4())

    def follow_log(self, level: str, *, as_json: bool, location: bool) -> LogTap:
        return self._life.follow_log(level, as_json=as_json, location=location)

    async def follow_log_of(
        self, address: str, level: str, *, as_json: bool, location: bool
    ) -> AsyncGenerator[bytes, None]:
        name = next(
            (name for name, host in self._world.hosts.items() if host.node and host.info.address == address), ""
        )
        if not name:
            raise ConnectionRefusedError(address)
        life = self._lives[name]
        tap = life.follow_log(level, as_json=as_json, location=location)
        try:
            while self._lives[name] is life:
                yield tap.take()
                await asyncio.sleep(WINDOW_S)
        finally:
            tap.close()

    def client_request(self, request: Request, done: Callable[[Outcome], None]) -> None:
        def on_outcome(outcome: Outcome) -> None:
            self._asked.pop(done, None)
            if not self.ended:  # otherwise the connection breaks
                done(outcome)

        self._asked[done] = self._inputs.submit(self.name, request, on_outcome)

    def clients_gone(self, waited: Collection[Callable[[Outcome], None]]) -> None:
        for done in waited:
            if done in self._asked:
                self._inputs.hang_up(self._asked[done])


@cache
def _configuration(name: str, port: int, raft_protocol: int, acl: bool) -> Mapping[str, Any]:
    """The configuration of a real agent with these settings. Making one takes as long as many requests."""
    flags = {"name": name, "ports.http": port, "server.raft_protocol": raft_protocol, "acl.enabled": acl}
    return document(load((), flags, dev=True))


class Port(HttpServer):
    """The port of one life of a server."""

    def __init__(self, agent: VirtualAgent, port: int, reach: Callable[[Callable[[], None]], None]) -> None:
        super().__init__(agent, LOOPBACK, port, names=(), bursts=False)
        self.agent = agent
        self._reach = reach

    def connect(self) -> asyncio.Protocol:
        return _Line(super().connect(), self._reach)


class HttpPorts:
    """Implements `time_travel.ClientPorts`, with an event loop that runs only inside `serve` and `follow_servers`.

    `numbers` are the ports of some servers, by name; the others get any. `acl`: requests need tokens.
    """

    def __init__(self, numbers: Mapping[str, int] = MappingProxyType({}), *, acl: bool = False) -> None:
        self.numbers = dict(numbers)
        self._acl = acl
        self.lives: dict[str, Life] = {}
        self._now_s = 0.0  # of the newest event
        self._open: dict[str, Port] = {}
        self._runner = asyncio.Runner()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()
        self._runner.close()

    def address(self, name: str) -> str:
        """The address for clients of this server."""
        return f"{LOOPBACK}:{self.numbers[name]}"

    def begin_life(self, name: str) -> Events:
        life = self.lives[name] = Life(name, lambda: EPOCH_NS / 1e9 + self._now_s)
        return life.events

    def observe(self, event: Event) -> None:
        self._now_s = event.time
        if event.node in self.lives:
            self.lives[event.node].observe(event.kind, event.subject)

    def follow_servers(self, world: World, input_log: InputLog) -> None:
        """Break the connections to servers that are down, before any other input, and open the ports of the others.

        Raises OSError.
        """
        for name, port in list(self._open.items()):
            if port.agent.ended:
                port.abort()
                del self._open[name]
        for name in world.names:
            if name not in self.numbers:
                (self.numbers[name],) = free_ports(LOOPBACK, 1)
            if name not in self._open and world.hosts[name].node is not None:
                agent = VirtualAgent(world, name, self.lives, input_log, self.numbers[name], acl=self._acl)
                self._runner.run(self._listen(Port(agent, self.numbers[name], partial(input_log.reach, name))))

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


class _Line(asyncio.Protocol):
    """A connection. Received data are an event of the simulation; data to the client are sent at once."""

    def __init__(self, inner: asyncio.Protocol, reach: Callable[[Callable[[], None]], None]) -> None:
        self._inner = inner
        self._reach = reach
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
        self._hand_in(self._inner.data_received, data)

    def eof_received(self) -> bool:
        self._hand_in(self._inner.eof_received)
        return True  # as the inner protocol does

    def _hand_in(self, act: Callable[..., object], *args: Any) -> None:
        def arrive() -> None:
            self._loop.call_soon(act, *args)

        self._reach(arrive)
