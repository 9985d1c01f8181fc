"""Read a local cluster's history from its action log and its servers' logs."""

import json
import re
from collections import defaultdict
from collections.abc import Collection, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from datetime import datetime
from pathlib import Path
from typing import Any, Final

from raftsim.base import log_markers
from raftsim.local_cluster import action_log
from raftsim.local_cluster.atomic_files import write_atomically
from raftsim.local_cluster.cluster_spec import Plan

ROLE: Final = "role"  # `detail` is the server's new role
REQUEST: Final = "request"  # a client request; `detail` is the method, path, and status
MEMBERS: Final = "members"  # `detail` is the logged configuration
RECOVERY: Final = "recovery"  # the server was recovered from a peers.json file; `detail` ends with its path

MAX_KEPT_BYTES: Final = 10 << 20  # size limit for the events that are kept from a server's deleted logs
_KEPT: Final = "history.log"
_LOGS: Final = (_KEPT, "agent.log.1", "agent.log")  # oldest first
_TIME: Final = r"^ *(\S+) \[[A-Z]+\] +"
_REQUEST: Final = log_markers.REQUEST_FIELDS % (r"(?P<method>\S+)", r"(?P<path>\S+)", r"(?P<status>\d+)")
_OWN_RECOVERY: Final = rf"raftsim\.agent: (?=.*{re.escape(log_markers.PEERS_JSON_APPLIED)} )"
_PRODUCT_RECOVERY: Final = r"\S+ (?=found |raft recovery)"
_LINES: Final = {
    ROLE: re.compile(_TIME + r"[\w.]+\.raft: " + log_markers.ROLE_ENTERED % r"(\S+)"),
    REQUEST: re.compile(rf"{_TIME}raftsim\.http: {log_markers.REQUEST_ANSWERED}({_REQUEST})"),
    MEMBERS: re.compile(rf"{_TIME}raftsim\.raft: {log_markers.CONFIG_IN_EFFECT} (index=\d+ .*)"),
    RECOVERY: re.compile(rf"{_TIME}(?:{_OWN_RECOVERY}|{_PRODUCT_RECOVERY})(.*peers\.json)"),
}
# Text that each kind's lines contain. Most lines aren't events, and this rules them out much faster than the patterns.
_MARKERS: Final = {
    ROLE: ".raft: ",
    REQUEST: log_markers.REQUEST_ANSWERED,
    MEMBERS: log_markers.CONFIG_IN_EFFECT,
    RECOVERY: "peers.json",
}
_RECOVERED_MEMBERS: Final = re.compile(r" Members: (.+?)\. The log ends at index (\d+)")
_NON_VOTER: Final = " (non-voter)"


@dataclass(frozen=True, slots=True)
class HistoryEvent:
    """An event on server `node`. `what` is an action from action_log.py or one of the log event kinds above."""

    time: float  # Unix timestamp
    what: str
    node: str
    detail: str = ""
    step: Mapping[str, Any] | None = None  # see `action_log.Action`
    recovered: Membership | None = None  # the membership after a RECOVERY, if the log states it
    details: Mapping[str, Any] | None = None  # a REQUEST's effect (see http/logged_changes.py), logged since 0.7.0


def read_history(directory: Path, plan: Plan) -> list[HistoryEvent]:
    """Return the cluster's full history in chronological order."""
    events = [HistoryEvent(one.time, one.what, one.node, step=one.step) for one in action_log.read(directory)]
    return sorted([*events, *_logged_events(directory, plan, _LINES)], key=lambda event: event.time)


def incomplete_logs(directory: Path, plan: Plan) -> list[str]:
    """Return the servers whose logs don't go back to their first start, which is logged once they're ready."""
    first_starts = {one.node: one.time for one in reversed(action_log.read(directory)) if one.what == action_log.START}
    started = [node.name for node in plan.all_nodes if node.name in first_starts]
    return [name for name in started if _first_time(_logs_of(directory, name)) > first_starts[name]]


def rotate_log(directory: Path) -> None:
    """Rotate the log in a server's directory, and keep the events from the log that this deletes. Raises OSError."""
    kept, previous, current = (directory / name for name in _LOGS)
    with kept.open("a", encoding="utf-8") as file:
        file.write(_events_in([previous]))
    if kept.stat().st_size > MAX_KEPT_BYTES:
        kept.unlink()
    current.replace(previous)


def archive_logs(directory: Path, name: str) -> None:
    """Keep the events from the logs of a server whose directory is about to be deleted. Raises OSError."""
    if not (archive := _archive(directory, name)).exists():
        archive.parent.mkdir(exist_ok=True)
        write_atomically(archive, _events_in(_logs_of(directory, name)))


def _archive(directory: Path, name: str) -> Path:
    return directory / "history" / f"{name}.log"


def _logs_of(directory: Path, name: str) -> list[Path]:
    archive = _archive(directory, name)
    return [archive] if archive.exists() else [directory / name / log for log in _LOGS]


def _events_in(logs: Sequence[Path]) -> str:
    lines = (line for path in logs for line in _lines(path))
    first = next((line for line in lines if re.match(_TIME, line)), "")  # shows `incomplete_logs` how far back they go
    return first + "".join(filter(_is_worth_keeping, lines))


def _is_worth_keeping(line: str) -> bool:
    is_workload = _LINES[REQUEST].match(line) and "[DEBUG]" in line
    return not is_workload and any(_MARKERS[what] in line and _LINES[what].match(line) for what in _LINES)


def _first_time(logs: Sequence[Path]) -> float:
    for path in logs:
        for line in _lines(path):
            if match := re.match(_TIME, line):
                with suppress(ValueError):
                    return datetime.fromisoformat(match[1]).timestamp()
    return float("inf")


def _lines(path: Path) -> Iterator[str]:
    with suppress(FileNotFoundError), path.open(encoding="utf-8", errors="replace") as log:
        yield from log


def _logged_events(directory: Path, plan: Plan, kinds: Collection[str]) -> Iterator[HistoryEvent]:
    for node in plan.all_nodes:
        for path in _logs_of(directory, node.name):
            yield from _read_log(path, node.name, kinds)


def _read_log(path: Path, node: str, kinds: Collection[str]) -> Iterator[HistoryEvent]:
    for line in _lines(path):
        for what in kinds:
            if _MARKERS[what] in line and (match := _LINES[what].match(line)):
                time = datetime.fromisoformat(match[1]).timestamp()
                recovered = _recovered_members(line) if what == RECOVERY else None
                details = _details(line[match.end() :]) if what == REQUEST else None
                yield HistoryEvent(time, what, node, match[2], recovered=recovered, details=details)


def _details(text: str) -> Mapping[str, Any] | None:
    with suppress(ValueError):
        if isinstance(details := json.loads(text.removeprefix(log_markers.REQUEST_DETAILS)), dict):
            return details
    return None


def _recovered_members(line: str) -> Membership | None:
    if (match := _RECOVERED_MEMBERS.search(line)) is None:
        return None
    members = match[1].split(", ")
    voters = frozenset(id for id in members if not id.endswith(_NON_VOTER))
    return Membership(int(match[2]), voters, frozenset(id.removesuffix(_NON_VOTER) for id in members) - voters)


@dataclass(frozen=True, slots=True)
class LoggedRequest:
    method: str
    path: str
    status: int


def logged_request(event: HistoryEvent) -> LoggedRequest | None:
    """Return the request of a REQUEST event, or None for any other event."""
    match = re.fullmatch(_REQUEST, event.detail) if event.what == REQUEST else None
    return None if match is None else LoggedRequest(match["method"], match["path"], int(match["status"]))


@dataclass(frozen=True, slots=True)
class Membership:
    """A logged Raft configuration, as sets of server IDs."""

    index: int
    voters: frozenset[str]
    others: frozenset[str]

    @property
    def all(self) -> frozenset[str]:
        return self.voters | self.others


def membership(detail: str) -> Membership | None:
    """Parse the configuration in a MEMBERS event.

    Returns None for a joint configuration, during which the previous membership still applies.
    """
    parts = dict(word.partition("=")[::2] for word in detail.split())
    if "outgoing" in parts:
        return None
    voters, others = (frozenset(filter(None, parts.get(key, "").split(","))) for key in ("voters", "non-voters"))
    return Membership(int(parts["index"]), voters, others)


def was_member(directory: Path, plan: Plan, name: str, before_index: int, *, as_voter: bool = False) -> bool:
    """Return whether the history shows that a server was a member, or a voter, before a log index."""
    node = next(node for node in plan.all_nodes if node.name == name)
    if node in plan.initial_nodes:  # A start is logged once the initial servers have formed the cluster.
        return any(action.what == action_log.START and action.node == name for action in action_log.read(directory))
    ids = {node.name: node.id for node in plan.all_nodes}
    logged_by: defaultdict[Membership, set[str]] = defaultdict(set)
    for event in _logged_events(directory, plan, [MEMBERS]):
        logged = membership(event.detail)
        if logged and logged.index < before_index and node.id in (logged.voters if as_voter else logged.all):
            logged_by[logged].add(ids[event.node])
    # A server logs a configuration before it's committed, so an addition that only reached a minority proves nothing.
    return any(2 * len(servers & logged.voters) > len(logged.voters) for logged, servers in logged_by.items())
