"""The verdict on a plan, and the numbers after each of its steps, from runs with several seeds."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from concurrent.futures import as_completed
from dataclasses import dataclass
from itertools import count, islice
from typing import Final, NamedTuple

from raftsim.bughunt.sweep.process_pool import processes
from raftsim.bughunt.sweep.seed_result import signature
from raftsim.check.ddmin import ddmin
from raftsim.ops.plan.plan import (
    ELECTIONS,
    LEADER,
    WAITING,
    Forecast,
    Plan,
    Unforeseen,
    first_forecast,
    plan_of,
    words,
)
from raftsim.ops.plan.rehearsal import ZONE, Failure, Members, Moment, rehearse
from raftsim.products.facts import RAFTSIM
from raftsim.scenario.language.load import parse
from raftsim.scenario.language.problems import BadScenario
from raftsim.scenario.language.yaml_output import Step, scalars, verb_of
from raftsim.scenario.model.scenario_model import Cluster
from raftsim.scenario.runner import play_simulated
from raftsim.scenario.steps.run_report import VIOLATED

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
    """The state after a step. `step`: "" before the first one.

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
    steps = ["", *(words(plan.steps[number]) for number in plan.acts)]
    runs = [(seed, moments) for seed in sorted(moments_of) for moments in moments_of[seed]]
    count = min(len(moments) for _, moments in runs)
    cluster = plan.cluster
    return tuple(_row(step, cluster, [(seed, run[at]) for seed, run in runs]) for at, step in enumerate(steps[:count]))


def _row(step: str, cluster: Cluster, moments: Sequence[tuple[int, Moment]]) -> Row:
    ended = [(one.failure, one.pause_s) for _, moment in moments for one in moment.outcomes if one.pause_s is not None]
    zone_pauses = tuple(pause_s for failure, pause_s in ended if _is_zone(failure))
    pauses = tuple(pause_s for failure, pause_s in ended if not _is_zone(failure))
    planned = tuple(pause_s for failure, pause_s in ended if failure is None)
    problems = sorted(_problems(moments), key=_order)
    lost_zone = next((one for one in problems if _is_zone(one.failure)), None)
    problem = next((one for one in problems if not _is_zone(one.failure)), None)
    new_leader = any(moment.new_leader for _, moment in moments)
    stops = not planned or any(moment.stops for _, moment in moments)
    pause = None if stops else _pause(step, cluster, max(planned), new_leader=new_leader)
    with_failure = None if problem else _election(cluster, max(pauses))  # the worst failure is the leader's death
    return Row(step, moments[0][1].members, pauses, problem, pause, with_failure, zone_pauses, lost_zone)


def _pause(step: str, cluster: Cluster, played_s: float, *, new_leader: bool) -> Pause:
    """The runs show whether the step changes the leader. The product decides how, and how long that takes."""
    verb, product = step.partition(" ")[0], cluster.product
    if not new_leader:
        return Pause(0.0, played_s)
    is_own = verb in ("leave", "remove", "demote", "change") and product.title == RAFTSIM
    if is_own or verb == "transfer" or (verb in ("stop", "readdress") and product.hands_over):
        return Pause(0.0, played_s + product.transfer_s)
    return _election(cluster, played_s)


def _election(cluster: Cluster, played_s: float) -> Pause:
    """A few runs show too few of the random timeouts, so they only widen the range, as on a slow network."""
    times = cluster.settings
    least_s, most_s = cluster.product.election_pause_s(times.election_timeout_min_s, times.election_timeout_max_s)
    is_fast = times.fast_failover and cluster.product.title == RAFTSIM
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


# Finds an order of the same steps in which a cluster survives one further failure at every moment.
#
# The search computes the members after each step. A simulation must confirm its result.

MOST_STATES: Final = 20_000
_OUTAGES: Final = frozenset({"stop", "crash", "wipe", "remove", "leave", "demote"})
_ENDS: Final = frozenset({"stop", "crash", "wipe"})


class NoOrder(Exception):
    """No safe order was found. The message is a sentence."""


def safe_order(plan: Plan, added: int = 0) -> Plan:
    """The plan in a safe order that is near to its own. Raises NoOrder.

    `added`: so many new servers get a vote before the other steps, and keep it.
    """
    first = first_forecast(plan.cluster)
    if first.spare < 1:
        raise NoOrder("No order is safe, because the cluster does not survive a failure now.")
    names = _free_names(plan, added)
    begin: list[Step] = [step for id in names for step in ({"join": {"ids": [id], "voter": False}}, {"promote": id})]
    acts = [step for step in plan.steps if verb_of(step) not in WAITING]
    steps = [*begin, *(_with_leaves(acts) if first.product.adds_again else acts)]
    try:
        order = _Search(steps, len(begin)).order(first)
    except Unforeseen as step:
        raise NoOrder(f"An order is suggested only for steps that name their servers, unlike '{step}'.") from None
    if order is None:
        raise NoOrder("No order of these steps is safe.")
    return plan_of({**plan.head, "steps": [steps[number] for number in order]})


def _with_leaves(steps: Sequence[Step]) -> list[Step]:
    """The steps with `leave a` in place of `remove a` and `stop a`."""
    removed = [step["remove"] for step in steps if "remove" in step]
    left = [step["stop"] for step in steps if "stop" in step and step["stop"] in removed]
    kept = (step for step in steps if "stop" not in step or step["stop"] not in left)
    return [{"leave": step["remove"]} if "remove" in step and step["remove"] in left else step for step in kept]


def _free_names(plan: Plan, added: int) -> Iterable[str]:
    used = {*scalars(plan.head), *(word for step in plan.steps for word in scalars(step))}
    nodes = plan.head.get("cluster", {}).get("nodes", 3)
    prefix, first = ("n", nodes + 1) if isinstance(nodes, int) else ("new-", 1)
    return islice((name for number in count(first) if (name := f"{prefix}{number}") not in used), added)


class _Search:
    """A search through the sets of steps that are done. The first `fixed` steps stay the first ones."""

    def __init__(self, steps: Sequence[Step], fixed: int) -> None:
        self._steps = steps
        self._before = [
            {one for one in range(number) if one < fixed or _in_order(steps[one], step)}
            for number, step in enumerate(steps)
        ]
        self._useless: set[frozenset[int]] = set()  # sets of steps after which there is no safe order of the others

    def order(self, now: Forecast, done: tuple[int, ...] = ()) -> tuple[int, ...] | None:
        """The numbers of the steps in a safe order that begins with `done`, if any. Raises NoOrder, and Unforeseen."""
        if len(done) == len(self._steps):
            return done
        key = frozenset(done)
        if key in self._useless:
            return None
        if len(self._useless) > MOST_STATES:
            raise NoOrder(f"No safe order was found: {len(self._steps)} steps have too many orders.")
        for number, step in enumerate(self._steps):
            if number not in key and self._before[number] <= key:
                after = now.after(step)
                if after is not None and after.spare > 0 and (safe := self.order(after, (*done, number))):
                    return safe
        self._useless.add(key)
        return None


def _in_order(one: Step, other: Step) -> bool:
    """Whether `one` must stay before `other`: they concern the same server, or leadership before an outage.

    A server can be removed before it is stopped, and after.
    """
    verbs = {verb_of(one), verb_of(other)}
    if "transfer" in verbs:
        return verbs == {"transfer"} or bool(verbs & _OUTAGES)
    if "remove" in verbs and verbs & _ENDS:
        return False
    return bool({*scalars(one[verb_of(one)])} & {*scalars(other[verb_of(other)])})


# Suggests a safe order for a plan that is not safe, and confirms it by a simulation.


@dataclass(frozen=True, slots=True)
class Suggestion:
    """`order`: None if none was found. `added`: the servers that it needs in addition. `reason`: why it needs them, or
    why there is no order.
    """

    order: Assessment | None
    added: int = 0
    reason: str = ""


def suggest(plan: Plan, assess: Callable[[Plan], Assessment], most_added: int) -> Suggestion:
    """A safe order of the steps, with as few additional servers as possible."""
    reason = ""
    for added in range(most_added + 1):
        try:
            order = assess(safe_order(plan, added))
        except NoOrder as none:
            reason = reason or str(none)
            continue
        if order.first_problem is None:
            return Suggestion(order, added, reason)
        reason = reason or "No order of these steps was found to be safe."
    return Suggestion(None, reason=reason)


def shortest_scenario(plan: Plan, number: int, problem: Problem) -> str:
    """The text of a scenario with the fewest steps of a plan that show why it is not safe.

    It fails after step `number` of the plan, counted from 1, or at it if it is refused. 0: before the first step.
    """
    begin = plan.acts[number - 1] if number else 0
    before, last = plan.steps[:begin], plan.taken(number)[begin:]

    def fails(steps: Sequence[Step]) -> bool:
        """Whether the scenario fails after the last steps, or at one of them for the same reason."""
        taken, reason = _failure(_text([*steps, *last], plan, problem), problem.seed)
        if problem.refused:
            return taken == 2 * len(steps) + 2 and signature("", reason) == signature("", problem.refused)
        if problem.unmet:
            return taken > 2 * len(steps) and signature("", reason) == signature("", problem.unmet)
        return taken > 2 * (len(steps) + len(last))

    return _text([*ddmin(before, fails), *last], plan, problem)


def _text(steps: Sequence[Step], plan: Plan, problem: Problem) -> str:
    if problem.refused or problem.unmet:
        return plan.scenario(steps)
    failure = problem.failure.steps if problem.failure is not None else []
    return plan.scenario(steps, [*failure, LEADER, {"put": 1, "via": "leader", "within": f"{ELECTIONS}x"}])


def _failure(text: str, seed: int) -> tuple[int, str]:
    """The number of steps that the scenario has taken when it fails, and the reason; 0 if it does not fail."""
    try:
        scenario = parse(text, "")
    except BadScenario:  # a step needs a server that another step would have added
        return 0, ""
    report = play_simulated(scenario, seed, lambda _: None)
    return (len(report.taken), report.reason) if report.verdict == VIOLATED else (0, "")
