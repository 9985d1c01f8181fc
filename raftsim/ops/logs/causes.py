"""Determine the cause of an incident.

The causes are defined in causes.toml. This module handles the ones that take more than one log line to establish.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import partial
from math import inf
from typing import Final

from raftsim.ops.logs.classify_lines import seconds
from raftsim.ops.logs.events import ELECTION_S, REPEAT_S, Event, clock
from raftsim.ops.logs.incidents import (
    CAMPAIGN_EVENTS,
    HAS_LEADER_EVENTS,
    STABLE_PERIOD_S,
    STEP_DOWN_EVENTS,
    Incident,
    leader_of,
)
from raftsim.ops.logs.message_table import CAUSE_TABLE, TABLE
from raftsim.ops.logs.shared_wording import Voters, listed, quorum_loss

FAULT: Final = "fault"
UNEXPLAINED: Final = "unexplained"
HARMLESS: Final = "harmless"

# The supporting events, and values for the cause's templates. The templates can also use the first event's fields.
Evidence = tuple[list[Event], Mapping[str, object]]


@dataclass(frozen=True, slots=True)
class Cause:
    """An entry in causes.toml."""

    name: str
    says: str
    next: str = ""
    level: str = FAULT
    steps: str = ""
    cluster: Mapping[str, object] | None = None
    messages: Sequence[str] = ()
    events: Sequence[str] = ()
    reason: str = ""
    ended_by: str = ""
    also: bool = False


CAUSES: Final = [Cause(name, **row) for name, row in CAUSE_TABLE.items()]


def _first_per(events: Iterable[Event], key: str = "") -> list[Event]:
    """Return the first event for each server, or for each value of the field `key`.

    At most nine events are returned, since real clusters have fewer servers than that.
    """
    first_events: dict[str, Event] = {}
    for event in events:
        first_events.setdefault(event[key] if key else event.server, event)
    return [event for name, event in first_events.items() if name][:9]


def _longest(events: list[Event]) -> list[Event]:
    return sorted(events, key=lambda event: -seconds(event["duration"]))[:1]


def _describe_peers(events: list[Event]) -> dict[str, str]:
    """Return template values that list the unreachable peers and the most informative reason for each."""
    peer_reasons = {(event["peer"], "timeout" if event.kind == "late" else event["reason"]) for event in events}
    reasons = reversed(TABLE["reasons"].items())
    by_peer = {
        peer: description
        for reason, (_, description) in reasons
        for peer, peer_reason in peer_reasons
        if peer_reason == reason
    }
    peers = listed(sorted({event["peer"] for event in events} - {""}) or ["a peer"])
    return {"peers": peers, "why": f" ({', or '.join(sorted(set(by_peer.values())))})" if by_peer else ""}


def _cannot_reach(failures: list[Event]) -> str:
    return " It cannot reach {peers}{why}.".format_map(_describe_peers(failures)) if failures else ""


class Proofs(Incident):
    """An incident that can be searched for evidence of each cause.

    If a cause takes more than one log line to establish, `prove` calls the method with the same name as the cause. Each
    of those methods yields the evidence that it finds.
    """

    def prove(self, cause: Cause) -> Evidence | None:
        """Return the first evidence of `cause` in this incident, or None if there isn't any."""
        if not (cause.messages or cause.events):
            return next(getattr(self, cause.name.replace("-", "_"))(), None)
        canceled_until = {event.server: event.time + STABLE_PERIOD_S for event in self.find(cause.ended_by)}
        matches = [e for e in self.find(*cause.events or [cause.name]) if e.time > canceled_until.get(e.server, -inf)]
        matches = [event for event in matches if cause.reason in ("", event["reason"])]
        return ([matches[0], matches[-1]], _describe_peers(matches)) if matches else None

    def loopback_address(self) -> Iterator[Evidence]:
        """Yield evidence that a server uses a loopback or wildcard address while others use real addresses."""
        raft_events = self.find(
            *CAMPAIGN_EVENTS,
            *STEP_DOWN_EVENTS,
            *HAS_LEADER_EVENTS,
            "follower",
            "unreachable",
            "reached",
            "asks",
            "unknown-to-peer",
        )
        addresses = []
        for event in raft_events:
            own_address = "" if event.facts.logs_listen_address else event["me"]
            addresses += [(event, address) for address in (own_address, event["address"]) if ":" in address]
        loopback = [
            (e, logged_address)
            for e, logged_address in addresses
            if logged_address.startswith(("127.", "[::1]", "localhost", "0.0.0.0", "[::]"))
        ]
        if loopback and len(loopback) < len(addresses) and self.find(*CAMPAIGN_EVENTS, "unreachable"):
            yield [*_first_per(event for event, _ in loopback), loopback[-1][0]], {"address": loopback[0][1]}

    def changed_address(self) -> Iterator[Evidence]:
        """Yield evidence that a server's current address isn't in its stored configuration."""
        for config in _first_per(self.find("config")):
            role_changes = [
                event for event in self.find("follower", "candidate", by=config.server) if ":" in event["me"]
            ]
            failures = [event for event in self.find("unreachable", by=config.server) if event["peer"] in config.voters]
            has_moved = config.server not in config.voters and not config.facts.logs_listen_address
            if role_changes and failures and has_moved and self.is_open:
                yield (
                    [config, role_changes[0], failures[0]],
                    {"now": role_changes[0]["me"], "voters": ", ".join(config.voters)},
                )

    def old_log(self) -> Iterator[Evidence]:
        """Yield evidence that a server with an outdated log keeps rejecting votes, and no leader is elected."""
        # A server also rejects a vote request if it has already voted, so compare the logs to rule that out.
        rejections = [event for event in self.find("old-log") if int(event["theirs"] or 0) < int(event["ours"] or 0)]
        for peer, rejection_count in Counter(event["peer"] for event in rejections).most_common(1):
            if rejection_count >= 3 and not self.elections:
                non_voters = [
                    event for event in _first_per(self.find("no-peers", "not-member")) if event.server != peer
                ]
                others = (
                    f" The others ({', '.join(e.server for e in non_voters)}) start no election: they are not voters."
                )
                peer_rejections = [event for event in rejections if event["peer"] == peer]
                yield [peer_rejections[0], *non_voters, peer_rejections[-1]], {"others": others if non_voters else ""}

    def newer_term(self) -> Iterator[Evidence]:
        """Yield evidence that a peer rejoined with a higher term and forced the leader to step down."""
        for step_down in _first_per(self.find("newer-term"), "peer"):
            # A paused leader logs the same message when it resumes and learns of its successor, so rule that out.
            earlier = partial(self.find, before=step_down.time)
            lost_contact = earlier("late", "unreachable", "has-leader", by=step_down.server, peer=step_down["peer"])
            failed_campaigns = (
                earlier("not-won", by=step_down["peer"]) or earlier("candidate", by=step_down["peer"])[2:]
            )
            others_affected = {event["peer"] for event in earlier("late", by=step_down.server)} - {step_down["peer"]}
            others_affected |= {event.server for event in earlier("timeout", before=step_down.time - 1)} - {
                step_down["peer"],
                step_down.server,
            }
            already_replaced = self.successor and self.successor.time <= step_down.time + (
                -1 if lost_contact and failed_campaigns else 1
            )
            if (lost_contact or failed_campaigns) and not (
                others_affected or already_replaced or earlier("quorum-lost")
            ):
                yield [step_down, *failed_campaigns[:1], *lost_contact[:1]], {}

    def _unreachable_peers(self, server: str) -> Iterator[list[Event]]:
        """Yield the latest failure for each unreachable peer, at every event where `server` has no leader."""
        last_failure: dict[str, Event] = {}
        is_leaderless = False
        for event in self.find(
            "unreachable", "reached", "quorum-lost", *CAMPAIGN_EVENTS, *HAS_LEADER_EVENTS, by=server
        ):
            last_failure = {
                peer: failure for peer, failure in last_failure.items() if event.time - failure.time < 2 * REPEAT_S
            }
            if event.kind == "unreachable" and event["peer"] and len(last_failure) < 20:
                last_failure[event["peer"]] = event
            elif event.kind == "reached":
                last_failure.pop(event["peer"], None)
            elif event.kind != "unreachable":
                is_leaderless = event.kind not in HAS_LEADER_EVENTS
            if is_leaderless and last_failure:
                yield list(last_failure.values())

    def _without_peers(self) -> Iterator[tuple[Event, list[Event], list[Event]]]:
        """Find servers that have no leader and can't reach some of their peers.

        For each of these servers, yield its first leaderless event, its failures to reach those peers, and any events
        showing that other servers had a leader at the time.
        """
        for first_leaderless in _first_per(self.find("quorum-lost", *CAMPAIGN_EVENTS)):
            if failures := max(self._unreachable_peers(first_leaderless.server), key=len, default=[]):
                find_own, since = partial(self.find, by=first_leaderless.server), failures[-1].time - 1
                campaigns = find_own(*CAMPAIGN_EVENTS, after=since) or failures[-1:]
                recoveries = find_own("follower", *HAS_LEADER_EVENTS, after=campaigns[0].time + 0.001)
                until = recoveries[0].time - 2 if recoveries else campaigns[-1].time + STABLE_PERIOD_S
                leader_signs = self.find("leader", "late", "has-leader", after=since, before=until)
                for report in _first_per(
                    self.find("unreachable", peer=first_leaderless.server, after=since - STABLE_PERIOD_S, before=until)
                ):
                    role_changes = self.find(
                        *CAMPAIGN_EVENTS, *STEP_DOWN_EVENTS, *HAS_LEADER_EVENTS, by=report.server, before=until
                    )
                    is_leader = (
                        role_changes[-1].kind in HAS_LEADER_EVENTS if role_changes else "Vote" not in report.words
                    )
                    if is_leader:
                        leader_signs.append(report)
                yield (
                    first_leaderless,
                    failures,
                    [event for event in leader_signs if event.server != first_leaderless.server],
                )

    def cut_off(self) -> Iterator[Evidence]:
        """Yield evidence that a server was isolated while the rest of the cluster had a leader."""
        for first_leaderless, failures, leader_signs in self._without_peers():
            for report in [
                event
                for event in leader_signs
                if event["peer"] == first_leaderless.server and event.kind != "has-leader"
            ][:1]:
                # One unreachable peer proves nothing unless it's the leader, because that peer may simply be down.
                evidence = [event for event in failures if event["peer"] == report.server]
                if not evidence and len(failures) > 1:
                    evidence = failures
                if evidence:
                    yield (
                        [first_leaderless, *evidence[:2], report],
                        _describe_peers(evidence) | {"peers": report.server},
                    )

    def _without_majority(self) -> Iterator[tuple[list[Event], list[Event], Voters | None]]:
        """Find servers that can't reach enough peers to form a quorum.

        For each of these servers, yield its failures to reach those peers, the event that supports the finding, and the
        voter count (None if the logged configuration can't be relied on).
        """
        for first_leaderless, failures, leader_signs in self._without_peers():
            server = first_leaderless.server
            config = self.config
            successor = self.successor
            if leader_signs or (
                successor and successor.time < failures[-1].time - 1 and leader_of(successor) != server
            ):
                continue  # The rest of the cluster has a leader.
            involved = {server, *(event["peer"] for event in failures)}
            voters = config.voters if config and involved <= set(config.voters) else ()
            voter_count = Voters(len(voters) - len(failures), len(voters), stopped=False, noun=True)
            # Followers don't log membership changes, so the logged configuration may be stale. A pre-vote reports the
            # current quorum size.
            pre_vote_by_quorum = {int(e["needed"]): e for e in self.find("pre-vote", by=server)[-1:] if e["needed"]}
            if (
                voters
                and config
                and voter_count.answering < voter_count.needed == min(pre_vote_by_quorum, default=voter_count.needed)
            ):
                yield failures, [config], voter_count
            elif pre_vote_by_quorum and len(failures) >= min(pre_vote_by_quorum):
                yield failures, [*pre_vote_by_quorum.values()], None
            elif (
                len(failures) > 1
                and not (voters or pre_vote_by_quorum)
                and (self.find("quorum-lost", by=server) or self.is_open)
            ):
                yield failures, [first_leaderless], None

    def no_quorum(self) -> Iterator[Evidence]:
        """Yield evidence that the cluster lost quorum."""
        # An isolated server logs the same messages, and a firewall can even produce "connection refused". To confirm
        # quorum loss, the other servers' logs must show that they were stopped, logged nothing until they restarted, or
        # couldn't reach a majority either.
        without_majority = list(self._without_majority())
        for failures, proof, voters in without_majority:
            since = max(event.time for event in failures) + 1
            find_failures = partial(self.find, "unreachable", by=failures[0].server)
            last_start_or_stop = _first_per(self.find("stop", "start", before=since)[::-1])
            after = _first_per(event for event in self.events if event.time > since and event.kind != "config")
            down_signs = [e for e in last_start_or_stop if e.kind == "stop" and find_failures(peer=e.server)]
            down_signs += [
                e for e in after if e.kind == "start" and not find_failures(peer=e.server, after=e.time + ELECTION_S)
            ]
            unavailable = {event.server for event in down_signs} | {
                server_failures[0].server for server_failures, _, _ in without_majority
            }
            if len(unavailable) > (voters.all - voters.needed if voters else len(failures)):
                how = f" The log of {down_signs[0].server} shows that it was down." if down_signs else ""
                summary = f"{quorum_loss(voters)}, by the last logged configuration. " if voters else ""
                yield (
                    [*failures[:2], *proof, *down_signs],
                    {"headline": summary, "how": how, **_describe_peers(failures)},
                )

    def alone(self) -> Iterator[Evidence]:
        """Yield evidence that a server can't reach a majority, whether it's isolated or its peers are down."""
        for failures, proof, voters in self._without_majority():
            count = f" A majority needs {voters.needed} of the {voters.all} voters last logged." if voters else ""
            yield failures[:2] + proof, {"count": count, **_describe_peers(failures)}

    def slow_disk(self) -> Iterator[Evidence]:
        """Yield evidence that a disk sync took too long."""
        # etcd also blames the disk when its process was paused, so only a measured sync time is evidence.
        involved = (self.old, self.loss.server) if self.loss and self.old else ("",)
        for sync in _longest([event for server in involved for event in self.find("slow-sync", by=server)]):
            late_heartbeats = _longest(
                self.find("late-heartbeat", by=sync.server, after=sync.time - 1, before=sync.time + 1)
            )
            yield (
                [sync, *late_heartbeats],
                {"effect": " It led, and sent no heartbeats meanwhile." if late_heartbeats else ""},
            )

    def leader_stopped(self) -> Iterator[Evidence]:
        """Yield evidence that the leader was shut down gracefully."""
        if self.old and (stops := self.find("stop", by=self.old)) and self.loss:
            reactions = self.find("timeout", "quorum-lost", "newer-term")
            if not reactions or reactions[0].time >= stops[0].time - 1:
                yield stops[:1] + reactions[:1], {}

    def transfer(self) -> Iterator[Evidence]:
        """Yield evidence that the leader started a leadership transfer."""
        if transfers := [event for event in self.find("transfer") if (event["leader"] or event.server) == self.old]:
            yield [transfers[0], transfers[-1]], {}

    def leader_ended(self) -> Iterator[Evidence]:
        """Yield evidence that the leader's process exited without a graceful shutdown."""
        if self.old and self.loss and not self.find(*STEP_DOWN_EVENTS, "stop", by=self.old):
            since = self.loss.time if self.loss.facts.logs_stale_probe_failures else -inf
            failures = self.find(
                "unreachable", "rpc-refused", peer=self.old, after=since, before=self.loss.time + REPEAT_S
            )
            refused = [event for event in failures if event["reason"] == "refused" or event.kind == "rpc-refused"][:1]
            if restarts := self.find("start", by=self.old, after=self.loss.time - 10)[:1]:
                how = ". It started again: it crashed or was killed, unless the lines of a shutdown are missing."
                yield [self.loss, *refused, *restarts], {"how": how}
            elif refused:
                how = ", or a firewall rejects connections to it. These lines do not tell whether it crashed."
                yield [self.loss, *refused], {"how": how}

    def leader_frozen(self) -> Iterator[Evidence]:
        """Yield evidence that the leader was paused and stepped down only after it resumed."""
        if self.loss and self.old and self.loss.server != self.old:
            # A leader that's running normally notices within its lease timeout that it has lost its followers.
            find_own, since = partial(self.find, by=self.old), self.loss.time
            for step_down in find_own(*STEP_DOWN_EVENTS)[:1]:
                silence_s = step_down.time - since
                activity = find_own("unreachable", after=since - 5, before=step_down.time - 1)
                late_responses = find_own("late", after=step_down.time - 3, before=step_down.time)
                activity += [event for event in late_responses if seconds(event["duration"]) < silence_s]
                stalled = [e for e in find_own("late-heartbeat") if seconds(e["duration"]) >= 1]
                late_s = step_down.time - self.successor.time if self.successor else -inf
                is_conclusive = late_s > -1 or step_down.kind == "quorum-lost"
                if step_down.facts.logs_late_heartbeats:
                    is_conclusive = (
                        late_s > -1 if stalled else step_down.kind == "deposed" and silence_s > 5 and late_s > 1
                    )
                if silence_s > 2 and is_conclusive and not activity:
                    yield [self.loss, step_down, *stalled[:1]], {"woke": clock(step_down.time, start=since)}

    def leader_cut_off(self) -> Iterator[Evidence]:
        """Yield evidence that the leader was isolated while the other servers elected a replacement."""
        for step_down in _first_per(self.find("quorum-lost")):
            # A leader that stepped down because of slow responses can also lose a single election, so require more
            # evidence than that.
            find_own = partial(self.find, by=step_down.server, after=step_down.time)
            failures, failed_campaigns = find_own("unreachable"), find_own("not-won") or find_own("timeout")[1:]
            timeouts = [e for e in self.find("timeout") if e["leader"] == step_down.server]
            next_election = [event for event in self.elections if event.time > step_down.time - ELECTION_S][:1]
            if (
                failed_campaigns
                and (failures or failed_campaigns[1:])
                and timeouts
                and next_election
                and leader_of(next_election[0]) != step_down.server
            ):
                yield (
                    [step_down, timeouts[0], (failures or failed_campaigns)[0], *next_election],
                    {"peers": "the majority"},
                )

    def late_answers(self) -> Iterator[Evidence]:
        """Yield evidence that the leader stepped down because its followers responded too slowly."""
        for step_down in self.find("quorum-lost")[:9]:
            just_before = partial(self.find, by=step_down.server, after=step_down.time - 10, before=step_down.time)
            if (late_responses := just_before("late")) and not just_before("unreachable"):
                yield (
                    [*_longest(late_responses), step_down, *_first_per(late_responses, "peer")],
                    _describe_peers(late_responses),
                )

    def late_heartbeats(self) -> Iterator[Evidence]:
        """Yield evidence that the leader sent heartbeats at least 100 ms late."""
        if late := [event for event in self.find("late-heartbeat") if seconds(event["duration"]) >= 0.1]:
            yield _longest(late), {}

    def emptied(self) -> Iterator[Evidence]:
        """Yield evidence that a server started with an empty data directory."""
        for event in _first_per(self.find("behind")):
            is_empty = event["ours"] in ("0", "1") and int(event["theirs"] or 0) > 5
            was_added = self.find("change", peer=event.server, before=event.time + 1)
            if is_empty and (not was_added or self.find("stop", by=event.server)):
                yield [event, *self.find("start", by=event.server)[:1]], {}

    def no_vote(self) -> Iterator[Evidence]:
        """Yield evidence that a running server isn't a voter."""
        config = self.config
        rejections = _first_per(self.find("stranger"), "peer")
        if config and config.kind == "change":
            vote_requests = _first_per(self.find("has-leader", after=-inf if config["what"] else config.time), "peer")
            rejections += [event for event in vote_requests if event["peer"] not in config.voters]
        for event in [*_first_per(self.find("not-member", "unknown-to-peer")), *rejections]:
            server = event["peer"] if event in rejections else event.server
            if not self.find("leader", "follows", by=server, after=event.time):
                config_evidence = [config] if config and server not in config.voters else []
                yield [event, *config_evidence, *self.find("removal")[:1]], {"who": server}

    def no_peers(self) -> Iterator[Evidence]:
        """Yield evidence that a server doesn't know of any peers, so it can't start an election."""
        for event in _first_per(self.find("no-peers")):
            if not self.find(*HAS_LEADER_EVENTS, "candidate", "behind", after=event.time):
                yield [event, *self.find("no-leader")[-1:]], {}

    def deaf_follower(self) -> Iterator[Evidence]:
        """Yield evidence that a follower keeps campaigning even though the cluster has a leader."""
        for first in _first_per(self.find("has-leader"), "peer"):
            rejections = self.find("has-leader", by=first.server, peer=first["peer"])
            if len(rejections) >= 3 and not (
                self.successor or self.find("timeout", *STEP_DOWN_EVENTS, by=first.server)
            ):
                yield [first, rejections[-1]], {}

    def leader_silent(self) -> Iterator[Evidence]:
        """Yield evidence that a follower timed out waiting for the leader."""
        timeouts = [event for event in self.find("timeout") if event["leader"]]
        if timeouts and (self.elections or not self.find("late", "unreachable", peer=timeouts[0].server)):
            yield timeouts[:1] + (self.find("unreachable", peer=self.old) or self.find("candidate"))[:1], {}

    def leader_lost(self) -> Iterator[Evidence]:
        """Yield evidence that the leader stepped down."""
        for step_down in (self.find("quorum-lost", "newer-term") or self.find("deposed"))[:1]:
            higher_terms = self.find(
                "newer-term", "higher-term", by=step_down.server, after=step_down.time - 1, before=step_down.time
            )[-1:]
            because = "".join(f": {event['peer'] or 'a peer'} had a higher term" for event in higher_terms)
            because = ": it heard no majority" if step_down.kind == "quorum-lost" else because
            failures = self.find("unreachable", by=step_down.server)
            yield [step_down, *higher_terms, *failures[:1]], {"because": because, "away": _cannot_reach(failures)}

    def no_winner(self) -> Iterator[Evidence]:
        """Yield evidence that a server is campaigning and no election has succeeded."""
        for campaign in self.find(*CAMPAIGN_EVENTS)[:1] if self.is_open else ():
            failures = self.find("unreachable", by=campaign.server)
            yield [campaign, *failures[:1], *self.find("not-won")[-1:]], {"away": _cannot_reach(failures)}

    def first_election(self) -> Iterator[Evidence]:
        """Yield evidence that an election was part of a normal startup."""
        if self.elections and (campaigns := self.find(*CAMPAIGN_EVENTS)) and not self.old:
            yield from (([start], {}) for start in self.find("start", before=campaigns[0].time + 1))

    def election(self) -> Iterator[Evidence]:
        """Yield evidence that a server took part in an election."""
        election_events = self.find(*CAMPAIGN_EVENTS, "leader")
        if election_events and not (self.old and self.find("late", "unreachable") and not self.elections):
            yield election_events[:1], {"away": _cannot_reach(self.find("unreachable", by=election_events[0].server))}

    def stopped(self) -> Iterator[Evidence]:
        """Yield evidence that a server was shut down gracefully."""
        for stop in self.find("stop")[:1]:
            restarts, other_stops = (
                self.find("start", by=stop.server, after=stop.time)[:1],
                _first_per(self.find("stop"))[1:],
            )
            # A shutdown can't explain problems that started before it.
            if not self.find("unreachable", "late", "has-leader", before=stop.time - 1):
                also = "".join(f" So does the log of {event.server}." for event in other_stops)
                yield (
                    [stop, *restarts, *other_stops],
                    {"again": ", and the next start" if restarts else "", "also": also},
                )

    def peer_away(self) -> Iterator[Evidence]:
        """Yield evidence that a server can't reach one or more of its peers."""
        for first in self.find("unreachable", "late")[:1]:
            failures = self.find("unreachable", "late", by=first.server)
            first_per_peer = _first_per(failures, "peer") or [first]
            recoveries = (
                self.find("reached", peer=first["peer"], after=failures[-1].time)[:1]
                if len(first_per_peer) == 1
                else []
            )
            later = " It answered again later." if recoveries else ""
            if not self.elections:
                later += " No line shows a new leader."
            silence = f" It has heard nothing for {seconds(first['duration']) / 60:,.0f} minutes."
            values = {"silence": silence if seconds(first["duration"]) >= 120 else "", "later": later}
            yield [*first_per_peer, failures[-1], *recoveries], _describe_peers(failures) | values

    def slow(self) -> Iterator[Evidence]:
        """Yield evidence of slow requests or repeatedly late heartbeats."""
        if delays := self.find("slow-request") or self.find("late-heartbeat")[5:]:
            yield _longest(delays), {}
