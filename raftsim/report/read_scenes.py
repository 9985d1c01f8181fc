"""Select a trace's scenes: short intervals with activity beyond heartbeats and routine replication."""

from collections import OrderedDict, deque
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any, Final

from raftsim.report.report_model import Mark, Message, Scene
from raftsim.trace import events
from raftsim.trace.highlights import INCIDENTS
from raftsim.trace.record import Record
from raftsim.trace.sentences import message_text, phrase
from raftsim.trace.server_names import Names

BEFORE: Final = 6  # messages to show before a scene's first event
AFTER: Final = 6  # messages per server to show after a scene's last event
MAX_MESSAGES: Final = 12  # maximum number of messages per server in each scene
GAP_S: Final = 0.02  # minimum gap before an event can start a new scene
# Scene size at which the next gap ends the scene. The size is the number of messages plus GAP_WEIGHT for each gap.
SPLIT_THRESHOLD: Final = 24
GAP_WEIGHT: Final = 4
MAX_FIRST: Final = 6  # scenes to keep from the start of the run
MAX_LAST: Final = 8  # scenes to keep from the end of the run
MAX_IN_FLIGHT: Final = 10_000
_DRAWN: Final = {"Vote", "VoteReply", "Append", "AppendReply", "Install", "InstallReply", "TimeoutNow"}


@dataclass(slots=True)
class _Message:
    record: Record
    arrived_s: float | None = None
    lost: str = ""


@dataclass(slots=True)
class _Scene:
    messages: list[_Message]
    from_s: float
    to_s: float
    marks: list[Mark] = field(default_factory=list)
    remaining: int = 0  # messages remaining until the scene ends
    left_out: int = 0
    gaps: int = 0


class Scenes:
    def __init__(self) -> None:
        self._first: list[_Scene] = []
        self._last: deque[_Scene] = deque(maxlen=MAX_LAST)
        self._count = 0
        self._scene: _Scene | None = None
        self._recent: deque[_Message] = deque(maxlen=BEFORE)
        self._in_flight: OrderedDict[int, _Message] = OrderedDict()
        self._servers: set[str] = set()
        self._roles: dict[str, str] = {}
        self._heartbeats: dict[str, int] = {}  # server -> the event that delivered its last heartbeat
        self._config: object = None

    def note(self, record: Record) -> None:
        match record.kind:
            case events.SEND:
                self._send(record)
            case events.DELIVER:
                self._deliver(record)
            case events.DROP:
                if (message := self._in_flight.get(record.cause or 0)) is not None:
                    message.lost = record.fields[1]
                    message.arrived_s = record.time
            case events.ROLE:
                self._role(record)
            case events.CONFIG:
                if record.fields["config"] != self._config:
                    if self._config is not None:
                        self._start_or_extend(record)
                    self._config = record.fields["config"]
            case events.COMMIT:
                if self._scene is not None and record.fields["role"] == "leader":
                    index = record.fields["index"]
                    self._mark(record, "commit", f"commits up to entry {index}")
            case events.START:
                self._servers.add(record.node)
                if record.time > 0:
                    self._start_or_extend(record)
            case kind if kind in INCIDENTS:
                self._start_or_extend(record)

    def finish(self, names: Names) -> tuple[tuple[Scene, ...], int]:
        """Return the selected scenes and the number of omitted ones. `names` must include every server."""
        self._close()
        selected = [*self._first, *self._last]
        return tuple(_build_scene(scene, names) for scene in selected), self._count - len(selected)

    def _start_or_extend(self, record: Record) -> None:
        """Start a scene at a notable event, or extend the current scene."""
        if self._scene is not None and record.time > self._scene.to_s + GAP_S:
            self._scene.gaps += 1
            if len(self._scene.messages) + self._scene.gaps * GAP_WEIGHT >= SPLIT_THRESHOLD:
                self._close()
        if self._scene is None:
            messages = list(self._recent)
            self._scene = _Scene(messages, messages[0].record.time if messages else record.time, record.time)
        self._scene.remaining = AFTER * len(self._servers)
        self._scene.to_s = record.time

    def _mark(self, record: Record, what: str, text: str) -> None:
        assert self._scene is not None
        self._scene.marks.append(Mark(record.time, record.node, what, text))
        self._scene.to_s = record.time

    def _role(self, record: Record) -> None:
        role = record.fields["role"]
        before = self._roles.get(record.node, "follower")
        self._roles[record.node] = role
        if role != before:
            self._start_or_extend(record)
            stepped_down = f"becomes a follower in term {record.fields['term']}"
            self._mark(
                record, role, stepped_down if role == "follower" else phrase("role", role, record.fields, Names({}))
            )

    def _send(self, record: Record) -> None:
        fields = record.fields
        is_heartbeat = fields["type"] == "Append" and not fields["entries"]
        is_heartbeat_reply = fields["type"] == "AppendReply" and record.cause == self._heartbeats.get(record.node)
        if is_heartbeat or is_heartbeat_reply or fields["type"] not in _DRAWN:
            if self._scene is not None:
                self._scene.left_out += 1
            return
        message = _Message(record)
        self._in_flight[record.seq] = message
        if len(self._in_flight) > MAX_IN_FLIGHT:
            self._in_flight.popitem(last=False)
        self._recent.append(message)
        if self._scene is not None:
            self._scene.messages.append(message)
            self._scene.to_s = record.time
            self._scene.remaining -= 1
            if not self._scene.remaining or len(self._scene.messages) >= MAX_MESSAGES * len(self._servers):
                self._close()

    def _deliver(self, record: Record) -> None:
        message = self._in_flight.get(record.cause or 0)
        if message is not None:
            message.arrived_s = record.time
        elif record.fields["type"] == "Append" and not record.fields["entries"]:
            self._heartbeats[record.node] = record.seq

    def _close(self) -> None:
        if self._scene is None:
            return
        self._count += 1
        if len(self._first) < MAX_FIRST:
            self._first.append(self._scene)
        else:
            self._last.append(self._scene)
        self._scene = None
        self._recent.clear()  # a message belongs to only one scene


def _build_scene(scene: _Scene, names: Names) -> Scene:
    messages = tuple(_message(message, names) for message in scene.messages)
    arrivals = [message.arrived_s for message in messages if message.arrived_s is not None]
    ends = [time for time in arrivals if time < scene.to_s + 0.05]
    return Scene(scene.from_s, max([scene.to_s, *ends]), tuple(scene.marks), messages, scene.left_out)


def _message(sent: _Message, names: Names) -> Message:
    fields = sent.record.fields
    kind, label = _label(fields)
    return Message(
        kind=kind,
        answer=fields["type"].endswith("Reply"),
        label=label,
        src=names(fields["src"]),
        dst=names(fields["dst"]),
        sent_s=sent.record.time,
        arrived_s=sent.arrived_s,
        lost=sent.lost,
        text=message_text(fields, names),
    )


def _label(fields: Mapping[str, Any]) -> tuple[str, str]:
    """Return a message's kind and a short label for it."""
    match fields["type"]:
        case "Vote":
            return "vote", "pre-vote?" if fields["pre"] else "vote?"
        case "VoteReply":
            return "vote", "yes" if fields["granted"] else "no"
        case "Append":
            first = fields["prev_index"] + 1
            count = len(fields["entries"])
            return "append", f"entry {first}" if count == 1 else f"entries {first}-{first + count - 1}"
        case "AppendReply":
            return "append", f"ack {fields['index']}" if fields["ok"] else f"reject {fields['index']}"
        case "Install":
            return "snapshot", f"snapshot {fields['meta']['index']}"
        case "InstallReply":
            return "snapshot", "installed" if fields["done"] else "next chunk"
    return "transfer", "TimeoutNow"
