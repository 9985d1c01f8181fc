"""Time travel: rewind a simulated cluster to any earlier point and continue differently from there.

A new cluster replays the run up to that point, with the same seed and the same external inputs.
"""

from __future__ import annotations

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
from raftsim.scenario.interactive.replay import Past
from raftsim.scenario.interactive.simulated_steps import GONE, SimulatedSteps
from raftsim.scenario.interactive.virtual_cluster import ClientPorts, VirtualCluster
from raftsim.scenario.model.scenario_model import Scenario
from raftsim.scenario.steps.run_context import Line
from raftsim.scenario.steps.run_report import Report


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
        tell: Callable[[Line], None] = lambda _: None,
        ended: Callable[[Report], None] = lambda _: None,
    ) -> None:
        self.pace = Pace(time.monotonic)
        self._make = partial(VirtualCluster, scenario, seed, ports, tell, ended, self.pace, self._look)
        self._tell = tell
        self._wishes: deque[GoBackRequest] = deque()
        self._granted: Callable[[], None] | None = None  # called when the replay reaches its target
        self._others = 0  # number of reseeds so far
        self.present = self._make()

    def turn(self) -> float:
        """Advance like `VirtualCluster.turn`, and rewind if a user has requested it."""
        try:
            return self.present.turn()
        except GoBack as rewind:
            self._begin_again(*rewind.args)
            return 0

    def close(self) -> None:
        """Close the cluster and reject all pending and future requests."""
        self.present.close()
        while self._wishes:
            self._wishes.popleft().told.set_exception(Refused(GONE))

    def follow(self) -> Generator[list[str], None, None]:
        """Stream the trace like `SimulationBuffer.follow`. Each rewind starts a new trace."""
        shown = None
        while True:
            if (present := self.present) is shown or present.replay is not None:
                yield []
            else:
                shown = present
                yield from shown.reel.follow()

    def recorded(self) -> Iterator[list[str]]:
        return self.present.reel.recorded()

    @property
    def script(self) -> str:
        return self.present.desk.script

    @property
    def holds(self) -> Mapping[str, dict[str, Any]]:
        return self.present.desk.holds

    def do(self, step: dict[str, Any], *, follows: bool = False) -> Future[str]:
        return self.present.desk.do(step, follows=follows)

    def go_back(self, time: float, nth: int, *, otherwise: bool = False) -> Future[str]:
        return self._wish(GoBackRequest(partial(_after, time, nth), otherwise))

    def undo(self) -> Future[str]:
        return self._wish(GoBackRequest(_before_last_deed))

    def _wish(self, request: GoBackRequest) -> Future[str]:
        self._wishes.append(request)
        return request.told

    def _look(self) -> None:
        """Reply to a rewind request that has completed, and handle new requests. Called between events."""
        if self._granted is not None:
            self._granted()
            self._granted = None
        while self._wishes:
            request = self._wishes.popleft()
            try:
                past = request.find(self.present)
            except Refused as error:
                request.told.set_exception(error)
            else:
                raise GoBack(request, past)

    def _begin_again(self, request: GoBackRequest, past: Past) -> None:
        old = self.present
        count = past.last.events if past.last else past.events
        self._tell(Line(old.target.now(), f"rewinding: replaying {count:,} {'event' if count == 1 else 'events'}"))
        old.close()
        self._granted = partial(
            self._arrive, request, old.target.now(), sum(entry.deed for entry in old.input_log.entries)
        )
        self.present = self._make(past=past)

    def _arrive(self, request: GoBackRequest, end_s: float, action_count: int) -> None:
        present = self.present
        self.pace.set(0)
        if request.otherwise:
            self._others += 1
            present.redraw(f"{present.target.world.seed}/{self._others}")
        now = present.target.now()
        undone = action_count - sum(entry.deed for entry in present.input_log.entries)
        noun = "actions" if undone > 1 else "action"
        actions_note = f" and {undone} {noun}" if undone else ""
        reply = f"rewound to {now:.3f} s and paused, undoing {end_s - now:.3f} s{actions_note}"
        self._tell(Line(now, reply))
        request.told.set_result(reply)


@dataclass(slots=True)
class GoBackRequest:
    """A rewind request. `find` returns a cluster's history up to the target point, or raises Refused."""

    find: Callable[[VirtualCluster], Past]
    otherwise: bool = False
    told: Future[str] = field(default_factory=Future)


class GoBack(BaseException):
    """Unwinds all steps in a cluster that is being discarded.

    It derives from BaseException so that a Python scenario can't catch it. Its arguments are the `GoBackRequest` and
    the `Past` that the request found.
    """


def _after(time: float, nth: int, cluster: VirtualCluster) -> Past:
    events = cluster.reel.number(time, nth)
    if events is None:
        raise Refused("that point in the run is no longer available")
    _check(cluster.input_log, events)
    return Past(cluster.input_log.entries, events)


def _before_last_deed(cluster: VirtualCluster) -> Past:
    _check(cluster.input_log, cluster.reel.count)
    last = next((entry for entry in reversed(cluster.input_log.entries) if entry.deed), None)
    if last is None:
        raise Refused("nothing to undo")
    return Past(cluster.input_log.entries, last=last)


def _check(input_log: InputLog, events: int) -> None:
    if input_log.full is not None and events > input_log.full.events:
        raise Refused(f"this run is too long to rewind: only the first {input_log.full.time:.0f} s can be replayed")
