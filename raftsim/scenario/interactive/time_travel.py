"""Time travel: rewind a simulated cluster to any earlier point and continue differently from there.

A new cluster replays the run up to that point, with the same seed and the same external inputs.
"""

import time
from collections import deque
from collections.abc import Callable, Collection, Generator, Iterator, Mapping
from concurrent.futures import Future
from dataclasses import dataclass, field
from functools import partial
from typing import Any

from raftsim.base.errors import Refused
from raftsim.scenario.interactive.input_log import InputLog
from raftsim.scenario.interactive.pace import Pace
from raftsim.scenario.interactive.replay import ReplayPrefix
from raftsim.scenario.interactive.simulated_steps import GONE, SimulatedSteps
from raftsim.scenario.interactive.virtual_cluster import ClientPorts, VirtualCluster
from raftsim.scenario.model.scenario_model import Scenario
from raftsim.scenario.steps.run_context import Line
from raftsim.scenario.steps.run_report import Report
from raftsim.sim.world import World


class RewindableCluster:
    """Implements `cluster_control.TimeTravel` and `cluster_control.StepRunner`. See `VirtualCluster` for the arguments.

    `present` is the current cluster. After a rewind, event subscribers receive the new cluster's trace from the start.
    Call `turn` and `close` from a single thread. Other threads may call the remaining methods.
    """

    steps: Collection[str] = SimulatedSteps.steps

    def __init__(
        self,
        scenario: Scenario,
        seed: int,
        ports: ClientPorts | None = None,
        on_output: Callable[[Line], None] = lambda _: None,
        ended: Callable[[Report], None] = lambda _: None,
    ) -> None:
        self.pace = Pace(time.monotonic)
        self.has_acls = scenario.cluster.acl
        self._make = partial(VirtualCluster, scenario, seed, ports, on_output, ended, self.pace, self._handle_requests)
        self._on_output = on_output
        self._requests: deque[GoBackRequest] = deque()
        self._on_arrival: Callable[[], None] | None = None  # called when the replay reaches its target
        self.between_events: Callable[[World], None] = lambda _: None  # not called during a replay
        self._reseeds = 0  # number of reseeds so far
        self.present = self._make()

    def turn(self) -> float:
        """Advance like `VirtualCluster.turn`, and rewind if a user has requested it."""
        try:
            return self.present.turn()
        except GoBack as rewind:
            self._rewind(*rewind.args)
            return 0

    def close(self) -> None:
        """Close the cluster and reject all pending and future requests."""
        self.present.close()
        while self._requests:
            self._requests.popleft().reply_future.set_exception(Refused(GONE))

    def follow(self) -> Generator[list[str]]:
        """Stream the trace like `SimulationBuffer.follow`. Each rewind starts a new trace."""
        shown = None
        while True:
            if (present := self.present) is shown or present.replay is not None:
                yield []
            else:
                shown = present
                yield from shown.trace_buffer.follow()

    def recorded(self) -> Iterator[list[str]]:
        return self.present.trace_buffer.recorded()

    @property
    def script(self) -> str:
        return self.present.step_runner.script

    @property
    def holds(self) -> Mapping[str, dict[str, Any]]:
        return self.present.step_runner.holds

    def do(self, step: dict[str, Any], *, follows: bool = False) -> Future[str]:
        return self.present.step_runner.do(step, follows=follows)

    def go_back(self, time: float, nth: int, *, otherwise: bool = False) -> Future[str]:
        return self._enqueue(GoBackRequest(partial(_after, time, nth), otherwise))

    def undo(self) -> Future[str]:
        return self._enqueue(GoBackRequest(_before_last_action))

    def _enqueue(self, request: GoBackRequest) -> Future[str]:
        self._requests.append(request)
        return request.reply_future

    def _handle_requests(self) -> None:
        """Reply to a rewind request that has completed, and handle new requests. Called between events."""
        self.between_events(self.present.target.world)
        if self._on_arrival is not None:
            self._on_arrival()
            self._on_arrival = None
        while self._requests:
            request = self._requests.popleft()
            try:
                past = request.find(self.present)
            except Refused as error:
                request.reply_future.set_exception(error)
            else:
                raise GoBack(request, past)

    def _rewind(self, request: GoBackRequest, past: ReplayPrefix) -> None:
        old = self.present
        count = past.last.events if past.last else past.events
        self._on_output(Line(old.target.now(), f"rewinding: replaying {count:,} {'event' if count == 1 else 'events'}"))
        old.close()
        self._on_arrival = partial(
            self._finish_rewind, request, old.target.now(), sum(entry.starts_action for entry in old.input_log.entries)
        )
        self.present = self._make(past=past)

    def _finish_rewind(self, request: GoBackRequest, end_s: float, action_count: int) -> None:
        present = self.present
        self.pace.set(0)
        if request.otherwise:
            self._reseeds += 1
            present.reseed(f"{present.target.world.seed}/{self._reseeds}")
        now = present.target.now()
        undone = action_count - sum(entry.starts_action for entry in present.input_log.entries)
        noun = "actions" if undone > 1 else "action"
        actions_note = f" and {undone} {noun}" if undone else ""
        reply = f"rewound to {now:.3f} s and paused, undoing {end_s - now:.3f} s{actions_note}"
        self._on_output(Line(now, reply))
        request.reply_future.set_result(reply)


@dataclass(slots=True)
class GoBackRequest:
    """A rewind request. `find` returns a cluster's history up to the target point, or raises Refused."""

    find: Callable[[VirtualCluster], ReplayPrefix]
    otherwise: bool = False
    reply_future: Future[str] = field(default_factory=Future)


class GoBack(BaseException):
    """Unwinds all steps in a cluster that is being discarded.

    It derives from BaseException so that a Python scenario can't catch it. Its arguments are the `GoBackRequest` and
    the `ReplayPrefix` that the request found.
    """


def _after(time: float, nth: int, cluster: VirtualCluster) -> ReplayPrefix:
    events = cluster.trace_buffer.number(time, nth)
    if events is None:
        raise Refused("that point in the run is no longer available")
    _check_replayable(cluster.input_log, events)
    return ReplayPrefix(cluster.input_log.entries, events)


def _before_last_action(cluster: VirtualCluster) -> ReplayPrefix:
    _check_replayable(cluster.input_log, cluster.trace_buffer.count)
    last = next((entry for entry in reversed(cluster.input_log.entries) if entry.starts_action), None)
    if last is None:
        raise Refused("nothing to undo")
    return ReplayPrefix(cluster.input_log.entries, last=last)


def _check_replayable(input_log: InputLog, events: int) -> None:
    if input_log.full is not None and events > input_log.full.events:
        raise Refused(f"this run is too long to rewind: only the first {input_log.full.time:.0f} s can be replayed")
