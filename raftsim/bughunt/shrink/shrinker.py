"""Simplifies a failing scenario repeatedly, keeping each change after which the same check still fails."""

from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass
from typing import Final

from raftsim.bughunt.shrink.budget import Budget, BudgetExhausted, OnProgress
from raftsim.bughunt.shrink.candidate_runner import CandidateRunner
from raftsim.bughunt.shrink.run_candidate import RunResult, is_same_failure
from raftsim.bughunt.shrink.simplifications import fewer_servers, places
from raftsim.check.ddmin import ddmin
from raftsim.scenario.language.yaml_output import Document, read, with_steps, write

TRIES: Final = 4  # additional seeds to try when a candidate doesn't fail with the current seed

SUFFIX: Final = "-shrunk"  # appended to the name of the shrunk scenario


class DoesNotFail(Exception):
    """The run doesn't fail, so there's nothing to shrink. The message is a single sentence."""


@dataclass(frozen=True, slots=True)
class Failure:
    """A failing scenario, along with a run that demonstrates the failure."""

    document: Document
    result: RunResult

    @property
    def text(self) -> str:
        return write(self.document)


class Shrinker:
    """Shrinks one failing scenario.

    `best` is the smallest failure found so far, and remains valid if `run` is interrupted. `start` is the original
    document, and `first` is the result of running it.
    """

    def __init__(self, text: str, seed: int, runner: CandidateRunner, budget: Budget, progress: OnProgress) -> None:
        """Run the original scenario once. Raises DoesNotFail."""
        document = {key: value for key, value in read(text).items() if key not in ("about", "paper")}
        document["name"] = f"{document['name'].removesuffix(SUFFIX)[: 64 - len(SUFFIX)]}{SUFFIX}"
        self.mutant = runner.mutant  # empty if there's no mutant
        self._runner = runner
        self._budget = budget
        self._progress = progress
        self._tried: set[tuple[str, int]] = set()
        text = write(document)
        result = runner.run(text, seed)
        if result is None or not result.failed_check:
            raise DoesNotFail(f"seed {seed} doesn't cause a violation")
        if not self._is_to_blame(text, result):
            raise DoesNotFail(
                f"seed {seed} fails the {result.failed_check!r} check even without the mutant {runner.mutant}"
            )
        self.start = document
        self.first = result
        self.best = Failure(document, result)

    def run(self) -> bool:
        """Shrink until nothing more can be removed or simplified. Return False if the budget runs out first."""
        try:
            self._drop_unreached_steps()
            for tries in (0, TRIES):
                while self._simplify(tries):
                    pass
        except BudgetExhausted:
            return False
        return True

    def count_failing_seeds(self, count: int) -> int:
        """Return how many of the first `count` seeds fail the same way. These runs don't count against the budget."""
        text, best = self.best.text, self.best.result
        results = [result for seed in range(count) if (result := self._runner.run(text, seed)) is not None]
        failed = [
            result for result in results if (result.signature, result.assertion) == (best.signature, best.assertion)
        ]
        return sum(self._is_to_blame(text, result) for result in failed)

    def _drop_unreached_steps(self) -> None:
        """Drop the steps that the run never reached."""
        document, step = self.best.document, self.best.result.step
        if step is not None:
            rest = {key: value for key, value in document.items() if key != "expect"}
            self._accept(with_steps(rest, document["steps"][: step + 1]), 0)

    def _simplify(self, tries: int) -> bool:
        """Try every simplification once, and return whether any of them succeeded."""
        before = self.best.document
        steps = before["steps"]

        def fails(numbers: Sequence[int]) -> bool:
            return bool(numbers) and self._accept(with_steps(before, [steps[number] for number in numbers]), tries)

        ddmin(range(len(steps)), fails)
        self._try_variants(fewer_servers, tries)
        self._try_variants(places, tries)
        return self.best.document != before

    def _try_variants(self, variants: Callable[[Document], Iterable[Document]], tries: int) -> None:
        """Accept the first variant that still fails, then resume at the same index in that document's variants."""
        index = 0
        while True:
            candidates = list(variants(self.best.document))
            while index < len(candidates) and not self._accept(candidates[index], tries):
                index += 1
            if index >= len(candidates):
                return

    def _accept(self, document: Document, tries: int) -> bool:
        """Return whether the document still fails with the current seed or one of `tries` others.

        If it does, it becomes the new `best`.
        """
        text = write(document)
        if text == self.best.text:
            return False
        for seed in dict.fromkeys([self.best.result.seed, *range(tries)]):
            if (text, seed) in self._tried:
                continue
            result = self._run(text, seed)
            if result is None:
                return False
            if is_same_failure(self.first, result) and self._is_to_blame(text, result):
                self.best = Failure(document, result)
                return True
        return False

    def _is_to_blame(self, text: str, result: RunResult) -> bool:
        return self._runner.is_to_blame(result.failed_check, lambda runner: runner.run(text, result.seed))

    def _run(self, text: str, seed: int) -> RunResult | None:
        if self._budget.exhausted:
            raise BudgetExhausted
        self._tried.add((text, seed))
        result = self._runner.run(text, seed)
        if result is not None:
            self._budget.done += 1
        steps = len(self.best.document["steps"])
        noun = "step" if steps == 1 else "steps"
        self._progress(f"run {self._budget.done:,} of {self._budget.runs:,}, {steps} {noun} left")
        return result
