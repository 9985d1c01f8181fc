"""Predicts every state that a plan can pass through, from the product's verified rules and without simulating it.

A simulation shows one choice of servers and one timing of autopilot. The forecast covers all of them.
"""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from typing import Final

from raftsim.ops.plan.cluster_state import ClusterState, autopilot_results, initial_state
from raftsim.ops.plan.operations import Rejected
from raftsim.ops.plan.outcomes import AT_RISK, IMPOSSIBLE, OUTAGE, SAFE, UNKNOWN, Outcome
from raftsim.ops.plan.plan import Plan, Stage
from raftsim.ops.plan.server_choices import Unverified, server_choices
from raftsim.ops.plan.step_effects import Move, bind, effects_of
from raftsim.scenario.language.yaml_output import Step

MAX_STATES: Final = 2000

States = frozenset[ClusterState]


@dataclass(frozen=True, slots=True)
class Prediction:
    """The possible states right after a step, and after the waits that follow it.

    `lowest` has the least fault tolerance of any state during the step. `moves` is None if the step's servers depend
    on the run, as they do for `stop follower`.
    """

    moves: tuple[Move, ...] | None
    lowest: ClusterState
    after_step: States
    after_waits: States


@dataclass(frozen=True, slots=True)
class Forecast:
    """A prediction for the start and for each step. It ends before a step that is `rejected` or `unverified`."""

    predictions: tuple[Prediction, ...]
    rejected: str = ""
    unverified: str = ""

    @property
    def outcome(self) -> Outcome:
        tolerance = min(prediction.lowest.tolerance for prediction in self.predictions)
        if tolerance < 0:
            return OUTAGE
        if self.rejected:
            return IMPOSSIBLE
        if self.unverified:
            return UNKNOWN
        return SAFE if tolerance > 0 else AT_RISK


def forecast_plan(plan: Plan) -> Forecast:
    return forecast(initial_state(plan.cluster), plan.stages)


def forecast(start: ClusterState, stages: Sequence[Stage]) -> Forecast:
    """Predict the stages of a plan, starting from the given state."""
    predictions: list[Prediction] = []
    states = frozenset({start})
    for stage in stages:
        try:
            predictions.append(predict(stage, states))
        except Rejected as reason:
            return Forecast(tuple(predictions), rejected=str(reason))
        except Unverified as reason:
            return Forecast(tuple(predictions), unverified=str(reason))
        states = predictions[-1].after_waits
    return Forecast(tuple(predictions))


def predict(stage: Stage, states: States) -> Prediction:
    """Predict one stage. Raises Rejected or Unverified if that applies to any of the states."""
    moves: tuple[Move, ...] | None = ()
    if stage.step is None:
        after_step = states
        lowest = _lowest(states)
    else:
        effects = [effect for state in sorted(states, key=_rank) for effect in effects_of(stage.step, state)]
        choices = {tuple(move.server for move in effect.moves) for effect in effects}
        moves = effects[0].moves if len(choices) == 1 else None
        after_step = _with_autopilot(effect.after for effect in effects)
        lowest = _lowest(effect.lowest for effect in effects)
    after_waits = _with_autopilot(state.later(stage.wait_s) for state in after_step)
    for wait in stage.waits:
        after_waits = _with_picks(wait, after_waits)
    return Prediction(moves, lowest, after_step, after_waits)


def _with_autopilot(states: Iterable[ClusterState]) -> States:
    return _limited(result for state in set(states) for result in autopilot_results(state))


def _with_picks(step: Step, states: States) -> States:
    """Apply a `pick` step. If its servers can't be predicted, any later step that uses their name is unverified."""
    if "pick" not in step:
        return states
    try:
        return _limited(bind(step, group, state) for state in states for group in server_choices(step["pick"], state))
    except Unverified:
        return frozenset(state.without_binding(step.get("as", "")) for state in states)


def _limited(states: Iterable[ClusterState]) -> States:
    distinct: set[ClusterState] = set()
    for state in states:
        distinct.add(state)
        if len(distinct) > MAX_STATES:
            raise Unverified("the cluster can be in too many different states at this point")
    return frozenset(distinct)


def _lowest(states: Iterable[ClusterState]) -> ClusterState:
    return min(states, key=lambda state: (state.tolerance, _rank(state)))


def _rank(state: ClusterState) -> tuple[int, int, list[str], list[str], list[str], str]:
    """Return a deterministic sort key that puts the state with the fewest changes by autopilot first."""
    return (
        -len(state.members),
        -len(state.voters - state.joined) + len(state.voters & state.joined),
        sorted(state.voters),
        sorted(state.non_voters),
        sorted(state.down),
        state.leader,
    )
