"""The entry point of `raftsim shrink`: shrinks a failing seed of a scenario or of the swarm."""

from contextlib import suppress

from raftsim.base.tiers import PROTOCOL
from raftsim.bughunt.shrink.budget import Budget, OnProgress
from raftsim.bughunt.shrink.candidate_runner import CandidateRunner
from raftsim.bughunt.shrink.plan_shrinker import PlanShrinker
from raftsim.bughunt.shrink.plan_to_scenario import find_scenario
from raftsim.bughunt.shrink.shrink_swarm import SwarmFailure
from raftsim.bughunt.shrink.shrinker import SUFFIX, Shrinker
from raftsim.bughunt.shrink.shrunk_file import SEEDS, Result, plan_result, result_of
from raftsim.bughunt.sweep.subjects import ScenarioSubject, Swarm
from raftsim.scenario.language.overrides import with_resolved_machine_path


def shrink_subject(
    subject: Swarm | ScenarioSubject, seed: int, file: str, budget: Budget, *, show: OnProgress, hint: OnProgress
) -> Result:
    """Return the smallest scenario or plan, to be saved as `file` or under a default name. Raises DoesNotFail.

    Calls `show` with progress updates, and `hint` if it falls back to a plan. After Ctrl-C, it returns the best result
    so far, whose `failing` is None.
    """
    if isinstance(subject, Swarm):
        return _shrink_swarm(SwarmFailure(subject, seed), file, budget, show, hint)
    text = with_resolved_machine_path(subject.text, subject.file)
    return _shrink_scenario(Shrinker(text, seed, CandidateRunner(subject.mutant), budget, show), file)


def _shrink_scenario(shrinker: Shrinker, file: str) -> Result:
    failing = None
    with suppress(KeyboardInterrupt):
        shrinker.run()
        failing = shrinker.count_failing_seeds(SEEDS)
    return result_of(shrinker, file or f"{shrinker.best.document['name']}.yaml", failing)


def _shrink_swarm(original: SwarmFailure, file: str, budget: Budget, show: OnProgress, hint: OnProgress) -> Result:
    swarm = original.swarm
    file = file or f"{swarm.name}-{original.plan.seed}{SUFFIX}.yaml"
    shrinker = PlanShrinker(original.plan, original.result, original.reproduce, budget, show)
    interrupted = False
    try:
        shrinker.run()
    except KeyboardInterrupt:
        interrupted = True
    plan, failure = shrinker.best

    if swarm.tier == PROTOCOL and swarm.saved is None:
        try:
            if scenario := find_scenario(original, plan, budget, show):
                return result_of(scenario, file, None) if interrupted else _shrink_scenario(scenario, file)
        except KeyboardInterrupt:
            interrupted = True
        hint(f"No scenario was found that fails the {failure.failed_check!r} check, so the result is a swarm plan.")

    failing = None
    if not interrupted:
        with suppress(KeyboardInterrupt):
            show(f"testing the result with {SEEDS} seeds")
            failing = original.count_failing_seeds(plan, SEEDS)
    return plan_result(swarm, plan, failure, file, original_steps=len(original.plan.steps), failing=failing)
