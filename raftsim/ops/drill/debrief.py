"""Summarize a drill: a timeline of the trainee's commands, the times to detect and repair, and a grade."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from itertools import pairwise
from typing import TYPE_CHECKING, Any, Final
from urllib.parse import unquote

from raftsim.local_cluster import action_log, history
from raftsim.local_cluster.history import HistoryEvent
from raftsim.raft.roles import LEADER

if TYPE_CHECKING:
    from raftsim.ops.drill.session import Course


SOON_S: Final = 60.0  # taking longer than this to detect the outage lowers the grade
QUICK_S: Final = 300.0  # taking longer than this to repair it lowers the grade
OUTAGE_S: Final = 1.5  # a longer gap between successful writes counts as downtime
GRADES: Final = "ABCD"  # slow detection, a slow repair, and wrong commands each cost one grade
FAILED: Final = "F"  # the cluster wasn't repaired
_SWITCHES: Final = "path=/v1/raftsim/fault"  # fault requests, which 'raftsim cluster' also logs as actions
_STOPS: Final = (action_log.KILL, action_log.STOP)
_HARM: Final = (*_STOPS, action_log.PAUSE, action_log.WIPE, action_log.ISOLATE)
_DONE: Final = {
    action_log.START: "started",
    action_log.STOP: "stopped",
    action_log.KILL: "killed",
    action_log.RESTART: "restarted",
    action_log.PAUSE: "paused",
    action_log.RESUME: "resumed",
    action_log.WIPE: "wiped",
    action_log.READDRESS: "moved",
    action_log.ISOLATE: "isolated",
    action_log.HEAL: "healed all links via",
}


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
    def grade(self) -> str:
        if self.mended_s is None:
            return FAILED
        late = (self.detected_s or 0.0) > SOON_S, self.mended_s > QUICK_S, self.wrong > 0
        return GRADES[sum(late)]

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


def debrief(course: Course, moments: Sequence[HistoryEvent], ended: float, mark: str, unseen: str = "") -> Debrief:
    """Build the debrief for a drill that finished at the time `ended`.

    `events` holds all of the cluster's events. Requests that contain `mark` came from the drill itself and are ignored.
    """
    began = course.broken
    lines = [(0.0, text) for text in course.told]
    wrong = 0
    detected: float | None = None
    # A server reads its peers.json on startup, so the trainee had to stop it first.
    recovered = {moment.node: moment.time for moment in moments if moment.what == history.RECOVERY}
    for moment in moments:
        since = round(moment.time - began, 1)
        if not began < moment.time <= ended or mark in moment.detail or _SWITCHES in moment.detail:
            continue
        if moment.what in (history.REQUEST, *_DONE) and detected is None and not unseen:
            detected = since
            lines.append((since, "started investigating"))
        if text := _text(moment):
            is_needed = moment.what in _STOPS and moment.time < recovered.get(moment.node, 0.0)
            request = history.logged_request(moment)
            has_failed = request is not None and request.status >= 400
            is_wrong = (moment.what in _HARM and not is_needed) or has_failed
            wrong += is_wrong
            lines.append((since, f"{text}  (didn't help)" if is_wrong else text))
    mended = None if course.mended is None else round(course.mended - began, 1)
    if mended is not None:
        lines.append((mended, "cluster recovered"))
    lost = round(sum(_outages(course.answers, began, ended)), 1)
    return Debrief(detected, mended, wrong, lost, tuple(sorted(lines, key=lambda line: line[0])), unseen)


def summary_lines(debrief: Debrief) -> list[str]:
    """Format the debrief as lines of text."""
    lines = [f"  {_clock(time)}  {text}" for time, text in debrief.timeline]
    detected = "never" if debrief.detected_s is None else f"after {_clock(debrief.detected_s)}"
    mended = "never" if debrief.mended_s is None else f"after {_clock(debrief.mended_s)}"
    wrong = str(debrief.wrong)
    if debrief.unseen:
        detected = f"unknown ({debrief.unseen} doesn't log requests)"
        wrong += " (only 'raftsim cluster' commands are counted)"
    rows = [
        f"Detected        {detected}",
        f"Repaired        {mended}",
        f"Wrong commands  {wrong}",
        f"Downtime        {debrief.lost_s:g} s",
        f"Grade           {debrief.grade}",
    ]
    return [*lines, "", *rows]


def _text(moment: HistoryEvent) -> str:
    """Return the timeline entry for an action, a write request, or a new leader. Returns "" for any other event."""
    if moment.what in _DONE:
        return f"{_DONE[moment.what]} {moment.node}"
    if moment.what == history.RECOVERY:
        return f"{moment.node} started from its peers.json"
    if moment.what == history.ROLE:
        return f"{moment.node} became the leader" if moment.detail == LEADER else ""
    request = history.logged_request(moment)
    if request is not None and request.method not in ("GET", "HEAD"):
        return f"request to {moment.node}: {request.method} {unquote(request.path)} -> {request.status}"
    return ""


def _outages(answers: Sequence[float], began: float, ended: float) -> Iterator[float]:
    before = max((time for time in answers if time <= began), default=began)
    times = [before, *(time for time in answers if began < time < ended), ended]
    return (late - early for early, late in pairwise(times) if late - early > OUTAGE_S)


def _clock(seconds: float) -> str:
    return f"{int(seconds) // 60:02}:{int(seconds) % 60:02}"
