"""Decides whether each step of a plan is safe, and how much downtime it causes, from runs with several seeds."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from concurrent.futures import as_completed
from dataclasses import dataclass
from typing import Final, NamedTuple

from raftsim.bughunt.sweep.process_pool import processes
from raftsim.ops.plan.further_failures import ZONE, Failure
from raftsim.ops.plan.plan import Plan, named_servers, words
from raftsim.ops.plan.rehearsal import Members, Moment, rehearse
from raftsim.scenario.language.yaml_output import Step, verb_of
from raftsim.scenario.model.scenario_model import ScenarioCluster

MOST_PARTS: Final = 4  # in which the further failures of one seed are played at once


@dataclass(frozen=True, slots=True)
class Problem:
    """The reason why a plan is not safe. `failure`: None if writes stop without one, or a step is refused.

    `mended`: writes go on when the failure is repaired. `refused`: the answer of the cluster, "" if the step was taken.
    `unmet`: why a check or a wait after the step failed, "" if none did.
    """

    seed: int
    failure: Failure | None = None
    mended: bool = False
    refused: str = ""
    unmet: str = ""


class Pause(NamedTuple):
    """The range of the time without writes."""

    least_s: float
    most_s: float


@dataclass(frozen=True, slots=True)
class Row:
    """The state after a step. `step` is its printed form, and is empty before the first step.

    `pauses_s`: how long writes stood still, in each run without a lost zone; `zone_pauses_s`: in those with a lost
    zone. `lost_zone`: the failure of a whole zone that stops the writes. `pause`: by the step itself, None if writes
    stop. `with_failure`: by the worst further failure, None if the step is not safe.
    """

    step: str
    members: Members
    pauses_s: tuple[float, ...]
    problem: Problem | None
    pause: Pause | None = None
    with_failure: Pause | None = None
    zone_pauses_s: tuple[float, ...] = ()
    lost_zone: Problem | None = None
    servers: frozenset[str] = frozenset()  # those that the step names directly
    verb: str = ""  # the scenario keyword of the step, such as "join" for `add n6`

    @property
    def spare(self) -> int:
        """How many more voters may fail without stopping the writes. Negative: too few work already."""
        if self.problem is None or self.problem.unmet:
            return self.members.spare
        return min(0, self.members.spare)

    @property
    def worst_s(self) -> float:
        """Never less than the ranges: the product may elect more slowly than the simulated servers."""
        return max(*self.pauses_s, *(self.pause or ()), *(self.with_failure or ()), 0.0)


@dataclass(frozen=True, slots=True)
class Assessment:
    plan: Plan
    rows: tuple[Row, ...]

    @property
    def first_problem(self) -> int | None:
        """The number of the first step that is not safe, 0: before the first step; None: the plan is safe."""
        return next((number for number, row in enumerate(self.rows) if row.problem is not None), None)

    @property
    def first_lost_zone(self) -> int | None:
        """The number of the first step after which the failure of a whole zone stops the writes."""
        return next((number for number, row in enumerate(self.rows) if row.lost_zone is not None), None)

    @property
    def longest_pause(self) -> Pause | None:
        """The longest pause of the plan itself; None if the cluster refuses a step, or if writes stop."""
        if any(row.problem is not None and row.problem.failure is None for row in self.rows):
            return None
        return Pause(*map(max, zip(*(row.pause for row in self.rows if row.pause), strict=True)))

    @property
    def has_lost_zones(self) -> bool:
        """Whether failures of whole zones were played."""
        return any(row.zone_pauses_s or row.lost_zone for row in self.rows)


def assess(plan: Plan, seeds: Sequence[int], workers: int, tell: Callable[[int], None]) -> Assessment:
    """Play the plan with the first seed and, if no problem was found, with the others.

    `tell` gets the number of failures so far.
    """
    parts = min(workers, MOST_PARTS)
    text = plan.scenario(plan.steps)
    moments_of: dict[int, list[list[Moment]]] = {}
    with processes(workers) as pool:
        for some in (seeds[:1], seeds[1:]):
            runs = {pool.submit(rehearse, text, seed, part, parts): seed for seed in some for part in range(parts)}
            for run in as_completed(runs):
                moments_of.setdefault(runs[run], []).append(run.result())
                tell(sum(len(moment.outcomes) for plays in moments_of.values() for play in plays for moment in play))
            rows = _rows(plan, moments_of)
            if any(row.problem for row in rows):
                break
    return Assessment(plan, rows)


def _rows(plan: Plan, moments_of: dict[int, list[list[Moment]]]) -> tuple[Row, ...]:
    steps = [None, *(plan.steps[number] for number in plan.acts)]
    runs = [(seed, moments) for seed in sorted(moments_of) for moments in moments_of[seed]]
    count = min(len(moments) for _, moments in runs)
    cluster = plan.cluster
    return tuple(_row(step, cluster, [(seed, run[at]) for seed, run in runs]) for at, step in enumerate(steps[:count]))


def _row(step: Step | None, cluster: ScenarioCluster, moments: Sequence[tuple[int, Moment]]) -> Row:
    ended = [(one.failure, one.pause_s) for _, moment in moments for one in moment.outcomes if one.pause_s is not None]
    zone_pauses = tuple(pause_s for failure, pause_s in ended if _is_zone(failure))
    pauses = tuple(pause_s for failure, pause_s in ended if not _is_zone(failure))
    planned = tuple(pause_s for failure, pause_s in ended if failure is None)
    problems = sorted(_problems(moments), key=_order)
    lost_zone = next((one for one in problems if _is_zone(one.failure)), None)
    problem = next((one for one in problems if not _is_zone(one.failure)), None)
    new_leader = any(moment.new_leader for _, moment in moments)
    stops = not planned or any(moment.stops for _, moment in moments)
    verb = "" if step is None else verb_of(step)
    pause = None if stops else _pause(verb, cluster, max(planned), new_leader=new_leader)
    with_failure = None if problem else _election(cluster, max(pauses))  # the worst failure is the leader's death
    return Row(
        step="" if step is None else words(step),
        verb=verb,
        servers=frozenset() if step is None else named_servers(step),
        members=moments[0][1].members,
        pauses_s=pauses,
        problem=problem,
        pause=pause,
        with_failure=with_failure,
        zone_pauses_s=zone_pauses,
        lost_zone=lost_zone,
    )


def _pause(verb: str, cluster: ScenarioCluster, played_s: float, *, new_leader: bool) -> Pause:
    """The runs show whether the step changes the leader. The product decides how, and how long that takes."""
    product = cluster.product
    if not new_leader:
        return Pause(0.0, played_s)
    is_own = verb in ("leave", "remove", "demote", "change") and product.transfers_on_removal
    if is_own or verb == "transfer" or (verb in ("stop", "readdress") and product.transfers_on_stop):
        return Pause(0.0, played_s + product.transfer_s)
    return _election(cluster, played_s)


def _election(cluster: ScenarioCluster, played_s: float) -> Pause:
    """A few runs show too few of the random timeouts, so they only widen the range, as on a slow network."""
    times = cluster.settings
    least_s, most_s = cluster.product.election_pause_s(times.election_timeout_min_s, times.election_timeout_max_s)
    is_fast = times.fast_failover and cluster.product.has_fast_failover
    return Pause(0.0 if is_fast else least_s, max(most_s, played_s + cluster.product.takeover_s))


def _is_zone(failure: Failure | None) -> bool:
    return failure is not None and failure.kind == ZONE


def _problems(moments: Iterable[tuple[int, Moment]]) -> Iterable[Problem]:
    for seed, moment in moments:
        if moment.refused:
            yield Problem(seed, refused=moment.refused)
        if moment.unmet:
            yield Problem(seed, unmet=moment.unmet)
        yield from (Problem(seed, one.failure, one.mended) for one in moment.outcomes if one.pause_s is None)


def _order(problem: Problem) -> tuple[int, int]:
    """The same problem is told first, whatever the number of workers."""
    return -1 if problem.failure is None else problem.failure.number, problem.seed
