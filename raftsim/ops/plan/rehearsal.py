"""Simulates a plan with one seed, and tries every further failure after each step."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from contextlib import suppress
from dataclasses import dataclass, field, replace
from typing import Final

from raftsim.ops.plan.cluster_state import fault_tolerance
from raftsim.ops.plan.further_failures import Failure, further_failures, lost_zones
from raftsim.ops.plan.plan import ELECTIONS, STARTING, WAITING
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

RETRY_DELAY_S: Final = 0.05  # between write attempts


@dataclass(frozen=True, slots=True)
class Members:
    """The voters in the configuration, the voters that are working, and their leader's term."""

    voters: tuple[str, ...] = ()
    working: tuple[str, ...] = ()
    term: int = 0
    zones: tuple[str, ...] = ()  # the zone of each working voter, or "" if it has none
    slow: frozenset[str] = frozenset()  # the working voters that are slow in the real cluster

    @property
    def tolerance(self) -> int:
        """The number of further voter failures that leave a quorum. It's negative if quorum is already lost."""
        return fault_tolerance(self.voters, self.working, self.slow)


@dataclass(frozen=True, slots=True)
class WriteAttempt:
    """The time until a write was acknowledged, or None. `recovers` means that writes resumed after the repair."""

    failure: Failure | None  # None if nothing else fails
    pause_s: float | None
    recovers: bool = False


@dataclass(frozen=True, slots=True)
class StepResult:
    """The state right after a step.

    `refused` says why the step failed, in which case there are no attempts. `unmet` says why a check or a wait after
    the step failed, in which case no further failure was tried. `new_leader` means that the step ended a term.
    """

    members: Members = field(default_factory=Members)
    attempts: tuple[WriteAttempt, ...] = ()
    refused: str = ""
    unmet: str = ""
    new_leader: bool = False

    def merge(self, later: StepResult) -> StepResult:
        """Merge this state with the one after the step's waits, during which autopilot may have acted."""
        members = min(self.members, later.members, key=lambda candidate: candidate.tolerance)
        return replace(self, members=members, attempts=self.attempts + later.attempts, unmet=later.unmet)

    @property
    def stops(self) -> bool:
        """Whether writes stop even if nothing else fails."""
        return any(attempt.failure is None and attempt.pause_s is None for attempt in self.attempts)


def rehearse(text: str, seed: int, part: int, parts: int) -> list[StepResult]:
    """Return the state at the start and after each step that changes the cluster, up to the first that fails.

    `text` comes from `Plan.scenario`. The further failures are divided into `parts`, and only `part` is tried.
    """
    scenario = resolve_vary(parse(text, ""), seed)
    simulation = _Simulation(scenario, seed, part, parts)
    results: list[StepResult] = []
    try:
        simulation.start()
    except Ended as end:
        return [simulation.unmet(end)]
    with suppress(Ended):  # without quorum there's no leader, which the first state shows
        simulation.execute(scenario.steps[0])
    last, waited = simulation.evaluate(), False
    for step, leader in zip(scenario.steps[1:-1:2], scenario.steps[2::2], strict=True):
        waits = step.verb in WAITING
        if not waits:
            results.append(last.merge(simulation.evaluate()) if waited else last)
            if results[-1].stops:
                return results
        try:
            simulation.execute(leader)
            term = simulation.term()
            simulation.execute(step)
        except Ended as end:
            return [*results, last.merge(simulation.unmet(end)) if waits else StepResult(refused=end.problem)]
        if not waits:
            last = simulation.evaluate()
            last = replace(last, new_leader=last.members.term != term)
        waited = waits
    return [*results, last.merge(simulation.evaluate()) if waited else last]


class _Simulation:
    """A simulated cluster that follows the plan. Writes and further failures are tried on replays of it."""

    def __init__(self, scenario: Scenario, seed: int, part: int, parts: int) -> None:
        self._target = SimTarget(scenario, seed, digested=False)
        self._context = RunContext(self._target, Report(scenario.name, "", seed), lambda _: None)
        self._steps: list[scenario_model.Step] = []
        self._scenario = scenario
        self._part = part
        self._parts = parts
        self._limit_s = ELECTIONS * scenario.cluster.settings.election_timeout_min_s
        self._rest_s = 2 * scenario.cluster.settings.heartbeat_interval_s

    def start(self) -> None:
        run_until_complete(run_phases.begin(self._context, self._scenario))

    def execute(self, step: scenario_model.Step) -> None:
        """Run one of the plan's steps. Raises Ended."""
        follows_start = bool(self._steps) and self._steps[-1].verb in STARTING
        self._steps.append(step)
        run_until_complete(run_phases.execute(self._context, step))
        if follows_start:  # `step` has waited for a leader, and the runbook also waits for the members to catch up
            self._target.wait(self._members_follow_leader, self._scenario.cluster.settings.election_timeout_max_s)

    def _members_follow_leader(self) -> bool:
        """Return whether every member that's in service follows the leader and has caught up."""
        view = self._context.view()
        expected = set(view.members_in_service()) - {view.leader()}
        return expected <= {name for name in view.followers() if view.is_caught_up(self._target.ids[name])}

    def _replay(self) -> _Simulation:
        """Return a new simulation in the same state, by repeating every step with the same seed."""
        copy = _Simulation(self._scenario, self._context.report.seed, self._part, self._parts)
        with suppress(Ended):
            copy.start()
        for step in self._steps:
            with suppress(Ended):
                copy.execute(step)
        if copy._position() != self._position():
            raise RuntimeError("the replay diverged from the original run")
        return copy

    def _position(self) -> tuple[int | None, float, str | None]:
        """Return values that a diverging replay would change. A digest of the events would cost half as much again."""
        return self._target.events(), self._target.now(), self._target.leader()

    def term(self) -> int:
        """Return the leader's term, or 0 if there's no leader."""
        view = self._context.view()
        status = view.statuses.get(view.leader() or "")
        return int(status["term"]) if status else 0

    def evaluate(self) -> StepResult:
        """Describe the current state. No further failure is tried if writes stop without one."""
        planned, members = self._replay()._as_planned()
        if planned.pause_s is None:
            return StepResult(members, (planned,))
        view = self._context.view()
        up = [name for name in _members(view) if self._target.is_up(name)]
        # Only raftsim's own servers are known to restart with an empty disk. For others, that's the same as a crash.
        with_disks = self._context.product.is_simulated
        failures = (
            further_failures(up, view.leader(), with_disks=with_disks),
            lost_zones(up, view.server_groups.zone_of),
        )
        return StepResult(members, (planned, *(attempt for group in failures for attempt in self._attempts(group))))

    def _attempts(self, failures: Iterable[Failure]) -> Iterator[WriteAttempt]:
        """Try the failures in this part, up to the first that stops writes."""
        for failure in failures:
            if failure.number % self._parts == self._part:
                attempt = self._replay()._with_failure(failure)
                yield attempt
                if attempt.pause_s is None:
                    return

    def unmet(self, end: Ended) -> StepResult:
        """Describe the current state after one of the plan's checks or waits has failed."""
        planned, members = self._replay()._as_planned()
        return StepResult(members, (planned,), unmet="" if planned.pause_s is None else end.problem)

    def _as_planned(self) -> tuple[WriteAttempt, Members]:
        pause_s = self._pause_s([])
        self._target.wait(lambda: False, self._rest_s)  # a server with a broken disk exits at its next write
        view = self._context.view()
        working = _working(view, writes=pause_s is not None)
        voters = _members(view, voters=True)
        working_voters = tuple(name for name in voters if name in working)
        zones = tuple(self._target.zone_of(name) or "" for name in working_voters)
        return WriteAttempt(None, pause_s), Members(voters, working_voters, self.term(), zones)

    def _with_failure(self, failure: Failure) -> WriteAttempt:
        pause_s = self._pause_s(failure.steps)
        recovers = pause_s is None and bool(failure.repair) and self._pause_s(failure.repair) is not None
        return WriteAttempt(failure, pause_s, recovers)

    def _pause_s(self, steps: list[Step]) -> float | None:
        """Run the steps, and return the time until a write is acknowledged, or None if that times out."""
        started_s = self._target.now()
        try:
            cluster = Cluster(self._context, self._scenario)  # it knows the servers that have joined
            for step in steps:
                run_until_complete(run_phases.execute(self._context, cluster.read(step)))
            if self._context.product.has_autopilot and self._lacks_majority():
                return None  # a real leader steps down before autopilot could promote another server
            return self._target.now() - started_s if self._writes(started_s + self._limit_s) else None
        except (Ended, InvariantBroken):
            return None

    def _writes(self, end_s: float) -> bool:
        """Write through the leader, and return whether a write was acknowledged before `end_s`."""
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
            target.wait(lambda: False, RETRY_DELAY_S)
        return False

    def _lacks_majority(self) -> bool:
        voters = _members(self._context.view(), voters=True)
        return Members(voters, tuple(filter(self._target.is_up, voters))).tolerance < 0

    def _has_leader(self) -> bool:
        """Return whether there's one leader. The cheap test comes first, because this runs after every event."""
        return self._target.leader() is not None and OneLeader(()).holds(self._context.view())


def _working(view: ObservedState, *, writes: bool) -> set[str]:
    """Return the leader and its followers. While writes fail, return all servers that are up and connected."""
    leader = view.leader()
    if writes and leader is not None:
        return {leader, *view.followers()}
    return {name for name in view.server_groups.in_service() if view.statuses[name] is not None}


def _members(view: ObservedState, *, voters: bool = False) -> tuple[str, ...]:
    """Return the members, or only the voters, according to the newest configuration on any server."""
    known = [status["configuration"] for status in view.statuses.values() if status is not None]
    if not known:
        return ()
    newest = max(known, key=lambda configuration: int(configuration["index"]))
    ids = [server["id"] for server in newest["servers"] if server["voter"] or not voters]
    return tuple(view.names_by_id[id] for id in ids)
