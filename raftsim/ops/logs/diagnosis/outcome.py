"""Describe how an incident ended."""

from math import inf

from raftsim.base.phrases import counted, plain_duration
from raftsim.ops.logs.events import UNNAMED, Event, clock
from raftsim.ops.logs.incidents import STEP_DOWN_EVENTS, Incident, leader_of


def outcome(incident: Incident) -> str:
    """Return who became the leader and when, or "" if the incident didn't involve an election."""
    if incident.is_open:
        return _still_leaderless(incident)
    if not incident.elections or not (incident.loss or incident.elections[0].kind == "leader"):
        return ""
    first, *later = incident.elections
    verb = "was elected" if first.kind == "leader" else "was seen as the leader"
    again = " again" if leader_of(first) == incident.old else ""
    when = f" at {clock(first.time, start=incident.events[0].time)}" if first.time else ""
    winner = UNNAMED.capitalize() if leader_of(first) == UNNAMED else leader_of(first)
    text = f"{winner} {verb}{again}{when}{_time_without_leader(incident, first)}."
    if later:
        text += f" {counted(len(later), 'more election')} followed, and {leader_of(later[-1])} won the last one."
    return text


def _still_leaderless(incident: Incident) -> str:
    end = incident.events[-1].time
    until = f" through {clock(end, start=incident.events[0].time)}" if end else ""
    has_info_lines = incident.find("candidate", "follower", "stop") or any(
        "info" in event.text.lower() for event in incident.events
    )
    hint = "" if has_info_lines else " A new leader would only appear in INFO lines, so check that the logs have them."
    return f"The logs show no new leader{until}.{hint}"


def _time_without_leader(incident: Incident, election: Event) -> str:
    step_downs = incident.find(*STEP_DOWN_EVENTS, "stop", by=incident.old, before=election.time + 1)
    if incident.old and step_downs:
        seconds = election.time - step_downs[0].time
        return f", after {plain_duration(seconds)} without a leader" if seconds >= 1 else ""

    # A timeout only proves that this server had no leader, and only until it became a follower again.
    before = election.time - 0.001
    followed = incident.find("follower", "follows", by=election.server, before=before)
    timeouts = incident.find(
        "timeout", by=election.server, after=followed[-1].time if followed else -inf, before=before
    )
    seconds = election.time - timeouts[0].time if timeouts and election.kind == "leader" else 0
    return f", after it hadn't heard from a leader for at least {plain_duration(seconds)}" if seconds >= 1 else ""
