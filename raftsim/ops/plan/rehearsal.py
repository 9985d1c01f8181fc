"""Simulates one stage of a plan with one seed, and tries every further failure after it."""

from dataclasses import dataclass, field, replace
from typing import Final

from raftsim.ops.plan.cluster_state import fault_tolerance
from raftsim.ops.plan.further_failures import Failure, further_failures, lost_zones
from raftsim.ops.plan.plan import ELECTIONS, WAITING
from raftsim.ops.plan.simulation import Checkpoint, Simulation
from raftsim.scenario.language.yaml_output import Step
from raftsim.scenario.model.conditions import OneLeader
from raftsim.scenario.model.observed_state import ObservedState
from raftsim.scenario.model.target import InvariantBroken
from raftsim.scenario.model.variable_requests import WriteVariable
from raftsim.scenario.python_api import Cluster
from raftsim.scenario.steps import run_phases
from raftsim.scenario.steps.coroutines import run_until_complete
from raftsim.scenario.steps.run_context import Ended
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
    The uptimes are those from `Simulation.uptimes_s`, just before and just after the step.
    """

    members: Members = field(default_factory=Members)
    attempts: tuple[WriteAttempt, ...] = ()
    refused: str = ""
    unmet: str = ""
    new_leader: bool = False
    prior_uptimes_s: tuple[float, ...] = ()
    uptimes_s: tuple[float, ...] = ()

    def merge(self, later: StepResult) -> StepResult:
        """Merge this state with the one after the step's waits, during which autopilot may have acted."""
        members = min(self.members, later.members, key=lambda candidate: candidate.tolerance)
        uptimes_s = max(self.uptimes_s, later.uptimes_s, key=len)  # a new server may have been promoted
        attempts = self.attempts + later.attempts
        return replace(self, members=members, attempts=attempts, unmet=later.unmet, uptimes_s=uptimes_s)

    @property
    def stops(self) -> bool:
        """Whether writes stop even if nothing else fails."""
        return any(attempt.failure is None and attempt.pause_s is None for attempt in self.attempts)


@dataclass(frozen=True, slots=True)
class Branch:
    """A point in the plan, and the groups of further failures to try there."""

    checkpoint: Checkpoint
    groups: tuple[tuple[Failure, ...], ...]


@dataclass(frozen=True, slots=True)
class SimulatedStage:
    """A stage as planned. `result` lacks the further failures in `branches`. `end` is None if no stage can follow."""

    result: StepResult
    branches: tuple[Branch, ...] = ()
    end: Checkpoint | None = None


def simulate_stage(start: Checkpoint) -> SimulatedStage:
    """Simulate the next step that changes the cluster, or else the cluster's start, and the waits that follow it."""
    simulation = Simulation(start)
    if simulation.start_failure:
        return SimulatedStage(_unmet(simulation, simulation.start_failure))
    term = None
    prior_uptimes_s: tuple[float, ...] = ()
    try:
        simulation.advance()
        if start.done:
            term, prior_uptimes_s = simulation.term(), simulation.uptimes_s()
            simulation.advance()
    except Ended as end:
        if start.done:  # Otherwise the cluster starts without quorum, which the result shows.
            return SimulatedStage(StepResult(refused=end.problem))
    result, branch = _evaluate(simulation)
    result = replace(result, new_leader=term not in (None, result.members.term), prior_uptimes_s=prior_uptimes_s)
    branches: tuple[Branch, ...] = (branch,)
    if simulation.next_verb in WAITING:
        simulation = Simulation(branch.checkpoint)
        try:
            while simulation.next_verb in WAITING:
                simulation.advance()  # waits for a leader
                simulation.advance()
        except Ended as end:
            return SimulatedStage(result.merge(_unmet(simulation, end)), branches)
        later, branch = _evaluate(simulation)
        result, branches = result.merge(later), (*branches, branch)
    continues = simulation.next_verb is not None and not result.stops
    return SimulatedStage(result, branches, branch.checkpoint if continues else None)


def try_failures(stage: SimulatedStage) -> StepResult:
    """Return the stage's result with its further failures, up to the first in each group that stops writes."""
    attempts = list(stage.result.attempts)
    for branch in stage.branches:
        for group in branch.groups:
            for failure in group:
                attempts.append(_Trial(Simulation(branch.checkpoint)).with_failure(failure))
                if attempts[-1].pause_s is None:
                    break
    return replace(stage.result, attempts=tuple(attempts))


def _evaluate(simulation: Simulation) -> tuple[StepResult, Branch]:
    """Describe the current state. This writes to the cluster, so the plan must continue from the checkpoint."""
    checkpoint = simulation.save()
    view = simulation.context.view()
    up = [name for name in _members(view) if simulation.target.is_up(name)]
    # Only raftsim's own servers are known to restart with an empty disk. For others, that's the same as a crash.
    failures = further_failures(up, view.leader(), with_disks=simulation.context.product.is_simulated)
    groups = tuple(failures), tuple(lost_zones(up, view.server_groups.zone_of))
    uptimes_s = simulation.uptimes_s()
    planned, members = _Trial(simulation).as_planned()
    result = StepResult(members, (planned,), uptimes_s=uptimes_s)
    return result, Branch(checkpoint, () if result.stops else groups)


def _unmet(simulation: Simulation, end: Ended) -> StepResult:
    """Describe the current state after one of the plan's checks or waits has failed."""
    planned, members = _Trial(simulation).as_planned()
    return StepResult(members, (planned,), unmet="" if planned.pause_s is None else end.problem)


class _Trial:
    """One write attempt, after which the simulation no longer follows the plan."""

    def __init__(self, simulation: Simulation) -> None:
        self._simulation = simulation
        self._scenario = simulation.scenario
        self._target = simulation.target
        self._context = simulation.context
        self._limit_s = ELECTIONS * self._scenario.cluster.settings.election_timeout_min_s
        self._rest_s = 2 * self._scenario.cluster.settings.heartbeat_interval_s

    def as_planned(self) -> tuple[WriteAttempt, Members]:
        pause_s = self._pause_s([])
        self._target.wait(lambda: False, self._rest_s)  # a server with a broken disk exits at its next write
        view = self._context.view()
        working = _working(view, writes=pause_s is not None)
        voters = _members(view, voters=True)
        working_voters = tuple(name for name in voters if name in working)
        zones = tuple(self._target.zone_of(name) or "" for name in working_voters)
        return WriteAttempt(None, pause_s), Members(voters, working_voters, self._simulation.term(), zones)

    def with_failure(self, failure: Failure) -> WriteAttempt:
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
        except Ended, InvariantBroken:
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
