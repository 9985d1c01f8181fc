"""Group events into incidents: elections, lost leaders, and unreachable servers."""

from bisect import bisect
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, field
from functools import cached_property
from math import inf
from typing import Final

from raftsim.ops.logs.events import ELECTION_S, REPEAT_S, Event

STABLE_PERIOD_S: Final = 5  # An incident ends once the cluster has had a leader and no problems for this long.
# Problems that recur on the same server within this time belong to the same incident.
SAME_INCIDENT_S: Final = 3 * REPEAT_S

HAS_LEADER_EVENTS: Final = ("leader", "acquired", "follows", "announced")
STEP_DOWN_EVENTS: Final = ("quorum-lost", "newer-term", "deposed")
CAMPAIGN_EVENTS: Final = ("timeout", "candidate", "not-won", "pre-vote")
_ABOUT_PEER: Final = {"has-leader", "old-log", "stranger", "late", "unreachable", "removal", "newer-term"}
_SYMPTOMS: Final = {"no-leader", "no-commit", "slow-request", "late-heartbeat", "behind", "installed", "old-leader"}
_INFORMATIONAL: Final = {
    "follower", "reached", "config", "change", "compacted", "vote", "higher-term", "rpc-refused", "listens",
    "operator-removal",
}  # fmt: skip
_BENIGN: Final = {"follows", "announced", "asks", *_INFORMATIONAL}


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
        for event in self.events:
            if _lost_leader(event) or (event.kind == "stop" and event.server == self.old):
                return event
        return next(iter(self.find(*CAMPAIGN_EVENTS)), None)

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
        leaderless = self._leaderless_servers()
        if len(leaderless) != 1 or self.find(*STEP_DOWN_EVENTS):
            return bool(leaderless)
        # A single leaderless server may be isolated from a cluster that works.
        recent = self.find("has-leader", "late", "unreachable", after=self.events[-1].time - 2 * REPEAT_S)
        leader_signs = [event for event in recent if event.kind != "unreachable"]
        is_missed = any(event["peer"] in leaderless for event in recent)
        return not (len(leader_signs) > 2 or is_missed)

    def _leaderless_servers(self) -> set[str]:
        leader = self.old
        last_kinds: dict[str, str] = {}  # the kind of each leaderless server's last event
        for event in self.events:
            reported_leader = leader_of(event)
            was_candidate = last_kinds.get(event.server) in ("candidate", "not-won", "pre-vote")
            is_searching = event.kind in (*CAMPAIGN_EVENTS, "no-peers") and (last_kinds or not self.elections)
            if reported_leader and (event.kind != "has-leader" or reported_leader != self.old):
                leader, last_kinds = reported_leader, {}
            elif event.kind == "follower" and was_candidate and not event["term"]:
                del last_kinds[event.server]  # hashicorp/raft doesn't include the leader in this message.
            elif event.kind in ("behind", "installed"):
                last_kinds.pop(event.server, None)
            elif is_searching or (leader and _lost_leader(event) == leader):
                last_kinds[event.server] = event.kind
        return set(last_kinds)


def incidents(events: Iterable[Event]) -> Iterator[Incident]:
    """Split one cluster's events into incidents."""
    cluster, incident = _Cluster(), Incident()
    for event in events:
        if cluster.is_shutdown_effect(event):
            if event.kind == "deposed":
                incident.leader_before = incident.leader_before or event.server
            continue
        if (start_time := cluster.new_incident_time(event, incident)) is not None:
            split = bisect(incident.events, start_time, key=lambda earlier: earlier.time)
            yield Incident(incident.leader_before, incident.config, incident.events[:split])
            incident = Incident(cluster.leader if cluster.has_leader else "", incident.config, incident.events[split:])
        incident.events.append(event)
        incident.config = event if event.voters else incident.config
        incident.leader_before = incident.leader_before or _lost_leader(event)
        cluster.update(event, incident.leader_before)
    if incident.events:
        yield incident


class _Cluster:
    """The state of a cluster, based on the events seen so far. `old_leader` is the leader from before the incident."""

    def __init__(self) -> None:
        self.leader = ""  # the last known leader
        self.has_leader = True  # whether it's still the leader
        self._last_new_problem = inf  # when a new problem last appeared
        # Each of these maps a server to a time.
        self._down_since: dict[str, float] = {}
        self._last_stop: dict[str, float] = {}
        self._last_problem: dict[str, float] = {}  # only for servers that haven't recovered
        self._last_recovery: dict[str, float] = {}  # when it was last reached or last knew of a leader

    def is_shutdown_effect(self, event: Event) -> bool:
        """Check whether an event comes from a stopping server, which closes its connections and may campaign."""
        is_stopping = _elapsed(self._down_since, event.server, event) < ELECTION_S
        return is_stopping and event.kind in ("unreachable", "quorum-lost", "deposed", *CAMPAIGN_EVENTS)

    def new_incident_time(self, event: Event, incident: Incident) -> float | None:
        """Return when the new incident starts, or None if the event belongs to the current one."""
        if event.kind in _BENIGN:
            return None
        is_separate_stop = self._is_stop_after_recovery(event, incident)
        is_new_problem = self._record_problem(event, incident.leader_before)
        if is_separate_stop:
            return event.time
        # The first signs of a new incident may involve a server from the previous one, so start a little earlier.
        return event.time - STABLE_PERIOD_S / 2 if is_new_problem else None

    def _is_stop_after_recovery(self, event: Event, incident: Incident) -> bool:
        if event.kind != "stop" or not self.has_leader or self._down_since:
            return False
        just_recovered = max(self._last_recovery.values(), default=-inf) > event.time - STABLE_PERIOD_S
        return just_recovered and not any(earlier.kind == "transfer" for earlier in incident.events)

    def _record_problem(self, event: Event, old_leader: str) -> bool:
        """Record an event that shows a problem, and return whether it starts a new incident."""
        is_about_old_leader = old_leader not in ("", self.leader) and old_leader in (event.server, _lost_leader(event))
        subject = event["peer"] if event.kind in _ABOUT_PEER and event["peer"] else event.server
        if is_about_old_leader:
            subject = old_leader
        # Probes and retries can report a failure after the server has recovered.
        is_stale = _elapsed(self._last_recovery, subject, event) < STABLE_PERIOD_S
        recurs = is_stale or _elapsed(self._last_problem, subject, event) < SAME_INCIDENT_S
        continues = self._continues(event, recurs, is_about_old_leader and _lost_leader(event) == old_leader)

        is_symptom = event.kind in _SYMPTOMS
        quiet_period_s = STABLE_PERIOD_S if self.has_leader and not is_symptom else SAME_INCIDENT_S
        is_new = not continues and event.time - self._last_new_problem > quiet_period_s
        if is_new or not self.has_leader or not (continues or is_symptom) or self._last_new_problem == inf:
            self._last_new_problem = event.time
        if not is_stale and (continues or not is_symptom):
            self._last_problem[subject] = event.time
        return is_new

    def _continues(self, event: Event, recurs: bool, reports_old_loss: bool) -> bool:
        if event.kind == "unreachable" and event.server != self.leader:
            # An isolated server loses contact with all of its peers.
            return recurs or _elapsed(self._last_problem, event.server, event) < SAME_INCIDENT_S
        if event.kind in ("stop", "transfer"):
            return False
        follows_stop = event.kind == "timeout" and _elapsed(self._last_stop, event["leader"], event) < ELECTION_S
        # A paused leader may not learn of its successor until hours later.
        return recurs or reports_old_loss or follows_stop

    def update(self, event: Event, old_leader: str) -> None:
        self._update_leader(event, old_leader)
        if event.kind in (*HAS_LEADER_EVENTS, "reached"):
            recovered_server = event["peer"] if event.kind == "reached" else event.server
            self._last_problem.pop(recovered_server, None)
            self._last_recovery[recovered_server] = event.time
        if event.kind == "stop":
            self._down_since[event.server] = self._last_stop[event.server] = event.time
            self.has_leader = self.has_leader and event.server != self.leader
        elif event.kind in ("start", "reached", "candidate"):
            self._down_since.pop(event.server, None)

    def _update_leader(self, event: Event, old_leader: str) -> None:
        reported_leader, lost_leader = leader_of(event), _lost_leader(event)
        is_old_news = event.kind == "announced" and self.has_leader
        if event.kind in HAS_LEADER_EVENTS and reported_leader and not is_old_news:
            if reported_leader != self.leader or not self.has_leader:
                self._last_problem, self._last_new_problem = {old_leader: event.time}, event.time
            self.leader, self.has_leader = reported_leader, True
        elif lost_leader and (lost_leader != old_leader or self.leader in ("", old_leader)):
            self.leader, self.has_leader = lost_leader, False
        elif event.kind in (*CAMPAIGN_EVENTS, "no-peers", "no-leader") and not self.leader:
            self.has_leader = False


def _elapsed(times: Mapping[str, float], server: str, event: Event) -> float:
    """Return the seconds from a server's entry in `times` to the event, or infinity if there's no entry."""
    return event.time - times.get(server, -inf)
