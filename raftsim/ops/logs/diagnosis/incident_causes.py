"""Explain each incident with the first rule that finds evidence. timeline_causes.toml has the wording."""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, replace
from heapq import nsmallest
from typing import Final

from raftsim.base.phrases import plain_duration
from raftsim.ops.logs.diagnosis import leader_rules, quorum_rules, server_rules
from raftsim.ops.logs.diagnosis.conclusion import Conclusion, Quote
from raftsim.ops.logs.diagnosis.evidence import Evidence, duration_s
from raftsim.ops.logs.diagnosis.history import History
from raftsim.ops.logs.events import ELECTION_S, Event, clock
from raftsim.ops.logs.incidents import CAMPAIGN_EVENTS, Incident, incidents, leader_of
from raftsim.ops.logs.load_catalog import catalog_for
from raftsim.ops.why.findings import Confidence

_QUOTED_LINES: Final = 4
_PROVEN, _LIKELY, _SYMPTOM = Confidence.PROVEN, Confidence.LIKELY, Confidence.SYMPTOM

Finder = Callable[[Incident], Iterator[Evidence]]


@dataclass(frozen=True, slots=True)
class Rule:
    cause: str
    find: Finder
    confidence: Confidence
    is_harmless: bool = False
    is_state: bool = False  # The problem lasts until the affected server has a leader again.


def _any_event(*kinds: str) -> Finder:
    def find(incident: Incident) -> Iterator[Evidence]:
        if events := incident.find(*kinds):
            yield Evidence([events[0], events[-1]])

    return find


# Specific explanations come first, because the general ones also fit the same events.
RULES: Final = (
    Rule("other-sole-voter", server_rules.other_sole_voter, _LIKELY, is_state=True),
    Rule("loopback-address", server_rules.loopback_address, _LIKELY, is_state=True),
    Rule("changed-address", server_rules.changed_address, _LIKELY, is_state=True),
    Rule("old-log", quorum_rules.old_log, _LIKELY),
    Rule("newer-term", leader_rules.newer_term, _LIKELY),
    Rule("no-quorum", quorum_rules.no_quorum, _PROVEN),
    Rule("slow-disk", leader_rules.slow_disk, _PROVEN),
    Rule("leader-stopped", leader_rules.leader_stopped, _PROVEN, is_harmless=True),
    Rule("transfer", leader_rules.transfer, _PROVEN, is_harmless=True),
    Rule("majority-down", quorum_rules.majority_down, _LIKELY),
    Rule("leader-ended", leader_rules.leader_ended, _LIKELY),
    Rule("leader-frozen", leader_rules.leader_frozen, _LIKELY),
    Rule("leader-cut-off", leader_rules.leader_cut_off, _LIKELY, is_state=True),
    Rule("newer-term", leader_rules.stale_candidate, _LIKELY),
    Rule("alone", quorum_rules.alone, _SYMPTOM),
    Rule("late-answers", leader_rules.late_answers, _SYMPTOM),
    Rule("late-heartbeats", leader_rules.late_heartbeats, _SYMPTOM),
    Rule("cut-off", quorum_rules.cut_off, _LIKELY, is_state=True),
    Rule("emptied", server_rules.emptied, _LIKELY),
    Rule("no-vote", server_rules.no_vote, _LIKELY, is_state=True),
    Rule("no-peers", server_rules.no_peers, _LIKELY, is_state=True),
    Rule("deaf-follower", server_rules.deaf_follower, _SYMPTOM, is_state=True),
    Rule("leader-silent", leader_rules.leader_silent, _SYMPTOM),
    Rule("leader-lost", leader_rules.leader_lost, _SYMPTOM),
    Rule("no-winner", quorum_rules.no_winner, _SYMPTOM),
    Rule("first-election", leader_rules.first_election, _PROVEN, is_harmless=True),
    Rule("election", leader_rules.election, _SYMPTOM),
    Rule("stopped", server_rules.stopped, _PROVEN, is_harmless=True),
    Rule("peer-away", server_rules.peer_away, _SYMPTOM),
    Rule("refused-vote", _any_event("has-leader", "old-log"), _SYMPTOM),
    Rule("old-leader", _any_event("old-leader"), _SYMPTOM),
    Rule("no-leader", _any_event("no-leader", "no-commit"), _SYMPTOM),
    Rule("slow", server_rules.slow, _SYMPTOM),
    Rule("removal", _any_event("removal"), _SYMPTOM),
    Rule("emptied", server_rules.started_empty, _PROVEN, is_harmless=True),
    Rule("catching-up", _any_event("behind", "installed"), _PROVEN, is_harmless=True),
)


def incident_conclusions(events: Sequence[Event], product: str, history: History) -> Iterator[Conclusion]:
    """Yield a conclusion for each incident in one cluster's events."""
    last_leader_time = max((event.time for event in events if leader_of(event) or event.kind == "late"), default=0)
    for incident in incidents(events):
        is_unresolved = incident.is_open and last_leader_time <= incident.events[-1].time
        explanations = ((rule, evidence) for rule in RULES for evidence in rule.find(incident))
        if explanation := next(explanations, None):
            yield _conclusion(incident, *explanation, product, history, is_unresolved=is_unresolved)


def _conclusion(
    incident: Incident, rule: Rule, evidence: Evidence, product: str, history: History, *, is_unresolved: bool
) -> Conclusion:
    first = evidence.events[0]
    outcome = incident.elections[:1] or incident.find(*CAMPAIGN_EVENTS)[-1:]
    # A configuration can be much older than the incident.
    start = min(event.time for event in [*evidence.events, *outcome] if event is first or not event.voters)
    values = {"server": first.server, **first.fields, "old": incident.old, **time_values(first, start)}
    values |= evidence.values
    confidence = _PROVEN if evidence.is_proof else rule.confidence
    is_harmless = rule.is_harmless and not (is_unresolved or _is_prolonged(incident))
    causes = catalog_for(product).causes
    cause = causes[rule.cause]
    if rule.is_harmless and not is_harmless:
        lasting = causes["lasting-trouble"]
        cause = replace(cause, details=(*cause.details, lasting.summary), steps=lasting.steps)
        confidence = _SYMPTOM
    servers = tuple(server for server in evidence.servers if server)
    return Conclusion(
        cause=cause,
        confidence=confidence,
        servers=servers,
        values=values,
        evidence=_quotes(incident, [*evidence.events, *outcome]),
        start=start,
        end=incident.events[-1].time,
        is_ongoing=(is_unresolved and "restarted" not in values)
        or (rule.is_state and any(map(history.is_leaderless, servers))),
        has_recovered=bool(incident.elections or values.keys() & {"recovered", "restarted"})
        or any(history.has_recovered(server, incident.events[-1].time) for server in servers or [first.server]),
        product=product,
        is_harmless=is_harmless,
        has_repair_target=evidence.has_repair_target,
        incident=incident,
    )


def time_values(event: Event, start: float) -> dict[str, str]:
    """Return the template values `took`, which is the event's duration, and `since`, where to start reading."""
    # A logged duration ends at the line's timestamp, so the problem started that much earlier.
    since = max(start - 30 - duration_s(event), 1)
    return {
        "took": plain_duration(duration_s(event)) if event["duration"] else "",
        "since": clock(since, date=start - since > 3600) if start else "",
    }


def _is_prolonged(incident: Incident) -> bool:
    symptoms = incident.find(*CAMPAIGN_EVENTS, "no-leader", "no-commit", "behind")
    return bool(symptoms) and symptoms[-1].time - symptoms[0].time > 2 * ELECTION_S


def _quotes(incident: Incident, events: Sequence[Event]) -> list[Quote]:
    """Choose the lines to quote. A single line gets the nearest line about the same servers for context."""
    by_location = {(event.file, event.number): event for event in events}
    quotes = list(by_location.values())[:_QUOTED_LINES]
    if len(quotes) == 1:
        first = quotes[0]
        servers = {first.server, first["peer"]} - {""}
        others = (event for event in incident.events if (event.file, event.number) not in by_location)
        related = (event for event in others if {event.server, event["peer"]} & servers)
        quotes += nsmallest(1, related, key=lambda event: abs(event.time - first.time))
    return [*sorted(quotes, key=lambda event: (event.time, event.number))]
