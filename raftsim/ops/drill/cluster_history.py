"""What happened to a local cluster: as the summary of a drill, and as a scenario."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from itertools import pairwise
from typing import TYPE_CHECKING, Any, Final
from urllib.parse import parse_qs, unquote, urlsplit

from raftsim.local_cluster import local_node, merged_events
from raftsim.local_cluster.cluster_spec import Plan
from raftsim.local_cluster.merged_events import HistoryEvent, Membership
from raftsim.raft.roles import LEADER
from raftsim.scenario.interactive.recorded_steps import ONE_LEADER, RecordedSteps, hand_to
from raftsim.scenario.language.yaml_output import Step

if TYPE_CHECKING:
    from raftsim.ops.drill.session import Course

# The summary of a drill: a timeline of the trainee's commands, the times to detect and mend, a grade.

SOON_S: Final = 60.0  # detection after this lowers the grade
QUICK_S: Final = 300.0  # a repair after this lowers the grade
OUTAGE_S: Final = 1.5  # without an answer for longer, the service counts as lost
GRADES: Final = "ABCD"  # late detection, a late repair and wrong commands cost one grade each
FAILED: Final = "F"  # not mended
_SWITCHES: Final = "path=/v1/raftsim/fault"  # fault requests; 'raftsim cluster' notes them as actions, too
_STOPS: Final = (local_node.KILL, local_node.STOP)
_HARM: Final = (*_STOPS, local_node.PAUSE, local_node.WIPE, local_node.ISOLATE)
_DONE: Final = {
    local_node.START: "started", local_node.STOP: "stopped", local_node.KILL: "killed", local_node.RESTART: "restarted",
    local_node.PAUSE: "paused", local_node.RESUME: "resumed", local_node.WIPE: "wiped", local_node.READDRESS: "moved",
    local_node.ISOLATE: "isolated", local_node.HEAL: "healed the links, asked through",
}  # fmt: skip


@dataclass(frozen=True, slots=True)
class Debrief:
    """Times are seconds since the outage began, None if it was never detected or mended."""

    detected_s: float | None
    mended_s: float | None
    wrong: int
    lost_s: float  # without service
    timeline: tuple[tuple[float, str], ...]
    unseen: str = ""  # the product whose servers do not log the requests of the trainee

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
    """`moments` are all events of the cluster; the drill itself sent the requests with `mark`. It ended at `ended`."""
    began, lines, wrong = course.broken, [(0.0, re.sub(r" \(as \S+\)$", "", text)) for text in course.told], 0
    detected: float | None = None
    # A server reads its peers.json when it starts, so the trainee had to stop it first.
    recovered = {moment.node: moment.time for moment in moments if moment.what == merged_events.RECOVERY}
    for moment in moments:
        since = round(moment.time - began, 1)
        if not began < moment.time <= ended or mark in moment.detail or _SWITCHES in moment.detail:
            continue
        if moment.what in (merged_events.REQUEST, *_DONE) and detected is None and not unseen:
            detected = since
            lines.append((since, "first look"))
        if text := _text(moment):
            is_needed = moment.what in _STOPS and moment.time < recovered.get(moment.node, 0.0)
            is_wrong = (moment.what in _HARM and not is_needed) or bool(re.search(r"status=[45]", moment.detail))
            wrong += is_wrong
            lines.append((since, text + "  (this did not help)" * is_wrong))
    mended = None if course.mended is None else round(course.mended - began, 1)
    if mended is not None:
        lines.append((mended, "all is well"))
    lost = round(sum(_outages(course.answers, began, ended)), 1)
    return Debrief(detected, mended, wrong, lost, tuple(sorted(lines, key=lambda line: line[0])), unseen)


def summary_lines(debrief: Debrief) -> list[str]:
    """The summary as text."""
    lines = [f"  {_clock(time)}  {text}" for time, text in debrief.timeline]
    detected = "never" if debrief.detected_s is None else f"after {_clock(debrief.detected_s)}"
    mended = "not" if debrief.mended_s is None else f"after {_clock(debrief.mended_s)}"
    unseen = f"{debrief.unseen} does not log requests" * bool(debrief.unseen)
    rows = [
        f"Detected       {f'unknown: {unseen}' if unseen else detected}",
        f"Mended         {mended}",
        f"Wrong          {debrief.wrong} command{'s' * (debrief.wrong != 1)}" + " of 'raftsim cluster'" * bool(unseen),
        f"Service lost   {debrief.lost_s:g} s",
        f"Grade          {debrief.grade}",
    ]
    return [*lines, "", *rows]


def _text(moment: HistoryEvent) -> str:
    """The line for an action, a request for a change, or a new leader; "" for any other event."""
    if moment.what in _DONE:
        return f"{_DONE[moment.what]} {moment.node}"
    if moment.what == merged_events.RECOVERY:
        return f"{moment.node} started from its peers.json"
    if moment.what == merged_events.ROLE:
        return f"{moment.node} leads" if moment.detail == LEADER else ""
    if moment.what == merged_events.REQUEST and not moment.detail.startswith(("GET ", "HEAD ")):
        return f"asked {moment.node}: " + unquote(re.sub(r"path=(\S+) status=(\d+)", r"\1 -> \2", moment.detail))
    return ""


def _outages(answers: Sequence[float], began: float, ended: float) -> Iterator[float]:
    before = max((time for time in answers if time <= began), default=began)
    times = [before, *(time for time in answers if began < time < ended), ended]
    return (late - early for early, late in pairwise(times) if late - early > OUTAGE_S)


def _clock(seconds: float) -> str:
    return f"{int(seconds) // 60:02}:{int(seconds) % 60:02}"


# `raftsim record`: makes a scenario from the notes of a local cluster and the logs of its servers.

_TRANSFER: Final = "/v1/operator/raft/transfer-leadership"
_MEMBERSHIP: Final = ("/v1/operator/raft/peer", "/v1/raftsim/members")  # the logged configurations show their effect
_ENDS_LEADERSHIP: Final = (*_HARM, local_node.RESTART, local_node.READDRESS, merged_events.ROLE)
_VERBS: Final = {
    local_node.START: "restart",
    local_node.STOP: "stop",
    local_node.KILL: "crash",
    local_node.WIPE: "wipe",
    local_node.PAUSE: "pause",
    local_node.RESUME: "resume",
    local_node.READDRESS: "readdress",
    local_node.ISOLATE: "isolate",
}


class ScenarioFromLog(RecordedSteps):
    """A scenario made from the events of a cluster. `left_out`: changes for which scenarios have no step."""

    def __init__(self, plan: Plan, moments: Sequence[HistoryEvent]) -> None:
        super().__init__([ONE_LEADER, {"put": 10}])
        self.left_out: list[str] = []
        self._names = {word: node.name for node in plan.nodes for word in (node.id, node.rpc_address)}
        self._leader: str | None = None
        self._membership: Membership | None = None
        self._known = {node.name for node in plan.nodes[: plan.spec.nodes]}
        self._began: set[str] = set()
        self._up: set[str] = set()
        self._isolated: set[str] = set()
        elections = 0  # that were won
        for moment in moments:
            self.add(self._deed(moment), moment.time, self._leader, elections)
            if moment.what == merged_events.ROLE and moment.detail == LEADER:
                self._leader, elections = moment.node, elections + 1
            elif moment.node == self._leader and moment.what in _ENDS_LEADERSHIP:
                self._leader = None
        self._end(moments)

    def expectations(self) -> list[Step]:
        """Expectations that held at the end."""
        return [{"acked": "present"}] if self._leader else [{"leader": "none"}]

    def _deed(self, moment: HistoryEvent) -> Iterator[Step]:
        """The steps for an event; most events need none."""
        name, was_up = moment.node, moment.node in self._up
        if moment.what in (local_node.START, local_node.RESTART, local_node.READDRESS):
            self._up.add(name)
            if moment.what == local_node.START and name not in self._began:
                self._began.add(name)
                return  # a scenario begins with running servers
        elif moment.what in (local_node.STOP, local_node.KILL, local_node.WIPE):
            self._up.discard(name)
        if moment.what == merged_events.REQUEST:
            yield from self._request(moment.detail)
        elif moment.what == merged_events.MEMBERS:
            yield from self._members(moment.detail)
        elif moment.what == local_node.RESTART:
            if was_up:
                yield {"stop": name}
            yield {"restart": name}
            if name in self._isolated:  # a new process is not isolated
                yield from self._heal()
        elif moment.what == local_node.HEAL:
            yield from self._heal()
        elif moment.what in _VERBS:
            if moment.what == local_node.ISOLATE:
                self._isolated.add(name)
            yield {_VERBS[moment.what]: name}

    def _heal(self) -> Iterator[Step]:
        self._isolated.clear()
        yield {"heal": "all"}

    def _request(self, detail: str) -> Iterator[Step]:
        match = re.fullmatch(r"(\S+) path=(\S+) status=2\d\d", detail)
        if match is None or match[1] == "GET":
            return
        url = urlsplit(match[2])
        if url.path == _TRANSFER:
            asked = parse_qs(url.query)
            word = next((asked[key][0] for key in ("id", "address") if key in asked), "")
            if word in self._names:
                yield from hand_to(self._names[word])
        elif url.path.startswith("/v1/operator/") and url.path not in _MEMBERSHIP:
            self.left_out.append(f"{match[1]} {url.path}")

    def _members(self, detail: str) -> Iterator[Step]:
        now, before = merged_events.membership(detail), self._membership
        if now is None or (before is not None and now.index <= before.index):
            return  # a server that starts logs the configuration it knows, which may be old
        self._membership = now
        if before is None:
            return
        for step in _changes(before, now, self._names):
            if "join" not in step:
                yield step
                continue
            (name,), voter = step["join"]["ids"], step["join"]["voter"]
            # `join` starts a new server. One that the cluster had before gets its role by `change`.
            yield {"change": {name: "voter" if voter else "non-voter"}} if name in self._known else step
            self._known.add(name)

    def _end(self, moments: Sequence[HistoryEvent]) -> None:
        if self.deeds:
            self.pass_time(moments[-1].time)
        if self._leader is None:
            return
        self.steps += [ONE_LEADER, {"put": 5}]
        members = {self._names.get(id) for id in self._membership.all} if self._membership else set()
        if members <= self._up:
            self.steps.append({"until": {"converged": True}})


def _changes(before: Membership, now: Membership, names: Mapping[str, str]) -> Iterator[Step]:
    """The steps from one membership to the next."""
    for verb, ids in (
        ("remove", before.all - now.all),
        ("promote", now.voters & before.others),
        ("demote", now.others & before.voters),
    ):
        yield from ({verb: names[id]} for id in sorted(ids) if id in names)
    for id in sorted(now.all - before.all):
        if id in names:
            yield {"join": {"ids": [names[id]], "voter": id in now.voters}}
