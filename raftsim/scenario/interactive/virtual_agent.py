"""The agent for a simulated server that has a real port. It provides logs, metrics, and traces to the operator API."""

from __future__ import annotations

import asyncio
import logging
import uuid
from collections.abc import AsyncGenerator, Callable, Collection, Mapping
from functools import cache
from typing import Any

from raftsim.agent.config import load
from raftsim.agent.config_document import document
from raftsim.agent.log_followers import LogFollower, LogFollowers
from raftsim.agent.log_formats import LAYOUTS, LEVELS
from raftsim.agent.metrics import Metrics
from raftsim.agent.observers import combined
from raftsim.agent.raft_event_log import RAFT, EventLog
from raftsim.network.remote_log import WINDOW_S, LogTap
from raftsim.scenario.interactive.input_log import InputLog
from raftsim.scenario.simulated.sim_api import SimAcl, SimAgent
from raftsim.server.change_events import Events
from raftsim.server.requests import Outcome, Request
from raftsim.sim.server_clock import EPOCH_NS
from raftsim.sim.world import World
from raftsim.trace.server_event_buffer import ServerEventBuffer


class AgentTelemetry:
    """The log, metrics, and events of one incarnation of a simulated server, like a live agent's but in virtual time.

    `now` returns the virtual time in seconds since the Unix epoch. Pass events to `observe`. The log and the metrics
    need only the event kinds in `logged`, but `tape` needs every event.
    """

    def __init__(self, name: str, now: Callable[[], float]) -> None:
        self.events = Events()
        self.tape = ServerEventBuffer(name, now)
        self.metrics = Metrics(clock=now, wall=now)
        self._taps = LogFollowers(lambda: None)
        self._now = now
        logger = logging.Logger(RAFT)  # noqa: LOG001 - a separate logger, because all servers share one process
        logger.addFilter(self._set_timestamp)
        logger.addHandler(self._taps)
        log = EventLog(logger)
        self.logged = {*log.acts, *self.metrics.acts}
        self.observe = combined(log.acts, self.metrics.acts, self.tape.acts)

    def follow_log(self, level: str, *, as_json: bool, location: bool) -> LogFollower:
        """See `ServerInfo`."""
        return self._taps.open(LEVELS[level], LAYOUTS[as_json, location])

    def _set_timestamp(self, record: logging.LogRecord) -> bool:
        record.created = self._now()
        return True


class VirtualAgent(SimAgent):
    """Serves one incarnation of the server `name`, from a start to the next crash.

    `telemetry` maps each server to its current incarnation. Requests are submitted to the servers through `inputs`.
    """

    def __init__(
        self,
        world: World,
        name: str,
        telemetry: Mapping[str, AgentTelemetry],
        inputs: World | InputLog,
        port: int,
        *,
        acl: bool,
    ) -> None:
        super().__init__(world, name)
        self._number = world.hosts[name].incarnation
        self._telemetry_by_server = telemetry
        self._telemetry = telemetry[name]
        self._inputs = inputs
        self._pending: dict[Callable[[Outcome], None], Any] = {}  # handles to pass to `hang_up`
        self.events = self._telemetry.events
        self.acl = SimAcl(0) if acl else None
        self.config = _configuration(name, port, self.raft_protocol, acl)

    @property
    def ended(self) -> bool:
        """Whether this incarnation has crashed or stopped."""
        host = self._world.hosts[self.name]
        return host.node is None or host.incarnation != self._number

    @property
    def tape(self) -> ServerEventBuffer:
        return self._telemetry.tape

    def metrics(self) -> dict[str, Any]:
        return self._telemetry.metrics.view(self.node.status(measured=False), len(self._pending))

    def wall_ns(self) -> int:
        return EPOCH_NS + super().wall_ns()

    def new_id(self) -> str:
        """Return a random ID.

        IDs also serve as token secrets, so they can't be derived from the seed, which the web UI displays.
        """
        return str(uuid.uuid4())

    def follow_log(self, level: str, *, as_json: bool, location: bool) -> LogTap:
        return self._telemetry.follow_log(level, as_json=as_json, location=location)

    async def follow_log_of(
        self, address: str, level: str, *, as_json: bool, location: bool
    ) -> AsyncGenerator[bytes, None]:
        name = next(
            (name for name, host in self._world.hosts.items() if host.node and host.info.address == address), ""
        )
        if not name:
            raise ConnectionRefusedError(address)
        incarnation = self._telemetry_by_server[name]
        tap = incarnation.follow_log(level, as_json=as_json, location=location)
        try:
            while self._telemetry_by_server[name] is incarnation:
                yield tap.take()
                await asyncio.sleep(WINDOW_S)
        finally:
            tap.close()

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


@cache
def _configuration(name: str, port: int, raft_protocol: int, acl: bool) -> Mapping[str, Any]:
    """Return the configuration that a live agent would have with these settings.

    The result is cached, because building it takes as long as serving many requests.
    """
    flags = {"name": name, "ports.http": port, "server.raft_protocol": raft_protocol, "acl.enabled": acl}
    return document(load((), flags, dev=True))
