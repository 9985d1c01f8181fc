"""Draw every conclusion that a set of logs supports."""

from collections import defaultdict
from collections.abc import Iterator, Sequence
from math import inf
from typing import Final

from raftsim.ops.logs.catalog import Role
from raftsim.ops.logs.diagnosis.conclusion import Conclusion, Quote
from raftsim.ops.logs.diagnosis.cross_checks import cross_checked
from raftsim.ops.logs.diagnosis.error_causes import BUG_CAUSE
from raftsim.ops.logs.diagnosis.history import History
from raftsim.ops.logs.diagnosis.incident_causes import incident_conclusions
from raftsim.ops.logs.diagnosis.message_causes import (
    classified_error_conclusions,
    message_conclusions,
    unknown_error_conclusions,
)
from raftsim.ops.logs.diagnosis.missing_servers import missing_server_conclusions, one_way_conclusions
from raftsim.ops.logs.diagnosis.ranking import ranked
from raftsim.ops.logs.diagnosis.removals import removal_conclusions
from raftsim.ops.logs.diagnosis.restarts import restart_conclusions, shutdown_conclusions, with_signal_stops
from raftsim.ops.logs.diagnosis.self_stops import with_self_stops
from raftsim.ops.logs.diagnosis.support import with_stalls_checked
from raftsim.ops.logs.events import REPEAT_S, Event, Logs, clusters
from raftsim.ops.logs.log_line import Level
from raftsim.ops.logs.matches import Match
from raftsim.ops.why.findings import Cause

_NOTES_PER_CONCLUSION: Final = 2
_ANNOTATED_CONCLUSIONS: Final = 30
_SERVER_EVENTS: Final = ("candidate", "leader", "start", "unreachable")
_WAITING_CAUSES: Final = (Cause.SEALED, Cause.UNINITIALIZED)
# A server with one of these problems is unreachable even though the network works.
_DISABLING_CAUSES: Final = (
    Cause.SEALED, Cause.SEAL, Cause.UNINITIALIZED, Cause.NOT_A_MEMBER, Cause.FOREIGN, Cause.ADDRESS,
)  # fmt: skip


def diagnose(logs: Logs) -> list[Conclusion]:
    """Return the conclusions, most important first. A host may run several products, so each is analyzed separately."""
    events, matches = defaultdict[str, list[Event]](list), defaultdict[str, list[Match]](list)
    # Client agents log some of the same events, so only products with a server's events count.
    server_products = [event.product for event in logs.events if event.kind in _SERVER_EVENTS and event.product]
    default_product = next(iter(server_products or [event.product for event in logs.events if event.product]), "")
    known_products = set(server_products)
    for event in logs.events:
        events[event.product if event.product in known_products else default_product].append(event)
    for match in logs.matches:
        matches[match.last.product or default_product].append(match)

    lines = [*logs.matches.lines(), *logs.digest.lines()]
    conclusions: list[Conclusion] = []
    for product in dict.fromkeys((*events, *matches)):
        product_lines = [line for line in lines if line.product in ("", product)]
        history = History(events[product], product_lines, logs.names)
        candidates = _product_conclusions(product, events[product], matches[product], history)
        conclusions += with_stalls_checked(candidates, history)
        if logs.context.is_short and all(conclusion.is_harmless for conclusion in conclusions):
            conclusions += classified_error_conclusions(matches[product], product, history)
    result = ranked(conclusions)
    for conclusion in result[:_ANNOTATED_CONCLUSIONS]:
        _add_notes(conclusion, matches[conclusion.product])
    return result


def _product_conclusions(
    product: str, events: Sequence[Event], matches: Sequence[Match], history: History
) -> Iterator[Conclusion]:
    from_messages = list(message_conclusions(matches, product, history))
    from_messages = _without_secondary_panics(from_messages)
    yield from from_messages

    restarts = list(restart_conclusions(history, product))
    from_events = [*restarts, *removal_conclusions(history, product)]
    disabled = {server for cause in (*from_messages, *from_events) if _disables(cause) for server in cause.servers}
    from_events += missing_server_conclusions(history, product, disabled)
    blamed = {server for cause in from_events if not cause.is_symptom for server in cause.servers}
    from_events += (cause for cause in one_way_conclusions(history, product) if blamed.isdisjoint(cause.servers))
    for cluster in clusters(events):
        from_events += cross_checked(incident_conclusions(cluster, product, history), restarts, history)
    # A shutdown that no other server noticed is only worth reporting if nothing else went wrong.
    if all(conclusion.is_harmless for conclusion in (*from_messages, *from_events)):
        from_events += shutdown_conclusions(history, product)
    _end_crashes_of_sealed_servers(from_events, from_messages)
    from_events = with_self_stops(from_events, matches, history)
    from_events = _attach_crash_effects(from_events, from_messages, history)
    if all(conclusion.is_harmless for conclusion in (*from_messages, *from_events)):
        yield from unknown_error_conclusions(matches, product, history)
    for conclusion in with_signal_stops(from_events, history, product):
        conclusion.distribution = events[0].distribution
        yield conclusion


def _without_secondary_panics(conclusions: Sequence[Conclusion]) -> list[Conclusion]:
    """Drop runtime errors in a server that was already exiting for a known reason, since its cleanup can panic too."""
    exits = {
        one.servers: one.end for one in conclusions if one.is_fatal and not one.is_symptom and one.cause.id != BUG_CAUSE
    }
    return [
        one for one in conclusions if one.cause.id != BUG_CAUSE or abs(exits.get(one.servers, inf) - one.end) > REPEAT_S
    ]


def _attach_crash_effects(
    from_events: Sequence[Conclusion], from_messages: Sequence[Conclusion], history: History
) -> list[Conclusion]:
    """Move each later report that the leader crashed to the panic that explains it. Returns the other conclusions."""
    panics = [conclusion for conclusion in from_messages if conclusion.cause.id == BUG_CAUSE]
    others = []
    for conclusion in from_events:
        if panic := next((panic for panic in panics if _is_effect(conclusion, panic, history)), None):
            panic.related.append(conclusion)
        else:
            others.append(conclusion)
    return others


def _is_effect(crash: Conclusion, panic: Conclusion, history: History) -> bool:
    if crash.cause.id != "leader-ended" or crash.end < panic.start:
        return False
    # Without its address, the server that panicked can be any server that has no log.
    may_be_same = not any(map(history.is_identified, panic.servers)) and not any(map(history.has_log, crash.servers))
    is_current = panic.is_ongoing or crash.start <= panic.end + REPEAT_S
    return is_current and (crash.servers == panic.servers or may_be_same)


def _end_crashes_of_sealed_servers(from_events: Sequence[Conclusion], from_messages: Sequence[Conclusion]) -> None:
    """A sealed server doesn't start Raft, so the timeline misses that it's running again."""
    waiting = [cause for cause in from_messages if cause.is_ongoing and cause.cause.category in _WAITING_CAUSES]
    sealed = {server for cause in waiting for server in cause.servers}
    for conclusion in from_events:
        if conclusion.cause.id == "leader-ended" and sealed.issuperset(conclusion.servers):
            conclusion.is_ongoing = False


def _disables(conclusion: Conclusion) -> bool:
    is_disabling = conclusion.cause.category in _DISABLING_CAUSES and not conclusion.is_incidental
    return conclusion.is_ongoing and (conclusion.is_fatal or is_disabling)


def _add_notes(conclusion: Conclusion, matches: Sequence[Match]) -> None:
    """Explain the harmless warnings that were logged during an incident, because they look like part of it."""
    if conclusion.incident is None or conclusion.is_harmless:
        return
    event_locations = {(event.file, event.number) for event in conclusion.incident.events}
    notes: dict[str, Quote] = {}
    for match in matches:
        message, line = match.message, match.first
        is_harmless_warning = message and message.role is Role.NOISE and line.level >= Level.WARN
        is_during_incident = conclusion.start <= line.time <= conclusion.end + REPEAT_S
        if message and is_harmless_warning and is_during_incident and (line.file, line.number) not in event_locations:
            notes.setdefault(message.note, line)
    conclusion.notes = [*notes.items()][:_NOTES_PER_CONCLUSION]
