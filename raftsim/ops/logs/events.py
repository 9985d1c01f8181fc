"""Parse log files into a time-ordered list of events, replacing addresses and IDs with server names."""

from __future__ import annotations

import os
import re
import zlib
from bisect import bisect
from collections import Counter, defaultdict
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, field
from datetime import UTC, datetime
from itertools import pairwise
from pathlib import Path
from typing import Final

from raftsim.ops.logs.classify_lines import LINE_BYTES, NO_YEAR, Line, blocks, first_time, known_lines
from raftsim.ops.logs.message_table import ANY_PROGRAM, TABLE
from raftsim.products.facts import Product
from raftsim.products.registry import FALLBACK, PRODUCTS
from raftsim.trace.file import open_decompressed

MAX_EVENTS: Final = 20_000  # Only the newest events are kept.
REPEATS: Final = 10  # After this many repeats of a message about the same peer, keep only one every REPEAT_S seconds.
REPEAT_S: Final = 30
ELECTION_S: Final = 15  # an upper bound for one election, with any product's default timeouts
STDIN: Final = "-"
UNNAMED: Final = "the server"

_NEW_ROLE: Final = frozenset({"leader", "follows", "follower", "quorum-lost", "start", "stop"})
_NO_LEADER: Final = ("no-leader", "no-peers", "not-member")
_ID_AND_ADDRESS: Final = re.compile(r"\{(?:Suffrage:)?(Voter|Nonvoter|Staging) (?:ID:)?(\S+) (?:Address:)?([^\s}]+)\}")
_ID_AND_ADDRESS_IN_JSON: Final = re.compile(r'"ID":"([^"]+)","Address":"([^"]+)"')
_SUFFIXES: Final = re.compile(r"(?:\.(?:log|txt|jsonl?|out|err|gz)(?:\.\d+)?|-\d{8,})+$")
_NO_NAME: Final = re.compile(rf"(?:{ANY_PROGRAM}|server|agent|syslog|messages|journal|logs?|out|\d*|-)")
_PRODUCT: Final = re.compile("|".join(rf"\b(?P<{name}>{signs})" for name, signs in TABLE["products"].items()))


class Unreadable(Exception):
    """Raised when a file can't be read. The message includes the filename."""


@dataclass(slots=True, eq=False)
class Event:
    """An event parsed from a log line.

    `words` is the message's fixed text, without any names. `voters` is set only for events that report a configuration.
    """

    time: float
    server: str
    kind: str
    fields: dict[str, str]
    file: str
    number: int
    text: str
    words: str
    product: str
    voters: tuple[str, ...] = ()

    @property
    def facts(self) -> Product:
        return PRODUCTS.get(self.product, FALLBACK)

    def __getitem__(self, name: str) -> str:
        return self.fields.get(name, "")


@dataclass(slots=True)
class ClockShift:
    """A correction that aligns one server's timestamps with the `reference` server's clock."""

    server: str
    reference: str
    by_s: float


@dataclass(slots=True)
class Logs:
    """The events parsed from a set of log files.

    `notes` lists caveats about the input to show to the user. `is_log` is true if any line has a timestamp.
    """

    events: list[Event] = field(default_factory=list)
    shifts: list[ClockShift] = field(default_factory=list)
    kept_from: float = 0.0  # Events before this time were dropped. It's 0 if all events were kept.
    lines: int = 0
    is_log: bool = False

    @property
    def notes(self) -> list[str]:
        notes = [
            f"The times of {shift.server} are shifted by {shift.by_s:+,.0f} s, to the clock of {shift.reference}."
            for shift in self.shifts
        ]
        if self.kept_from:
            notes.append(f"Lines before {clock(self.kept_from, date=True)} are left out: there are too many events.")
        return notes


def clock(time: float, *, date: bool = False, start: float = 0) -> str:
    """Format a timestamp as it appears in the logs.

    The date is included if `date` is true or if the time is more than an hour after `start`, the start of the incident.
    """
    if not time:
        return "an unknown time"
    timestamp = datetime.fromtimestamp(time, UTC)
    if not (date or 0 < start < time - 3600):
        return timestamp.strftime("%H:%M:%S")
    return timestamp.strftime("%b %d %H:%M:%S" if timestamp.year == NO_YEAR else "%Y-%m-%d %H:%M:%S")


def read_logs(paths: Sequence[str], progress: Callable[[str, int], None] = lambda _path, _bytes: None) -> Logs:
    """Parse log files into a time-ordered list of events.

    Calls `progress` with the current path and the number of bytes read. Raises Unreadable if a file can't be read.
    """
    reader = _Reader()
    for path, server in zip(paths, _file_names(paths), strict=True):
        try:
            reader.read(path, server, progress)
        except (OSError, EOFError, zlib.error) as error:
            raise Unreadable(f"{path}: can't read the file: {getattr(error, 'strerror', None) or error}") from None
    reader.drop_oldest()
    logs, by_source = reader.logs, defaultdict[tuple[str, str], list[Event]](list)
    _complete_years(logs.events)
    _attribute_to_forks(logs.events)
    for event in logs.events:
        by_source[event.file, event.server].append(event)
    for events in by_source.values():
        _order(events)
        _identify_servers(events)
    logs.events = [event for events in by_source.values() for event in events]
    _name_peers(logs.events, reader.addresses)
    logs.shifts = [shift for cluster in clusters(logs.events) for shift in _align_clocks(cluster)]
    logs.events.sort(key=lambda event: event.time)
    logs.kept_from = reader.kept_from
    return logs


def _file_names(paths: Sequence[str]) -> list[str]:
    """Derive a server name from each path. For example, both `n1.log` and `n1/nomad.log` can refer to n1."""
    stems = [_SUFFIXES.sub("", Path(path).name) for path in paths]
    directories = [Path(path).absolute().parent.name for path in paths]
    if len(set(stems)) < len(set(zip(directories, stems, strict=True))):
        return directories if len(set(stems)) == 1 else [f"{a}/{b}" for a, b in zip(directories, stems, strict=True)]
    return [UNNAMED if len(set(stems)) == 1 and _NO_NAME.fullmatch(stem) else stem for stem in stems]


class _Reader:
    def __init__(self) -> None:
        self.logs = Logs()
        self.addresses: dict[str, str] = {}  # keyed by server ID
        self.kept_from = 0.0
        self._zone: float | None = None  # All times are converted to the first UTC offset that appears in the logs.
        # For each server and message, the repeat count and the time of the last line that was kept.
        self._repeats = defaultdict[str, dict[tuple[str, ...], tuple[int, float]]](dict)

    def read(self, path: str, server: str, progress: Callable[[str, int], None]) -> None:
        lines = size = 0
        time, product = 0.0, ""
        with open_decompressed(os.dup(0) if path == STDIN else path) as file:
            for block in blocks(file):
                self.logs.is_log = self.logs.is_log or first_time(block[:LINE_BYTES]) is not None
                for line in known_lines(block, lines):
                    if line.time is None and time and line.message.kind == "stop":
                        # This line is printed on exit, and there's no way to tell how long after the previous line that
                        # was.
                        continue
                    time = self._time(line) or time
                    if not self._is_repeated(line, line.host or server, time):
                        product_match = _PRODUCT.search(line.text)
                        product = (product_match and product_match.lastgroup) or product
                        self._add(line, path, line.host or server, time, product)
                lines, size = lines + block.count(b"\n") + (not block.endswith(b"\n")), size + len(block)
                progress(path, size)
                if len(self.logs.events) > 2 * MAX_EVENTS:
                    self.drop_oldest()
        self.logs.lines += lines

    def _time(self, line: Line) -> float | None:
        if line.time is None or line.zone is None:
            return line.time
        self._zone = line.zone if self._zone is None else self._zone
        return line.time - line.zone + self._zone

    def _is_repeated(self, line: Line, server: str, time: float) -> bool:
        repeats = self._repeats[server]
        if line.message.kind in _NEW_ROLE:
            repeats.clear()
        key = (line.message.words, line.fields.get("peer", ""), line.fields.get("reason", ""))
        count, last_kept_time = repeats.get(key, (0, time))
        if count >= REPEATS and abs(time - last_kept_time) < REPEAT_S:
            return True
        repeats[key] = (count + 1 if abs(time - last_kept_time) < 2 * REPEAT_S else 1), time
        return False

    def _add(self, line: Line, path: str, server: str, time: float, product: str) -> None:
        kind = "follows" if line.message.kind == "follower" and line.fields.get("leader") else line.message.kind
        event = Event(time, server, kind, line.fields, path, line.number, line.text, line.message.label, product)
        servers = _ID_AND_ADDRESS.findall(line.text)
        self.addresses.update((id, address) for _, id, address in servers)
        self.addresses.update(_ID_AND_ADDRESS_IN_JSON.findall(line.text))
        if kind in ("config", "change"):
            # Etcd prints IDs in decimal in this message.
            ids = [f"{int(id):x}" for id in line.fields.pop("ids", "").split()]
            event.voters = (*ids, *(address for suffrage, _, address in servers if suffrage == "Voter"))
        self.logs.events.append(event)

    def drop_oldest(self) -> None:
        events = self.logs.events
        if len(events) > MAX_EVENTS:
            newest = sorted(events, key=lambda event: event.time)[-MAX_EVENTS:]
            self.kept_from, retained = newest[0].time, set(newest)
            events[:] = [event for event in events if event in retained]
            self._repeats.clear()
            self.addresses = dict(list(self.addresses.items())[-MAX_EVENTS:])


def _attribute_to_forks(events: Sequence[Event]) -> None:
    """If any line is from a fork, assign the original product's lines to that fork, because most lines look alike."""
    products = {event.product for event in events}
    forks = {facts.fork_of: key for key, facts in PRODUCTS.items() if facts.fork_of and key in products}
    for event in events:
        event.product = forks.get(event.product, event.product)


def _complete_years(events: Sequence[Event]) -> None:
    """Fill in the year for syslog timestamps, using the latest year in the other lines."""
    timestamps = {event: datetime.fromtimestamp(event.time, UTC) for event in events if event.time}
    year = max((timestamp.year for timestamp in timestamps.values()), default=NO_YEAR)
    for event, timestamp in timestamps.items():
        if timestamp.year == NO_YEAR:
            event.time += (timestamp.replace(year=year, day=1) - timestamp.replace(day=1)).total_seconds()


def _order(events: list[Event]) -> None:
    """Put the events from one log in chronological order.

    A timestamp with only whole seconds can appear to be earlier than the previous line's. It's adjusted to preserve the
    order.
    """
    times = [(a.time, b.time) for a, b in pairwise(events)]
    is_ascending_counts = Counter(b > a for a, b in times if a != b and min(a, b) != int(max(a, b)))
    if is_ascending_counts[False] > is_ascending_counts[True]:
        events.sort(key=lambda event: -event.number)
    # After a restart, gossip can replay an outdated leader announcement.
    events[:] = [a for a, b in pairwise([*events, events[-1]]) if a.kind != "announced" or b.kind not in _NO_LEADER]
    first_time_s = next((event.time for event in events if event.time), 0.0)
    product = next((event.product for event in events if event.product), "")
    previous_time_s = 0.0
    for event in events:
        event.time = previous_time_s = (
            previous_time_s if 0 < previous_time_s - event.time < 1 else event.time or first_time_s
        )
        event.product = event.product or product


def _identify_servers(events: Sequence[Event]) -> None:
    """Identify servers by the address or ID that they log for themselves.

    This is needed when the filename doesn't identify the server, or when one file contains lines from several servers.
    """
    self_identified = [n for n, event in enumerate(events) if event["me"]]
    if not self_identified or len({event.product for event in events}) > 1:
        return
    changes = [(a, b) for a, b in pairwise(self_identified) if events[a]["me"] != events[b]["me"]]
    gaps = [0, *(b.time - a.time for a, b in pairwise(events))]
    # It's a single server if the address or ID changes only on startup and the timestamps don't jump backward at that
    # point.
    if all(min(gaps[a + 1 : b + 1]) > -1 and any(e.kind == "start" for e in events[a : b + 2]) for a, b in changes):
        for event in events:
            event.server = events[self_identified[-1]]["me"] if event.server == UNNAMED else event.server
        return
    # One server's lines end where the timestamps jump backward or, failing that, at the longest gap.
    boundaries = [max(range(a + 1, b + 1), key=lambda n: (gaps[n] < -1, gaps[n])) for a, b in changes]
    names = [events[self_identified[0]]["me"], *(events[b]["me"] for _, b in changes)]
    for n, event in enumerate(events):
        event.server = names[bisect(boundaries, n)]


def _name_peers(events: Sequence[Event], addresses: dict[str, str]) -> None:
    """Replace IDs and addresses with server names. The peer's address is preserved in the `address` field."""
    names = {event["me"]: event.server for event in events if event["me"]}
    servers = {event.server for event in events}
    # JSON logs omit the server's own address. If there's a log for every server, a server's address is the only one
    # that its log never mentions.
    for server in sorted(servers - set(names.values())) * 2 if len(servers) == len(set(addresses.values())) > 2 else ():
        peers = {event[key] for event in events if event.server == server for key in ("peer", "leader")}
        unclaimed = set(addresses.values()) - {addresses.get(peer, peer) for peer in peers} - names.keys()
        if len(unclaimed) == 1 and server not in names.values():
            names[unclaimed.pop()] = server
    # Otherwise, if a server steps down soon after its peers time out on an unidentified leader, it must be that leader.
    roles = [event for event in events if event.kind in ("leader", "deposed") or event["leader"]]
    last_timeout = None
    for event in sorted(roles, key=lambda event: event.time):
        if event.kind == "timeout" and event["leader"] not in names:
            last_timeout = event
        elif (
            last_timeout
            and event.server not in (last_timeout.server, *names.values())
            and event.kind in ("leader", "deposed")
        ):
            was_leader = event.kind == "deposed" and event.time - last_timeout.time < 2 * REPEAT_S
            names.setdefault(last_timeout["leader"] if was_leader else event.server, event.server)

    def name(identifier: str) -> str:
        address = addresses.get(identifier, identifier)
        return identifier if identifier in servers else names.get(address, address)

    for id, address in addresses.items():
        if len(id) < 30 and id != address:  # A short ID is a name chosen by an operator, not a UUID.
            names.setdefault(address, id)
    for event in events:
        event.voters = tuple(map(name, event.voters))
        event.fields["address"] = addresses.get(event["peer"], event["peer"])
        event.fields |= {key: name(event[key]) for key in ("peer", "leader") if event[key]}
        if event.kind == "timeout" and event["leader"] == event.server:
            event.kind = "deposed"


def clusters(events: Sequence[Event]) -> list[list[Event]]:
    """Split events into clusters, which are groups of servers that never mention each other.

    A group is a cluster only if its voters are known or it includes logs from several servers. If there are
    fewer than two such groups, all events stay together.
    """
    mentioned = defaultdict[str, set[str]](set)
    for event in events:
        mentioned[event.server] |= {event.server, event["peer"], event["leader"], *event.voters} - {""}
    groups: list[set[str]] = []
    for names in (names for names in mentioned.values() if len(names) > 1):
        groups = [
            *(other_group for other_group in groups if not other_group & names),
            names.union(*(other_group for other_group in groups if other_group & names)),
        ]
    groups = [
        other_group
        for other_group in groups
        if len(other_group & mentioned.keys()) > 1 or any(e.voters and e.server in other_group for e in events)
    ]
    groups = [*groups, set(mentioned).difference(*groups)] if len(groups) > 1 else [set(mentioned)]
    return [[event for event in events if event.server in group] for group in groups]


def _election_observations(events: Sequence[Event]) -> Iterator[tuple[Event, Event, bool]]:
    """Yield pairs of simultaneous events, where one server saw an election end and another server won it.

    The third value is whether both events definitely refer to the same election. A pre-vote doesn't increase the term,
    so with pre-vote, a matching term is conclusive only if one of the two servers has just rejected the other's vote
    request.
    """
    wins = defaultdict[tuple[str, str], list[Event]](list)
    campaigns: dict[str, Event] = {}
    observations: list[tuple[Event, str]] = []
    rejections: dict[str, Event] = {}  # each server's most recent rejection
    # Maps the event that ends an election to the peer whose vote request was rejected during that election.
    rejected_peer: dict[Event, str] = {}
    for event in events:
        campaign = campaigns.pop(event.server, None) if event.kind in _NEW_ROLE else None
        term = event["term"] or (campaign["term"] if campaign and event.time - campaign.time < ELECTION_S else "")
        if (rejection := rejections.get(event.server)) and event.time - rejection.time < ELECTION_S:
            rejected_peer[event] = rejection["peer"]
        if event.kind in ("candidate", "has-leader"):
            (campaigns if event.kind == "candidate" else rejections)[event.server] = event
        elif event.kind == "leader" and term:
            wins[event.product, event.fields.setdefault("term", term)].append(event)
        elif event.kind in ("vote", "follows") or (event.kind == "follower" and not event["term"]):
            observations.append((event, term))
    has_pre_vote = any(event.kind == "pre-vote" for event in events)
    for event, term in observations:
        reported_leader = event["leader"] or event["peer"]
        match wins.get((event.product, term)):
            case [win] if win.server != event.server and reported_leader in ("", win.server):
                had_rejection = rejected_peer.get(win) == event.server or rejected_peer.get(event) == win.server
                yield event, win, bool(event["term"]) or not has_pre_vote or had_rejection


def _align_clocks(events: Sequence[Event]) -> list[ClockShift]:
    """Correct clock skew by comparing when a server saw an election end with when the winner did.

    A server that learns about a new leader late may just have been paused or isolated. A delay is therefore treated as
    skew only if the server took part in that election, or if the delay matches a time zone difference.
    """
    shifts = []
    aligned = set[str]()
    for observation, win, is_certain in sorted(
        _election_observations(events), key=lambda pair: abs(pair[0].time - pair[1].time)
    ):
        offset_s = observation.time - win.time
        is_zone = abs(offset_s) > 1000 and abs((offset_s + 450) % 900 - 450) < 5
        is_early = offset_s < (-ELECTION_S if observation.kind == "follower" else -1.5)
        is_late = offset_s > ELECTION_S and (observation.kind == "vote" or not observation["term"])
        is_skewed = is_zone or (is_certain and (is_early or is_late))
        if not {observation.server, win.server} <= aligned and (is_skewed or abs(offset_s) <= ELECTION_S):
            shifted, reference, shift_s = (
                (win, observation, offset_s) if observation.server in aligned else (observation, win, -offset_s)
            )
            aligned |= {observation.server, win.server}
            if is_skewed:
                shifts.append(ClockShift(server=shifted.server, reference=reference.server, by_s=shift_s))
                for event in events:
                    event.time += shift_s if event.server == shifted.server else 0
    return shifts


def anonymize(logs: Logs) -> None:
    """Replace names, addresses, and IDs with aliases.

    Each line is reduced to the parts that raftsim recognizes, because the rest could contain any kind of identifying
    information.
    """
    aliases = defaultdict[str, dict[str, str]](dict)

    def alias(kind: str, original: str) -> str:
        if not original or (
            kind == "address" and re.fullmatch(r"(?:127[\d.]+|0\.0\.0\.0|\[::1?\]|localhost):\d+", original)
        ):
            return original
        port = ":0" if kind == "address" and ":" in original else ""
        return aliases[kind].setdefault(original, f"{kind}-{len(aliases[kind]) + 1}{port}")

    kinds = {"peer": "server", "leader": "server", "me": "address", "address": "address"}
    for event in logs.events:
        event.server, event.file = alias("server", event.server), alias("file", event.file)
        event.voters = tuple(alias("server", voter) for voter in event.voters)
        event.fields = {
            key: alias(kinds[key], value) if key in kinds else value
            for key, value in event.fields.items()
            if value
            and (key in (*kinds, "reason", "what") or re.fullmatch(r"(?:\d+(?:\.\d+)?[a-zµ]{0,2}){1,3}", value))
        }
        field_texts = (f"{key}={value}" for key, value in event.fields.items() if key not in ("me", "address"))
        event.text = " ".join((clock(event.time), event.words, *field_texts))
    for shift in logs.shifts:
        shift.server = alias("server", shift.server)
        shift.reference = alias("server", shift.reference)
