"""Merge duplicate conclusions, attach symptoms to their causes, and sort the result."""

from collections import defaultdict
from collections.abc import Iterable, Sequence
from enum import IntEnum
from typing import Final

from raftsim.base.phrases import listed
from raftsim.ops.logs.diagnosis.conclusion import Conclusion
from raftsim.ops.logs.diagnosis.support import is_corroborated
from raftsim.ops.logs.events import REPEAT_S
from raftsim.ops.why.findings import Cause, Confidence

_QUOTED_LINES: Final = 4
_COMPARED_CAUSES: Final = 50  # Symptoms are only compared with the most important conclusions.


class _Depth(IntEnum):
    """A problem's place in a chain of causes and effects."""

    ROOT = 0  # why a server fails
    SERVER = 1  # how it fails
    CLUSTER = 2  # what that does to the cluster
    INCIDENTAL = 3  # what may not matter


_DEPTHS: Final = {
    **dict.fromkeys((Cause.CRASH, Cause.SEALED, Cause.DOWN, Cause.PAUSED, Cause.NETWORK), _Depth.SERVER),
    **dict.fromkeys(
        (Cause.NO_QUORUM, Cause.NOT_A_MEMBER, Cause.UNINITIALIZED, Cause.NO_LEADER, Cause.UNREACHABLE, Cause.LAGGING),
        _Depth.CLUSTER,
    ),
    **dict.fromkeys((Cause.ACL, Cause.AUTOPILOT, Cause.CLOCK, Cause.OTHER), _Depth.INCIDENTAL),
}


def ranked(conclusions: Iterable[Conclusion]) -> list[Conclusion]:
    """Return the conclusions, most important first. Symptoms with a known cause move to that cause's `related`."""
    result: list[Conclusion] = []
    # Causes go first so that they're already in the result when their symptoms arrive.
    for conclusion in sorted(_without_duplicates(_merged(conclusions)), key=_attachment_order):
        candidates = result[:_COMPARED_CAUSES] if _is_attachable(conclusion) else []
        cause = next((candidate for candidate in candidates if _accounts_for(candidate, conclusion)), None)
        if cause is None:
            result.append(conclusion)
        elif not (
            conclusion.is_harmless or _repeats_evidence(conclusion, cause) or _is_covered(conclusion, candidates)
        ):
            cause.related.append(conclusion)
    return _causes_before_symptoms(sorted(result, key=importance))


def _causes_before_symptoms(conclusions: Sequence[Conclusion]) -> list[Conclusion]:
    """Move each ongoing cause above the symptoms from the same time. A peripheral cause stays below an outage."""
    result: list[Conclusion] = []
    for conclusion in conclusions:
        is_ongoing_cause = conclusion.is_ongoing and not _is_attachable(conclusion)
        earlier = result[:_COMPARED_CAUSES] if is_ongoing_cause else []
        if conclusion.cause.is_peripheral and any(map(_is_outage, earlier)):
            earlier = []
        positions = (n for n, other in enumerate(earlier) if other.is_symptom and _is_concurrent(conclusion, other))
        result.insert(next(positions, len(result)), conclusion)
    return result


def _is_outage(conclusion: Conclusion) -> bool:
    return conclusion.is_fatal or conclusion.cause.category in (Cause.NO_LEADER, Cause.NO_QUORUM)


def _is_concurrent(first: Conclusion, second: Conclusion) -> bool:
    return max(first.start, second.start) <= min(first.end, second.end) + REPEAT_S


def _is_covered(symptom: Conclusion, others: Sequence[Conclusion]) -> bool:
    """Check whether a separate finding already explains every line about an unreachable peer."""
    causes = (other for other in others if not _is_attachable(other))
    is_quoted = any(all(quote in cause.evidence for quote in symptom.evidence) for cause in causes)
    return is_quoted and symptom.cause.category is Cause.UNREACHABLE


def importance(conclusion: Conclusion) -> tuple[object, ...]:
    """Return a sort key that puts ongoing problems first, then causes before effects, and then stronger evidence."""
    return (
        conclusion.is_harmless,
        not conclusion.is_ongoing,
        _depth(conclusion),
        not conclusion.is_fatal,
        list(Confidence).index(conclusion.confidence),
        conclusion.confidence is Confidence.LIKELY and conclusion.is_generic,
        conclusion.confidence is Confidence.LIKELY and not is_corroborated(conclusion),
        conclusion.is_symptom and conclusion.incident is None,
        conclusion.cause.category is Cause.OTHER,
        # Among equal symptoms, an error that hints at a cause says more than a timeout.
        conclusion.is_symptom and not conclusion.is_generic,
        list(Cause).index(conclusion.cause.category) if not conclusion.is_symptom else 0,
        conclusion.start,
    )


def _depth(conclusion: Conclusion) -> _Depth:
    if conclusion.is_fatal:
        return _Depth.SERVER if conclusion.is_symptom else _Depth.ROOT
    if conclusion.cause.is_peripheral or (conclusion.is_incidental and conclusion.cause.category is not Cause.TLS):
        return _Depth.INCIDENTAL
    if conclusion.is_symptom or conclusion.is_incidental:
        return _Depth.CLUSTER
    if conclusion.cause.category is Cause.NOT_A_MEMBER and conclusion.confidence is Confidence.PROVEN:
        return _Depth.ROOT
    return _DEPTHS.get(conclusion.cause.category, _Depth.ROOT)


def _merged(conclusions: Iterable[Conclusion]) -> list[Conclusion]:
    """Keep the most important of the conclusions that say the same thing, and add the others' evidence to it."""
    by_statement: dict[tuple[object, ...], Conclusion] = {}
    for conclusion in sorted(conclusions, key=importance):
        kept = by_statement.setdefault(_statement(conclusion), conclusion)
        if kept is conclusion:
            continue
        if kept.incident and conclusion.incident:
            kept.repeats.append(conclusion)
        else:
            _absorb(kept, conclusion)
    return sorted(by_statement.values(), key=importance)


def _statement(conclusion: Conclusion) -> tuple[object, ...]:
    values = conclusion.values
    subject: tuple[object, ...] = (values.get("activity"), values.get("peers")) if conclusion.is_symptom else ()
    if conclusion.incident:
        subject = (conclusion.incident.old or values.get("server"), values.get("peers"))
    return conclusion.product, conclusion.cause.id, conclusion.is_ongoing, conclusion.servers, *subject


def _absorb(kept: Conclusion, duplicate: Conclusion) -> None:
    kept.start, kept.end = min(kept.start, duplicate.start), max(kept.end, duplicate.end)
    locations = {(quote.file, quote.number) for quote in kept.evidence}
    new_quotes = [quote for quote in duplicate.evidence if (quote.file, quote.number) not in locations]
    kept.evidence = [*kept.evidence, *new_quotes[-1:]][:_QUOTED_LINES]
    if reporters := sorted({quote.server for quote in kept.evidence} - {kept.values["server"]}):
        kept.values = {**kept.values, "other_reporters": listed(reporters)}


def _without_duplicates(conclusions: Sequence[Conclusion]) -> list[Conclusion]:
    """Drop each conclusion that another conclusion states in more detail."""
    by_problem = defaultdict[tuple[object, ...], list[Conclusion]](list)
    for conclusion in conclusions:
        if conclusion.incident and conclusion.servers and not conclusion.is_harmless:
            by_problem[_problem(conclusion)].append(conclusion)
    located = {(one.product, one.cause.id, one.confidence, one.is_ongoing) for one in conclusions if one.servers}

    result = []
    for conclusion in conclusions:
        incidents = [] if conclusion.incident else by_problem[_problem(conclusion)]
        statement = (conclusion.product, conclusion.cause.id, conclusion.confidence, conclusion.is_ongoing)
        if incident := next((other for other in incidents if _overlaps(conclusion, other)), None):
            incident.is_ongoing |= conclusion.is_ongoing
        elif conclusion.servers or conclusion.is_symptom or statement not in located:
            result.append(conclusion)
    return sorted(result, key=importance)


def _problem(conclusion: Conclusion) -> tuple[object, ...]:
    # A proven fact is only ever replaced by the same fact.
    kind = conclusion.cause.id if conclusion.confidence is Confidence.PROVEN else conclusion.cause.category
    return conclusion.product, kind, conclusion.confidence, conclusion.servers


def _attachment_order(conclusion: Conclusion) -> tuple[bool, bool]:
    can_explain_others = conclusion.incident is not None or conclusion.is_fatal
    return _is_attachable(conclusion), _is_attachable(conclusion) and not can_explain_others


def _is_attachable(conclusion: Conclusion) -> bool:
    return conclusion.is_symptom or conclusion.is_harmless


def _accounts_for(cause: Conclusion, symptom: Conclusion) -> bool:
    if cause.product != symptom.product or cause.is_harmless or not _overlaps(cause, symptom):
        return False
    if _outlasts(symptom, cause):
        return False
    if symptom.is_harmless or symptom.is_fatal:
        # A server that fails to start also logs a shutdown and a closing error.
        is_explanation = cause.is_fatal or not (cause.is_symptom or cause.is_incidental or cause.cause.is_peripheral)
        return is_explanation and cause.incident is None and _shares_server(cause, symptom)
    if cause.is_symptom and not cause.is_fatal:
        return symptom.incident is None
    if _depth(cause) is _Depth.INCIDENTAL or (cause.is_incidental and symptom.incident):
        return False
    if cause.is_fatal and symptom.cause.category is Cause.UNREACHABLE:
        return True  # Its peers may only know the server by an address that it never logged.
    return not (cause.servers and symptom.servers) or _shares_server(cause, symptom)


def _outlasts(symptom: Conclusion, earlier: Conclusion) -> bool:
    """Check for a continuing problem that would be hidden under one that has ended."""
    if not (symptom.is_ongoing and earlier.has_ended):
        return False
    if earlier.is_symptom:
        return True
    # A cause's effects can linger briefly, but they don't make another server unreachable.
    is_explained = _shares_server(earlier, symptom) or _repeats_evidence(symptom, earlier)
    return symptom.cause.category is Cause.UNREACHABLE and not is_explained


def _repeats_evidence(symptom: Conclusion, cause: Conclusion) -> bool:
    return symptom.cause.category is Cause.UNREACHABLE and any(quote in cause.evidence for quote in symptom.evidence)


def _shares_server(cause: Conclusion, symptom: Conclusion) -> bool:
    return not set(cause.servers).isdisjoint(symptom.servers)


def _overlaps(cause: Conclusion, symptom: Conclusion) -> bool:
    if cause.is_ongoing:
        return symptom.is_ongoing or symptom.end >= cause.start - REPEAT_S
    occurrences: Sequence[Conclusion] = [cause, *cause.repeats]
    return any(one.start - REPEAT_S <= symptom.end <= one.end + REPEAT_S for one in occurrences)
