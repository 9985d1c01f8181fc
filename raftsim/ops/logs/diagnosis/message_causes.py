"""Draw conclusions from single messages.

A message is either a cause itself, or a symptom whose inner error may point to a likely cause. That also works for
errors that no catalog lists.
"""

import re
from collections import defaultdict
from collections.abc import Iterable, Sequence
from dataclasses import replace
from math import inf
from typing import Final

from raftsim.ops.logs.catalog import FATAL_CAUSE, KnownCause, Role, Subject
from raftsim.ops.logs.diagnosis.conclusion import Conclusion
from raftsim.ops.logs.diagnosis.error_causes import (
    BACKEND_CAUSE,
    RELAYED_CAUSE,
    SERIOUS_ERRORS,
    UNREACHABLE_BACKEND_CAUSE,
    dialed_address,
    error_chain,
    infer_cause,
    innermost_error,
    is_ambiguous,
    missing_name,
)
from raftsim.ops.logs.diagnosis.history import QUIET_S, History
from raftsim.ops.logs.diagnosis.support import with_support_checked
from raftsim.ops.logs.inner_errors import ErrorClass, classify_error
from raftsim.ops.logs.load_catalog import catalog_for
from raftsim.ops.logs.log_line import Level
from raftsim.ops.logs.matches import Match
from raftsim.ops.why.findings import Cause, Confidence

# Either side of a connection can be responsible for these.
_CONNECTION_ERRORS: Final = frozenset(
    {
        ErrorClass.CERTIFICATE,
        ErrorClass.CERTIFICATE_EXPIRED,
        ErrorClass.CLUSTER_MISMATCH,
        ErrorClass.DNS,
        ErrorClass.TLS_MISMATCH,
    }
)

_GENERAL_CAUSES: Final = (FATAL_CAUSE, "log-not-written")  # The inner error can narrow these down.
_BACKEND_CAUSES: Final = (BACKEND_CAUSE, UNREACHABLE_BACKEND_CAUSE)
_UNIDENTIFIED_DATABASE: Final = "unidentified-database"  # Only products with several databases define this cause.
_RECEIVING_SNAPSHOT: Final = "receiving-snapshot"
_NOT_JOINED: Final = "not-joined"
_CAUSE_QUIET_S: Final = 900  # Some causes are only logged every few minutes.
_DIALED_ADDRESS: Final = re.compile(r"(?:dial tcp |->)([\w.\[\]-]{1,253}:\d{1,5})")


def message_conclusions(matches: Sequence[Match], product: str, history: History) -> list[Conclusion]:
    """Return a conclusion for each match that shows a problem, except during a normal startup or shutdown."""
    conclusions = []
    exits = _exit_times(matches)
    for match in matches:
        if (graded := _grade(match, product, history)) is None:
            continue
        conclusion = _conclusion(match, *graded, product, history)
        has_exited = match.is_fatal or abs(exits.get(match.last.server, inf) - match.last.time) <= QUIET_S
        if not _has_specific_cause(match):
            conclusion.is_generic = is_ambiguous(conclusion.cause.id, has_exited=has_exited)
        if _is_unusable_data(conclusion):
            if not match.last.own and match.last.level is not Level.UNKNOWN:
                continue  # Many programs use the same database library, and logs quote their crashes.
            if not (match.last.own and exits.get(match.last.server, -inf) >= match.last.time - QUIET_S):
                conclusion.confidence = Confidence.LIKELY
        if _may_be_other_database(conclusion, match):
            conclusion.cause = catalog_for(conclusion.product).causes[_UNIDENTIFIED_DATABASE]
        if not (_is_routine(conclusion, match, history) or _is_on_timeline(conclusion, match, history)):
            conclusions.append(conclusion)
    return with_support_checked(_without_counterclaims(_without_premature_claims(conclusions)))


def unknown_error_conclusions(matches: Sequence[Match], product: str, history: History) -> list[Conclusion]:
    """Quote the error that no catalog lists, if it makes up at least half of the servers' own errors."""
    errors = [match for match in matches if match.last.own and match.last.level >= Level.ERROR]
    unknown = [match for match in errors if match.message is None and not history.is_event(match.last)]
    dominant = max(unknown, key=lambda match: match.count, default=None)
    if dominant is None or 2 * dominant.count < sum(match.count for match in errors):
        return []
    cause = catalog_for(product).causes["unknown-error"]
    conclusion = _conclusion(dominant, cause, Confidence.SYMPTOM, product, history)
    return [] if _is_routine(conclusion, dominant, history) else [conclusion]


def classified_error_conclusions(matches: Sequence[Match], product: str, history: History) -> list[Conclusion]:
    """Quote the last warning or partial line that no catalog lists but whose inner error has a known class."""
    unknown = [match for match in matches if match.message is None and not history.is_event(match.last)]
    for match in reversed([match for match in unknown if match.error_class]):
        cause = catalog_for(product).causes["unknown-error" if match.last.own else "unattributed-error"]
        conclusion = _conclusion(match, cause, Confidence.SYMPTOM, product, history)
        if not _is_routine(conclusion, match, history):
            return [conclusion]
    return []


def _without_premature_claims(conclusions: Sequence[Conclusion]) -> list[Conclusion]:
    """Don't report that a server has no data while it's waiting for that data from the leader."""
    receivers = {one.values["server"] for one in conclusions if _is_waiting_for_data(one)}
    return [
        one
        for one in conclusions
        if one.cause.category is not Cause.UNINITIALIZED or one.values["server"] not in receivers
    ]


def _is_waiting_for_data(conclusion: Conclusion) -> bool:
    if conclusion.cause.id == _NOT_JOINED:
        # Other errors also occur when no server has been initialized.
        return classify_error(conclusion.values["failure"]) in (ErrorClass.NO_ROUTE, ErrorClass.TIMEOUT)
    return conclusion.cause.id == _RECEIVING_SNAPSHOT


def _may_be_other_database(conclusion: Conclusion, match: Match) -> bool:
    """Check for a panic in a database library that doesn't show that the database is the Raft log."""
    line = match.last
    if not line.product or _UNIDENTIFIED_DATABASE not in catalog_for(line.product).causes:
        return False
    mentions_raft = "raft" in f"{line.text} {line.fields.get('stacktrace', '')}".lower()
    return "replace-server" in conclusion.cause.steps and "panic: " in line.text and not mentions_raft


def _exit_times(matches: Iterable[Match]) -> dict[str, float]:
    """Return when each server last exited with an error."""
    fatal_lines = (match.last for match in matches if match.is_fatal and match.last.own)
    return {line.server: line.time for line in sorted(fatal_lines, key=lambda line: line.time)}


def _is_unusable_data(conclusion: Conclusion) -> bool:
    """Check for a claim that a server has to be replaced. That's only proven if the server itself exits."""
    return conclusion.confidence is Confidence.PROVEN and "replace-server" in conclusion.cause.steps


def _is_on_timeline(conclusion: Conclusion, match: Match, history: History) -> bool:
    """Check for a symptom that the timeline rules can say more about."""
    is_event = history.is_event(match.first) or history.is_event(match.last)
    return is_event and conclusion.is_symptom and not conclusion.is_fatal


def _without_counterclaims(conclusions: Sequence[Conclusion]) -> list[Conclusion]:
    """Resolve reports about peers. If two servers blame each other, believe the one that more servers agree with."""
    reporters = defaultdict[tuple[str, str], set[str]](set)
    for conclusion in conclusions:
        for server in conclusion.servers:
            reporters[conclusion.cause.id, server].add(conclusion.values["server"])

    result = []
    for conclusion in conclusions:
        cause, reporter = conclusion.cause.id, conclusion.values["server"]
        if conclusion.servers in ((), (reporter,)):
            result.append(conclusion)
            continue
        support, opposition = reporters[cause, conclusion.servers[0]], reporters[cause, reporter] - {reporter}
        if len(opposition) <= len(support):
            conclusion.has_repair_target = len(support) > max(len(opposition), 1)
            result.append(conclusion)
    return result


def _grade(match: Match, product: str, history: History) -> tuple[KnownCause, Confidence] | None:
    causes, message = catalog_for(product).causes, match.message
    if message and message.role is Role.NOISE:
        return None
    inferred_cause = infer_cause(match)
    if inferred_cause == "refused-certificate" and history.is_event(match.first):
        inferred_cause = "certificate"  # The line is about a Raft peer rather than a client.
    if inferred_cause and not _has_specific_cause(match):
        return _unless_transient(causes[inferred_cause], Confidence.LIKELY, match)
    if message and message.cause not in ("", FATAL_CAUSE):
        return _unless_transient(causes[message.cause], message.confidence, match)
    if match.is_fatal and (match.first.own or not (message and message.activity)):
        return causes[FATAL_CAUSE], Confidence.SYMPTOM
    if message:
        return replace(causes["symptom"], category=message.category or Cause.OTHER), Confidence.SYMPTOM
    return None


def _has_specific_cause(match: Match) -> bool:
    message = match.message
    return message is not None and message.confidence is not Confidence.SYMPTOM and message.cause not in _GENERAL_CAUSES


def _unless_transient(cause: KnownCause, confidence: Confidence, match: Match) -> tuple[KnownCause, Confidence]:
    """Treat briefly denied requests as a symptom, because tokens also fail while a server restarts or has no leader."""
    if _has_specific_cause(match) and "anonymous token" in match.last.text:
        return cause, confidence  # The request had no token at all.
    is_brief = match.last.time - match.first.time < QUIET_S
    is_passing = cause.category is Cause.ACL and confidence is Confidence.LIKELY and is_brief and not match.is_fatal
    return cause, Confidence.SYMPTOM if is_passing else confidence


def _is_failed_connection(match: Match) -> bool:
    """Check whether the cause was inferred from a connection error, which doesn't show who is responsible."""
    return match.error_class in _CONNECTION_ERRORS and not _has_specific_cause(match)


def _conclusion(match: Match, cause: KnownCause, confidence: Confidence, product: str, history: History) -> Conclusion:
    message, line = match.message, match.last
    peer = _peer(match, history)
    values = {
        "reason": innermost_error(line),
        "failure": error_chain(line, with_message=True),
        "error": error_chain(line, with_message=False),
        "name": missing_name(line),
        "dialed": dialed_address(line),
        "frame": line.fields.get("stackframe", ""),
        **match.values,
        "server": line.server,
        "peer": peer or match.values.get("peer", ""),
    }
    if message and message.activity:
        values["activity"] = message.activity
    if line.error and (line.level >= Level.WARN or "error" in line.fields or match.error_class):
        values["error_class"] = values["error"]
    elif match.error_class:
        values["error_class"] = match.error_class.label
    servers = () if cause.id == RELAYED_CAUSE else _affected_servers(match, confidence, peer)
    return Conclusion(
        cause=cause,
        confidence=confidence,
        servers=servers,
        values=values,
        evidence=[*dict.fromkeys((match.first, match.last))],
        start=match.first.time,
        end=line.time,
        is_ongoing=_is_ongoing(match, cause, confidence, peer, history),
        has_recovered=match.has_ended or history.has_recovered(peer or line.server, line.time),
        product=line.product or product,
        distribution=line.distribution,
        is_fatal=match.is_fatal,
        has_repair_target=bool(servers) or cause.category is Cause.QUOTA,
        is_incidental=_is_incidental(match, cause, history),
    )


def _is_incidental(match: Match, cause: KnownCause, history: History) -> bool:
    if match.is_fatal or _is_listed_cause(match) or history.is_event(match.first) or cause.id in _BACKEND_CAUSES:
        return False
    # An unknown line about a certificate may be about any client.
    return match.error_class not in SERIOUS_ERRORS or (match.message is None and cause.category is Cause.TLS)


def _is_listed_cause(match: Match) -> bool:
    return match.message is not None and match.message.role is Role.CAUSE


def _peer(match: Match, history: History) -> str:
    """Return the name of the other server that a line mentions, or "" if it's not a known server."""
    line = match.last
    identifiers = [
        match.values.get("peer", ""),
        history.event_peer(line),
        *line.fields.values(),
        *_DIALED_ADDRESS.findall(line.error),
    ]
    names = (history.name(identifier) for identifier in identifiers if identifier and not identifier.isdecimal())
    return next((name for name in names if name not in ("", line.server)), "")


def _affected_servers(match: Match, confidence: Confidence, peer: str) -> tuple[str, ...]:
    subject = match.message.subject if match.message else Subject.SELF
    if match.is_fatal and subject is not Subject.PEER:
        return (match.last.server,)
    if confidence is Confidence.SYMPTOM:
        return ()  # A healthy server logs the same symptoms when its peers fail.
    if _is_failed_connection(match):
        return (peer,) if peer and match.error_class is ErrorClass.DNS else ()
    if subject is Subject.PEER:
        return (peer,) if peer else ()
    return (match.last.server,) if subject is Subject.SELF else ()


def _is_ongoing(match: Match, cause: KnownCause, confidence: Confidence, peer: str, history: History) -> bool:
    server, time = match.last.server, match.last.time
    restart = history.next_start(match.last)
    if match.has_ended or (restart and history.has_recovered(server, restart.time)):
        return False
    if match.is_fatal:
        return not (time and history.has_recovered(server, time + QUIET_S))

    quiet_s = history.last_seen(server) - time
    if confidence is Confidence.SYMPTOM or _is_peer_lookup(match, history):
        has_recovered = history.has_recovered(peer or server, time) or history.has_elected_leader(time)
        return quiet_s <= QUIET_S and not has_recovered
    if peer and _is_failed_connection(match):
        return quiet_s <= QUIET_S and not history.has_recovered(peer, time)
    # A message with a known ending describes a state, which lasts even if it's logged only once.
    is_state = _has_specific_cause(match) and match.message is not None and match.message.ended_by is not None
    # A stall or a failed handshake would have been logged again if it had continued.
    is_one_off = match.count == 1 and cause.category in (Cause.SLOW, Cause.TLS)
    return quiet_s <= (QUIET_S if is_one_off else _CAUSE_QUIET_S) or is_state


def _is_peer_lookup(match: Match, history: History) -> bool:
    """Check for a failed lookup of a Raft peer. In Kubernetes, a name doesn't resolve while its pod restarts."""
    return match.error_class is ErrorClass.DNS and history.is_event(match.first) and not _has_specific_cause(match)


def _is_routine(conclusion: Conclusion, match: Match, history: History) -> bool:
    """Check whether a healthy server logs the same lines when it starts or stops."""
    server = match.last.server
    if conclusion.is_fatal:
        return False
    if any(history.is_shutting_down(peer, conclusion.start) for peer in conclusion.servers if peer != server):
        return conclusion.confidence is not Confidence.PROVEN
    if conclusion.is_symptom or conclusion.is_incidental:
        during_shutdown = history.is_shutting_down(server, conclusion.start)
        if during_shutdown or history.is_starting_up(server, conclusion.start, conclusion.end):
            return True
    if conclusion.is_symptom or _is_peer_lookup(match, history):
        return not conclusion.is_ongoing or match.error_class is ErrorClass.CANCELED
    # Every server is uninitialized and sealed when it first starts, and may have to wait for a leader.
    category, is_brief = conclusion.cause.category, conclusion.end - conclusion.start <= QUIET_S
    is_brief_wait = is_brief and category in (Cause.SEAL, Cause.NO_LEADER)
    is_startup_state = category in (Cause.UNINITIALIZED, Cause.SEALED) or is_brief_wait
    return is_startup_state and not conclusion.is_ongoing
