"""The entry point of `raftsim shrink`: shrinks a failing seed of a scenario or of the swarm."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import suppress
from functools import partial
from math import ceil

from raftsim.bughunt.shrink.candidate_runner import CandidateRunner
from raftsim.bughunt.shrink.shrink_swarm import first_that_replays, restart_scenario
from raftsim.bughunt.shrink.shrinker import Budget, DoesNotFail, Shrinker
from raftsim.bughunt.sweep.subjects import ScenarioSubject, Swarm
from raftsim.scenario.language.overrides import with_resolved_machine_path
from raftsim.sim.reference_machine import EQUAL_ANSWERS


def shrink_subject(
    subject: Swarm | ScenarioSubject,
    seed: int,
    budget: Budget,
    *,
    show: Callable[[str], None],
    hint: Callable[[str], None],
) -> tuple[Shrinker, bool]:
    """Search for the smallest scenario. Return the shrinker, which has the result, and whether Ctrl-C stopped it.

    Calls `show` with progress updates, and `hint` if the search switches to another seed.
    """
    interrupted = False
    runner = CandidateRunner(subject.mutant)
    if isinstance(subject, Swarm):
        recording = runner.record(seed, subject.storm_s, subject.machine)
        if recording.failed_check == EQUAL_ANSWERS:
            with suppress(DoesNotFail):
                restart_shrinker = Shrinker(restart_scenario(f"swarm-{seed}", subject.machine), 0, runner, budget, show)
                if restart_shrinker.first.failed_check == EQUAL_ANSWERS:
                    return restart_shrinker, _is_interrupted(restart_shrinker.run)
        storm_s = min(subject.storm_s, ceil(recording.end_s))
        record = partial(runner.record, storm_s=storm_s, machine=subject.machine)
        swarm_shrinker = first_that_replays(recording, seed, record, runner, budget, show)
        if swarm_shrinker.seed != seed:
            hint(
                f"The failure of seed {seed} doesn't reproduce on replay. Shrinking -seed={swarm_shrinker.seed} "
                f"-storm={storm_s:g}s instead, which fails the same way."
            )
        interrupted = _is_interrupted(swarm_shrinker.run)
        text, seed = swarm_shrinker.scenario()
    else:
        text = with_resolved_machine_path(subject.text, subject.file)
    shrinker = Shrinker(text, seed, runner, budget, show)
    return shrinker, interrupted or _is_interrupted(shrinker.run)


def _is_interrupted(search: Callable[[], object]) -> bool:
    """Run a search and return whether Ctrl-C stopped it. The shrinker keeps its best result in either case."""
    try:
        search()
    except KeyboardInterrupt:
        return True
    return False
