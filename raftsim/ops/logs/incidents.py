"""Cuts events into incidents, and tells how each one ended."""

from __future__ import annotations

from bisect import bisect
from collections import defaultdict
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field
from functools import cached_property, partial
from math import inf
from typing import Final

from raftsim.ops.logs.events import ELECTION_S, REPEAT_S, Event, clock
from raftsim.ops.logs.message_table import TABLE
from raftsim.report.formatting import count, lasted

PEACE_S: Final = 5  # a leader that has led so long without trouble ends an incident
SAME_TROUBLE_S: Final = 3 * REPEAT_S  # trouble of one server that goes on within this time is the same incident

LEADS: Final = ("leader", "acquired", "follows", "announced")
STEPS_DOWN: Final = ("quorum-lost", "newer-term", "deposed")
STANDS: Final = ("timeout", "candidate", "not-won", "pre-vote")
_ABOUT_PEER: Final = {"has-leader", "old-log", "stranger", "late", "unreachable", "removal", "newer-term"}
_SYMPTOMS: Final = {"no-leader", "no-commit", "slow-request", "late-heartbeat", "behind", "installed", "old-leader"}
_ASIDE: Final = {"follower", "reached", "config", "change", "compacted", "vote", "higher-term", "rpc-refused"}
_NO_TROUBLE: Final = {*LEADS[2:], *_ASIDE, "asks", *TABLE["harmless"]}


def leader_of(event: Event) -> str:
    """The server that leads according to this event, or ""."""
    if event.kind in ("follows", "announced", "has-leader"):
        return event["leader"]
    return event.server if event.kind in LEADS else ""


def _lost_leader(event: Event) -> str:
    """The leader that has ended or is not heard according to this event, or ""."""
    if event.kind == "timeout" or (event.kind == "transfer" and event["leader"]):
        return event["leader"]
    return event.server if event.kind in (*STEPS_DOWN, "transfer") else ""


@dataclass
class Incident:
    """`leader_before`: "" if it is not known. `config`: the last event with the voters, which may be much older."""

    leader_before: str = ""
    config: Event | None = None
    events: list[Event] = field(default_factory=list)

    @cached_property
    def _by_kind(self) -> dict[str, list[tuple[int, Event]]]:
        by_kind = defaultdict(list)
        for position, event in enumerate(self.events):
            by_kind[event.kind].append((position, event))
        return by_kind

    def of(self, *kinds: str, by: str = "", peer: str = "", after: float = -inf, before: float = inf) -> list[Event]:
        """The events of these kinds in their order: only those of the server `by` and about `peer`, if given."""
        return [
            event
            for _, event in sorted(pair for kind in kinds for pair in self._by_kind.get(kind, ()))
            if by in ("", event.server) and peer in ("", event["peer"]) and after <= event.time <= before
        ]

    @cached_property
    def old(self) -> str:
        """The leader that was lost or not heard; "" if no line names one."""
        return next(filter(None, map(_lost_leader, self.events)), self.leader_before)

    @cached_property
    def loss(self) -> Event | None:
        """The first sign that a leader is missing."""
        signs = (e for e in self.events if _lost_leader(e) or (e.kind == "stop" and e.server == self.old))
        return next(signs, None) or next(iter(self.of(*STANDS)), None)

    @cached_property
    def elections(self) -> list[Event]:
        """For each new leader after the loss, its own line, or else the first line that names it."""
        found: list[Event] = []
        is_led = False
        for event in self.events[self.events.index(self.loss) if self.loss else 0 :]:
            last = leader_of(found[-1]) if found else self.old
            if event.kind == "leader" and is_led and found[-1].kind != "leader":
                found[-1] = event
            elif event.kind == "leader" or (not is_led and leader_of(event) not in ("", last, self.old)):
                found.append(event)
                is_led = True
            elif _lost_leader(event) == last:
                is_led = False
        return found

    @cached_property
    def successor(self) -> Event | None:
        """The first election of another server than the old leader."""
        return next((event for event in self.elections if self.loss and leader_of(event) != self.old), None)

    @cached_property
    def is_open(self) -> bool:
        """Whether the lines end while a server lacks a leader, and no line shows one."""
        leader, lacking = self.old, dict[str, str]()  # by server: its last event
        seeks = (*STANDS, "no-peers")
        for event in self.events:
            if (named := leader_of(event)) and (event.kind != "has-leader" or named != self.old):
                leader, lacking = named, {}
            elif event.kind == "follower" and lacking.get(event.server) in STANDS[1:] and not event["term"]:
                del lacking[event.server]  # hashicorp/raft does not name the leader here
            elif event.kind in ("behind", "installed"):
                lacking.pop(event.server, None)
            elif _lost_leader(event) == leader != "" or (event.kind in seeks and (lacking or not self.elections)):
                lacking[event.server] = event.kind
        last = self.of("has-leader", "late", "unreachable", after=self.events[-1].time - 2 * REPEAT_S)
        is_still_led = [e for e in last if e.kind != "unreachable"][2:] or [e for e in last if e["peer"] in lacking]
        return bool(lacking) and not (is_still_led and not self.of(*STEPS_DOWN) and len(lacking) == 1)

    def outcome(self) -> str:
        at, end = partial(clock, start=self.events[0].time), self.events[-1].time
        if self.is_open:
            hint = "" if self.of("candidate", "follower", "stop") else " Lines of the level INFO would name it."
            return f"The lines name no new leader{f' until {at(end)}' if end else ''}.{hint}"
        if not (self.elections and (self.loss or self.elections[0].kind == "leader")):
            return ""
        first, last = self.elections[0], self.elections[-1]
        # A timeout proves only that this server heard no leader, and only until it follows again.
        own = partial(self.of, by=first.server, before=first.time - 0.001)
        followed = max((event.time for event in own("follower", "follows")), default=-inf)
        ended = self.of(*STEPS_DOWN, "stop", by=self.old, before=first.time + 1) if self.old else []
        signs = ended or (own("timeout", after=followed) if first.kind == "leader" else [])
        text, waited = leader_of(first), first.time - signs[0].time if signs else 0
        if waited >= 1:
            bound = "" if ended else "at least "
            span = f"no leader for {bound}{lasted(waited)}, until"
            text = f"The lines name {span} {text}" if ended else f"{text} heard {span} it"
        text += " was elected" if first.kind == "leader" else " was seen as the leader"
        if leader_of(first) == self.old:
            text += " again"
        text += f" at {at(first.time)}." if first.time else "."
        if more := len(self.elections) - 1:
            text += f" {count(more, 'more election')} followed; {leader_of(last)} won the last."
        return text


def incidents(events: Iterable[Event]) -> Iterator[Incident]:
    """The incidents of one cluster."""
    cluster, incident = _Cluster(), Incident()
    for event in events:
        is_stopping = event.time - cluster.stopped.get(event.server, -inf) < ELECTION_S
        if is_stopping and event.kind in ("unreachable", "quorum-lost", "deposed", *STANDS):
            if event.kind == "deposed":
                incident.leader_before = incident.leader_before or event.server
            continue  # a server that stops closes its own connections and needs no leader; its peers may stop, too
        # A stop in a cluster that has a leader again is no part of the trouble before it.
        is_after = event.kind == "stop" and cluster.has_leader and not cluster.stopped
        is_after = is_after and max(cluster.recovered.values(), default=-inf) > event.time - PEACE_S
        is_after = is_after and not any(one.kind == "transfer" for one in incident.events)
        if event.kind not in _NO_TROUBLE and (cluster.begins_incident(event, incident.leader_before) or is_after):
            # The first signs of this trouble may be about a server that had trouble before.
            began = event.time if is_after else event.time - PEACE_S / 2
            cut = bisect(incident.events, began, key=lambda one: one.time)
            yield Incident(incident.leader_before, incident.config, incident.events[:cut])
            incident = Incident(cluster.leader if cluster.has_leader else "", incident.config, incident.events[cut:])
        incident.events.append(event)
        incident.config = event if event.voters else incident.config
        incident.leader_before = incident.leader_before or _lost_leader(event)
        cluster.note(event, incident.leader_before)
    if incident.events:
        yield incident


class _Cluster:
    """The state of a cluster as far as the events have shown it. `old`: the leader before the present incident."""

    def __init__(self) -> None:
        self.leader, self.has_leader = "", True  # the last known leader, and whether it still leads
        self.stopped: dict[str, float] = {}  # by server: the time of its stop, until it runs again
        self._stops: dict[str, float] = {}  # by server: the time of its last stop
        self._last = inf  # the time of the last trouble that was new
        self._troubled: dict[str, float] = {}  # by server: the time of its last trouble, unless it has recovered
        self.recovered: dict[str, float] = {}  # by server: the time at which it was last reached, or knew a leader

    def begins_incident(self, event: Event, old: str) -> bool:
        is_late = old not in ("", self.leader) and old in (event.server, _lost_leader(event))
        about = old if is_late else (event.kind in _ABOUT_PEER and event["peer"]) or event.server
        is_past = event.time - self.recovered.get(about, -inf) < PEACE_S  # probes and retries report late
        goes_on = is_past or event.time - self._troubled.get(about, -inf) < SAME_TROUBLE_S
        if event.kind == "unreachable" and event.server != self.leader:  # a server that is cut off misses all peers
            goes_on = goes_on or event.time - self._troubled.get(event.server, -inf) < SAME_TROUBLE_S
        elif event.kind in ("stop", "transfer"):
            goes_on = False
        elif is_late and _lost_leader(event) == old:
            goes_on = True  # a frozen leader may learn of its successor hours later
        elif event.kind == "timeout" and event.time - self._stops.get(event["leader"], -inf) < ELECTION_S:
            goes_on = True
        is_symptom = event.kind in _SYMPTOMS
        patience_s = PEACE_S if self.has_leader and not is_symptom else SAME_TROUBLE_S
        begins = not goes_on and event.time - self._last > patience_s
        if begins or not self.has_leader or not (goes_on or is_symptom) or self._last == inf:
            self._last = event.time
        if not is_past and (goes_on or not is_symptom):
            self._troubled[about] = event.time
        return begins

    def note(self, event: Event, old: str) -> None:
        named, lost = leader_of(event), _lost_leader(event)
        if event.kind in LEADS and named and not (event.kind == "announced" and self.has_leader):
            if named != self.leader or not self.has_leader:
                self._troubled, self._last = {old: event.time}, event.time
            self.leader, self.has_leader = named, True
        elif lost and (lost != old or self.leader in ("", old)):
            self.leader, self.has_leader = lost, False
        elif event.kind in (*STANDS, "no-peers", "no-leader") and not self.leader:
            self.has_leader = False
        if event.kind in (*LEADS, "reached"):
            back = event["peer"] if event.kind == "reached" else event.server
            self._troubled.pop(back, None)
            self.recovered[back] = event.time
        if event.kind == "stop":
            self.stopped[event.server] = self._stops[event.server] = event.time
            self.has_leader = self.has_leader and event.server != self.leader
        elif event.kind in ("start", "reached", "candidate"):
            self.stopped.pop(event.server, None)
