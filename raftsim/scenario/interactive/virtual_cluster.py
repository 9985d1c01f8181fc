"""A simulated cluster that users can watch. It advances in short turns and accepts their input between events."""

import secrets
import time
from collections.abc import Callable, Coroutine, Iterator
from concurrent.futures import Future
from functools import cached_property
from math import inf
from typing import Any, Final, Protocol

from raftsim.check.violation import Violation
from raftsim.machine.base import Listener
from raftsim.scenario import runner
from raftsim.scenario.interactive.input_log import InputLog
from raftsim.scenario.interactive.pace import Pace
from raftsim.scenario.interactive.paced_target import PacedTarget
from raftsim.scenario.interactive.replay import Replay, ReplayPrefix
from raftsim.scenario.interactive.simulated_steps import SimulatedSteps
from raftsim.scenario.interactive.watched_scenario import WatchedScenario
from raftsim.scenario.language.yaml_output import Step
from raftsim.scenario.model.scenario_model import Scenario
from raftsim.scenario.model.target import InvariantBroken
from raftsim.scenario.record_replay import header_of
from raftsim.scenario.steps.run_context import Line, RunContext
from raftsim.scenario.steps.run_report import VIOLATED, Report
from raftsim.server.secret_filter import SecretFilter
from raftsim.sim.server_config import Observer
from raftsim.sim.world import World
from raftsim.trace.active_faults import ActiveFaults
from raftsim.trace.event_json import plain
from raftsim.trace.events import FAULT, PAUSE, Event
from raftsim.trace.simulation_buffer import SimulationBuffer

REST_S: Final = 0.01  # idle time between turns


class VirtualCluster:
    """A cluster that runs `scenario` and then keeps running. Each call to `turn` advances it.

    `ended` receives the scenario's report, and `on_output` receives the output lines. `ports` lets clients reach the
    servers. Between events, `step_runner` runs the user's steps and `between` is called. `trace_buffer` holds the
    events, and `input_log` holds the external inputs. If `past` is given, the cluster starts by replaying another
    cluster's history as fast as possible.

    Raises OSError if a port can't be opened, either on creation or later.
    """

    def __init__(
        self,
        scenario: Scenario,
        seed: int,
        ports: ClientPorts | None = None,
        on_output: Callable[[Line], None] = lambda _: None,
        ended: Callable[[Report], None] = lambda _: None,
        pace: Pace | None = None,
        between: Callable[[], None] = lambda: None,
        past: ReplayPrefix | None = None,
    ) -> None:
        self.pace = pace or Pace(time.monotonic)
        self._ports = ports
        self._on_output = on_output
        self._ended = ended
        self._between = between
        self.trace_buffer = SimulationBuffer(
            header_of(scenario, seed),
            self._state_as_events,
            lambda: self.target.first_checked,
            _subject_formatter(secret=scenario.cluster.acl),
        )
        self._active_faults = ActiveFaults()
        observers: list[Observer] = [self.trace_buffer, self._observe]
        start_incarnation = None
        if ports is not None:
            observers.append(ports.observe)
            start_incarnation = ports.start_incarnation
        self.target = PacedTarget(scenario, seed, observers, start_incarnation, self.pace, self._serve_clients)
        self.input_log = InputLog(self.target, lambda: self.trace_buffer.count)
        self._watched = WatchedScenario(scenario, seed, self.target)
        self.context = RunContext(self.target, Report(scenario.name, scenario.file, seed), self._say)
        self.context.has_outside_input = lambda: bool(self.input_log.entries or self.input_log.full)
        self.step_runner = SimulatedSteps(
            self.context, self.target, scenario, self.input_log, self._follow_servers, self._watched
        )
        self.replay = Replay(self, past) if past else None
        self.target.driver = self.replay or self.pace
        self._scenario = scenario
        self._follow_servers()

    @cached_property
    def _main_coroutine(self) -> Coroutine[Any, None, None]:
        """Created by the first turn. Python would warn about the coroutine if the cluster were closed before that."""
        return self._run(self._scenario)

    def turn(self) -> float:
        """Advance the simulation by one slice. Returns how many seconds the caller may sleep before the next turn."""
        if not self.step_runner.advance():  # the scenario waits while a user's step is in progress
            self._main_coroutine.send(None)
        self._take_inputs()
        return 0 if self.replay else REST_S

    def close(self) -> None:
        """Reject all further steps, and end the trace."""
        if self._ports is not None:
            self._ports.close()
        self.step_runner.close()
        self.trace_buffer.close()

    def repeat_step(self, step: Step, *, follows: bool) -> None:
        """Rerun a step from the history that this cluster is replaying."""
        self.step_runner.begin(step, Future(), follows=follows)

    def reseed(self, seed: str) -> None:
        """Reseed the random generators of both the servers and the steps."""
        self.input_log.note(lambda cluster: cluster.reseed(seed))
        self.target.reseed(seed)
        self.context.reseed(seed)

    async def _run(self, scenario: Scenario) -> None:
        """Run the scenario, then keep the cluster running indefinitely."""
        report = await runner.run_in_context(scenario, self.context, self._watched.start_step)
        self._watched.end()
        report.virtual_s = self.target.now()
        if self.replay is None:
            self._ended(report)
        self.target.world.start_pings()  # started last, so that the scenario's events match `raftsim run`
        self.context.always = ()
        try:
            await self.context.spend(lambda _: False, inf)
        except InvariantBroken:  # already reported, and the web UI keeps showing the cluster
            await self.target.wait_async(lambda: False, inf)

    def _serve_clients(self) -> None:
        """Serve clients while a Python scenario blocks the turn, and wait for any user step in progress."""
        step_in_progress = True
        while step_in_progress:
            self._take_inputs()
            if self._ports is not None:
                self._ports.serve(0 if self.replay else REST_S)
            step_in_progress = self.step_runner.advance()

    def _take_inputs(self) -> None:
        """Handle external input. Called between events."""
        self.trace_buffer.turn()
        self.input_log.turn()
        if (replay := self.replay) is not None:
            replay.execute_pending()
            if not replay.ended:
                return
            self.replay = None
            self.target.driver = self.pace
        if violations := self.target.world.violations:
            self._pause_on_violation(violations[0])
        self._follow_servers()
        self._between()
        self.step_runner.execute_pending()

    def _pause_on_violation(self, violation: Violation) -> None:
        """Pause time after a violation, because later events are meaningless."""
        self.pace.set(0)
        if not self.trace_buffer.ended:
            self.trace_buffer.end(VIOLATED, f"invariant {violation}")
            self._say(Line(self.target.now(), f"simulation paused: invariant {violation}"))

    def _follow_servers(self) -> None:
        if self._ports is not None and self.replay is None:  # clients aren't served during a replay
            self._ports.follow_servers(self.target.world, self.input_log)

    def _say(self, line: Line) -> None:
        self._watched.observe(line)
        if self.replay is None:  # replayed lines were already reported the first time
            self._on_output(line)

    def _observe(self, event: Event) -> None:
        self.pace.on_event()
        if event.kind == FAULT:
            self._active_faults.note(event.time, event.subject)

    def _state_as_events(self) -> Iterator[Event]:
        """Yield events that reconstruct the current state."""
        world = self.target.world
        for name, host in world.hosts.items():
            if host.node is not None:
                yield from (Event(world.now, name, kind, subject) for kind, subject in host.node.view.state_as_events())
            if host.paused:
                yield Event(world.now, name, PAUSE, None)
        yield from (Event(world.now, "", FAULT, fault) for fault in self._active_faults.as_events(world.now))


class ClientPorts(Protocol):
    """The optional interface through which clients reach a cluster's servers. `HttpPorts` implements it."""

    def start_incarnation(self, name: str) -> Listener:
        """Record that a server is starting. Returns the listener for its state machine's changes."""

    def observe(self, event: Event) -> None: ...

    def follow_servers(self, world: World, input_log: InputLog) -> None:
        """Open the ports of servers that are up, and close all other ports. Raises OSError."""

    def serve(self, seconds: float) -> None:
        """Serve clients for the given number of seconds."""

    def close(self) -> None:
        """Close all connections."""


def _subject_formatter(*, secret: bool) -> Callable[[object], Any]:
    """Return a function that converts an event's subject for the web UI. Set `secret` if the cluster has ACLs."""
    if not secret:
        return plain
    without_secrets = SecretFilter(secrets.token_bytes())
    return lambda subject: without_secrets(plain(subject))
