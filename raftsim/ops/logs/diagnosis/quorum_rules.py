"""Rules that explain why a server can't find a leader. Each one yields the evidence that it finds in an incident."""

from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Final

from raftsim.base.phrases import listed, plain_duration
from raftsim.ops.logs.diagnosis.evidence import Evidence, describe_failures, first_per, peers_of
from raftsim.ops.logs.events import ELECTION_S, REPEAT_S, Event
from raftsim.ops.logs.incidents import (
    CAMPAIGN_EVENTS,
    HAS_LEADER_EVENTS,
    STABLE_PERIOD_S,
    STEP_DOWN_EVENTS,
    Incident,
    leader_of,
)

_REPEATED_CAMPAIGNS: Final = 3
_CAMPAIGNING_S: Final = 2
_TRACKED_PEERS: Final = 20


@dataclass(frozen=True, slots=True)
class _Stranded:
    """A server that has no leader and can't reach some of its peers."""

    first_sign: Event
    failures: list[Event]  # one for each peer
    leader_signs: list[Event]  # show that other servers had a leader at the time

    @property
    def server(self) -> str:
        return self.first_sign.server


@dataclass(frozen=True, slots=True)
class _Minority:
    """A server that can't reach enough peers to form a quorum. `voters` is 0 if their number is unknown."""

    failures: list[Event]
    support: Event
    voters: int = 0

    @property
    def server(self) -> str:
        return self.failures[0].server

    @property
    def tolerated_failures(self) -> int:
        return self.voters - _quorum(self.voters) if self.voters else len(self.failures)

    def values(self) -> dict[str, str]:
        values = describe_failures(self.failures)
        if self.voters:
            reachable = self.voters - len(self.failures)
            values |= {"voters": str(self.voters), "quorum": str(_quorum(self.voters)), "reachable": str(reachable)}
        return values


def no_quorum(incident: Incident) -> Iterator[Evidence]:
    """The cluster lost quorum."""
    # An isolated server logs the same messages, and a firewall can even produce "connection refused". So the other
    # servers' logs must show that they were down, or that they couldn't reach a majority either.
    minorities = list(_minorities(incident))
    for minority in minorities:
        down_signs = _down_signs(incident, minority)
        unavailable = {event.server for event in down_signs} | {other.server for other in minorities}
        if len(unavailable) > minority.tolerated_failures:
            values = minority.values() | ({"down": down_signs[0].server} if down_signs else {})
            events = [*minority.failures[:2], minority.support, *down_signs]
            # Servers on both sides of a partition report each other, so those that are still running aren't blamed.
            missing = _missing_peers(minority, minorities, down_signs) - {other.server for other in minorities}
            # Restarting the missing servers restores quorum, unless their hosts are gone.
            are_hosts_gone = all(failure["reason"] in ("route", "name") for failure in minority.failures)
            yield Evidence(events, sorted(missing), values, has_repair_target=are_hosts_gone and len(minorities) > 1)


def _missing_peers(minority: _Minority, minorities: list[_Minority], down_signs: list[Event]) -> set[str]:
    """Return the peers that a server can't reach, except those that it may miss only because it's isolated."""
    peers = set(peers_of(minority.failures))
    refusing = peers_of(failure for failure in minority.failures if failure["reason"] == "refused")
    if refusing:
        return peers
    missed_by_all = peers.intersection(*(peers_of(other.failures) for other in minorities))
    # Servers that reach each other aren't isolated.
    has_witness = any(other.server not in peers for other in minorities if other is not minority)
    return (peers & {event.server for event in down_signs}) | (missed_by_all if has_witness else set())


def majority_down(incident: Incident) -> Iterator[Evidence]:
    """A server still has no leader, and a majority of the voters refuse its connections."""
    for minority in _minorities(incident):
        latest = first_per(reversed(incident.find("unreachable", by=minority.server)), "peer")
        refusals = [failure for failure in reversed(latest) if failure["reason"] == "refused"]
        are_refused = peers_of(refusals) == peers_of(minority.failures)
        if minority.voters and are_refused and incident.is_open:
            values = minority.values() | describe_failures(refusals)
            yield Evidence([*refusals[:2], minority.support], peers_of(refusals), values, has_repair_target=False)


def alone(incident: Incident) -> Iterator[Evidence]:
    """A server can't reach a majority, either because it's isolated or because its peers are down."""
    for minority in _minorities(incident):
        yield Evidence([*minority.failures[:2], minority.support], values=minority.values())


def cut_off(incident: Incident) -> Iterator[Evidence]:
    """A server was isolated while the rest of the cluster had a leader."""
    for stranded in _stranded_servers(incident):
        reports = [sign for sign in stranded.leader_signs if sign["peer"] == stranded.server]
        report = next((event for event in reports if event.kind != "has-leader"), None)
        if report is None:
            continue
        failures = [event for event in stranded.failures if event["peer"] == report.server]
        # One unreachable peer proves nothing unless it's the leader, because that peer may simply be down.
        if not failures and len(stranded.failures) > 1:
            failures = stranded.failures
        if failures:
            values = describe_failures(failures) | {"peers": report.server}
            yield Evidence([stranded.first_sign, *failures[:2], report], [stranded.server], values)


def old_log(incident: Incident) -> Iterator[Evidence]:
    """A candidate's log is outdated, so its vote requests are rejected and no leader is elected."""
    # A server also rejects a vote request if it has already voted, so compare the logs to rule that out.
    rejections = [event for event in incident.find("old-log") if int(event["theirs"] or 0) < int(event["ours"] or 0)]
    for candidate, rejection_count in Counter(event["peer"] for event in rejections).most_common(1):
        if rejection_count < 3 or incident.elections:
            continue
        bystanders = [
            event for event in first_per(incident.find("no-peers", "not-member")) if event.server != candidate
        ]
        values = {"bystanders": listed([event.server for event in bystanders])} if bystanders else {}
        own_rejections = [event for event in rejections if event["peer"] == candidate]
        yield Evidence([own_rejections[0], *bystanders, own_rejections[-1]], [candidate], values)


def no_winner(incident: Incident) -> Iterator[Evidence]:
    """A server is campaigning, and no election has succeeded."""
    if incident.is_open:
        for campaign in incident.find(*CAMPAIGN_EVENTS)[:1]:
            failures = incident.find("unreachable", by=campaign.server)
            events = [campaign, *failures[:1], *incident.find("not-won")[-1:]]
            values = describe_failures(failures) | {"campaigned": _time_campaigning(incident, campaign.server)}
            yield Evidence(events, values=values)


def _time_campaigning(incident: Incident, server: str) -> str:
    """Return how long a server has campaigned in vain, or "" if the logs are too short to show that it keeps losing."""
    since = max((event.time for event in incident.elections), default=0)
    for kind in CAMPAIGN_EVENTS:  # A single campaign logs several kinds of events.
        times = sorted({event.time for event in incident.find(kind, by=server, after=since)})
        if len(times) >= _REPEATED_CAMPAIGNS and times[-1] - times[0] >= _CAMPAIGNING_S:
            return plain_duration(times[-1] - times[0])
    return ""


def _quorum(voters: int) -> int:
    return voters // 2 + 1


def _down_signs(incident: Incident, minority: _Minority) -> list[Event]:
    """Return the events that show that a missing peer was stopped, or logged nothing until it started again."""
    time = max(event.time for event in minority.failures) + 1
    failures = incident.find("unreachable", by=minority.server)
    last_failure_times = {event["peer"]: event.time for event in failures}
    previous_events = first_per(reversed(incident.find("stop", "start", before=time)))
    next_events = first_per(event for event in incident.events if event.time > time and event.kind != "config")
    stops = [event for event in previous_events if event.kind == "stop" and event.server in last_failure_times]
    starts = [event for event in next_events if event.kind == "start"]
    return stops + [start for start in starts if last_failure_times.get(start.server, 0) < start.time + ELECTION_S]


def _minorities(incident: Incident) -> Iterator[_Minority]:
    for stranded in _stranded_servers(incident):
        successor = incident.successor
        elected_earlier = successor and successor.time < stranded.failures[-1].time - 1
        others_have_leader = stranded.leader_signs or (
            successor and elected_earlier and leader_of(successor) != stranded.server
        )
        if not others_have_leader and (minority := _minority(incident, stranded)):
            yield minority


def _minority(incident: Incident, stranded: _Stranded) -> _Minority | None:
    # Followers don't log membership changes, so the logged configuration may be stale. A pre-vote reports the current
    # quorum size.
    failures, config = stranded.failures, incident.config
    pre_votes = incident.find("pre-vote", by=stranded.server)
    current_quorum = int(pre_votes[-1]["needed"] or 0) if pre_votes else 0

    config_applies = config is not None and {stranded.server, *peers_of(failures)} <= set(config.voters)
    if config and config_applies:
        voters = len(config.voters)
        if current_quorum in (0, _quorum(voters)) and voters - len(failures) < _quorum(voters):
            return _Minority(failures, config, voters)
    if current_quorum:
        return _Minority(failures, pre_votes[-1]) if len(failures) >= current_quorum else None
    is_outage = incident.find("quorum-lost", by=stranded.server) or incident.is_open
    return _Minority(failures, stranded.first_sign) if is_outage and len(failures) > 1 and not config_applies else None


def _stranded_servers(incident: Incident) -> Iterator[_Stranded]:
    for first_sign in first_per(incident.find("quorum-lost", *CAMPAIGN_EVENTS)):
        if failures := max(_unreachable_peers(incident, first_sign.server), key=len, default=[]):
            yield _Stranded(first_sign, failures, _leader_signs(incident, first_sign.server, failures[-1]))


def _unreachable_peers(incident: Incident, server: str) -> Iterator[list[Event]]:
    """Yield the latest failure for each unreachable peer, at every event where `server` has no leader."""
    last_failure: dict[str, Event] = {}
    is_leaderless = False
    kinds = ("unreachable", "reached", "quorum-lost", *CAMPAIGN_EVENTS, *HAS_LEADER_EVENTS)
    for event in incident.find(*kinds, by=server):
        last_failure = {
            peer: failure for peer, failure in last_failure.items() if event.time - failure.time < 2 * REPEAT_S
        }
        if event.kind == "unreachable":
            if event["peer"] and len(last_failure) < _TRACKED_PEERS:
                last_failure[event["peer"]] = event
        elif event.kind == "reached":
            last_failure.pop(event["peer"], None)
        else:
            is_leaderless = event.kind not in HAS_LEADER_EVENTS
        if is_leaderless and last_failure:
            yield list(last_failure.values())


def _leader_signs(incident: Incident, server: str, last_failure: Event) -> list[Event]:
    """Return the other servers' events that show a leader while `server` had none."""
    # The window closes shortly before the server has a leader again, or else after its last campaign.
    start = last_failure.time - 1
    campaigns = incident.find(*CAMPAIGN_EVENTS, by=server, after=start) or [last_failure]
    recoveries = incident.find("follower", *HAS_LEADER_EVENTS, by=server, after=campaigns[0].time + 0.001)
    end = recoveries[0].time - 2 if recoveries else campaigns[-1].time + STABLE_PERIOD_S

    signs = incident.find("leader", "late", "has-leader", after=start, before=end)
    for report in first_per(incident.find("unreachable", peer=server, after=start - STABLE_PERIOD_S, before=end)):
        roles = incident.find(*CAMPAIGN_EVENTS, *STEP_DOWN_EVENTS, *HAS_LEADER_EVENTS, by=report.server, before=end)
        if roles:
            has_leader = roles[-1].kind in HAS_LEADER_EVENTS
        else:
            # A reporter that doesn't campaign has a leader, unless it was requesting a vote or has since exited.
            reports_since = incident.find("unreachable", "late", by=report.server, after=campaigns[0].time)
            has_leader = "Vote" not in report.words and bool(reports_since)
        if has_leader:
            signs.append(report)
    return [event for event in signs if event.server != server]
