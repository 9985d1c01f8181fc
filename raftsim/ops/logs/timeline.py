"""Collect the events of the Raft timeline in bounded memory."""

import re
from collections import defaultdict
from math import inf
from typing import Final

from raftsim.ops.logs.classify_lines import classify, messages_with
from raftsim.ops.logs.events import NEW_ROLE_EVENTS, REPEAT_S, Event
from raftsim.ops.logs.reading.product_detection import Attribution
from raftsim.ops.logs.reading.scan import ScannedLine
from raftsim.ops.logs.reading.selection import Keywords

MAX_EVENTS: Final = 20_000  # Only the newest events are kept.
_REPEATS: Final = 10  # After this many repeats of a message about the same peer, keep only one every REPEAT_S seconds.
_EVENT_CHARS: Final = 4096
_FLOOD_EVENTS: Final = frozenset({"unreachable", "rpc-refused", "late", "slow-request", "no-leader", "no-commit"})

_MEMBER: Final = re.compile(
    r"\{(?:Suffrage:)?(Voter|Nonvoter|Staging) (?:ID:)?(\S{1,300}) (?:Address:)?([^\s}]{1,300})\}"
)
_MEMBER_IN_JSON: Final = re.compile(r'"ID":"([^"]+)","Address":"([^"]+)"')


def longest_gap_s(keywords: Keywords) -> float:
    """Return for how long repeats of a line with these keywords can be skipped without changing the timeline."""
    kinds = {message.kind for message in messages_with(keywords)}
    if not kinds:
        return inf
    return REPEAT_S / 3 if kinds <= _FLOOD_EVENTS else 0


class Timeline:
    """The events so far, with the source of each. Their servers and products aren't known until all files are read."""

    def __init__(self) -> None:
        self.events: dict[Event, Attribution] = {}
        self.addresses: dict[str, str] = {}  # keyed by server ID
        self.kept_from = 0.0
        # For each log and message, the repeat count and the time of the last line that was kept.
        self._repeats = defaultdict[tuple[str, str], dict[tuple[str, ...], tuple[int, float]]](dict)

    def add(self, line: ScannedLine, time: float, attribution: Attribution) -> None:
        origin, text = attribution.origin, line.parsed.text[:_EVENT_CHARS]
        for message, fields in classify(text, line.keywords):
            if message.kind == "stop" and time and not line.has_later_time:
                continue  # This line is printed on exit, which may be long after the last timestamp.
            kind = "follows" if message.kind == "follower" and fields.get("leader") else message.kind
            event = Event(time, origin.host, kind, fields, origin.file, line.number, text, message.label, product="")
            if not self._is_repeated(event):
                self._note_members(event)
                self.events[event] = attribution
        if len(self.events) > 2 * MAX_EVENTS:
            self.drop_oldest()

    def drop_oldest(self) -> None:
        if len(self.events) <= MAX_EVENTS:
            return
        newest = sorted(self.events, key=lambda event: event.time)[-MAX_EVENTS:]
        self.kept_from, retained = newest[0].time, set(newest)
        self.events = {event: attribution for event, attribution in self.events.items() if event in retained}
        self.addresses = dict(list(self.addresses.items())[-MAX_EVENTS:])
        self._repeats.clear()

    def _is_repeated(self, event: Event) -> bool:
        repeats = self._repeats[event.file, event.server]
        if event.kind in NEW_ROLE_EVENTS:
            repeats.clear()
        key = (event.words, event["peer"], event["reason"])
        count, last_kept_time = repeats.get(key, (0, event.time))
        gap_s = abs(event.time - last_kept_time)
        if count >= _REPEATS and gap_s < REPEAT_S:
            return True
        repeats[key] = (count + 1 if gap_s < 2 * REPEAT_S else 1), event.time
        return False

    def _note_members(self, event: Event) -> None:
        members = _MEMBER.findall(event.text)
        self.addresses.update((server_id, address) for _, server_id, address in members)
        self.addresses.update(_MEMBER_IN_JSON.findall(event.text))
        if event.kind in ("config", "change"):
            # etcd prints IDs in decimal in this message.
            ids = [f"{int(decimal_id):x}" for decimal_id in event.fields.pop("ids", "").split()]
            event.voters = (*ids, *(address for suffrage, _, address in members if suffrage == "Voter"))
