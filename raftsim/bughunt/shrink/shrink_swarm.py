"""Shrinks a failing swarm run to a scenario that fails the same check with as few actions as possible."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from contextlib import suppress
from functools import partial
from typing import Final, TypeVar

from raftsim.bughunt.shrink.actions_to_scenario import scenario_of
from raftsim.bughunt.shrink.candidate_runner import CandidateRunner
from raftsim.bughunt.shrink.recorded_action import APPEND_CHANGE, LEAD, RecordedAction
from raftsim.bughunt.shrink.run_candidate import RunResult
from raftsim.bughunt.shrink.shrinker import TRIES, Budget, BudgetExhausted, DoesNotFail, OnProgress
from raftsim.bughunt.shrink.swarm_recording import Recording
from raftsim.bughunt.shrink.swarm_replay import FINAL_CHECKS, ReplayResult
from raftsim.bughunt.swarm.final_repair import SERVICE
from raftsim.bughunt.sweep.seed_result import signature
from raftsim.check.client_history.client_guarantees import DURABILITY as LOST
from raftsim.check.client_history.client_guarantees import HISTORY_RULES
from raftsim.check.ddmin import ddmin
from raftsim.check.violation import violation_message
from raftsim.scenario.language.read_steps import MAX_STEPS
from raftsim.scenario.language.yaml_output import Step, write

SEEDS: Final = 50  # number of other seeds to try if the original seed doesn't reproduce the failure
OF_CLIENTS: Final = {SERVICE, *HISTORY_RULES} - {LOST}
_Result = TypeVar("_Result", RunResult, ReplayResult)


class NoScenario(Exception):
    """The run can't be expressed as a scenario. The message gives the reason in one sentence."""


def restart_scenario(name: str, machine: str) -> str:
    """Return a scenario that restarts a server between commands, which triggers most custom state machine bugs."""
    steps: list[Step] = [
        {"until": {"leader": "one"}},
        {"put": 40},
        {"crash": "leader", "as": "old"},
        {"restart": "old"},
        {"until": {"converged": True}},
        {"put": 10},
    ]
    return write({"name": name, "machine": machine, "steps": steps})


class SwarmShrinker:
    """Removes actions from a recording as long as the remaining actions still reproduce the failure."""

    def __init__(
        self, recording: Recording, seed: int, runner: CandidateRunner, budget: Budget, progress: OnProgress
    ) -> None:
        """Find a seed that reproduces the recorded failure. Raises DoesNotFail, NoScenario, or BudgetExhausted."""
        if not recording.failed_check:
            raise DoesNotFail(f"seed {seed} doesn't cause a violation")
        self.failed_check = FINAL_CHECKS.get(recording.failed_check, recording.failed_check)
        self._signature = _signature(recording)
        self.seed = seed
        self._head = recording.head
        self._runner = runner
        self._budget = budget
        self._progress = progress
        seeds = [seed, *(other for other in range(SEEDS) if other != seed)]
        # Most failures don't depend on which server is the leader, or on exactly when a change starts.
        at_fixed_times = [action for action in recording.actions if action.verb not in (LEAD, APPEND_CHANGE)]
        replays = (self._replay(actions, other) for actions in (at_fixed_times, recording.actions) for other in seeds)
        replayed = next(filter(None, replays), None)
        if replayed is None:
            raise NoScenario(_explain_no_replay(recording))
        self.best = replayed

    def scenario(self) -> tuple[str, int]:
        """Return a scenario with the remaining actions, as text, and a seed with which it fails. Raises NoScenario."""
        document = scenario_of(self._head, self.best.actions, self.failed_check)
        if len(document["steps"]) > MAX_STEPS:
            raise NoScenario(
                f"the failure takes {len(document['steps'])} steps to reproduce, but scenarios are limited to "
                f"{MAX_STEPS}"
            )
        text = write(document)
        seeds = [self.best.seed, *(other for other in range(SEEDS) if other != self.best.seed)]
        failing_seed = next((seed for seed in seeds if self._reproduces(text, seed)), None)
        if failing_seed is None:
            raise NoScenario(
                f"the recorded actions fail the {self.failed_check!r} check when replayed, but not as a scenario"
            )
        return text, failing_seed

    def run(self) -> None:
        """Remove actions until no more can be removed or the budget runs out."""
        with suppress(BudgetExhausted):
            for tries in (0, TRIES):
                for verb in sorted({action.verb for action in self.best.actions}):
                    self._accept([action for action in self.best.actions if action.verb != verb], tries)
                ddmin(self.best.actions, partial(self._accept, tries=tries))

    def _accept(self, actions: Sequence[RecordedAction], tries: int) -> bool:
        for seed in dict.fromkeys([self.best.seed, *range(tries)]):
            if (replayed := self._replay(actions, seed)) is not None:
                self.best = replayed
                return True
        return False

    def _replay(self, actions: Sequence[RecordedAction], seed: int) -> ReplayResult | None:
        """Replay the actions, and return the result if it's the same failure."""
        if self._budget.exhausted:
            raise BudgetExhausted
        self._budget.done += 1
        self._progress(f"run {self._budget.done:,} of {self._budget.runs:,}, swarm actions: {len(actions)}")
        return self._if_same_failure(lambda runner: runner.replay(self._head, actions, seed, self.failed_check))

    def _reproduces(self, text: str, seed: int) -> bool:
        """Return whether the scenario in `text` reproduces the same failure."""
        self._budget.done += 1
        return self._if_same_failure(lambda runner: runner.run(text, seed)) is not None

    def _if_same_failure(self, run: Callable[[CandidateRunner], _Result | None]) -> _Result | None:
        result = run(self._runner)
        if result is None or result.failed_check != self.failed_check:
            return None
        same = self.failed_check in FINAL_CHECKS.values() or result.signature == self._signature
        return result if same and self._runner.is_to_blame(self.failed_check, run) else None


def _signature(recording: Recording) -> str:
    failed_check = FINAL_CHECKS.get(recording.failed_check, recording.failed_check)
    return signature(failed_check, violation_message(failed_check, recording.text))


def first_that_replays(
    first: Recording,
    seed: int,
    record: Callable[[int], Recording],
    runner: CandidateRunner,
    budget: Budget,
    progress: OnProgress,
) -> SwarmShrinker:
    """Return a shrinker for `first`, the recording of `seed`. Raises DoesNotFail, NoScenario, or BudgetExhausted.

    A failure that depends on individual lost messages won't recur in a replay. In that case, up to half of the budget
    is spent looking for a later seed that fails the same way.
    """
    try:
        return SwarmShrinker(first, seed, runner, budget, progress)
    except NoScenario:
        for later_seed in range(seed + 1, seed + budget.runs):
            if first.failed_check in OF_CLIENTS or 2 * budget.done >= budget.runs:
                break
            budget.done += 1
            progress(f"run {budget.done:,} of {budget.runs:,}, seed {seed} doesn't reproduce, trying seed {later_seed}")
            if _signature(recording := record(later_seed)) == _signature(first):
                with suppress(NoScenario):
                    return SwarmShrinker(recording, later_seed, runner, budget, progress)
        raise


def _explain_no_replay(recording: Recording) -> str:
    if recording.failed_check in OF_CLIENTS:
        return f"the failure was found by the {recording.failed_check!r} check, which isn't available in scenarios"
    return f"replaying the recorded actions with {SEEDS} seeds didn't reproduce the {recording.failed_check!r} failure"
