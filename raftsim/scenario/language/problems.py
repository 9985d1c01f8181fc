"""The errors in a scenario file, each with its line and column."""

from __future__ import annotations

from collections.abc import Collection
from dataclasses import dataclass
from difflib import get_close_matches


@dataclass(frozen=True, slots=True)
class Problem:
    """One mistake in a file. Lines and columns count from 1."""

    line: int
    column: int
    text: str


class Mistake(Exception):
    """Raised for a field that cannot be read. The reader notes the problem and continues with the next field."""

    def __init__(self, problem: Problem) -> None:
        super().__init__(problem.text)
        self.problem = problem


class BadScenario(ValueError):
    """A scenario has mistakes. `problems` holds all of them, in the order of the file."""

    def __init__(self, file: str, problems: Collection[Problem]) -> None:
        self.file = file
        self.problems = sorted(problems, key=lambda problem: (problem.line, problem.column))
        super().__init__("\n".join(self.lines()))

    def lines(self) -> list[str]:
        """One line for each problem: `file:line:column: error: text`."""
        return [f"{self.file}:{p.line}:{p.column}: error: {p.text}" for p in self.problems]

    def told(self) -> str:
        """All problems without their places, for callers that name the place themselves."""
        return "; ".join(problem.text for problem in self.problems)


def did_you_mean(word: str, known: Collection[str]) -> str:
    """` (did you mean 'crash'?)`, or all known words if none is similar."""
    near = get_close_matches(word, sorted(known), n=1, cutoff=0.5)
    if near:
        return f" (did you mean {near[0]!r}?)"
    return f" (known: {', '.join(sorted(known))})" if known else " (there is none)"
