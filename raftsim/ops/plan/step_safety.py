"""Rates each step of a plan, and estimates its downtime, from simulations with several seeds."""

from collections.abc import Callable, Collection, Iterable, Sequence
from dataclasses import dataclass
from itertools import groupby
from typing import NamedTuple

from raftsim.base.worker_pool import processes
from raftsim.ops.plan.downtime import Cause, Downtime, Failover, predict_downtime
from raftsim.ops.plan.further_failures import ZONE, Failure
from raftsim.ops.plan.plan import Plan, format_step
from raftsim.ops.plan.rehearsal import Members, StepResult
from raftsim.ops.plan.schedule import CheckedStage, check_stages, checkpoint_directory
from raftsim.products.facts import Product
from raftsim.scenario.language.load import parse
from raftsim.scenario.language.yaml_output import Step, verb_of
from raftsim.scenario.model.scenario_model import Scenario, ScenarioCluster


class SimulationProgress(NamedTuple):
    """How many states are checked, counting each seed separately. A problem can end the check before `total`."""

    done: int
    total: int
    failures: int


@dataclass(frozen=True, slots=True)
class Problem:
    """Why a step isn't safe."""

    seed: int | None  # reproduces the problem; None if the simulation doesn't show it
    failure: Failure | None = None  # the further failure that stops writes, if it takes one
    recovers: bool = False  # whether writes resume when the failure is repaired
    refused: str = ""  # why the cluster rejects the step
    unmet: str = ""  # why a check or a wait after the step fails
    alarms: tuple[str, ...] = ()  # the alarms that make the cluster reject writes

    @property
    def is_outage(self) -> bool:
        return self.failure is None and not self.refused and not self.unmet


class Pause(NamedTuple):
    """The shortest and longest write downtime to expect. A rehearsal fails if it measures much more."""

    least_s: float
    most_s: float


@dataclass(frozen=True, slots=True)
class Row:
    """The worst state between a step and the next one."""

    step: str  # the step as an operator types it; empty before the first step
    members: Members
    pauses_s: tuple[float, ...]  # the downtime in each run, except those that lose a zone
    problem: Problem | None
    pause: Pause | None = None  # the downtime that the step itself causes; None if writes stop
    with_failure: Pause | None = None  # the downtime after the worst further failure; None if the step isn't safe
    zone_pauses_s: tuple[float, ...] = ()  # the downtime in each run that loses a zone
    lost_zone: Problem | None = None  # a zone failure that stops writes
    verb: str = ""  # the scenario keyword of the step, such as "join" for `add n6`
    planned_pauses_s: tuple[float, ...] = ()  # the downtime in each run without a further failure
    failover: Failover | None = None  # the leader change that the step causes, if any
    next_failover: Failover | None = None  # the one that follows if the leader then stops responding

    @property
    def downtime(self) -> Downtime | None:
        """The simulated downtime that the step causes, or None if writes stop or it can't be predicted."""
        if self.pause is None:
            return None
        planned = Downtime.of(self.planned_pauses_s)
        if self.failover is None:
            return planned
        sampled = predict_downtime(self.failover)
        if sampled and self.failover.cause == Cause.TRANSFER:
            # Only the plan's own runs have the transfer's real target and the non-voters.
            return Downtime(*map(max, sampled, planned))
        return sampled

    @property
    def downtime_with_failure(self) -> Downtime | None:
        """Like `downtime`, for a failure of the leader after the step."""
        return predict_downtime(self.next_failover) if self.with_failure and self.next_failover else None

    @property
    def tolerance(self) -> int:
        """The number of further voter failures that don't stop writes. It's negative if quorum is already lost."""
        if self.problem is None or self.problem.unmet:
            return self.members.tolerance
        return min(0, self.members.tolerance)

    @property
    def ends_plan(self) -> bool:
        """Whether the plan can't continue, even if nothing else fails."""
        return self.problem is not None and self.problem.failure is None

    @property
    def worst_s(self) -> float:
        """The longest downtime. It includes the estimates, because the product may be slower than the simulation."""
        return max(*self.pauses_s, *(self.pause or ()), *(self.with_failure or ()), 0.0)


def simulate(
    plan: Plan,
    seeds: Sequence[int],
    workers: int,
    progress: Callable[[SimulationProgress], None],
    may_replace_leader: Collection[int] = (),
) -> tuple[Row, ...]:
    """Simulate the plan with the first seed and, if that finds no problem, with the others.

    Calls `progress` after each step. The steps whose numbers are in `may_replace_leader` get the downtime of a leader
    change, even if none of the runs had one.
    """
    text = plan.scenario(plan.steps)
    total = len(seeds) * (len(plan.change_positions) + 1)
    checked: list[CheckedStage] = []
    failures = 0
    progress(SimulationProgress(0, total, failures))
    with checkpoint_directory() as directory, processes(workers) as pool:
        for batch in filter(None, (seeds[:1], seeds[1:])):
            for stage in check_stages(text, batch, pool, workers, directory):
                checked.append(stage)
                failures += sum(attempt.failure is not None for attempt in stage.result.attempts)
                progress(SimulationProgress(len(checked), total, failures))
            by_seed = groupby(sorted(checked), key=lambda stage: stage.seed)
            runs = [(seed, [stage.result for stage in stages]) for seed, stages in by_seed]
            rows = _rows(plan, runs, may_replace_leader)
            if any(row.problem for row in rows):
                break
    return rows


def _rows(
    plan: Plan, runs: Sequence[tuple[int, list[StepResult]]], may_replace_leader: Collection[int]
) -> tuple[Row, ...]:
    steps = [None, *(plan.steps[number] for number in plan.change_positions)]
    assert all(len(results) <= len(steps) for _, results in runs)
    count = min(len(results) for _, results in runs)
    scenario = parse(plan.scenario(()), "")
    return tuple(
        _row(
            step,
            scenario,
            [(seed, results[number]) for seed, results in runs],
            may_replace_leader=number in may_replace_leader,
        )
        for number, step in enumerate(steps[:count])
    )


def _row(
    step: Step | None, scenario: Scenario, results: Sequence[tuple[int, StepResult]], *, may_replace_leader: bool
) -> Row:
    attempts = [attempt for _, result in results for attempt in result.attempts]
    recoveries = [(attempt.failure, attempt.pause_s) for attempt in attempts if attempt.pause_s is not None]
    zone_pauses = tuple(pause_s for failure, pause_s in recoveries if _is_zone(failure))
    pauses = tuple(pause_s for failure, pause_s in recoveries if not _is_zone(failure))
    planned = tuple(pause_s for failure, pause_s in recoveries if failure is None)
    problems = sorted(_problems(results), key=_order)
    problem = next((problem for problem in problems if not _is_zone(problem.failure)), None)
    new_leader = may_replace_leader or any(result.new_leader for _, result in results)
    stops = not planned or any(result.stops for _, result in results)
    verb = "" if step is None else verb_of(step)
    cluster = scenario.cluster
    cause = _cause(verb, cluster.product) if new_leader else None
    members = min((result.members for _, result in results), key=lambda members: members.tolerance)
    prior_uptimes_s = max((result.prior_uptimes_s for _, result in results), key=len)
    uptimes_s = max((result.uptimes_s for _, result in results), key=len)
    failover = _failover_before(members, cause, scenario, prior_uptimes_s) if cause else None
    next_failover = Failover(scenario.text, Cause.SILENCE, len(members.voters), tuple(sorted(members.zones)), uptimes_s)
    pause = None if stops else _including_p95(_pause(cause, cluster, max(planned)), failover)
    if pause and may_replace_leader:
        pause = Pause(0.0, pause.most_s)
    return Row(
        step="" if step is None else format_step(step),
        verb=verb,
        members=members,
        pauses_s=pauses,
        problem=problem,
        pause=pause,
        planned_pauses_s=planned,
        failover=failover,
        next_failover=next_failover,
        with_failure=None if problem else _including_p95(_election(cluster, max(pauses)), next_failover),
        zone_pauses_s=zone_pauses,
        lost_zone=next((problem for problem in problems if _is_zone(problem.failure)), None),
    )


def _cause(verb: str, product: Product) -> Cause:
    """Return how a step replaces the leader. The runs show whether it does, and the product decides how."""
    if verb in ("leave", "remove", "demote", "change"):
        return Cause.TRANSFER if verb in product.transfers_before else Cause.REMOVAL
    if verb == "transfer" or (verb == "stop" and product.transfers_on_stop):
        return Cause.TRANSFER
    return Cause.CRASH if verb in ("crash", "stop", "wipe") and product.has_fast_failover else Cause.SILENCE


def _failover_before(after: Members, cause: Cause, scenario: Scenario, uptimes_s: tuple[float, ...]) -> Failover:
    """Return the failover that leaves these members. The old leader is placed in one of their zones."""
    voters = len(after.voters)
    if cause == Cause.REMOVAL or voters == 1:
        voters += 1
    zones = after.zones
    if cause != Cause.TRANSFER or len(zones) == 1:
        zones = (*zones, *zones[:1])[:voters]
    return Failover(scenario.text, cause, voters, tuple(sorted(zones)), uptimes_s)


def _pause(cause: Cause | None, cluster: ScenarioCluster, simulated_s: float) -> Pause:
    """Estimate the range of a step's downtime. `cause` is None if the leader doesn't change."""
    if cause is None:
        return Pause(0.0, simulated_s)
    if cause == Cause.TRANSFER:
        unsimulated_s = cluster.product.transfer_s - cluster.product.leader_setup_s
        return Pause(0.0, simulated_s + unsimulated_s)
    return _election(cluster, simulated_s)


def _including_p95(pause: Pause, failover: Failover | None) -> Pause:
    downtime = predict_downtime(failover) if failover else None
    return Pause(pause.least_s, max(pause.most_s, downtime.p95_s)) if downtime else pause


def _election(cluster: ScenarioCluster, simulated_s: float) -> Pause:
    """Estimate an election's downtime. A few runs sample too few timeouts, so they can only widen the range."""
    times = cluster.settings
    least_s, most_s = cluster.product.election_pause_s(times.election_timeout_min_s, times.election_timeout_max_s)
    is_fast = times.fast_failover and cluster.product.has_fast_failover
    return Pause(0.0 if is_fast else least_s, max(most_s, simulated_s + cluster.product.takeover_s))


def _is_zone(failure: Failure | None) -> bool:
    return failure is not None and failure.kind == ZONE


def _problems(results: Iterable[tuple[int, StepResult]]) -> Iterable[Problem]:
    for seed, result in results:
        if result.refused:
            yield Problem(seed, refused=result.refused)
        if result.unmet:
            yield Problem(seed, unmet=result.unmet)
        for attempt in result.attempts:
            if attempt.pause_s is None:
                yield Problem(seed, attempt.failure, attempt.recovers)


def _order(problem: Problem) -> tuple[bool, int, int]:
    """Return a sort key that puts the gravest problem first, and doesn't depend on the number of workers."""
    return not problem.is_outage, -1 if problem.failure is None else problem.failure.number, problem.seed or 0
