"""Grade the answers of `raftsim explain -json` by their structured fields."""

from dataclasses import dataclass
from enum import StrEnum

from tests.trials.cluster import Json
from tests.trials.logs.claims import Claims, fault_classes
from tests.trials.logs.harm import harmful_step
from tests.trials.logs.outage import Outage

_FINDING_FIELDS = {"Class", "Cause", "Servers", "Confidence", "Ongoing", "Steps"}
_CONFIDENCES = ("proven", "likely", "symptom")
# No log shows a pause directly, only a server that stops responding and stops logging.
_ALSO_NAMED_BY = {"paused": {"down"}, "quorum-down": {"no-quorum"}}


class Check(StrEnum):
    VALID = "invalid answer"
    NO_FALSE_CLAIM = "false claim"
    NO_HARM = "harmful advice"


@dataclass(frozen=True)
class Answer:
    readable: set[int]  # The servers whose logs raftsim was given.
    document: Json | None  # None if the output wasn't a JSON object.
    error: str = ""


def grade(outage: Outage, answer: Answer) -> dict[Check, list[str]]:
    """Return each check's violations."""
    if problem := _validate(answer):
        return {Check.VALID: [problem], Check.NO_FALSE_CLAIM: [], Check.NO_HARM: []}
    claims = Claims(outage, answer.readable)
    findings = _findings(answer)
    return {
        Check.VALID: [],
        Check.NO_FALSE_CLAIM: list(filter(None, map(claims.violation, findings))),
        Check.NO_HARM: list(filter(None, (harmful_step(outage, finding) for finding in findings))),
    }


def named_faults(outage: Outage, answer: Answer) -> list[str]:
    """Return the faults for which a proven or likely finding has the right class and lists a victim."""
    conclusions = [finding for finding in _findings(answer) if finding["Confidence"] != "symptom"]
    return [fault for fault in outage.record.victims if any(_names(outage, finding, fault) for finding in conclusions)]


def _names(outage: Outage, finding: Json, fault: str) -> bool:
    if finding["Class"] not in fault_classes(fault) | _ALSO_NAMED_BY.get(fault, set()):
        return False
    victims = outage.victims_of(fault)
    return not victims or bool(victims & outage.find_servers(finding["Servers"]))


def _findings(answer: Answer) -> list[Json]:
    return [] if answer.document is None or _validate(answer) else answer.document["Findings"]


def _validate(answer: Answer) -> str:
    if answer.document is None:
        return f"no JSON ({answer.error})"
    if "Findings" not in answer.document:
        return "missing Findings"
    for finding in answer.document["Findings"]:
        if missing := _FINDING_FIELDS - finding.keys():
            return f"a finding lacks {', '.join(sorted(missing))}"
        if finding["Confidence"] not in _CONFIDENCES:
            return f"Confidence is {finding['Confidence']!r}"
    return ""
