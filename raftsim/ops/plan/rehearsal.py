"""Plays a plan with one seed, and after each step every further failure."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from contextlib import suppress
from dataclasses import dataclass, field, replace
from functools import partial
from typing import Final, TypeVar

from raftsim.ops.plan.checkpoint import Undo, checkpoint
from raftsim.ops.plan.further_failures import Failure, further_failures, lost_zones
from raftsim.ops.plan.plan import ELECTIONS, WAITING
from raftsim.scenario.language.load import parse, resolve_vary
from raftsim.scenario.language.yaml_output import Step
from raftsim.scenario.model import scenario_model
from raftsim.scenario.model.conditions import OneLeader
from raftsim.scenario.model.observed_state import ObservedState
from raftsim.scenario.model.scenario_model import Scenario
from raftsim.scenario.model.target import InvariantBroken
from raftsim.scenario.model.variable_requests import WriteVariable
from raftsim.scenario.python_api import Cluster
from raftsim.scenario.simulated.sim_target import SimTarget
from raftsim.scenario.steps import run_phases
from raftsim.scenario.steps.coroutines import run_until_complete
from raftsim.scenario.steps.run_context import Ended, RunContext
from raftsim.scenario.steps.run_report import Report
from raftsim.server.requests import OK

T = TypeVar("T")


AGAIN_S: Final = 0.05  # between two writes


@dataclass(frozen=True, slots=True)
class Members:
    """The voters of the configuration, and those of them that work. `term`: that of their leader."""

    voters: tuple[str, ...] = ()
    working: tuple[str, ...] = ()
    term: int = 0

    @property
    def spare(self) -> int:
        """How many more voters may fail. Negative: too few work already."""
        return len(self.working) - (len(self.voters) // 2 + 1)


@dataclass(frozen=True, slots=True)
class Outcome:
    """The time until a write was acknowledged; None: none was. `mended`: writes went on after the repair."""

    failure: Failure | None  # None: only the plan
    pause_s: float | None
    mended: bool = False


@dataclass(frozen=True, slots=True)
class Moment:
    """The time right after a step. `refused`: why the step could not be taken; then there are no outcomes.

    `unmet`: why a check or a wait after the step failed; then no further failure was played. `new_leader`: the step
    has ended a term.
    """

    members: Members = field(default_factory=Members)
    outcomes: tuple[Outcome, ...] = ()
    refused: str = ""
    unmet: str = ""
    new_leader: bool = False

    def then(self, later: Moment) -> Moment:
        """This moment and the one after the waits that follow its step, as one. An autopilot acts meanwhile."""
        members = min(self.members, later.members, key=lambda one: one.spare)
        return replace(self, members=members, outcomes=self.outcomes + later.outcomes, unmet=later.unmet)

    @property
    def stops(self) -> bool:
        """Whether writes stop even if nothing else fails."""
        return any(outcome.failure is None and outcome.pause_s is None for outcome in self.outcomes)


def rehearse(text: str, seed: int, part: int, parts: int) -> list[Moment]:
    """The moments before the first step and after each step that changes the cluster, up to the first that fails.

    `text`: a scenario of `Plan.scenario`. Of all further failures, every one in `parts` is played, beginning with
    number `part`.
    """
    scenario = resolve_vary(parse(text, ""), seed)
    futures = _Futures(scenario, seed, part, parts)
    moments: list[Moment] = []
    try:
        futures.begin()
    except Ended as end:
        return [futures.unmet(end)]
    with suppress(Ended):  # without a majority there is no leader, which the first moment shows
        futures.take(scenario.steps[0])
    last, waited = futures.moment(), False
    for step, leader in zip(scenario.steps[1::2], scenario.steps[2::2], strict=True):
        waits = step.verb in WAITING
        if not waits:
            moments.append(last.then(futures.moment()) if waited else last)
            if moments[-1].stops:
                return moments
        try:
            futures.take(leader)
            term = futures.term()
            futures.take(step)
        except Ended as end:
            return [*moments, last.then(futures.unmet(end)) if waits else Moment(refused=end.problem)]
        if not waits:
            last = futures.moment()
            last = replace(last, new_leader=last.members.term != term)
        waited = waits
    return [*moments, last.then(futures.moment()) if waited else last]


class _Futures:
    """Plays the futures of a simulated cluster. Each begins now, and leaves the cluster as it is."""

    def __init__(self, scenario: Scenario, seed: int, part: int, parts: int) -> None:
        self._target = SimTarget(scenario, seed, digested=False)
        self._context = RunContext(self._target, Report(scenario.name, "", seed), lambda _: None)
        self._past: list[scenario_model.Step] = []
        self._undo: Undo | None = None  # back to the present
        self._scenario = scenario
        self._part = part
        self._parts = parts
        self._limit_s = ELECTIONS * scenario.cluster.settings.election_timeout_min_s
        self._rest_s = 2 * scenario.cluster.settings.heartbeat_interval_s

    def begin(self) -> None:
        run_until_complete(run_phases.begin(self._context, self._scenario))

    def take(self, step: scenario_model.Step) -> None:
        """Move the cluster itself on. Raises Ended."""
        self._past.append(step)
        self._undo = None
        run_until_complete(run_phases.take(self._context, step))

    def _play(self, future: Callable[[_Futures], T]) -> T:
        """The result of `future`. Without a checkpoint a new cluster plays the same past, which takes much longer."""
        self._undo = self._undo or checkpoint(self._context)
        if self._undo:
            result = future(self)
            for restore, arguments in self._undo:
                restore(*arguments)
            return result
        copy = _Futures(self._scenario, self._context.report.seed, self._part, self._parts)
        with suppress(Ended):
            copy.begin()
        for step in self._past:
            with suppress(Ended):
                copy.take(step)
        return future(copy)

    def term(self) -> int:
        """The term of the leader; 0 without one."""
        view = self._context.view()
        status = view.statuses.get(view.leader() or "")
        return int(status["term"]) if status else 0

    def moment(self) -> Moment:
        """The present moment. No further failure is played if writes stop without one."""
        planned, members = self._play(_Futures._as_planned)
        if planned.pause_s is None:
            return Moment(members, (planned,))
        view = self._context.view()
        up = [name for name in _members(view) if self._target.is_up(name)]
        failures = further_failures(up, view.leader()), lost_zones(up, view.server_groups.zone_of)
        return Moment(members, (planned, *(outcome for some in failures for outcome in self._outcomes(some))))

    def _outcomes(self, failures: Iterable[Failure]) -> Iterator[Outcome]:
        """Play the failures of this part, up to the first that stops the writes."""
        for failure in failures:
            if failure.number % self._parts == self._part:
                outcome = self._play(partial(_Futures._with_failure, failure=failure))
                yield outcome
                if outcome.pause_s is None:
                    return

    def unmet(self, end: Ended) -> Moment:
        """The present moment, if a check or a wait of the plan has failed now."""
        planned, members = self._play(_Futures._as_planned)
        return Moment(members, (planned,), unmet="" if planned.pause_s is None else end.problem)

    def _as_planned(self) -> tuple[Outcome, Members]:
        pause_s = self._pause_s([])
        self._target.wait(lambda: False, self._rest_s)  # a server with a broken disk ends at its next write
        view = self._context.view()
        working = _working(view, writes=pause_s is not None)
        voters = _members(view, voters=True)
        return Outcome(None, pause_s), Members(voters, tuple(name for name in voters if name in working), self.term())

    def _with_failure(self, failure: Failure) -> Outcome:
        pause_s = self._pause_s(failure.steps)
        mended = pause_s is None and bool(failure.repair) and self._pause_s(failure.repair) is not None
        return Outcome(failure, pause_s, mended)

    def _pause_s(self, steps: list[Step]) -> float | None:
        """Take the steps, and return the time until a write is acknowledged; None: none was within the limit."""
        began = self._target.now()
        try:
            cluster = Cluster(self._context, self._scenario)  # it knows the servers that have joined
            for step in steps:
                run_until_complete(run_phases.take(self._context, cluster.read(step)))
            if self._context.product.has_autopilot and self._lacks_majority():
                return None  # the real leader gives up before its autopilot could give another server a vote
            return self._target.now() - began if self._writes(began + self._limit_s) else None
        except (Ended, InvariantBroken):
            return None

    def _writes(self, end_s: float) -> bool:
        """Write through the leader until a write is acknowledged. False: none was before `end_s`."""
        target = self._target
        while (left_s := end_s - target.now()) > 0:
            if not target.wait(self._has_leader, left_s):
                return False
            leader = self._context.view().leader()
            assert leader is not None
            ticket = target.submit(leader, WriteVariable("maintenance", f"{target.now():.6f}"))
            target.wait(lambda ticket=ticket: ticket.outcome is not None, left_s)  # type: ignore[misc]
            if ticket.outcome is not None and ticket.outcome.kind == OK:
                return True
            target.wait(lambda: False, AGAIN_S)
        return False

    def _lacks_majority(self) -> bool:
        voters = _members(self._context.view(), voters=True)
        return Members(voters, tuple(filter(self._target.is_up, voters))).spare < 0

    def _has_leader(self) -> bool:
        """Whether there is one leader. To look at every server after every event would take most of the time."""
        return self._target.leader() is not None and OneLeader(()).holds(self._context.view())


def _working(view: ObservedState, *, writes: bool) -> set[str]:
    """The servers that lead or follow. While writes stop, no server may lead: then all that run and are connected."""
    leader = view.leader()
    if writes and leader is not None:
        return {leader, *view.followers()}
    return {name for name in view.server_groups.in_service() if view.statuses[name] is not None}


def _members(view: ObservedState, *, voters: bool = False) -> tuple[str, ...]:
    """The members, or only the voters, as the server with the newest configuration knows them."""
    known = [status["configuration"] for status in view.statuses.values() if status is not None]
    if not known:
        return ()
    newest = max(known, key=lambda configuration: int(configuration["index"]))
    ids = [server["id"] for server in newest["servers"] if server["voter"] or not voters]
    return tuple(view.names_by_id[id] for id in ids)
