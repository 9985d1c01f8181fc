"""Answer questions about what each server in a cluster was doing, based on the events in its log."""

import re
from bisect import bisect
from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from functools import cached_property
from math import inf
from typing import Final

from raftsim.ops.logs.diagnosis.conclusion import Quote
from raftsim.ops.logs.events import ELECTION_S, REPEAT_S, Event
from raftsim.ops.logs.incidents import CAMPAIGN_EVENTS, HAS_LEADER_EVENTS, Incident
from raftsim.ops.logs.log_line import LogLine

QUIET_S: Final = 3 * REPEAT_S  # A problem that servers retry has ended if it isn't logged for this long.
_STARTUP_S: Final = 120  # Servers that start together have found each other after this long.
_LEADERLESS_EVENTS: Final = (*CAMPAIGN_EVENTS, "no-peers", "not-member", "quorum-lost")
# Only a server that is in contact with a leader logs these.
_CONTACT_EVENTS: Final = ("leader", "acquired", "follows", "behind", "installed")
_ADDRESS_EVENTS: Final = ("listens", "follower", "follows", "candidate", "leader")
_LOST_STREAM: Final = re.compile("lost (?:the )?TCP streaming connection")
_WILDCARD_HOSTS: Final = ("0.0.0.0", "[::]", "::")


class History:
    """The events of one product's servers, and the time span that each server's log covers."""

    def __init__(self, events: Sequence[Event], lines: Iterable[LogLine], names: Mapping[str, str]) -> None:
        self._all = Incident(events=list(events))
        self._by_server, self._by_peer = defaultdict[str, Incident](Incident), defaultdict[str, Incident](Incident)
        self._by_server_and_kind = defaultdict[tuple[str, str], list[int]](list)  # positions in the list of events
        for position, event in enumerate(events):
            self._by_server[event.server].events.append(event)
            self._by_peer[event["peer"]].events.append(event)
            self._by_server_and_kind[event.server, event.kind].append(position)
        self._by_location = {(event.file, event.number): event for event in events}
        self._last_reached = {event["peer"]: event.time for event in events if event.kind == "reached"}
        self._names = {event["address"]: event["peer"] for event in events if event["address"]} | dict(names)

        self._last_seen: dict[str, float] = {}
        self._line_times = defaultdict[str, list[float]](list)
        own_lines: list[Quote] = [*events, *(line for line in lines if line.own)]
        for line in own_lines:
            self._last_seen[line.server] = max(line.time, self._last_seen.get(line.server, 0.0))
            self._line_times[line.server].append(line.time)
        self._lost_streams = [line for line in own_lines if _LOST_STREAM.search(line.text)]

    def find(self, *kinds: str, by: str = "", peer: str = "", after: float = -inf) -> list[Event]:
        """Return events like `Incident.find`."""
        candidates = self._by_server[by] if by else self._by_peer[peer] if peer else self._all
        return candidates.find(*kinds, peer=peer, after=after)

    @property
    def servers(self) -> list[str]:
        """The servers whose logs were read."""
        return sorted(self._last_seen)

    def has_log(self, server: str) -> bool:
        return server in self._last_seen

    def is_identified(self, server: str) -> bool:
        """Check whether a server's address or ID is known."""
        return any(event["me"] for event in self._by_server[server].events) or bool(self._by_peer[server].events)

    def has_lost_stream(self, server: str, peer: str) -> bool:
        """Check whether a server logged the loss of an established connection to a peer."""
        return any(line.server == server and peer in line.text for line in self._lost_streams)

    def is_event(self, line: LogLine) -> bool:
        return (line.file, line.number) in self._by_location

    def event_peer(self, line: LogLine) -> str:
        """Return the peer that the timeline found in a line, or ""."""
        event = self._by_location.get((line.file, line.number))
        return event["peer"] if event else ""

    def last_seen(self, server: str) -> float:
        return self._last_seen.get(server, -inf)

    def was_active(self, server: str, start: float, end: float) -> bool:
        """Check whether a server logged anything during a period."""
        return any(start < time < end for time in self._line_times[server])

    def addresses(self, server: str) -> tuple[str, str]:
        """Return the address that a server logged for itself before and after its latest start, or "" if unknown."""
        start = self.last(server, "start")
        if start is None:
            return "", ""
        return _own_address(self.before_restart(server)), _own_address(
            self.find(*_ADDRESS_EVENTS, by=server, after=start.time)
        )

    def name(self, identifier: str) -> str:
        """Return the name of the server with this ID, address, or gossip name, or "" if it's not a known server."""
        for name in (identifier, identifier.rpartition(".")[0]):
            if self.has_log(name):
                return name
        return self._names.get(identifier) or self._names_by_host.get(_host(identifier), "")

    @cached_property
    def _names_by_host(self) -> dict[str, str]:
        by_host = defaultdict[str, set[str]](set)
        for address, name in self._names.items():
            by_host[_host(address)].add(name)
        return {host: names.pop() for host, names in by_host.items() if len(names) == 1}

    def last(self, server: str, *kinds: str, before: float = inf) -> Event | None:
        """Return a server's latest event of one of these kinds."""
        events, latest = self._all.events, -1
        for kind in kinds:
            positions = self._by_server_and_kind.get((server, kind), [])
            if count := bisect(positions, before, key=lambda position: events[position].time):
                latest = max(latest, positions[count - 1])
        return events[latest] if latest >= 0 else None

    def has_elected_leader(self, after: float) -> bool:
        return self._last_election_time >= after

    @cached_property
    def _last_election_time(self) -> float:
        return max((event.time for event in self.find("leader")), default=-inf)

    def final_stop(self, server: str) -> Event | None:
        """Return the event that shut a server down, unless the server ran again afterward."""
        stop = self.last(server, "stop", "start")
        if stop is None or stop.kind != "stop" or self.last_seen(server) > stop.time + 2 * REPEAT_S:
            return None
        return stop

    def is_leaderless(self, server: str) -> bool:
        """Check whether a server's log ends while it's looking for a leader."""
        sign = self.last(server, *_LEADERLESS_EVENTS)
        if (
            sign is None
            or self.has_recovered(server, sign.time - 0.001)
            or self.find("stop", by=server, after=sign.time)
        ):
            return False
        followed = self.last(server, "follower")
        if followed is None or followed.time < sign.time:
            return True
        # A server also becomes a follower when it steps down, and etcd does when it sees a higher term.
        is_ambiguous = sign.kind == "quorum-lost" or followed["term"]
        return bool(is_ambiguous) and self.last_seen(server) - sign.time <= ELECTION_S

    def has_recovered(self, server: str, after: float) -> bool:
        """Check whether a server was in contact with a leader after this time."""
        contact = self.last(server, *_CONTACT_EVENTS, "announced")
        return bool(contact and contact.time > after) or self._last_reached.get(server, -inf) > after

    def next_start(self, line: Quote) -> Event | None:
        """Return the latest start of the server that wrote a line, if that came after the line."""
        start = self.last(line.server, "start")
        if start is None:
            return None
        # A panic has no timestamp, and some lines have only whole seconds.
        is_close = start.file == line.file and (not line.time or abs(start.time - line.time) <= 1)
        return start if (start.number > line.number if is_close else start.time > line.time) else None

    def before_restart(self, server: str) -> list[Event]:
        """Return a server's events from before its latest start."""
        start, events = self.last(server, "start"), self._by_server[server].events
        earlier = events[: events.index(start)] if start else []
        return [event for event in earlier if start and (event.file, event.number) != (start.file, start.number)]

    def is_shutting_down(self, server: str, time: float) -> bool:
        event = self.last(server, "stop", "start", before=time + 1)
        return event is not None and event.kind == "stop" and time - event.time <= 2 * REPEAT_S

    def is_starting_up(self, server: str, start: float, end: float) -> bool:
        """Check whether a period lies between a server's start and shortly after the cluster first had a leader."""
        started = self.last(server, "start", before=end + _STARTUP_S)
        if started is None or not started.time - _STARTUP_S <= start <= end <= started.time + _STARTUP_S:
            return False
        contacts = [
            *self.find(*HAS_LEADER_EVENTS, "behind", "installed", by=server, after=started.time)[:1],
            *self.find("reached", peer=server, after=started.time)[:1],
        ]
        return bool(contacts) and end <= min(contact.time for contact in contacts) + 2


def _own_address(events: Sequence[Event]) -> str:
    addresses = (event["listener"] or event["me"] for event in reversed(events))
    return next((address for address in addresses if ":" in address and _host(address) not in _WILDCARD_HOSTS), "")


def _host(address: str) -> str:
    return address.rpartition(":")[0] or address
