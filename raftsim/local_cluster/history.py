"""Reads a local cluster's history from its action log and from its servers' logs."""

from __future__ import annotations

import re
from collections.abc import Iterator
from dataclasses import dataclass
from datetime import datetime
from pathlib import Path
from typing import Final

from raftsim.base import log_markers
from raftsim.local_cluster import action_log
from raftsim.local_cluster.cluster_spec import Plan

ROLE: Final = "role"  # `detail` is the new role of the server
REQUEST: Final = "request"  # a client's request: `detail` is method, path and status
MEMBERS: Final = "members"  # `detail` is the logged configuration
RECOVERY: Final = "recovery"  # the server started from the members in `detail`, a peers.json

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


@dataclass(frozen=True, slots=True)
class HistoryEvent:
    """One event. `what` is an action in action_log.py, or one of the above from the log of server `node`."""

    time: float  # seconds since 1970
    what: str
    node: str
    detail: str = ""


def moments(directory: Path, plan: Plan) -> list[HistoryEvent]:
    """The whole history, in order."""
    events = [HistoryEvent(doing.time, doing.what, doing.node) for doing in action_log.read(directory)]
    for node in plan.nodes:
        for name in ("agent.log.1", "agent.log"):  # the older one first
            events += _logged(directory / node.name / name, node.name)
    return sorted(events, key=lambda moment: moment.time)


def _logged(path: Path, node: str) -> Iterator[HistoryEvent]:
    try:
        with path.open(encoding="utf-8", errors="replace") as log:
            for line in log:
                for what, pattern in _LINES.items():
                    if match := pattern.match(line):
                        yield HistoryEvent(datetime.fromisoformat(match[1]).timestamp(), what, node, match[2])
    except FileNotFoundError:
        return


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
    """A logged configuration, by server ids."""

    index: int
    voters: frozenset[str]
    others: frozenset[str]

    @property
    def all(self) -> frozenset[str]:
        return self.voters | self.others


def membership(detail: str) -> Membership | None:
    """The configuration in a MEMBERS event. None for a joint one, during which the one before still counts."""
    parts = dict(word.partition("=")[::2] for word in detail.split())
    if "outgoing" in parts:
        return None
    voters, others = (frozenset(filter(None, parts.get(key, "").split(","))) for key in ("voters", "non-voters"))
    return Membership(int(parts["index"]), voters, others)
