"""Rules that explain why a cluster lost its leader. Each one yields the evidence that it finds in an incident."""

from collections.abc import Iterator
from functools import partial
from math import inf
from typing import Final

from raftsim.ops.logs.diagnosis.evidence import Evidence, describe_failures, duration_s, first_per, longest, peers_of
from raftsim.ops.logs.events import ELECTION_S, REPEAT_S, Event, clock
from raftsim.ops.logs.incidents import CAMPAIGN_EVENTS, STEP_DOWN_EVENTS, Incident, leader_of

_SAME_ELECTION_S: Final = 2
_ACTIVITY_EVENTS: Final = (*CAMPAIGN_EVENTS, "start", "leader", "late", "has-leader", "stranger", "reached", "change")


def newer_term(incident: Incident) -> Iterator[Evidence]:
    """A peer rejoined with a higher term and forced the leader to step down."""
    for step_down in first_per(incident.find("newer-term"), "peer"):
        leader, peer = step_down.server, step_down["peer"]
        earlier = partial(incident.find, before=step_down.time)
        lost_contact = earlier("late", "unreachable", "has-leader", by=leader, peer=peer)
        failed_campaigns = earlier("not-won", by=peer) or earlier("candidate", by=peer)[2:]
        # Candidates that compete in one election also depose each other.
        was_just_elected = earlier("leader", by=leader, after=step_down.time - _SAME_ELECTION_S)
        if was_just_elected or not (lost_contact or failed_campaigns):
            continue

        # A paused leader logs the same message when it resumes and learns of its successor. Rule that out: no other
        # server had trouble, the leader kept its quorum, and no successor had been elected yet.
        slow_peers = {event["peer"] for event in earlier("late", by=leader)}
        timed_out = {event.server for event in incident.find("timeout", before=step_down.time - 1)}
        others_affected = (slow_peers - {peer}) | (timed_out - {peer, leader})
        margin_s = -1 if lost_contact and failed_campaigns else 1
        already_replaced = incident.successor and incident.successor.time <= step_down.time + margin_s
        if not (others_affected or already_replaced or earlier("quorum-lost")):
            yield Evidence([step_down, *failed_campaigns[:1], *lost_contact[:1]], [peer])


def stale_candidate(incident: Incident) -> Iterator[Evidence]:
    """The leader stepped down just as the only peer that it had lost requested votes with an outdated log."""
    if incident.find("quorum-lost", "newer-term", "transfer", "stop", "start", "slow-sync"):
        return
    for step_down in incident.find("deposed")[:1]:
        nearby = partial(incident.find, by=step_down.server, before=step_down.time + _SAME_ELECTION_S)
        failures = nearby("late", "unreachable")
        for rejection in nearby("old-log", after=step_down.time - _SAME_ELECTION_S)[:1]:
            if peers_of(failures) == [peer := rejection["peer"]]:
                yield Evidence([step_down, failures[0], rejection], [peer], {"peer": peer})


def slow_disk(incident: Incident) -> Iterator[Evidence]:
    """A disk sync took too long on a server that was involved in the incident."""
    # etcd also blames the disk when its process was paused, so only a measured sync time is evidence.
    syncs = incident.find("slow-sync")
    if incident.loss and incident.old:
        syncs = [sync for sync in syncs if sync.server in (incident.old, incident.loss.server)]
    for sync in longest(syncs):
        heartbeats = longest(incident.find("late-heartbeat", by=sync.server, after=sync.time - 1, before=sync.time + 1))
        yield Evidence([sync, *heartbeats], [sync.server], {"stalled_leader": sync.server} if heartbeats else {})


def leader_stopped(incident: Incident) -> Iterator[Evidence]:
    """The leader was shut down gracefully."""
    if not (incident.old and incident.loss):
        return
    for stop in incident.find("stop", by=incident.old)[:1]:
        reactions = incident.find("timeout", "quorum-lost", "newer-term")[:1]
        if not reactions or reactions[0].time >= stop.time - 1:
            yield Evidence([stop, *reactions], [incident.old])


def transfer(incident: Incident) -> Iterator[Evidence]:
    """The leader started a leadership transfer."""
    transfers = [event for event in incident.find("transfer") if (event["leader"] or event.server) == incident.old]
    if transfers:
        yield Evidence([transfers[0], transfers[-1]])


def leader_ended(incident: Incident) -> Iterator[Evidence]:
    """The leader's process exited without a graceful shutdown."""
    leader, loss = incident.old, incident.loss
    if not (leader and loss) or incident.find(*STEP_DOWN_EVENTS, "stop", by=leader):
        return
    since = loss.time if loss.facts.logs_stale_probe_failures else -inf
    failures = incident.find("unreachable", "rpc-refused", peer=leader, after=since, before=loss.time + REPEAT_S)
    refusals = [event for event in failures if event["reason"] == "refused" or event.kind == "rpc-refused"][:1]
    # A start that comes before the leader's own election isn't a restart.
    own_elections = incident.find("leader", by=leader, before=loss.time)
    alive_time = max([loss.time - 10, *(election.time + 0.001 for election in own_elections)])
    if restarts := incident.find("start", by=leader, after=alive_time)[:1]:
        yield Evidence([loss, *refusals, *restarts], [leader], {"restarted": leader})
    elif refusals:
        yield Evidence([loss, *refusals], [leader], {"refusing": leader})


def leader_frozen(incident: Incident) -> Iterator[Evidence]:
    """The leader was paused, and stepped down only after it resumed."""
    leader, loss = incident.old, incident.loss
    if not (leader and loss) or loss.server == leader:
        return
    for step_down in incident.find(*STEP_DOWN_EVENTS, by=leader)[:1]:
        # A leader that's running normally notices within its lease timeout that it has lost its followers.
        silence_s = step_down.time - loss.time
        failures = incident.find("unreachable", by=leader, after=loss.time - 5, before=step_down.time - 1)
        late_responses = incident.find("late", by=leader, after=step_down.time - 3, before=step_down.time)
        activity = incident.find(*_ACTIVITY_EVENTS, by=leader, after=loss.time, before=step_down.time - 1)
        was_running = failures or activity or any(duration_s(event) < silence_s for event in late_responses)
        stalls = [event for event in incident.find("late-heartbeat", by=leader) if duration_s(event) >= 1]
        if silence_s > 2 and not was_running and _stepped_down_too_late(incident, step_down, silence_s, bool(stalls)):
            woke = clock(step_down.time, start=loss.time)
            yield Evidence([loss, step_down, *stalls[:1]], [leader], {"woke": woke})


def _stepped_down_too_late(incident: Incident, step_down: Event, silence_s: float, logged_stall: bool) -> bool:
    after_successor_s = step_down.time - incident.successor.time if incident.successor else -inf
    if not step_down.facts.logs_late_heartbeats:
        return after_successor_s > -1 or step_down.kind == "quorum-lost"
    if logged_stall:
        return after_successor_s > -1
    return step_down.kind == "deposed" and silence_s > 5 and after_successor_s > 1


def leader_cut_off(incident: Incident) -> Iterator[Evidence]:
    """The leader was isolated while the other servers elected a replacement."""
    for step_down in first_per(incident.find("quorum-lost")):
        leader = step_down.server
        afterward = partial(incident.find, by=leader, after=step_down.time)
        failures = afterward("unreachable")
        failed_campaigns = afterward("not-won") or afterward("timeout")[1:]
        # An overloaded leader also steps down and loses elections, but its connections don't fail.
        was_isolated = failed_campaigns and failures
        timeouts = [event for event in incident.find("timeout") if event["leader"] == leader]
        elections = [event for event in incident.elections if event.time > step_down.time - ELECTION_S]
        if not (was_isolated and timeouts and elections) or leader_of(elections[0]) == leader:
            continue
        # A leader that only lost some of its followers hears from its successor at once.
        kept_campaigning = incident.find(*CAMPAIGN_EVENTS, by=leader, after=elections[0].time)
        if kept_campaigning and timeouts[0].time <= elections[0].time + 1:
            yield Evidence([step_down, timeouts[0], failures[0], elections[0]], [leader])


def late_answers(incident: Incident) -> Iterator[Evidence]:
    """The leader stepped down because its followers responded too slowly."""
    for step_down in incident.find("quorum-lost")[:9]:
        just_before = partial(incident.find, by=step_down.server, after=step_down.time - 10, before=step_down.time)
        late_responses = just_before("late")
        if late_responses and not just_before("unreachable"):
            events = [*longest(late_responses), step_down, *first_per(late_responses, "peer")]
            yield Evidence(events, values=describe_failures(late_responses))


def late_heartbeats(incident: Incident) -> Iterator[Evidence]:
    """The leader sent heartbeats at least 100 ms late."""
    for heartbeat in longest(incident.find("late-heartbeat")):
        if duration_s(heartbeat) >= 0.1:
            yield Evidence([heartbeat], [heartbeat.server])


def leader_silent(incident: Incident) -> Iterator[Evidence]:
    """A follower timed out waiting for the leader."""
    timeouts = [event for event in incident.find("timeout") if event["leader"]]
    if timeouts and (incident.elections or not incident.find("late", "unreachable", peer=timeouts[0].server)):
        consequences = incident.find("unreachable", peer=incident.old) or incident.find("candidate")
        yield Evidence([timeouts[0], *consequences[:1]])


def leader_lost(incident: Incident) -> Iterator[Evidence]:
    """The leader stepped down."""
    for step_down in (incident.find("quorum-lost", "newer-term") or incident.find("deposed"))[:1]:
        leader = step_down.server
        just_before = partial(incident.find, by=leader, after=step_down.time - 1, before=step_down.time)
        higher_terms = just_before("newer-term", "higher-term")[-1:]
        failures = incident.find("unreachable", by=leader)
        values = describe_failures(failures)
        if step_down.kind == "quorum-lost":
            values["without_quorum"] = leader
        elif higher_terms:
            values["challenger"] = higher_terms[0]["peer"] or "a peer"
        yield Evidence([step_down, *higher_terms, *failures[:1]], values=values)


def first_election(incident: Incident) -> Iterator[Evidence]:
    """An election was part of a normal startup."""
    campaigns = incident.find(*CAMPAIGN_EVENTS)
    if incident.elections and campaigns and not incident.old:
        for start in incident.find("start", before=campaigns[0].time + 1):
            yield Evidence([start])


def election(incident: Incident) -> Iterator[Evidence]:
    """A server took part in an election."""
    is_peer_missing = incident.old and incident.find("late", "unreachable") and not incident.elections
    if not is_peer_missing:
        for event in incident.find(*CAMPAIGN_EVENTS, "leader")[:1]:
            yield Evidence([event], values=describe_failures(incident.find("unreachable", by=event.server)))
