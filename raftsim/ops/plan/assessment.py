"""Decides a plan's outcome. Each step gets the worse of its forecast and its simulation, and "safe" needs both."""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, replace

from raftsim.ops.plan.assumptions import assumptions_of
from raftsim.ops.plan.cluster_state import ClusterState
from raftsim.ops.plan.downtime import Downtime
from raftsim.ops.plan.forecast import Forecast, Prediction, forecast_plan
from raftsim.ops.plan.further_failures import DIES, Failure, lost_zones
from raftsim.ops.plan.leader_changes import uncertain_leader_changes
from raftsim.ops.plan.outcomes import AT_RISK, IMPOSSIBLE, OUTAGE, SAFE, UNKNOWN, Outcome
from raftsim.ops.plan.plan import Plan
from raftsim.ops.plan.rehearsal import Members
from raftsim.ops.plan.step_safety import Pause, Problem, Row, SimulationProgress, simulate
from raftsim.ops.plan.unknowns import Unknown, missing_facts, unverified_step


@dataclass(frozen=True, slots=True)
class Assessment:
    """A row for the start and for each step, up to the first step that stops writes, fails, or is unverified."""

    plan: Plan
    rows: tuple[Row, ...]
    unknowns: tuple[Unknown, ...] = ()
    assumptions: tuple[str, ...] = ()

    @property
    def outcome(self) -> Outcome:
        return UNKNOWN if self.unknowns else self.assumed_outcome

    @property
    def assumed_outcome(self) -> Outcome:
        """The outcome if the model is complete, and its servers in an unknown state are voters that are up."""
        if not self.works and not self.rows[-1].ends_plan:
            return UNKNOWN
        if self.worst_step is None:
            return SAFE
        problem = self.worst_problem
        assert problem is not None
        if problem.is_outage:
            return OUTAGE
        return AT_RISK if problem.failure else IMPOSSIBLE

    @property
    def works(self) -> bool:
        """Whether every step was checked, and completes if nothing else fails."""
        return len(self.rows) == len(self.plan.change_positions) + 1 and not any(row.ends_plan for row in self.rows)

    @property
    def first_problem(self) -> int | None:
        """The number of the first step that isn't safe, or None. The state before the first step has number 0."""
        return next((number for number, row in enumerate(self.rows) if row.problem is not None), None)

    @property
    def worst_step(self) -> int | None:
        """The number of the step with the gravest problem, or None."""
        return next((number for number, row in enumerate(self.rows) if row.ends_plan), self.first_problem)

    @property
    def worst_problem(self) -> Problem | None:
        return None if self.worst_step is None else self.rows[self.worst_step].problem

    @property
    def first_lost_zone(self) -> int | None:
        """The number of the first step after which the loss of a zone stops writes."""
        return next((number for number, row in enumerate(self.rows) if row.lost_zone is not None), None)

    @property
    def survives_zone_loss(self) -> bool:
        """Whether zone failures were simulated at every step, and none of them stopped writes."""
        return self.works and all(row.zone_pauses_s and row.lost_zone is None for row in self.rows)

    @property
    def longest_pause(self) -> Pause | None:
        """The longest downtime if nothing else fails, or None if the plan doesn't work."""
        if not self.works:
            return None
        return Pause(*map(max, zip(*(row.pause for row in self.rows if row.pause), strict=True)))

    @property
    def longest_downtime(self) -> Downtime | None:
        """The simulated downtime of the worst step, or None unless every step has a prediction."""
        downtimes = [row.downtime for row in self.rows if row.downtime] if self.works else []
        return Downtime(*map(max, zip(*downtimes, strict=True))) if len(downtimes) == len(self.rows) else None


def assess(
    plan: Plan, seeds: Sequence[int], workers: int, progress: Callable[[SimulationProgress], None]
) -> Assessment:
    """Check a plan whose steps are expanded. Calls `progress` after each simulated step."""
    cluster = plan.cluster
    forecast = forecast_plan(plan)
    if cluster.alarms:
        members = _members(forecast.predictions[0].lowest)
        return Assessment(plan, (Row("", members, (), Problem(None, alarms=cluster.alarms)),))
    is_simulated = cluster.product.is_simulated
    verified_steps = len(forecast.predictions) - 1
    # Simulated servers behave like raftsim, so they prove nothing about another product's unverified steps.
    checked_plan = plan.truncated(verified_steps) if forecast.unverified and not is_simulated else plan
    if forecast.rejected:
        checked_plan = plan.truncated(verified_steps + 1)
    known_unsafe = forecast.outcome not in (SAFE, UNKNOWN)
    may_replace_leader = set(uncertain_leader_changes(cluster.leader, forecast.predictions))
    simulated_rows = simulate(checked_plan, seeds[:1] if known_unsafe else seeds, workers, progress, may_replace_leader)
    rows = list(_worse_rows(simulated_rows, forecast, is_simulated=is_simulated))
    unknowns = list(missing_facts(plan, forecast))
    last_problem = rows[-1].problem
    if last_problem and last_problem.refused and not is_simulated and len(rows) <= len(forecast.predictions):
        rows.pop()
        unknowns.append(unverified_step(plan, len(rows), f"the simulation disagrees: {last_problem.refused}"))
    elif len(rows) <= len(plan.change_positions) and not rows[-1].ends_plan:
        unknowns.append(unverified_step(plan, len(rows), forecast.unverified))
    assumptions = assumptions_of(plan, forecast, len(rows))
    return Assessment(plan, tuple(rows), tuple(unknowns), tuple(assumptions))


def _worse_rows(simulated_rows: Sequence[Row], forecast: Forecast, *, is_simulated: bool) -> Iterator[Row]:
    for number, simulated in enumerate(simulated_rows):
        row = simulated
        if number < len(forecast.predictions):
            row = _worse_row(simulated, forecast.predictions[number])
        elif forecast.rejected:
            row = _rejected_row(simulated, forecast.rejected, is_simulated=is_simulated)
        yield row
        if row.ends_plan:
            return


def _worse_row(row: Row, prediction: Prediction) -> Row:
    lowest = prediction.lowest
    problem = row.problem
    if lowest.tolerance < 0 and not (problem and problem.is_outage):
        return replace(row, members=_members(lowest), problem=Problem(None), pause=None, with_failure=None)
    if row.ends_plan:
        return row
    row = replace(row, lost_zone=row.lost_zone or _lost_zone(prediction))
    if lowest.tolerance >= row.members.tolerance:
        return row
    if lowest.tolerance == 0 and problem is None:
        crash = Failure(0, DIES, lowest.in_order(lowest.voters_up - lowest.slow or lowest.voters_up)[:1])
        row = replace(row, problem=Problem(None, crash, recovers=True), with_failure=None)
    return replace(row, members=_members(lowest))


def _rejected_row(row: Row, reason: str, *, is_simulated: bool) -> Row:
    is_reproduced = row.problem is not None and bool(row.problem.refused)
    if is_reproduced and is_simulated:
        return row
    seed = row.problem.seed if row.problem and is_reproduced else None
    return Row(row.step, Members(), (), Problem(seed, refused=reason))


def _lost_zone(prediction: Prediction) -> Problem | None:
    """Return the first zone whose loss would end quorum in any of the possible states."""
    fatal_failures = (
        failure
        for state in prediction.after_step
        for failure in lost_zones(state.in_order(state.voters_up), state.zone_of)
        if len(set(failure.servers) - state.slow) > state.tolerance
    )
    failure = min(fatal_failures, default=None)
    return None if failure is None else Problem(None, failure)


def _members(state: ClusterState) -> Members:
    return Members(state.in_order(state.voters), state.in_order(state.voters_up), slow=state.slow & state.voters_up)
