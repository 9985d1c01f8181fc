"""Fill in a cause's templates to describe a conclusion."""

import re
from collections import defaultdict
from collections.abc import Callable, Mapping
from dataclasses import replace
from typing import Final

from raftsim.base.phrases import counted, listed
from raftsim.ops.logs.catalog import FATAL_CAUSE
from raftsim.ops.logs.diagnosis.conclusion import Conclusion, Quote
from raftsim.ops.logs.diagnosis.outcome import outcome
from raftsim.ops.logs.events import UNNAMED, clock
from raftsim.ops.logs.excerpts import excerpt, line_excerpt
from raftsim.ops.logs.log_line import LogLine
from raftsim.ops.why.findings import Cause

_PLACEHOLDER: Final = re.compile(r"\{\{|\}\}|\{(\w+)\}")
_LEADER_NAMED_LEADER: Final = re.compile(r"(?<=\b[Ll]eader) leader(?![\w-]|[.:]\w)")
_DEFAULTS: Final = {
    "peer": "a peer",
    "peers": "a peer",
    "old": "of that time",
    "since": "the minute before the problem started",
    "dialed": "the address in the error",
    "what": "index",
    "why": "",
}
_COMPARED_SYMPTOMS: Final = 50
_OTHER_REPORTERS: Final = "The same problem is reported by {other_reporters}."
_ERROR: Final = "The error is: {error_class}."
_ERROR_VALUES: Final = frozenset({"reason", "failure", "error", "error_class"})
_FRAME: Final = "It crashed in {frame}."


def placeholders(template: str) -> set[str]:
    return set(_PLACEHOLDER.findall(template)) - {""}


def substitute(template: str, value_of: Callable[[str], str]) -> str:
    """Replace each `{name}`. Doubled braces stand for single ones."""
    return _PLACEHOLDER.sub(lambda match: value_of(match[1]) if match[1] else match[0][0], template)


def sentence(template: str, values: Mapping[str, str]) -> str:
    text = substitute(template, lambda name: values.get(name) or _DEFAULTS.get(name, "unknown"))
    text = _LEADER_NAMED_LEADER.sub("", text.replace(f"leader {UNNAMED}", "leader"))
    return text[0].upper() + text[1:] if text.startswith((UNNAMED, "a peer")) else text


def summary(conclusion: Conclusion) -> str:
    """Return the cause, followed by the details that the logs provide."""
    cause, values = conclusion.cause, conclusion.values
    templates = [cause.summary]
    if values.get("activity") and "activity" not in placeholders(cause.summary) and cause.id != FATAL_CAUSE:
        templates.append("As a result, it can't {activity}.")
    available = {name for name, value in values.items() if value} | {"why", "what"}
    templates += [detail for detail in cause.details if placeholders(detail) <= available]
    omits_error = "error_class" in available and _ERROR_VALUES.isdisjoint(placeholders(" ".join(templates)))
    if conclusion.is_symptom and omits_error:
        templates.append(_ERROR)
    templates += [detail for detail in (_FRAME, _OTHER_REPORTERS) if placeholders(detail) <= available]
    return " ".join(sentence(template, values) for template in templates)


def incident_outcome(conclusion: Conclusion) -> str:
    return outcome(conclusion.incident) if conclusion.incident else ""


def history_remarks(conclusion: Conclusion) -> list[str]:
    """Return sentences about how the incident ended and whether it recurred."""
    remarks = [incident_outcome(conclusion)]
    if conclusion.repeats:
        latest = clock(max(repeat.start for repeat in conclusion.repeats), date=True)
        remarks.append(f"This happened {counted(len(conclusion.repeats), 'more time')}, most recently at {latest}.")
    return [remark for remark in remarks if remark]


def related_remarks(conclusion: Conclusion) -> list[str]:
    """Return a sentence for each related symptom and harmless line."""
    others = [other for other in conclusion.related if not _repeats(other, conclusion)]
    by_statement = defaultdict[str, list[Conclusion]](list)
    for other in others:
        if not any(_covers_peers(wider, other) for wider in others[:_COMPARED_SYMPTOMS]):
            by_statement[summary(replace(other, values={**other.values, "server": ""}))].append(other)
    symptoms = [_also(*same) for same in by_statement.values()]
    return symptoms + [f"Harmless: {note} ({location(quote)})" for note, quote in conclusion.notes]


def _also(first: Conclusion, *same: Conclusion) -> str:
    """Describe a symptom once, even if several servers report it."""
    text = summary(first)
    if reporters := sorted({other.values["server"] for other in same} - {first.values["server"]}):
        text += " " + sentence(_OTHER_REPORTERS, {"other_reporters": listed(reporters)})
    return f"Also: {text} ({location(first.evidence[0])})"


def _covers_peers(wider: Conclusion, symptom: Conclusion) -> bool:
    """Check whether another symptom already says that the same server can't reach these peers."""
    if symptom.cause.category is not Cause.UNREACHABLE or wider.values["server"] != symptom.values["server"]:
        return False
    peers, wider_peers = ({*re.split(",? and |, ", one.values.get("peers", ""))} - {""} for one in (symptom, wider))
    is_wider = peers < wider_peers or (peers == wider_peers and wider.cause.category is not Cause.UNREACHABLE)
    return bool(peers) and is_wider


def _repeats(symptom: Conclusion, cause: Conclusion) -> bool:
    """Check whether a symptom adds nothing to its cause's summary."""
    if all(location(quote) in map(location, cause.evidence) for quote in symptom.evidence):
        return True
    if cause.incident and symptom.incident is None and symptom.cause.category is cause.cause.category is Cause.SLOW:
        return symptom.values["server"] == cause.values["server"]
    activity = symptom.values.get("activity")
    if activity and activity == cause.values.get("activity") and symptom.values["server"] == cause.values["server"]:
        return True
    return summary(symptom).removesuffix(".") in summary(cause)


def location(quote: Quote) -> str:
    return f"{quote.file}:{quote.number}"


def quoted(quote: Quote) -> str:
    """Return a line's location and its text, shortened without losing the inner error."""
    text = line_excerpt(quote) if isinstance(quote, LogLine) else excerpt(quote.text)
    return f"{location(quote)}: {' '.join(text.splitlines())}"
