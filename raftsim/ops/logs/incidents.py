"""Group events into incidents, and describe how each incident ended."""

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
from raftsim.report.formatting import count, duration_text

STABLE_PERIOD_S: Final = 5  # An incident ends once the cluster has had a leader and no problems for this long.
# Problems that recur on the same server within this time belong to the same incident.
SAME_INCIDENT_S: Final = 3 * REPEAT_S

HAS_LEADER_EVENTS: Final = ("leader", "acquired", "follows", "announced")
STEP_DOWN_EVENTS: Final = ("quorum-lost", "newer-term", "deposed")
CAMPAIGN_EVENTS: Final = ("timeout", "candidate", "not-won", "pre-vote")
_ABOUT_PEER: Final = {"has-leader", "old-log", "stranger", "late", "unreachable", "removal", "newer-term"}
_SYMPTOMS: Final = {"no-leader", "no-commit", "slow-request", "late-heartbeat", "behind", "installed", "old-leader"}
_INFORMATIONAL: Final = {"follower", "reached", "config", "change", "compacted", "vote", "higher-term", "rpc-refused"}
_BENIGN: Final = {*HAS_LEADER_EVENTS[2:], *_INFORMATIONAL, "asks", *TABLE["harmless"]}


def leader_of(event: Event) -> str:
    """Return the leader according to this event, or "" if the event doesn't identify one."""
    if event.kind in ("follows", "announced", "has-leader"):
        return event["leader"]
    return event.server if event.kind in HAS_LEADER_EVENTS else ""


def _lost_leader(event: Event) -> str:
    """Return the leader that stepped down or stopped responding according to this event, or "" if there isn't one."""
    if event.kind == "timeout" or (event.kind == "transfer" and event["leader"]):
        return event["leader"]
    return event.server if event.kind in (*STEP_DOWN_EVENTS, "transfer") else ""


@dataclass
class Incident:
    """The events that make up one incident.

    `leader_before` is "" if the previous leader is unknown. `config` is the most recent event that lists the voters,
    which may be much older than the incident.
    """

    leader_before: str = ""
    config: Event | None = None
    events: list[Event] = field(default_factory=list)

    @cached_property
    def _by_kind(self) -> dict[str, list[tuple[int, Event]]]:
        by_kind = defaultdict(list)
        for position, event in enumerate(self.events):
            by_kind[event.kind].append((position, event))
        return by_kind

    def find(self, *kinds: str, by: str = "", peer: str = "", after: float = -inf, before: float = inf) -> list[Event]:
        """Return the events of the given kinds, in order.

        Use `by` to filter by the server that logged the event, and `peer` to filter by the server that it's about.
        """
        return [
            event
            for _, event in sorted(pair for kind in kinds for pair in self._by_kind.get(kind, ()))
            if by in ("", event.server) and peer in ("", event["peer"]) and after <= event.time <= before
        ]

    @cached_property
    def old(self) -> str:
        """The leader that was lost or stopped responding, or "" if the logs don't identify it."""
        return next(filter(None, map(_lost_leader, self.events)), self.leader_before)

    @cached_property
    def loss(self) -> Event | None:
        """The first sign that the leader is missing."""
        signs = (e for e in self.events if _lost_leader(e) or (e.kind == "stop" and e.server == self.old))
        return next(signs, None) or next(iter(self.find(*CAMPAIGN_EVENTS)), None)

    @cached_property
    def elections(self) -> list[Event]:
        """One event for each leader elected after the loss.

        This is the new leader's own log line if there is one, or else the first line that mentions the new leader.
        """
        winners: list[Event] = []
        has_leader = False
        for event in self.events[self.events.index(self.loss) if self.loss else 0 :]:
            last_leader = leader_of(winners[-1]) if winners else self.old
            if event.kind == "leader" and has_leader and winners[-1].kind != "leader":
                winners[-1] = event
            elif event.kind == "leader" or (not has_leader and leader_of(event) not in ("", last_leader, self.old)):
                winners.append(event)
                has_leader = True
            elif _lost_leader(event) == last_leader:
                has_leader = False
        return winners

    @cached_property
    def successor(self) -> Event | None:
        """The first election won by a server other than the old leader."""
        return next((event for event in self.elections if self.loss and leader_of(event) != self.old), None)

    @cached_property
    def is_open(self) -> bool:
        """Whether the logs end with a server still looking for a leader, and no sign that the cluster has one."""
        leader, leaderless = self.old, dict[str, str]()  # Map each leaderless server to the kind of its last event.
        leaderless_kinds = (*CAMPAIGN_EVENTS, "no-peers")
        for event in self.events:
            if (reported_leader := leader_of(event)) and (event.kind != "has-leader" or reported_leader != self.old):
                leader, leaderless = reported_leader, {}
            elif event.kind == "follower" and leaderless.get(event.server) in CAMPAIGN_EVENTS[1:] and not event["term"]:
                del leaderless[event.server]  # hashicorp/raft doesn't include the leader in this message.
            elif event.kind in ("behind", "installed"):
                leaderless.pop(event.server, None)
            elif _lost_leader(event) == leader != "" or (
                event.kind in leaderless_kinds and (leaderless or not self.elections)
            ):
                leaderless[event.server] = event.kind
        recent = self.find("has-leader", "late", "unreachable", after=self.events[-1].time - 2 * REPEAT_S)
        leader_signs = [e for e in recent if e.kind != "unreachable"][2:] or [
            e for e in recent if e["peer"] in leaderless
        ]
        return bool(leaderless) and not (leader_signs and not self.find(*STEP_DOWN_EVENTS) and len(leaderless) == 1)

    def outcome(self) -> str:
        format_time, end = partial(clock, start=self.events[0].time), self.events[-1].time
        if self.is_open:
            hint = "" if self.find("candidate", "follower", "stop") else " Lines of the level INFO would name it."
            return f"The lines name no new leader{f' until {format_time(end)}' if end else ''}.{hint}"
        if not (self.elections and (self.loss or self.elections[0].kind == "leader")):
            return ""
        first, last = self.elections[0], self.elections[-1]
        # A timeout only proves that this particular server had no leader, and only until it became a follower again.
        find_own = partial(self.find, by=first.server, before=first.time - 0.001)
        last_followed_time = max((event.time for event in find_own("follower", "follows")), default=-inf)
        step_downs = self.find(*STEP_DOWN_EVENTS, "stop", by=self.old, before=first.time + 1) if self.old else []
        signs = step_downs or (find_own("timeout", after=last_followed_time) if first.kind == "leader" else [])
        text, leaderless_s = leader_of(first), first.time - signs[0].time if signs else 0
        if leaderless_s >= 1:
            bound = "" if step_downs else "at least "
            span = f"no leader for {bound}{duration_text(leaderless_s)}, until"
            text = f"The lines name {span} {text}" if step_downs else f"{text} heard {span} it"
        text += " was elected" if first.kind == "leader" else " was seen as the leader"
        if leader_of(first) == self.old:
            text += " again"
        text += f" at {format_time(first.time)}." if first.time else "."
        if later_elections := len(self.elections) - 1:
            text += f" {count(later_elections, 'more election')} followed; {leader_of(last)} won the last."
        return text


def incidents(events: Iterable[Event]) -> Iterator[Incident]:
    """Split one cluster's events into incidents."""
    cluster, incident = _Cluster(), Incident()
    for event in events:
        is_stopping = event.time - cluster.stopped.get(event.server, -inf) < ELECTION_S
        if is_stopping and event.kind in ("unreachable", "quorum-lost", "deposed", *CAMPAIGN_EVENTS):
            if event.kind == "deposed":
                incident.leader_before = incident.leader_before or event.server
            # A server that's shutting down closes its own connections and doesn't need a leader. Its peers may be
            # stopping too.
            continue
        # If a server stops after the cluster has regained a leader, that's a separate incident.
        is_separate = event.kind == "stop" and cluster.has_leader and not cluster.stopped
        is_separate = is_separate and max(cluster.recovered.values(), default=-inf) > event.time - STABLE_PERIOD_S
        is_separate = is_separate and not any(earlier.kind == "transfer" for earlier in incident.events)
        if event.kind not in _BENIGN and (cluster.starts_incident(event, incident.leader_before) or is_separate):
            # The first signs of the new incident may involve a server from the previous one, so move the most recent
            # events to the new incident.
            start_time = event.time if is_separate else event.time - STABLE_PERIOD_S / 2
            split_index = bisect(incident.events, start_time, key=lambda earlier: earlier.time)
            yield Incident(incident.leader_before, incident.config, incident.events[:split_index])
            incident = Incident(
                cluster.leader if cluster.has_leader else "", incident.config, incident.events[split_index:]
            )
        incident.events.append(event)
        incident.config = event if event.voters else incident.config
        incident.leader_before = incident.leader_before or _lost_leader(event)
        cluster.note(event, incident.leader_before)
    if incident.events:
        yield incident


class _Cluster:
    """The state of a cluster, based on the events seen so far.

    In the methods, `old` is the leader from before the current incident.
    """

    def __init__(self) -> None:
        self.leader, self.has_leader = "", True  # The last known leader, and whether it's still the leader.
        # When each server stopped. The entry is removed once the server is up again.
        self.stopped: dict[str, float] = {}
        self._stops: dict[str, float] = {}  # when each server last stopped
        self._last = inf  # when a new problem last appeared
        # When each server last had a problem. The entry is removed once the server recovers.
        self._last_problem: dict[str, float] = {}
        self.recovered: dict[str, float] = {}  # When each server was last reached or last knew of a leader.

    def starts_incident(self, event: Event, old: str) -> bool:
        is_about_old_leader = old not in ("", self.leader) and old in (event.server, _lost_leader(event))
        subject = old if is_about_old_leader else (event.kind in _ABOUT_PEER and event["peer"]) or event.server
        # Probes and retries can report a failure after the server has recovered.
        is_stale = event.time - self.recovered.get(subject, -inf) < STABLE_PERIOD_S
        continues = is_stale or event.time - self._last_problem.get(subject, -inf) < SAME_INCIDENT_S
        # An isolated server loses contact with all of its peers.
        if event.kind == "unreachable" and event.server != self.leader:
            continues = continues or event.time - self._last_problem.get(event.server, -inf) < SAME_INCIDENT_S
        elif event.kind in ("stop", "transfer"):
            continues = False
        elif is_about_old_leader and _lost_leader(event) == old:
            continues = True  # A paused leader may not learn of its successor until hours later.
        elif event.kind == "timeout" and event.time - self._stops.get(event["leader"], -inf) < ELECTION_S:
            continues = True
        is_symptom = event.kind in _SYMPTOMS
        quiet_period_s = STABLE_PERIOD_S if self.has_leader and not is_symptom else SAME_INCIDENT_S
        is_new = not continues and event.time - self._last > quiet_period_s
        if is_new or not self.has_leader or not (continues or is_symptom) or self._last == inf:
            self._last = event.time
        if not is_stale and (continues or not is_symptom):
            self._last_problem[subject] = event.time
        return is_new

    def note(self, event: Event, old: str) -> None:
        reported_leader, lost_leader = leader_of(event), _lost_leader(event)
        if event.kind in HAS_LEADER_EVENTS and reported_leader and not (event.kind == "announced" and self.has_leader):
            if reported_leader != self.leader or not self.has_leader:
                self._last_problem, self._last = {old: event.time}, event.time
            self.leader, self.has_leader = reported_leader, True
        elif lost_leader and (lost_leader != old or self.leader in ("", old)):
            self.leader, self.has_leader = lost_leader, False
        elif event.kind in (*CAMPAIGN_EVENTS, "no-peers", "no-leader") and not self.leader:
            self.has_leader = False
        if event.kind in (*HAS_LEADER_EVENTS, "reached"):
            recovered_server = event["peer"] if event.kind == "reached" else event.server
            self._last_problem.pop(recovered_server, None)
            self.recovered[recovered_server] = event.time
        if event.kind == "stop":
            self.stopped[event.server] = self._stops[event.server] = event.time
            self.has_leader = self.has_leader and event.server != self.leader
        elif event.kind in ("start", "reached", "candidate"):
            self.stopped.pop(event.server, None)
