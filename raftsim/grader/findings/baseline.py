"""Compare a sweep's findings with those in an earlier `-json` result.

Findings are compared by symptom. Seeds can't identify them, because almost any patch changes every run.
"""

from collections.abc import Collection
from dataclasses import dataclass, replace
from typing import Final

from raftsim.base.input.nesting import load_json
from raftsim.base.input.registry import reader
from raftsim.base.quoting import one_line
from raftsim.grader.findings.symptoms import Symptom
from raftsim.grader.results.grading import SCHEMA

MAX_BASELINE_BYTES: Final = 64 << 20
# A finding is much more frequent if it exceeds the number of seeds that the baseline predicts by both of these.
SURGE_FACTOR: Final = 3
SURGE_SEEDS: Final = 5  # a rare finding often triples by chance
_EXAMPLE: Final = """{"schema": "raftsim.test/1", "findings": [{"text": "stuck", "matches": [{"reference": "#1"}],
"symptom": {"invariant": "service", "kind": "blocked", "message": "", "function": "", "blockage": "vote_denied"}}]}"""


class BadBaseline(ValueError):
    """Raised when a file isn't a usable result. The message says why."""


@dataclass(frozen=True, slots=True)
class KnownFinding:
    symptom: Symptom
    text: str
    failure_count: int = 0  # the seeds that had it, or 0 if the file doesn't list them

    def matches(self, symptom: Symptom) -> bool:
        """Compare symptoms. One shared issue is enough, because a fork also matches the issues of other releases."""
        known_issues = set(self.symptom.issues)
        has_same_issues = bool(known_issues & set(symptom.issues)) or not (known_issues or symptom.issues)
        return has_same_issues and symptom.document() == self.symptom.document()


@dataclass(frozen=True, slots=True)
class Baseline:
    findings: tuple[KnownFinding, ...]
    seed_count: int = 0  # the seeds that ran, or 0 if the file doesn't say

    def has(self, symptom: Symptom) -> bool:
        return any(finding.matches(symptom) for finding in self.findings)

    def failure_count(self, symptom: Symptom) -> int:
        return sum(finding.failure_count for finding in self.findings if finding.matches(symptom))

    def is_surge(self, symptom: Symptom, failure_count: int, seed_count: int) -> bool:
        """Return whether `failure_count` of `seed_count` seeds is far above this symptom's rate in the baseline."""
        known_count = self.failure_count(symptom)
        if not 0 < known_count <= self.seed_count:
            return False
        expected = known_count * seed_count / self.seed_count
        return failure_count >= max(SURGE_FACTOR * expected, expected + SURGE_SEEDS)

    def gone(self, symptoms: Collection[Symptom]) -> list[KnownFinding]:
        """Return the findings that have none of these symptoms."""
        return [finding for finding in self.findings if not any(map(finding.matches, symptoms))]


@reader(BadBaseline, example=_EXAMPLE)
def parse_baseline(text: str) -> Baseline:
    """Read the output of `raftsim test -keep-going -json`. Raises BadBaseline."""
    if not text.strip():
        raise BadBaseline("it's empty")
    try:
        document = load_json(text)
    except ValueError as error:
        raise BadBaseline(f"it isn't valid JSON ({error})") from None
    if not isinstance(document, dict) or document.get("schema") != SCHEMA:
        raise BadBaseline(f"it isn't a {SCHEMA} result")
    findings = document.get("findings", [] if document.get("verdict") == "pass" else None)
    if not isinstance(findings, list):
        raise BadBaseline("it has no list of findings")
    seed_count = document.get("seeds", 0)
    if type(seed_count) is not int:
        raise BadBaseline("its number of seeds isn't an integer")
    return Baseline(tuple(_finding(finding, number) for number, finding in enumerate(findings, start=1)), seed_count)


@dataclass(frozen=True, slots=True)
class _Match:
    reference: str


@dataclass(frozen=True, slots=True)
class _StoredFinding:
    symptom: Symptom
    text: str = ""
    headline: str = ""
    matches: tuple[_Match, ...] = ()
    seeds: tuple[object, ...] = ()


def _finding(finding: object, number: int) -> KnownFinding:
    import msgspec  # noqa: PLC0415 - only a run with a baseline pays for the import

    try:
        stored = msgspec.convert(finding, _StoredFinding)
    except msgspec.ValidationError as error:
        raise BadBaseline(f"finding {number} is malformed ({one_line(str(error))})") from None
    symptom = replace(stored.symptom, issues=tuple(match.reference for match in stored.matches))
    return KnownFinding(symptom, stored.headline or stored.text, len(stored.seeds))
