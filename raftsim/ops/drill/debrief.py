"""Summarize a drill: a timeline of the trainee's commands, the times to detect and repair, and a grade."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from enum import Enum, auto
from itertools import pairwise
from typing import Any, Final
from urllib.parse import unquote

from raftsim.faults.kinds.links import Isolate
from raftsim.faults.kinds.processes import Crash, Pause, PowerOff, Stop, Wipe
from raftsim.local_cluster import action_log, history
from raftsim.local_cluster.history import HistoryEvent
from raftsim.ops.drill.session import DrillRecord
from raftsim.raft.roles import LEADER

DETECTION_LIMIT_S: Final = 60.0  # maximum time to detect the outage without lowering the grade
REPAIR_LIMIT_S: Final = 300.0  # maximum time to repair the outage without lowering the grade
OUTAGE_S: Final = 1.5  # gap between successful writes above which the cluster is considered down
GRADES: Final = "ABCD"  # each penalty lowers the grade by one level
FAILED: Final = "F"  # the cluster wasn't repaired
_FAULT_REQUEST: Final = "path=/v1/raftsim/fault"  # fault requests, which 'raftsim cluster' also logs as actions
_STOPS: Final = (Crash.name, PowerOff.name, Stop.name)
_HARMFUL: Final = (*_STOPS, Pause.name, Wipe.name, Isolate.name)
_ACTION_LABELS: Final = {
    action_log.START: "started",
    Stop.name: "stopped",
    Crash.name: "killed",
    PowerOff.name: "powered off",
    action_log.RESTART: "restarted",
    Pause.name: "paused",
    action_log.RESUME: "resumed",
    Wipe.name: "wiped",
    action_log.READDRESS: "moved",
    Isolate.name: "isolated",
    action_log.HEAL: "healed all links via",
    action_log.CLEAR: "cleared all faults",
    action_log.STEP: "changed the faults on",
}


class Penalty(Enum):
    SLOW_DETECTION = auto()
    SLOW_REPAIR = auto()
    WRONG_COMMAND = auto()


@dataclass(frozen=True, slots=True)
class Debrief:
    """The results of a drill.

    Times are in seconds since the outage started. They're None if the outage was never detected or repaired.
    """

    detected_s: float | None
    mended_s: float | None
    wrong: int
    lost_s: float  # total downtime
    timeline: tuple[tuple[float, str], ...]
    unseen: str = ""  # the product's name, if its servers don't log the trainee's requests

    @property
    def penalties(self) -> list[Penalty]:
        applies = {
            Penalty.SLOW_DETECTION: (self.detected_s or 0.0) > DETECTION_LIMIT_S,
            Penalty.SLOW_REPAIR: (self.mended_s or 0.0) > REPAIR_LIMIT_S,
            Penalty.WRONG_COMMAND: self.wrong > 0,
        }
        return [penalty for penalty in Penalty if applies[penalty]]

    @property
    def grade(self) -> str:
        return FAILED if self.mended_s is None else GRADES[len(self.penalties)]

    def plain(self) -> dict[str, Any]:
        return {
            "grade": self.grade,
            "detected_s": self.detected_s,
            "mended_s": self.mended_s,
            "wrong_commands": self.wrong,
            **({"requests_seen": False} if self.unseen else {}),
            "service_lost_s": self.lost_s,
            "timeline": [{"s": time, "text": text} for time, text in self.timeline],
        }


def debrief(record: DrillRecord, events: Sequence[HistoryEvent], ended: float, mark: str, unseen: str = "") -> Debrief:
    """Build the debrief for a drill that finished at the time `ended`.

    `events` holds all of the cluster's events. Requests that contain `mark` came from the drill itself and are ignored.
    """
    outage_start = record.broken
    lines = [(0.0, text) for text in record.fault_lines]
    wrong_count = 0
    detected: float | None = None
    # A server reads its peers.json on startup, so the trainee had to stop it first.
    recovered = {event.node: event.time for event in events if event.what == history.RECOVERY}
    for event in events:
        elapsed_s = round(event.time - outage_start, 1)
        if not outage_start < event.time <= ended or mark in event.detail or _FAULT_REQUEST in event.detail:
            continue
        if event.what in (history.REQUEST, *_ACTION_LABELS) and detected is None and not unseen:
            detected = elapsed_s
            lines.append((elapsed_s, "started investigating"))
        if text := _text(event):
            precedes_recovery = event.time < recovered.get(event.node, 0.0)
            # Stopping an unreachable server does no harm, and is a sensible step before removing it.
            is_needed = event.what in _STOPS and (precedes_recovery or event.node in record.unreachable)
            request = history.logged_request(event)
            has_failed = request is not None and request.status >= 400
            is_wrong = (event.what in _HARMFUL and not is_needed) or has_failed
            wrong_count += is_wrong
            lines.append((elapsed_s, f"{text}  (didn't help)" if is_wrong else text))
    repaired = None if record.repaired_at is None else round(record.repaired_at - outage_start, 1)
    if repaired is not None:
        lines.append((repaired, "cluster recovered"))
    downtime_s = round(sum(_outages(record.write_times, outage_start, ended)), 1)
    return Debrief(detected, repaired, wrong_count, downtime_s, tuple(sorted(lines, key=lambda line: line[0])), unseen)


def _text(event: HistoryEvent) -> str:
    """Return the timeline entry for an action, a write request, or a new leader. Returns "" for any other event."""
    if event.what in _ACTION_LABELS:
        return f"{_ACTION_LABELS[event.what]} {event.node}".rstrip()
    if event.what == history.RECOVERY:
        return f"{event.node} started from its peers.json"
    if event.what == history.ROLE:
        return f"{event.node} became the leader" if event.detail == LEADER else ""
    request = history.logged_request(event)
    if request is not None and request.method not in ("GET", "HEAD"):
        return f"request to {event.node}: {request.method} {unquote(request.path)} -> {request.status}"
    return ""


def _outages(write_times: Sequence[float], outage_start: float, ended: float) -> Iterator[float]:
    before = max((time for time in write_times if time <= outage_start), default=outage_start)
    times = [before, *(time for time in write_times if outage_start < time < ended), ended]
    return (end - start for start, end in pairwise(times) if end - start > OUTAGE_S)


def clock(seconds: float) -> str:
    """Format a duration as MM:SS."""
    return f"{int(seconds) // 60:02}:{int(seconds) % 60:02}"
