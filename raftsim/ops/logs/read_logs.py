"""Read log files into a timeline, catalog matches, and a digest.

The files are read once. Products, servers, and clocks depend on lines in all files, so they're resolved afterward, and
only then are the kept lines matched against the catalogs.
"""

from collections import defaultdict, deque
from collections.abc import Callable, Sequence
from functools import partial
from itertools import pairwise
from typing import Final

from raftsim.base.input.registry import reader
from raftsim.ops.logs.classify_lines import MESSAGES
from raftsim.ops.logs.clocks import complete_years, find_clock_shifts, put_in_order
from raftsim.ops.logs.cluster_setup import without_setup
from raftsim.ops.logs.context_lines import (
    ENDING_LINES,
    HINT_KEYWORDS,
    SHORT_INPUT_LINES,
    ContextLines,
    hints_at_trouble,
)
from raftsim.ops.logs.copies import mark_copies
from raftsim.ops.logs.events import UNNAMED, Event, Logs, clusters
from raftsim.ops.logs.log_line import Level, LogLine
from raftsim.ops.logs.matches import catalog_literals
from raftsim.ops.logs.reading.file_names import server_names
from raftsim.ops.logs.reading.formats import STACK_FRAME, looks_like_error
from raftsim.ops.logs.reading.kept_lines import KeptLines
from raftsim.ops.logs.reading.parsed_line import ParsedLine
from raftsim.ops.logs.reading.product_detection import Detection, Origin, Writer, is_client_logger, is_embedded_client
from raftsim.ops.logs.reading.scan import ScannedLine, Scanner
from raftsim.ops.logs.reading.selection import Selector
from raftsim.ops.logs.reading.sources import BINARY, Problem, Source, Unreadable, read_sources
from raftsim.ops.logs.reading.timestamps import Timestamp
from raftsim.ops.logs.server_identity import assign_servers, identify_servers, name_peers
from raftsim.ops.logs.timeline import Timeline, longest_gap_s

MAX_ORIGINS: Final = 20_000  # Further hosts and programs in a file are treated as one.
_NO_LEADER_EVENTS: Final = ("no-leader", "no-peers", "not-member")

Progress = Callable[[str, int], None]


@reader(Unreadable, example="2024-03-01T10:00:00.000Z [WARN]  nomad.raft: failed to contact: time=1s", filename="a.log")
@reader(Unreadable, example='[{"level": "warn", "ts": "2024-03-01T10:00:00Z", "msg": "slow"}]', filename="a.json")
def read_logs(paths: Sequence[str], progress: Progress = lambda _path, _bytes: None, *, product: str = "") -> Logs:
    """Read files, directories, and archives. `product` names a product or a distribution to override the detection.

    Calls `progress` with the current path and the number of bytes read. Raises Unreadable if nothing can be read from
    one of the paths because of an error.
    """
    logs, collector = Logs(), _Collector()
    for path in paths:
        lines_before = collector.scanner.lines
        problems = read_sources(path, partial(collector.read, progress=partial(progress, path)))
        if collector.scanner.lines == lines_before:
            # A wildcard such as /var/log/* also matches binary files.
            _raise_first([problem for problem in problems if problem.reason != BINARY])
        logs.problems += problems
    if not collector.scanner.lines:
        _raise_first(logs.problems)
    collector.timeline.drop_oldest()
    logs.lines, logs.omitted_lines = collector.scanner.lines, collector.kept.omitted
    logs.truncated_lines, logs.skipped_files = collector.scanner.truncated_lines, collector.scanner.skipped_files
    logs.context = collector.context
    logs.context.is_short = logs.lines <= SHORT_INPUT_LINES
    logs.kept_from = collector.timeline.kept_from

    lines = [line for line, _ in collector.kept]
    _resolve_products(logs, collector, product)
    complete_years([*logs.events, *lines])
    _resolve_servers(logs, [*lines, *logs.context.lines()], collector)
    _resolve_clocks(logs, lines)
    for line in lines:
        role = logs.matches.add(line)
        if role:
            logs.context.drop_hint(line)
        if role or line.level is not Level.UNKNOWN or looks_like_error(line.text):
            logs.digest.add(line, role)
    logs.is_log = collector.has_log_lines or bool(logs.events or logs.digest.groups)
    return logs


def _raise_first(problems: Sequence[Problem]) -> None:
    if problems:
        raise Unreadable(f"{problems[0].name}: can't read the file: {problems[0].reason}")


class _Collector:
    """Receives each file, and keeps what the analysis needs from it."""

    def __init__(self) -> None:
        self._literals = catalog_literals()
        keywords = [*self._literals, *HINT_KEYWORDS, *(message.words for message in MESSAGES)]
        self.scanner = Scanner(Selector(keywords), longest_gap_s)
        self.timeline = Timeline()
        self.kept = KeptLines()
        self.context = ContextLines()
        self.origins: dict[tuple[str, str, str], Origin] = {}
        self.has_log_lines = False
        self._zone: float | None = None  # All times are converted to the first UTC offset that appears in the logs.

    def read(self, source: Source, progress: Callable[[int], None]) -> None:
        time = 0.0
        ending = deque[ScannedLine](maxlen=ENDING_LINES)
        for line in self.scanner.scan(source, progress):
            parsed = line.parsed
            if not STACK_FRAME.match(parsed.body) and parsed.body:
                ending.append(line)
            if not line.count:
                continue
            self.has_log_lines = self.has_log_lines or bool(parsed.timestamp or parsed.level)
            time = self._local_time(parsed.timestamp) if parsed.timestamp else time
            attribution = self._origin(source, parsed.host, parsed.program).observe(parsed)
            if attribution.writer is not Writer.NEIGHBOR:
                self.timeline.add(line, time, attribution)
            if self._is_worth_keeping(line):
                self.kept.add(_log_line(line, time, source.name), attribution)
            self._add_context(line, time, source.name)
        self.context.add_ending([_log_line(line, time, source.name) for line in ending])

    def _add_context(self, line: ScannedLine, time: float, file: str) -> None:
        parsed = line.parsed
        if self.scanner.lines + line.number <= SHORT_INPUT_LINES:
            lines = self.context.opening if _is_notable(parsed) else self.context.routine
            lines.append(_log_line(line, time, file))
        if parsed.level < Level.WARN and line.keywords and _is_hint(parsed):
            self.context.add_hint(_log_line(line, time, file))

    def _origin(self, source: Source, host: str, program: str) -> Origin:
        key = (source.name, host, program)
        if key not in self.origins and len(self.origins) >= MAX_ORIGINS:
            key = (source.name, "", "")
        if key not in self.origins:
            self.origins[key] = Origin(*key, source.is_discovered)
        return self.origins[key]

    def _local_time(self, timestamp: Timestamp) -> float:
        if timestamp.zone is None:
            return timestamp.seconds
        if self._zone is None:
            self._zone = timestamp.zone
        return timestamp.seconds - timestamp.zone + self._zone

    def _is_worth_keeping(self, line: ScannedLine) -> bool:
        parsed = line.parsed
        if parsed.level >= Level.WARN or not self._literals.isdisjoint(line.keywords):
            return True
        if parsed.level is Level.INFO:  # k3s and Vault log some failures at this level.
            return bool(parsed.error_field) or looks_like_error(parsed.message)
        return parsed.level is Level.UNKNOWN and looks_like_error(parsed.body)


def _is_notable(parsed: ParsedLine) -> bool:
    """Check whether a line in a short input suggests trouble."""
    return parsed.level >= Level.WARN or looks_like_error(parsed.body) or hints_at_trouble(parsed.body)


def _is_hint(parsed: ParsedLine) -> bool:
    """Check whether a line below the warning level is worth showing even from a long log."""
    message = parsed.message.lower()
    has_keyword = looks_like_error(message) or any(keyword in message for keyword in HINT_KEYWORDS)
    return bool(parsed.error_field) or (has_keyword and hints_at_trouble(message))


def _log_line(line: ScannedLine, time: float, file: str) -> LogLine:
    parsed = line.parsed
    return LogLine(
        file=file,
        number=line.number,
        text=parsed.text,
        time=time,
        server=parsed.host,
        level=parsed.level,
        logger=parsed.logger,
        message=parsed.message,
        fields=parsed.fields,
        error=parsed.error,
        count=line.count,
    )


def _resolve_products(logs: Logs, collector: _Collector, choice: str) -> None:
    detection = Detection(collector.origins.values(), choice)
    logs.products = detection.products
    logs.distribution = next(filter(None, map(detection.distribution, logs.products)), "")
    for event, attribution in collector.timeline.events.items():
        event.product = detection.product(attribution)
        event.distribution = detection.distribution(event.product)
        logs.events.append(event)
    for line, attribution in collector.kept:
        line.product, line.own = detection.product(attribution), detection.is_own(attribution)
        line.distribution = detection.distribution(line.product)
        line.is_from_client = is_client_logger(line.logger) or is_embedded_client(line.message, attribution.origin)
        is_bare = attribution.writer is Writer.UNKNOWN and line.level is Level.UNKNOWN
        line.is_fragment = is_bare and not attribution.origin.is_discovered


def _resolve_servers(logs: Logs, lines: list[LogLine], collector: _Collector) -> None:
    file_servers = server_names({origin.file for origin in collector.origins.values()})
    everything: list[Event | LogLine] = [*logs.events, *lines]
    for line in everything:
        line.server = line.server or file_servers[line.file] or UNNAMED
    events_by_log = defaultdict[tuple[str, str], list[Event]](list)
    lines_by_log = defaultdict[tuple[str, str], list[LogLine]](list)
    for event in logs.events:
        events_by_log[event.file, event.server].append(event)
    for kept_line in lines:
        lines_by_log[kept_line.file, kept_line.server].append(kept_line)
    for log, events in events_by_log.items():
        put_in_order(events)
        _drop_outdated_announcements(events)
        identify_servers(events)
        assign_servers(lines_by_log[log], events)
        events[:] = without_setup(events)
    logs.events = [event for events in events_by_log.values() for event in events]
    mark_copies(everything, {origin.host for origin in collector.origins.values()})
    logs.names = name_peers(logs.events, collector.timeline.addresses)


def _drop_outdated_announcements(events: list[Event]) -> None:
    """Drop the leader announcements that gossip replays after a restart."""
    outdated = {
        event for event, later in pairwise(events) if event.kind == "announced" and later.kind in _NO_LEADER_EVENTS
    }
    events[:] = [event for event in events if event not in outdated]


def _resolve_clocks(logs: Logs, lines: list[LogLine]) -> None:
    logs.shifts = [shift for cluster in clusters(logs.events) for shift in find_clock_shifts(cluster)]
    shifts = {shift.server: shift.by_s for shift in logs.shifts}
    everything: list[Event | LogLine] = [*logs.events, *lines]
    for line in everything:
        if line.time:
            line.time += shifts.get(line.server, 0)
    logs.events.sort(key=lambda event: event.time)
    lines.sort(key=lambda line: (line.time, line.number))
