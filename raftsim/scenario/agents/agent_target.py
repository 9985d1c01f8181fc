"""Run scenarios on whole agents in virtual time. Requests go through the HTTP API and the client protocol."""

import atexit
import threading
from collections.abc import Callable, Iterable, Mapping
from contextlib import ExitStack, suppress

from raftsim.agent_sim.agent_host import AgentHost
from raftsim.agent_sim.traced_events import TracedEvents
from raftsim.check.violation import InvariantViolated
from raftsim.scenario.agents.agent_servers import AgentServers
from raftsim.scenario.live.server_links import RequestTicket
from raftsim.scenario.model.client_group import ClientGroup
from raftsim.scenario.model.meter import Done, Meter
from raftsim.scenario.model.operator_calls import Call
from raftsim.scenario.model.scenario_model import Scenario
from raftsim.scenario.model.snapshot_loads import SnapshotLoads
from raftsim.scenario.model.target import CallTicket, ClientRun, InvariantBroken, TargetError, Ticket
from raftsim.scenario.model.variable_requests import ClientRequest, request_of
from raftsim.scenario.simulated.sim_status import lazy_status, status_key
from raftsim.scenario.simulated.sim_target import SimTarget
from raftsim.server.status_types import ServerStatus
from raftsim.sim.clients import Clients
from raftsim.sim.sample_requests import request_text
from raftsim.sim.server_clock import EPOCH_NS
from raftsim.sim.server_config import Observer
from raftsim.trace.digest import Digest
from raftsim.trace.timeline.cluster_watch import ClusterWatch


class _ThisThread(threading.local):
    target: AgentTarget | None = None


_this_thread = _ThisThread()


class AgentTarget:
    """Implements `Target` on top of an `AgentWorld`. Call `close` when you're done with it.

    A world changes process-wide state, so creating a target closes this thread's previous one. Other threads wait.
    """

    slack = 1.0
    invariants = SimTarget.invariants

    def __init__(
        self, scenario: Scenario, seed: int, observers: Iterable[Observer] = (), *, digested: bool = True
    ) -> None:
        if _this_thread.target is not None:
            _this_thread.target.close()
        self.faults = AgentServers(scenario, seed)
        self._world = self.faults.world
        self._invariants = self._world.recorder.invariants
        self.fault_table = self._world.faults
        watch = ClusterWatch(scenario.cluster.settings.heartbeat_interval_s)
        self._world.recorder.add_observer(watch)
        self.snapshot_loads = SnapshotLoads()
        self._world.recorder.add_observer(self.snapshot_loads)
        self.meter = Meter(self.now, self.fault_table, watch.leadership)
        self.first_checked = self._invariants.first_checked
        self.reference = self.faults.reference
        self.samples = None if self.reference is None else self.reference.samples
        self._statuses: dict[str, ServerStatus | None] = {}
        self._status_keys: dict[str, object] = {}
        self._digest = Digest() if digested else None
        observers = [self._digest, *observers] if self._digest else list(observers)
        if observers:
            self._world.recorder.add_observer(TracedEvents(self._invariants, observers))
        self._is_closed = False
        self._exit = ExitStack()
        self._exit.enter_context(self._world)
        _this_thread.target = self
        atexit.register(self.close)
        with suppress(InvariantBroken):  # `statuses` reports it.
            self.faults.bootstrap()

    def close(self) -> None:
        """End the run. Raises InvariantBroken if this reveals a task that failed without anything noticing."""
        if self._is_closed:
            return
        self._is_closed = True
        _this_thread.target = None
        atexit.unregister(self.close)
        has_failed = bool(self._invariants.violations)
        try:
            self._exit.close()
        except InvariantViolated as error:
            if not has_failed:
                raise InvariantBroken(error.violation) from error.__cause__

    @property
    def names(self) -> tuple[str, ...]:
        return self._world.names

    @property
    def ids(self) -> Mapping[str, str]:
        return self.faults.ids

    def zone_of(self, name: str) -> str | None:
        return self.faults.zone_of.get(name)

    def address(self, name: str) -> str:
        return self._world.rpc_address(name)

    def now(self) -> float:
        return self._world.now

    def wall_ns(self) -> int:
        return EPOCH_NS + round(self.now() * 1e9)

    def statuses(self) -> Mapping[str, ServerStatus | None]:
        self.discard_statuses()
        hosts = self._world.servers
        status_keys = {host.name: _status_key(host) for host in self._world.running_servers()}
        if status_keys != self._status_keys or len(hosts) != len(self._statuses):
            self._status_keys = status_keys
            self._statuses = {name: _status(host) if status_keys.get(name) else None for name, host in hosts.items()}
        return self._statuses

    def discard_statuses(self) -> None:
        """Give new processes their first turn, because steps expect that a restart takes no time."""
        self._check()
        if all(host.agent is not None for host in self._world.running_servers()):
            return
        for host in self._world.servers.values():
            if host.agent is None and host.process is not None and not host.process.is_paused:
                host.process.turn()

    def wait(self, predicate: Callable[[], bool], limit_s: float) -> bool:
        self._check()
        return self.faults.advance(predicate, limit_s)

    async def wait_async(self, predicate: Callable[[], bool], limit_s: float) -> bool:
        return self.wait(predicate, limit_s)

    def is_up(self, name: str) -> bool:
        return self._world.is_up(name)

    def halted(self, name: str) -> str:
        return self._world.servers[name].halted

    def restart(self, *names: str) -> None:
        for name in names:
            self._world.restart(name)

    def lost(self) -> list[str] | None:
        leader = self.leader()
        checkers = None if leader is None else self._invariants.checkers_of(leader)
        if leader is None or checkers is None:
            return []
        return [request_text(data) for data in checkers.durability.lost(leader)]

    def caption(self, kind: str, text: str) -> None:
        self._world.recorder.record_fault(kind, text)

    def submit(self, name: str, request: ClientRequest) -> Ticket:
        time_ns = EPOCH_NS + int(self._world.now * 1e9)
        sent = request_of(request, time_ns, self.samples)

        def send(done: Done) -> Ticket:
            ticket = RequestTicket(done)
            self.faults.clients.submit(name, sent, ticket.end)
            return ticket

        return self.meter.timed(sent, send)

    def call(self, name: str, call: Call) -> CallTicket:
        self.meter.note_call(call, self.ids)
        return self.faults.clients.call(name, call)

    def clients(self, group: ClientGroup, name: str) -> ClientRun:
        seed = f"{self._world.seed}/{name}"
        choose = group.choice(self)
        return Clients(self.faults.clients, group.load(), seed, name=name, choose=choose, samples=self.samples)

    def leader(self) -> str | None:
        return self._world.leader()

    def digest(self) -> str | None:
        return self._digest.hexdigest() if self._digest else None

    def events(self) -> int | None:
        return self._world.timeline.events

    def logs(self, name: str = "") -> str:
        """Return one agent's output, or everyone's. Each line starts with the scenario time and the server."""
        return self._world.recorder.logs(name)

    def _check(self) -> None:
        if self._is_closed:
            raise TargetError("this cluster is closed, which also happens when another one starts in the agent tier")
        if self._invariants.violations:
            raise InvariantBroken(self._invariants.violations[0])


def _status_key(host: AgentHost) -> object:
    """Return the status values that a run monitors for changes, or None if the server is unresponsive."""
    if host.process is None or host.agent is None or host.process.is_paused or host.is_stopping:
        return None
    view = host.agent.node
    return view, status_key(view.parts.raft)


def _status(host: AgentHost) -> ServerStatus:
    assert host.process is not None
    assert host.agent is not None
    return lazy_status(host.agent.node, host.process.call)
