"""Weigh the evidence for a cause. A generic phrase is only a symptom until an independent line supports it."""

import re
from collections import defaultdict
from collections.abc import Iterable, Sequence
from dataclasses import replace
from typing import Final

from raftsim.ops.logs.catalog import FATAL_CAUSE
from raftsim.ops.logs.diagnosis.conclusion import Conclusion, Quote
from raftsim.ops.logs.diagnosis.evidence import duration_s
from raftsim.ops.logs.diagnosis.history import QUIET_S, History
from raftsim.ops.logs.digest import opening, template
from raftsim.ops.logs.events import REPEAT_S, Event
from raftsim.ops.logs.incidents import CAMPAIGN_EVENTS, STEP_DOWN_EVENTS
from raftsim.ops.logs.load_catalog import catalog_for
from raftsim.ops.why.findings import Confidence

_COMPARED_CONCLUSIONS: Final = 20  # for each cause
_BRIEF_STALL_S: Final = 2  # etcd's longest default election timeout
_STALL_EFFECTS: Final = (*CAMPAIGN_EVENTS, *STEP_DOWN_EVENTS, "late-heartbeat", "slow-request", "no-commit")
_NUMBER: Final = re.compile(r"\d+")


def with_support_checked(conclusions: Sequence[Conclusion]) -> list[Conclusion]:
    """Add a supporting line to each cause that rests on a generic phrase, or turn that cause into a symptom."""
    by_cause = defaultdict[str, list[Conclusion]](list)
    for conclusion in sorted(conclusions, key=lambda conclusion: conclusion.end):
        by_cause[conclusion.cause.id].append(conclusion)
    return [
        _checked(conclusion, by_cause[conclusion.cause.id][-_COMPARED_CONCLUSIONS:])
        if conclusion.is_generic
        else conclusion
        for conclusion in conclusions
    ]


def with_stalls_checked(conclusions: Iterable[Conclusion], history: History) -> list[Conclusion]:
    """Don't blame a disk for one brief stall that had no effect. A burst of writes also stalls a fast disk."""
    if not _has_only_a_brief_stall(history):
        return list(conclusions)
    return [
        _as_symptom(conclusion, "brief-stall") if conclusion.cause.id == "slow-disk" else conclusion
        for conclusion in conclusions
    ]


def _has_only_a_brief_stall(history: History) -> bool:
    stalls = history.find("slow-sync")
    if len(stalls) != 1 or duration_s(stalls[0]) >= _BRIEF_STALL_S:
        return False
    return all(abs(effect.time - stalls[0].time) > REPEAT_S for effect in history.find(*_STALL_EFFECTS))


def is_corroborated(conclusion: Conclusion) -> bool:
    """Check whether a conclusion's evidence has two independent lines."""
    return any(_are_independent(conclusion.evidence[0], quote) for quote in conclusion.evidence[1:])


def _checked(conclusion: Conclusion, same_cause: Sequence[Conclusion]) -> Conclusion:
    if conclusion.is_symptom:
        return conclusion
    line = conclusion.evidence[-1]
    nearby = (
        quote
        for other in (conclusion, *same_cause)
        for quote in other.evidence
        if conclusion.start - QUIET_S <= other.end and other.start <= conclusion.end + QUIET_S
    )
    if support := next((quote for quote in nearby if _are_independent(line, quote)), None):
        return replace(conclusion, evidence=[*dict.fromkeys((*conclusion.evidence, support))])
    name = FATAL_CAUSE if conclusion.is_fatal else "symptom" if "activity" in conclusion.values else "unknown-error"
    return _as_symptom(conclusion, name)


def _are_independent(first: Quote, second: Quote) -> bool:
    """Check that neither line is a copy or a retry of the other, or the same error as logged by a caller."""
    if (first.copy_of or first.server) != (second.copy_of or second.server):
        return True
    if isinstance(first, Event) and isinstance(second, Event):
        return first.kind != second.kind
    if isinstance(first, Event) or isinstance(second, Event):
        return first.number != second.number if first.file == second.file else first.time != second.time
    shorter, longer = sorted((_NUMBER.sub("0", line.error or line.message) for line in (first, second)), key=len)
    return shorter not in longer and opening(template(first.message)) != opening(template(second.message))


def _as_symptom(conclusion: Conclusion, name: str) -> Conclusion:
    """Reword a cause as the symptom `name`. The ID and class stay, because scripts match on them."""
    wording = catalog_for(conclusion.product).causes[name]
    return replace(
        conclusion,
        cause=replace(wording, id=conclusion.cause.id, category=conclusion.cause.category),
        confidence=Confidence.SYMPTOM,
        servers=conclusion.servers if conclusion.is_fatal else (),
    )
