"""List what usually causes a symptom, with a check for each cause. usual_causes.toml has the lists."""

import re
import tomllib
from dataclasses import dataclass
from functools import cache
from importlib.resources import files
from typing import Final

from raftsim.ops.logs.catalog import StepTemplate
from raftsim.ops.logs.diagnosis.advice import check_for
from raftsim.ops.logs.diagnosis.conclusion import Conclusion, Quote
from raftsim.ops.logs.events import Event
from raftsim.ops.logs.inner_errors import ErrorClass, classify_error
from raftsim.ops.why.findings import Cause, Step

_SEARCHED_CHARS: Final = 2000


@dataclass(frozen=True, slots=True)
class UsualCause:
    """A possible explanation that the logs don't confirm, and a read-only way to test it."""

    summary: str
    check: Step

    def as_step(self) -> Step:
        return Step(f"{self.summary} {self.check.description}", self.check.command)


@dataclass(frozen=True, slots=True)
class Symptom:
    """A kind of symptom and its usual causes. An empty condition fits every conclusion."""

    ids: frozenset[str]
    categories: frozenset[Cause]
    errors: frozenset[ErrorClass]
    operation: re.Pattern[str]
    causes: tuple[UsualCause, ...]

    def fits(self, conclusion: Conclusion, error: ErrorClass | None, text: str) -> bool:
        return (
            (not self.ids or conclusion.cause.id in self.ids)
            and (not self.categories or conclusion.cause.category in self.categories)
            and (not self.errors or error in self.errors)
            and bool(self.operation.search(text))
        )


def usual_causes(conclusion: Conclusion) -> list[UsualCause]:
    """Return the usual causes of a symptom. The list is empty if the cause is known or the symptom is unfamiliar."""
    if not conclusion.is_symptom or conclusion.is_harmless:
        return []
    failures = [_failure(quote) for quote in conclusion.evidence]
    for symptom in known_symptoms():
        if any(symptom.fits(conclusion, error, text) for error, text in failures):
            return [
                UsualCause(cause.summary, check_for(conclusion, StepTemplate(cause.check, is_generic=True)))
                for cause in symptom.causes
            ]
    return []


def _failure(quote: Quote) -> tuple[ErrorClass | None, str]:
    """Return the class of a line's error, and the text that shows which operation failed."""
    if isinstance(quote, Event):
        return classify_error(quote.text) if quote.kind == "unreachable" else None, quote.text[:_SEARCHED_CHARS]
    return classify_error(quote.error or quote.message), quote.text[:_SEARCHED_CHARS]


@cache
def known_symptoms() -> tuple[Symptom, ...]:
    table = tomllib.loads(files("raftsim.ops.logs").joinpath("usual_causes.toml").read_text(encoding="utf-8"))
    causes = {
        name: UsualCause(row["summary"], Step(row["check"], row.get("command", "")))
        for name, row in table["cause"].items()
    }
    return tuple(
        Symptom(
            ids=frozenset(row.get("ids", ())),
            categories=frozenset(map(Cause, row.get("classes", ()))),
            errors=frozenset(map(ErrorClass, row.get("errors", ()))),
            operation=re.compile(row.get("operation", ""), re.IGNORECASE),
            causes=tuple(causes[name] for name in row["causes"]),
        )
        for row in table["symptom"]
    )
