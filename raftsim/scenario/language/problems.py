"""Errors in scenario files, with line and column numbers."""

from collections.abc import Collection, Mapping
from dataclasses import dataclass
from typing import Final

from raftsim.base.input.error_list import abridged
from raftsim.base.quoting import MAX_MESSAGE_CHARS, escaped, one_line
from raftsim.base.text_files import normalize_newlines
from raftsim.local_cluster.errors import ClusterError
from raftsim.scenario.language.suggestions import equivalent, intended

PROGRAM: Final = "program"  # name used for a scenario that has no file


@dataclass(frozen=True, slots=True)
class Problem:
    """A single error in a file. Lines and columns are 1-based, or 0 if the error has no position."""

    line: int
    column: int
    text: str

    @classmethod
    def without_position(cls, text: str) -> Problem:
        """Return an error about a file that couldn't be found or read."""
        return cls(0, 0, text)

    @classmethod
    def after(cls, prefix: str, text: str) -> Problem:
        """Return an error at the character that follows `prefix`, which is the start of the file."""
        lines = normalize_newlines(prefix).split("\n")
        return cls(len(lines), len(lines[-1]) + 1, text)

    def describe(self, file: str) -> str:
        location = f"{file}:{self.line}:{self.column}" if self.line else file
        return f"{one_line(location, MAX_MESSAGE_CHARS)}: error: {escaped(self.text)}"


class FieldError(Exception):
    """Raised when a field is invalid. The parser records the problem and continues with the next field."""

    def __init__(self, problem: Problem) -> None:
        super().__init__(problem.text)
        self.problem = problem


class BadScenario(ClusterError, ValueError):
    """Raised when a scenario contains errors. `problems` lists all of them in file order."""

    def __init__(self, file: str, problems: Collection[Problem]) -> None:
        self.file = file
        self.problems = sorted(problems, key=lambda problem: (problem.line, problem.column))
        super().__init__(self.summary() if file == PROGRAM else "\n".join(abridged(self.lines())))

    @classmethod
    def because(cls, problem: str) -> BadScenario:
        """Return the error for an invalid argument in a Python program."""
        return cls(PROGRAM, [Problem.without_position(problem)])

    def lines(self) -> list[str]:
        """Format each problem as `file:line:column: error: text`, omitting the position if it has none."""
        return [problem.describe(self.file) for problem in self.problems]

    def summary(self) -> str:
        """Return the messages without their positions, for callers that report the location themselves."""
        return "; ".join(abridged([problem.text for problem in self.problems]))


def did_you_mean(word: str, known: Collection[str], elsewhere: Mapping[str, str] | None = None) -> str:
    """Return a hint such as ` (did you mean 'crash'?)`, or a list of all valid words if the intent is unclear.

    `elsewhere` maps keys that are easy to misplace to where they belong, such as `under 'cluster'`.
    """
    if elsewhere and not equivalent(word, known) and (key := equivalent(word, elsewhere)):
        return f" ({key!r} belongs {elsewhere[key]})"
    if match := intended(word, known):
        return f" (did you mean {match!r}?)"
    return f" (choose from: {', '.join(sorted(known))})" if known else " (none defined so far)"
