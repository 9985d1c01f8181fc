"""Decide which servers are down, paused, or isolated when the logs end.

Both ends of a broken link report each other, and an isolated server reports every healthy peer. So a report only shows
which server has the problem when it's compared with the other reports and with that server's own log.
"""

import re
from collections.abc import Collection, Iterator, Sequence
from dataclasses import dataclass, replace
from math import inf
from typing import Final

from raftsim.base.phrases import listed
from raftsim.ops.logs.diagnosis.conclusion import Conclusion
from raftsim.ops.logs.diagnosis.evidence import describe_failures
from raftsim.ops.logs.diagnosis.history import QUIET_S, History
from raftsim.ops.logs.diagnosis.incident_causes import time_values
from raftsim.ops.logs.events import Event
from raftsim.ops.logs.incidents import CAMPAIGN_EVENTS
from raftsim.ops.logs.load_catalog import catalog_for
from raftsim.ops.why.findings import Confidence

_TRACKED_LINKS: Final = 100
_CLOCK_ERROR_S: Final = 1.0
_DETECTION_S: Final = 20  # the longest that peers take to report a server that's gone
_STALE_S: Final = 8  # Probes can report a failure this long after the peer is back.
_DIAL_TIMEOUT_S: Final = 11
_SAMPLED_FAILURES: Final = 10  # After this many, the timeline omits most repeats.
_STRUGGLE_EVENTS: Final = (*CAMPAIGN_EVENTS, "unreachable", "not-member")
_LINK_REASONS: Final = ("route", "timeout", "buffer")
_DIAL_TIMEOUT: Final = re.compile(r"dial tcp \S{1,600}: (?:i/o timeout|connect: connection timed out)")
_LOST_CONNECTION: Final = "became inactive"  # This is only logged about a peer that was connected.
_RETRANSMISSION_S: Final = 5  # A connection attempt succeeds within this time once the network works again.


@dataclass(frozen=True, slots=True)
class _BrokenLink:
    """One server's failures to reach a peer, since it last reached that peer."""

    failures: list[Event]

    @property
    def reporter(self) -> str:
        return self.failures[0].server

    @property
    def peer(self) -> str:
        return self.failures[0]["peer"]

    @property
    def reason(self) -> str:
        """The latest reason that says something about the peer or the network."""
        reasons = (event["reason"] for event in reversed(self.failures))
        return next((reason for reason in reasons if reason not in ("", "closed", "buffer")), "")


@dataclass(frozen=True, slots=True)
class _Missing:
    """A server that others can't reach."""

    server: str
    links: list[_BrokenLink]

    @property
    def failures(self) -> list[Event]:
        return sorted((event for link in self.links for event in link.failures), key=lambda event: event.time)

    @property
    def since(self) -> float:
        return min(link.failures[0].time for link in self.links)

    @property
    def reasons(self) -> set[str]:
        return {link.reason for link in self.links} - {""}

    @property
    def drops_connections(self) -> bool:
        """Whether every reporter failed to connect. The kernel still accepts connections for a paused process."""
        return all(any(_DIAL_TIMEOUT.search(event.text) for event in link.failures) for link in self.links)


def missing_server_conclusions(history: History, product: str, explained: Collection[str]) -> Iterator[Conclusion]:
    """Yield a conclusion for each unreachable server. The `explained` servers have logged their own reason."""
    links = [link for link in _broken_links(history) if link.reporter not in explained]
    while suspects := _most_isolated(links, history, explained):
        names = [suspect.server for suspect in suspects]
        yield _running_server(suspects[0], names, history, product)
        links = [link for link in links if link.peer not in names and _is_credible(link, links, names, history)]

    # A server that fails early in its startup never logs its address, so its peers seem to miss another server.
    unmatched = [missing for missing in _by_peer(links) if not history.has_log(missing.server)]
    unidentified = [server for server in explained if not history.is_identified(server)]
    for missing in _by_peer(links):
        if missing.server in explained:
            yield _conclusion("peer-away", Confidence.SYMPTOM, missing, product)
        elif missing in unmatched and len(unmatched) <= len(unidentified):
            yield replace(_conclusion("peer-away", Confidence.SYMPTOM, missing, product), servers=())
        else:
            yield _silent_server(missing, links, history, product)


def _is_credible(link: _BrokenLink, links: Sequence[_BrokenLink], isolated: Collection[str], history: History) -> bool:
    """Check whether a report could be about its peer, rather than an effect of the reporter's own isolation."""
    if link.reporter not in isolated or link.reason == "refused":
        return True
    # If the suspects only report each other, one of them may be healthy, so believe what they agree on.
    witnesses = {other.reporter for other in links if other.peer in isolated}
    missing = _Missing(link.peer, [other for other in links if other.peer == link.peer])
    is_unanimous = len(isolated) > 1 and {other.reporter for other in missing.links} >= set(isolated)
    return is_unanimous and witnesses <= set(isolated) and not _is_running(missing, history)


def one_way_conclusions(history: History, product: str) -> Iterator[Conclusion]:
    """Yield a conclusion for each leader whose followers hear from it, but can't connect to it."""
    for server in history.servers:
        role = history.last(server, "leader", "follower", "follows", "start", "stop", *CAMPAIGN_EVENTS)
        if role is None or role.kind != "leader":
            continue
        failures = history.find("unreachable", peer=server, after=role.time + _RETRANSMISSION_S)
        links = [
            _BrokenLink([event for event in failures if event.server == reporter])
            for reporter in sorted({event.server for event in failures})
            if _follows(reporter, role, history)
        ]
        if blocked := [link for link in links if link.reason == "timeout" and _is_unanswered(link, history)]:
            yield _conclusion("one-way-link", Confidence.LIKELY, _Missing(server, blocked), product, [role])


def _follows(server: str, election: Event, history: History) -> bool:
    """Check that a leader has reached a server since its election, and that neither has missed the other."""
    leader, since = election.server, election.time
    return bool(history.find("reached", by=leader, peer=server, after=since)) and not (
        history.find("late", "unreachable", by=leader, peer=server, after=since)
        or history.find(*CAMPAIGN_EVENTS, "not-member", by=server, after=since + _CLOCK_ERROR_S)
    )


def _is_unanswered(link: _BrokenLink, history: History) -> bool:
    last = link.failures[-1]
    is_recent = history.last_seen(link.reporter) - last.time <= QUIET_S
    return is_recent and not history.find("reached", by=link.reporter, peer=link.peer, after=last.time)


def _broken_links(history: History) -> list[_BrokenLink]:
    failures: dict[tuple[str, str], list[Event]] = {}
    for event in history.find("unreachable", "late", "reached", "start"):
        link = (event.server, event["peer"])
        if event.kind == "start":
            failures = {other: events for other, events in failures.items() if other[0] != event.server}
        elif event.kind == "reached":
            failures.pop(link, None)
        elif link in failures and event.time - failures[link][-1].time <= QUIET_S:
            failures[link].append(event)
        elif event["peer"] and (link in failures or len(failures) < _TRACKED_LINKS):
            failures[link] = [event]
    links = (_BrokenLink(_since_last_contact(events, history)) for events in failures.values())
    return [link for link in links if link.failures and _is_still_broken(link, history)]


def _since_last_contact(failures: list[Event], history: History) -> list[Event]:
    """Drop the failures from before a recovery that the reporter didn't log, as a candidate doesn't."""
    first = failures[0]
    peer_contacts = history.find("reached", peer=first["peer"], after=first.time)[-1:]
    later = [event for event in failures if all(event.time > contact.time for contact in peer_contacts)]
    # If the reporter was the isolated one, its timeouts end when it's back.
    own_contacts = history.find("reached", peer=first.server, after=first.time)[-1:]
    if not history.is_leaderless(first.server) and "Vote" in failures[-1].words:
        own_contacts += history.find("follower", "follows", by=first.server, after=first.time)[-1:]
    if not (first.facts.logs_stale_probe_failures or history.is_leaderless(first["peer"])):
        peer_contacts += history.find("follows", by=first["peer"], after=first.time)[-1:]
    # Attempts that started before the recovery still time out after it.
    stale_until = max((event.time + _DIAL_TIMEOUT_S for event in (*peer_contacts, *own_contacts)), default=-inf)
    is_stale = all(event["reason"] != "refused" and event.time < stale_until for event in later)
    return [] if is_stale else later


def _is_still_broken(link: _BrokenLink, history: History) -> bool:
    last = link.failures[-1]
    if history.last_seen(link.reporter) - last.time > QUIET_S or history.is_shutting_down(link.reporter, last.time):
        return False
    if history.find("leader", by=link.peer, after=last.time):
        return False
    if _ended_with_restart(link, history):
        return False
    # A few late responses are normal under load.
    return any(event.kind == "unreachable" for event in link.failures)


def _ended_with_restart(link: _BrokenLink, history: History) -> bool:
    first, last = link.failures[0], link.failures[-1]
    restart = history.last(link.peer, "start")
    if restart is None or restart.time <= max(first.time - _CLOCK_ERROR_S, last.time - _STALE_S):
        return False
    # The timeline omits most repeats, so a failure that seems to have stopped has ended only if the reporter wouldn't
    # have logged the recovery. A leader that's still replicating would have.
    is_replicating = "Vote" not in last.words and not history.find("follower", by=link.reporter, after=last.time)
    covers_restart = history.last_seen(link.reporter) > restart.time + _STALE_S
    return last.facts.logs_stale_probe_failures or not (is_replicating and covers_restart)


def _by_peer(links: Sequence[_BrokenLink]) -> list[_Missing]:
    peers = sorted({link.peer for link in links})
    return [_Missing(peer, [link for link in links if link.peer == peer]) for peer in peers]


def _most_isolated(links: Sequence[_BrokenLink], history: History, explained: Collection[str]) -> list[_Missing]:
    """Return the running server that's most clearly cut off, and any that the logs can't tell apart from it."""

    def isolation(missing: _Missing) -> tuple[bool, int]:
        reported_peers = sum(link.reporter == missing.server for link in links)
        return history.is_leaderless(missing.server), len(missing.links) + reported_peers

    running = [
        missing
        for missing in _by_peer(links)
        if missing.server not in explained and _is_running(missing, history) and _is_at_fault(missing, links, history)
    ]
    if not running:
        return []
    worst = max(running, key=isolation)
    reporters = {link.reporter for link in worst.links}
    return [worst, *(other for other in running if other.server in reporters and isolation(other) == isolation(worst))]


def _is_at_fault(missing: _Missing, links: Sequence[_BrokenLink], history: History) -> bool:
    """Check that the reports about a running server aren't better explained by their reporters' own isolation."""
    if not history.is_leaderless(missing.server) and _has_only_leaderless_reporters(missing, history):
        return False
    reporter = missing.links[0].reporter
    lost_by_reporter = {link.peer for link in links if link.reporter == reporter and link.reason != "refused"}
    lost_by_server = {link.peer for link in links if link.reporter == missing.server} - {reporter}
    return len(missing.links) > 1 or len(lost_by_reporter) < 2 or bool(lost_by_server)


def _ran_while_unreachable(missing: _Missing, history: History) -> bool:
    """Check that a server was active during the failures, rather than after a pause that caused them."""
    failures = missing.failures
    end = failures[-1].time
    if len(failures) >= _SAMPLED_FAILURES:
        end = max(history.last_seen(link.reporter) for link in missing.links)
    signs = history.find(*_STRUGGLE_EVENTS, by=missing.server, after=missing.since - _DIAL_TIMEOUT_S)
    first_activity = signs[0].time if signs else history.last_seen(missing.server)
    end -= 2 * _CLOCK_ERROR_S
    return first_activity < end or history.was_active(missing.server, missing.since + _CLOCK_ERROR_S, end)


def _has_only_leaderless_reporters(missing: _Missing, history: History) -> bool:
    return all(history.is_leaderless(link.reporter) for link in missing.links)


def _is_running(missing: _Missing, history: History) -> bool:
    server = missing.server
    if history.final_stop(server):
        return False
    restarts = history.find("start", by=server, after=missing.since - _CLOCK_ERROR_S)
    since = min([missing.since, *(restart.time for restart in restarts)])
    if history.has_recovered(server, since) and history.before_restart(server):
        return True
    is_campaigning = history.is_leaderless(server) and history.last_seen(server) > missing.since - _DETECTION_S / 2
    return history.last_seen(server) > missing.since + _CLOCK_ERROR_S or (
        is_campaigning and "refused" not in missing.reasons
    )


def _running_server(missing: _Missing, servers: list[str], history: History, product: str) -> Conclusion:
    server = missing.server
    own_signs = history.find(*_STRUGGLE_EVENTS, by=server, after=missing.since)[-1:]
    restarts = history.find("start", by=server, after=missing.since - _DETECTION_S)
    has_restarted = restarts and history.before_restart(server)
    before, now = history.addresses(server)
    has_same_address = now and before == now
    if has_restarted and not has_same_address and missing.reasons & {*_LINK_REASONS, "refused"}:
        return _conclusion("moved", Confidence.LIKELY, missing, product, restarts[-1:])
    if missing.reasons & set(_LINK_REASONS) and _ran_while_unreachable(missing, history):
        conclusion = _conclusion("link-broken", Confidence.LIKELY, missing, product, own_signs)
        conclusion.servers = tuple(sorted(servers))
        return conclusion
    return _conclusion("peer-away", Confidence.SYMPTOM, missing, product)


def _silent_server(missing: _Missing, links: Sequence[_BrokenLink], history: History, product: str) -> Conclusion:
    server = missing.server
    if stop := history.final_stop(server):
        return _conclusion("shut-down", Confidence.PROVEN, missing, product, [stop])
    is_reporter_suspect = _may_be_reporters_fault(missing, links)
    own_failures = history.find("unreachable", by=server, after=missing.since - _DIAL_TIMEOUT_S)
    had_timeouts = any(failure["reason"] == "timeout" for failure in own_failures)
    if not _is_running(missing, history):
        if "refused" in missing.reasons and _has_more_than_refusals(missing, history):
            # A sealed server closes its cluster port, so only its own log tells the two apart.
            may_be_sealed = "unseal" in missing.failures[0].facts.procedures and not history.has_log(server)
            return _conclusion("down-or-sealed" if may_be_sealed else "down", Confidence.LIKELY, missing, product)
        if history.has_log(server) and missing.reasons == {"timeout"} and not (is_reporter_suspect or had_timeouts):
            cause = "no-answer" if missing.drops_connections else "unresponsive"
            return _conclusion(cause, Confidence.LIKELY, missing, product)
    conclusion = _conclusion("peer-away", Confidence.SYMPTOM, missing, product)
    if _has_only_leaderless_reporters(missing, history):
        conclusion.servers = ()  # The reporters may be the ones that are isolated.
    return conclusion


def _has_more_than_refusals(missing: _Missing, history: History) -> bool:
    """Check for a sign that the address is a live cluster's. An outdated address also refuses connections."""
    reporter = missing.links[0].reporter
    return (
        len(missing.links) > 1
        or history.has_log(missing.server)
        or history.has_lost_stream(reporter, missing.server)
        or any(event["reason"] == "closed" or _LOST_CONNECTION in event.text for event in missing.failures)
        or any(history.has_recovered(server, -inf) for server in (missing.server, reporter))
        or any(event["leader"] == missing.server for event in history.find("timeout", by=reporter))
    )


def _may_be_reporters_fault(missing: _Missing, links: Sequence[_BrokenLink]) -> bool:
    """Check whether the servers that miss a peer may be isolated themselves, because they miss others too."""
    reporters = {link.reporter for link in missing.links}
    other_losses = [link for link in links if link.peer != missing.server and link.reason != "refused"]
    if len(reporters) == 1:
        return any(link.reporter in reporters for link in other_losses)
    return reporters <= {link.reporter for link in other_losses if link.peer in reporters}


def _conclusion(
    cause: str, confidence: Confidence, missing: _Missing, product: str, own_signs: Sequence[Event] = ()
) -> Conclusion:
    failures = missing.failures
    first, last = failures[0], failures[-1]
    reporters = listed(sorted(link.reporter for link in missing.links))
    values = describe_failures(failures) | time_values(first, first.time)
    values |= {"server": reporters if cause == "peer-away" else missing.server, "reporters": reporters}
    if ":" in last["address"] and last["address"] != missing.server:
        values["address"] = values["peer_address"] = last["address"]
    return Conclusion(
        cause=catalog_for(product).causes[cause],
        confidence=confidence,
        servers=(missing.server,),
        values=values,
        evidence=[*sorted({first, last, *own_signs}, key=lambda event: (event.time, event.file, event.number))],
        start=first.time,
        end=last.time,
        is_ongoing=True,
        product=product,
    )
