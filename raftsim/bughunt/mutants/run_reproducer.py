"""Run a mutant's reproducer, with or without the mutant."""

from collections.abc import Iterable, Sequence
from contextlib import closing
from functools import lru_cache
from pathlib import Path
from typing import Final

from raftsim.bughunt.mutants.catalogue import CATALOGUE
from raftsim.bughunt.mutants.mutant import Mutant
from raftsim.bughunt.mutants.run_with_mutant import MutatedPackage
from raftsim.check.violation import InvariantViolated
from raftsim.scenario.language.load import load
from raftsim.scenario.model.scenario_model import Scenario
from raftsim.scenario.runner import run_simulated
from raftsim.scenario.steps.run_report import PASS

NO_FAILURE: Final = ("", "")


def run_reproducer(id: str, seed: int) -> tuple[str, str]:
    """Run a mutant's reproducer in this package, and return the failing checker and its message, or NO_FAILURE.

    This doesn't inject the mutant. To run with the mutant, call it in a copy, as `run_reproducer_with_mutant` does.
    """
    mutant = CATALOGUE[id]
    if mutant.reproducer is None:
        report = run_simulated(_load_reproducer(mutant.id), seed, lambda _: None, digested=False)
        return NO_FAILURE if report.verdict == PASS else (report.failed_check or report.verdict, report.reason)
    try:
        mutant.reproducer(seed)
    except InvariantViolated as violated:
        return violated.violation.invariant, str(violated.violation)
    return NO_FAILURE


def run_reproducer_with_mutant(id: str, seeds: Iterable[int]) -> list[tuple[str, str]]:
    """Run a mutant's reproducer once per seed, in a copy of the package that has the mutant injected."""
    with closing(MutatedPackage(id)) as copy:
        run_in_copy = copy.module("bughunt.mutants.run_reproducer").run_reproducer
        return [run_in_copy(id, seed) for seed in seeds]


def check_reproducer(id: str, seeds: Sequence[int]) -> str:
    """Check that the expected checker fails with the mutant, and that nothing fails without it.

    Returns a description of the problem, or "" if there is none.
    """
    expected = CATALOGUE[id].failed_check
    for seed, (checker, _) in zip(seeds, run_reproducer_with_mutant(id, seeds), strict=True):
        if checker != expected:
            return f"seed {seed}: expected {expected}, got {checker or 'no failure'}"
        if (failure := run_reproducer(id, seed)) != NO_FAILURE:
            return f"seed {seed}: fails without the mutant ({failure[0]})"
    return ""


@lru_cache(maxsize=1)  # loading a reproducer takes as long as running it
def _load_reproducer(id: str) -> Scenario:
    return load(str(reproducer_file(CATALOGUE[id])))


def reproducer_file(mutant: Mutant) -> Path:
    return Path(__file__).parent / "reproducers" / f"{mutant.id}.yaml"
