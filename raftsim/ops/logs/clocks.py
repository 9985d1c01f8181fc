"""Put events in order, despite missing years, coarse timestamps, reversed logs, and clock skew."""

from collections import defaultdict
from collections.abc import Iterator, Sequence
from datetime import UTC, datetime
from itertools import pairwise
from typing import Final, NamedTuple

from raftsim.ops.logs.events import ELECTION_S, NEW_ROLE_EVENTS, ClockShift, Event
from raftsim.ops.logs.log_line import LogLine
from raftsim.ops.logs.reading.timestamps import with_year

_ZONE_STEP_S: Final = 900  # Time zones differ by multiples of this.
_ZONE_TOLERANCE_S: Final = 5
_ROUNDING_S: Final = 1.5


class _Sighting(NamedTuple):
    """One server saw an election end, and another won it. `is_certain` if it was definitely the same election."""

    observation: Event
    win: Event
    is_certain: bool


def complete_years(lines: Sequence[Event | LogLine]) -> None:
    """Fill in the year for timestamps that lack one, using the latest year in the other lines."""
    year = datetime.fromtimestamp(max((line.time for line in lines), default=0), UTC).year
    for line in lines:
        if line.time:
            line.time = with_year(line.time, year)


def put_in_order(events: list[Event]) -> None:
    """Put the events from one log in chronological order.

    A timestamp with only whole seconds can appear to be earlier than the previous line's. It's adjusted to preserve the
    order.
    """
    if _is_newest_first(events):
        events.sort(key=lambda event: -event.number)
    first_time = next((event.time for event in events if event.time), 0.0)
    previous_time = 0.0
    for event in events:
        is_rounded_down = 0 < previous_time - event.time < 1
        event.time = previous_time = previous_time if is_rounded_down else event.time or first_time


def _is_newest_first(events: Sequence[Event]) -> bool:
    times = pairwise(event.time for event in events)
    steps = [second - first for first, second in times if min(first, second) != int(max(first, second))]
    return sum(step < 0 for step in steps) > sum(step > 0 for step in steps)


def find_clock_shifts(events: Sequence[Event]) -> list[ClockShift]:
    """Measure clock skew in a cluster by comparing when a server saw an election end with when the winner did."""
    shifts = []
    aligned: dict[str, float] = {}  # the shift of each server whose clock has been compared
    for sighting in sorted(_sightings(events), key=lambda sighting: abs(sighting.observation.time - sighting.win.time)):
        observer, winner = sighting.observation.server, sighting.win.server
        delay_s = sighting.observation.time + aligned.get(observer, 0) - sighting.win.time - aligned.get(winner, 0)
        is_skewed = _is_skew(sighting, delay_s)
        if (observer in aligned and winner in aligned) or not (is_skewed or abs(delay_s) <= ELECTION_S):
            continue
        shift = ClockShift(winner, observer, delay_s) if observer in aligned else ClockShift(observer, winner, -delay_s)
        aligned.setdefault(shift.reference, 0)
        aligned[shift.server] = shift.by_s if is_skewed else 0
        if is_skewed:
            shifts.append(shift)
    return shifts


def _is_skew(sighting: _Sighting, delay_s: float) -> bool:
    """Return whether only a wrong clock explains the delay.

    A server that learns about a new leader late may just have been paused or isolated. A delay is therefore treated as
    skew only if the server took part in that election, or if the delay matches a time zone difference.
    """
    observation = sighting.observation
    zones = round(delay_s / _ZONE_STEP_S)
    is_zone = abs(zones) > 1 and abs(delay_s - zones * _ZONE_STEP_S) < _ZONE_TOLERANCE_S
    is_early = delay_s < -(ELECTION_S if observation.kind == "follower" else _ROUNDING_S)
    is_late = delay_s > ELECTION_S and (observation.kind == "vote" or not observation["term"])
    return is_zone or (sighting.is_certain and (is_early or is_late))


def _sightings(events: Sequence[Event]) -> Iterator[_Sighting]:
    """Pair each server's view of an election's end with the winner's.

    A pre-vote doesn't increase the term, so with pre-vote, a matching term is conclusive only if one of the two servers
    has just rejected the other's vote request.
    """
    terms, rejected_peers = _terms(events), _rejected_peers(events)
    wins = defaultdict[tuple[str, str], list[Event]](list)
    for event in events:
        if event.kind == "leader" and terms[event]:
            wins[event.product, event.fields.setdefault("term", terms[event])].append(event)
    has_pre_vote = any(event.kind == "pre-vote" for event in events)
    for event in events:
        is_observation = event.kind in ("vote", "follows") or (event.kind == "follower" and not event["term"])
        reported_leader = event["leader"] or event["peer"]
        match wins.get((event.product, terms[event])):
            case [win] if is_observation and win.server != event.server and reported_leader in ("", win.server):
                had_rejection = rejected_peers.get(win) == event.server or rejected_peers.get(event) == win.server
                yield _Sighting(event, win, bool(event["term"]) or not has_pre_vote or had_rejection)


def _terms(events: Sequence[Event]) -> dict[Event, str]:
    """Return each event's term. An event that ends a recent campaign has that campaign's term."""
    terms = {}
    campaigns: dict[str, Event] = {}
    for event in events:
        campaign = campaigns.pop(event.server, None) if event.kind in NEW_ROLE_EVENTS else None
        campaign_term = campaign["term"] if campaign and event.time - campaign.time < ELECTION_S else ""
        terms[event] = event["term"] or campaign_term
        if event.kind == "candidate":
            campaigns[event.server] = event
    return terms


def _rejected_peers(events: Sequence[Event]) -> dict[Event, str]:
    """Return the peer whose vote request a server rejected shortly before each event."""
    peers = {}
    rejections: dict[str, Event] = {}
    for event in events:
        rejection = rejections.get(event.server)
        if rejection and event.time - rejection.time < ELECTION_S:
            peers[event] = rejection["peer"]
        if event.kind == "has-leader":
            rejections[event.server] = event
    return peers
