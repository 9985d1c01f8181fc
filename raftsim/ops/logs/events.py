"""The result of reading logs: the Raft timeline, the catalog matches, and the digest."""

from collections import defaultdict
from collections.abc import Sequence
from dataclasses import dataclass, field
from datetime import UTC, datetime
from typing import Final

from raftsim.base.phrases import counted
from raftsim.ops.logs.context_lines import ContextLines
from raftsim.ops.logs.digest import Digest
from raftsim.ops.logs.matches import Matches
from raftsim.ops.logs.reading.blocks import MAX_LINE_BYTES
from raftsim.ops.logs.reading.sources import Problem
from raftsim.ops.logs.reading.timestamps import NO_YEAR
from raftsim.products.facts import Product
from raftsim.products.registry import FALLBACK, PRODUCTS

REPEAT_S: Final = 30  # The timeline has one line for a message that repeats within this time.
ELECTION_S: Final = 15  # an upper bound for one election, with any product's default timeouts
UNNAMED: Final = "the server"
NEW_ROLE_EVENTS: Final = frozenset({"leader", "follows", "follower", "quorum-lost", "start", "stop"})

_LISTED_PROBLEMS: Final = 5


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
    distribution: str = ""
    copy_of: str = ""  # the server whose log this line's file repeats under another name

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
    """Everything that was read from a set of log files."""

    events: list[Event] = field(default_factory=list)
    matches: Matches = field(default_factory=Matches)
    digest: Digest = field(default_factory=Digest)
    context: ContextLines = field(default_factory=ContextLines)
    names: dict[str, str] = field(default_factory=dict)
    """The server's name for each address and ID that could be attributed."""
    products: list[str] = field(default_factory=list)
    distribution: str = ""
    shifts: list[ClockShift] = field(default_factory=list)
    problems: list[Problem] = field(default_factory=list)
    kept_from: float = 0.0
    """Events before this time were dropped. It's 0 if all events were kept."""
    omitted_lines: int = 0
    truncated_lines: int = 0
    skipped_files: int = 0
    """The number of text files in directories and archives that don't look like logs."""
    lines: int = 0
    is_log: bool = False
    """Whether any line has a timestamp, a level, or an error."""

    @property
    def notes(self) -> list[str]:
        """Caveats about the input, for the user."""
        notes = [
            f"Timestamps from {shift.server} were shifted by {shift.by_s:+,.0f} s to match {shift.reference}'s clock."
            for shift in self.shifts
        ]
        if self.kept_from:
            start = clock(self.kept_from, date=True)
            notes.append(f"The timeline starts at {start}, because the logs have too many events.")
        if self.omitted_lines:
            notes.append(
                f"Skipped {counted(self.omitted_lines, 'line')}, because there are too many distinct messages."
            )
        if self.truncated_lines:
            notes.append(f"Truncated {counted(self.truncated_lines, 'line')} to {MAX_LINE_BYTES // 1024} KiB.")
        if self.skipped_files:
            files = counted(self.skipped_files, "text file")
            notes.append(f"Skipped {files} with no log lines near the start. To read such a file, pass its name.")
        notes += [f"Couldn't read all of {name}: {reason}." for name, reason in self.problems[:_LISTED_PROBLEMS]]
        if unlisted := self.problems[_LISTED_PROBLEMS:]:
            notes.append(f"Couldn't read all of {counted(len(unlisted), 'more file')}.")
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


def clusters(events: Sequence[Event]) -> list[list[Event]]:
    """Split events into clusters, which are groups of servers that never mention each other.

    A group is a cluster only if its voters are known or it includes logs from several servers. If there are fewer than
    two such groups, all events stay together.
    """
    group_of = _connected_groups(events)
    servers = defaultdict[str, set[str]](set)
    for event in events:
        servers[group_of[event.server]].add(event.server)
    confirmed = {group for group, members in servers.items() if len(members) > 1}
    confirmed |= {group_of[event.server] for event in events if set(event.voters) - {event.server}}
    if len(confirmed) < 2:
        return [list(events)]
    by_group = defaultdict[str, list[Event]](list)
    others: list[Event] = []
    for event in events:
        group = group_of[event.server]
        (by_group[group] if group in confirmed else others).append(event)
    return [*by_group.values(), others]


def _connected_groups(events: Sequence[Event]) -> dict[str, str]:
    """Map each name to one representative of all the names that are linked to it by mentions."""
    links = defaultdict[str, set[str]](set)
    for event in events:
        for name in filter(None, (event.server, event["peer"], event["leader"], *event.voters)):
            links[event.server].add(name)
            links[name].add(event.server)
    group_of = {"": ""}
    for representative in links:
        unvisited = [representative]
        while unvisited:
            if (name := unvisited.pop()) not in group_of:
                group_of[name] = representative
                unvisited += links[name]
    return group_of
