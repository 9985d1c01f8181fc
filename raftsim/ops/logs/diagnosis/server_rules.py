"""Rules for problems with a single server. Each one yields the evidence that it finds in an incident."""

from collections.abc import Iterator, Sequence
from math import inf
from typing import Final

from raftsim.base.phrases import listed
from raftsim.ops.logs.diagnosis.evidence import Evidence, describe_failures, duration_s, first_per, longest, peers_of
from raftsim.ops.logs.events import Event
from raftsim.ops.logs.incidents import CAMPAIGN_EVENTS, HAS_LEADER_EVENTS, STEP_DOWN_EVENTS, Incident

_BRIEF_S: Final = 3
_EMPTY_LOG: Final = ("0", "1")  # the last index of a log that has at most a configuration
_LOCAL_HOSTS: Final = ("127.", "[::1]", "localhost", "0.0.0.0", "[::]")
_EVENTS_WITH_ADDRESSES: Final = (
    *CAMPAIGN_EVENTS, *STEP_DOWN_EVENTS, *HAS_LEADER_EVENTS,
    "follower", "unreachable", "reached", "asks", "unknown-to-peer",
)  # fmt: skip


def loopback_address(incident: Incident) -> Iterator[Evidence]:
    """A server uses a loopback or wildcard address while others use real addresses."""
    addresses: list[tuple[Event, str]] = []
    for event in incident.find(*_EVENTS_WITH_ADDRESSES):
        own_address = "" if event.facts.logs_listen_address else event["me"]
        addresses += [(event, address) for address in (own_address, event["address"]) if ":" in address]
    local = [(event, address) for event, address in addresses if address.startswith(_LOCAL_HOSTS)]
    if 0 < len(local) < len(addresses) and incident.find(*CAMPAIGN_EVENTS, "unreachable"):
        events = [event for event, _ in local]
        owners = sorted({event.server for event, address in local if event["me"] == address})
        yield Evidence([*first_per(events), events[-1]], owners, {"address": local[0][1]})


def changed_address(incident: Incident) -> Iterator[Evidence]:
    """A server's current address isn't in its stored configuration."""
    for config in first_per(incident.find("config")):
        server = config.server
        has_moved = server not in config.voters and not config.facts.logs_listen_address
        roles = [event for event in incident.find("follower", "candidate", by=server) if ":" in event["me"]]
        failures = [event for event in incident.find("unreachable", by=server) if event["peer"] in config.voters]
        if has_moved and roles and failures and incident.is_open:
            values = {"now": roles[0]["me"], "voters": listed(config.voters)}
            # With several voters, the server could also have been removed while the others have a leader.
            yield Evidence([config, roles[0], failures[0]], [server], values, is_proof=len(config.voters) == 1)


def other_sole_voter(incident: Incident) -> Iterator[Evidence]:
    """A candidate needs only one vote but has to ask for it, so the only voter isn't the candidate itself."""
    for count in first_per(event for event in incident.find("asks") if event["needed"] == "1"):
        server = count.server
        requests = [event for event in incident.find("unreachable", by=server) if "Vote" in event.words]
        campaigns = incident.find("candidate", by=server)[:1]
        # If the configuration was logged, `changed_address` can say more.
        if requests and campaigns and incident.is_open and not incident.find("config", by=server):
            yield Evidence([*campaigns, count, requests[0]], [server], {"now": campaigns[0]["me"]})


def emptied(incident: Incident) -> Iterator[Evidence]:
    """An existing member started with an empty data directory."""
    for evidence in started_empty(incident):
        behind, *starts = evidence.events
        server, start_time = behind.server, evidence.events[-1].time
        was_added = incident.find("change", peer=server, before=behind.time + 1)
        was_missed = incident.find("unreachable", peer=server, before=start_time)
        if incident.find("stop", by=server, before=start_time) or (not was_added and (was_missed or not starts)):
            yield evidence


def started_empty(incident: Incident) -> Iterator[Evidence]:
    """A server started with an empty data directory, as every new server does."""
    for event in first_per(incident.find("behind")):
        if event["ours"] in _EMPTY_LOG and int(event["theirs"] or 0) > 5:
            starts = incident.find("start", by=event.server, before=event.time)[-1:]
            yield Evidence([event, *starts], [event.server])


def no_vote(incident: Incident) -> Iterator[Evidence]:
    """A running server isn't a voter."""
    config = incident.config
    rejections = first_per(incident.find("stranger"), "peer")
    if config and config.kind == "change":
        vote_requests = first_per(incident.find("has-leader", after=-inf if config["what"] else config.time), "peer")
        rejections += [event for event in vote_requests if event["peer"] not in config.voters]
    signs = [(event, event.server) for event in first_per(incident.find("not-member", "unknown-to-peer"))]
    for event, server in [*signs, *((rejection, rejection["peer"]) for rejection in rejections)]:
        # A server that has just joined has no vote until the leader sends it the log.
        is_new = any(behind["ours"] in _EMPTY_LOG for behind in incident.find("behind", by=server, after=event.time))
        if not is_new and not incident.find("leader", "follows", by=server, after=event.time):
            configs = [config] if config and server not in config.voters else []
            yield Evidence([event, *configs, *incident.find("removal")[:1]], [server], {"server": server})


def no_peers(incident: Incident) -> Iterator[Evidence]:
    """A server doesn't know of any peers, so it can't start an election."""
    for event in first_per(incident.find("no-peers")):
        if not incident.find(*HAS_LEADER_EVENTS, "candidate", "behind", after=event.time):
            yield Evidence([event, *incident.find("no-leader")[-1:]], [event.server])


def deaf_follower(incident: Incident) -> Iterator[Evidence]:
    """A follower keeps campaigning even though the cluster has a leader."""
    for first in first_per(incident.find("has-leader"), "peer"):
        rejections = incident.find("has-leader", by=first.server, peer=first["peer"])
        leader_was_lost = incident.successor or incident.find("timeout", *STEP_DOWN_EVENTS, by=first.server)
        if len(rejections) >= 3 and not leader_was_lost:
            yield Evidence([first, rejections[-1]], [first["peer"]])


def stopped(incident: Incident) -> Iterator[Evidence]:
    """A server was shut down gracefully."""
    stops = first_per(incident.find("stop"))
    # A shutdown can't explain problems that started before it.
    if not stops or incident.find("unreachable", "late", "has-leader", before=stops[0].time - 1):
        return
    stop, *other_stops = stops
    restarts = incident.find("start", by=stop.server, after=stop.time)[:1]
    values = {"restarted": stop.server} if restarts else {}
    if other_stops:
        values["others"] = listed([event.server for event in other_stops])
    yield Evidence([stop, *restarts, *other_stops], [stop.server], values)


def peer_away(incident: Incident) -> Iterator[Evidence]:
    """A server can't reach one or more of its peers."""
    for first in incident.find("unreachable", "late")[:1]:
        failures = incident.find("unreachable", "late", by=first.server)
        first_failures = first_per(failures, "peer") or [first]
        values = describe_failures(failures)
        recoveries = []
        if len(first_failures) == 1:
            recoveries = incident.find("reached", peer=first["peer"], after=failures[-1].time)[:1]
        if recoveries:
            values["recovered"] = values["peers"]
        if duration_s(first) >= 120:
            values["minutes"] = f"{duration_s(first) / 60:,.0f}"
        # A server that misses several peers may be isolated itself.
        missing = peers_of(failures) if len(first_failures) == 1 and not _is_brief(failures, recoveries) else []
        yield Evidence([*first_failures, failures[-1], *recoveries], missing, values)


def _is_brief(failures: Sequence[Event], recoveries: Sequence[Event]) -> bool:
    """Check for a short interruption, which load on either side can cause."""
    if recoveries:
        return recoveries[0].time - failures[0].time < _BRIEF_S
    return all(event.kind == "late" and duration_s(event) < _BRIEF_S for event in failures)


def slow(incident: Incident) -> Iterator[Evidence]:
    """Requests were slow, or heartbeats were repeatedly late."""
    for delay in longest(incident.find("slow-request") or incident.find("late-heartbeat")[5:]):
        yield Evidence([delay])
