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
from raftsim.ops.logs.incidents import LEADS, PEACE_S, STANDS, STEPS_DOWN, Incident, leader_of
from raftsim.ops.logs.message_table import CAUSE_TABLE, TABLE
from raftsim.ops.why.headline import Voters, headline, listed

FAULT: Final = "fault"
UNEXPLAINED: Final = "unexplained"
HARMLESS: Final = "harmless"

# The supporting events, and values for the cause's templates. The templates can also use the first event's fields.
Proof = tuple[list[Event], Mapping[str, object]]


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


def _each(events: Iterable[Event], key: str = "") -> list[Event]:
    """Return the first event for each server, or for each value of the field `key`.

    The result is limited to nine events, which is more than a typical cluster has servers.
    """
    first: dict[str, Event] = {}
    for event in events:
        first.setdefault(event[key] if key else event.server, event)
    return [event for name, event in first.items() if name][:9]


def _longest(events: list[Event]) -> list[Event]:
    return sorted(events, key=lambda event: -seconds(event["duration"]))[:1]


def _missing(events: list[Event]) -> dict[str, str]:
    """Return template values that list the unreachable peers, with the most informative reason for each in parentheses."""
    found = {(event["peer"], "timeout" if event.kind == "late" else event["reason"]) for event in events}
    reasons = reversed(TABLE["reasons"].items())
    by_peer = {peer: words for reason, (_, words) in reasons for peer, one in found if one == reason}
    peers = listed(sorted({event["peer"] for event in events} - {""}) or ["a peer"])
    return {"peers": peers, "why": f" ({', or '.join(sorted(set(by_peer.values())))})" if by_peer else ""}


def _cannot_reach(failed: list[Event]) -> str:
    return " It cannot reach {peers}{why}.".format_map(_missing(failed)) if failed else ""


class Proofs(Incident):
    """An incident that can be searched for evidence of each cause.

    If a cause takes more than one log line to establish, `prove` calls the method with the same name as the cause. Each
    of those methods yields the evidence that it finds.
    """

    def prove(self, cause: Cause) -> Proof | None:
        if not (cause.messages or cause.events):
            return next(getattr(self, cause.name.replace("-", "_"))(), None)
        ends = {event.server: event.time + PEACE_S for event in self.of(cause.ended_by)}
        found = [e for e in self.of(*cause.events or [cause.name]) if e.time > ends.get(e.server, -inf)]
        found = [event for event in found if cause.reason in ("", event["reason"])]
        return ([found[0], found[-1]], _missing(found)) if found else None

    def loopback_address(self) -> Iterator[Proof]:
        of_raft = self.of(*STANDS, *STEPS_DOWN, *LEADS, "follower", "unreachable", "reached", "asks", "unknown-to-peer")
        named = []
        for event in of_raft:
            own_address = "" if event.facts.logs_listen_address else event["me"]
            named += [(event, address) for address in (own_address, event["address"]) if ":" in address]
        local = [(e, at) for e, at in named if at.startswith(("127.", "[::1]", "localhost", "0.0.0.0", "[::]"))]
        if local and len(local) < len(named) and self.of(*STANDS, "unreachable"):
            yield [*_each(event for event, _ in local), local[-1][0]], {"address": local[0][1]}

    def changed_address(self) -> Iterator[Proof]:
        for config in _each(self.of("config")):
            own = [event for event in self.of("follower", "candidate", by=config.server) if ":" in event["me"]]
            failed = [event for event in self.of("unreachable", by=config.server) if event["peer"] in config.voters]
            has_moved = config.server not in config.voters and not config.facts.logs_listen_address
            if own and failed and has_moved and self.is_open:
                yield [config, own[0], failed[0]], {"now": own[0]["me"], "voters": ", ".join(config.voters)}

    def old_log(self) -> Iterator[Proof]:
        # A server also rejects a vote request if it has already voted, so compare the logs to rule that out.
        refusals = [event for event in self.of("old-log") if int(event["theirs"] or 0) < int(event["ours"] or 0)]
        for peer, times in Counter(event["peer"] for event in refusals).most_common(1):
            if times >= 3 and not self.elections:
                idle = [event for event in _each(self.of("no-peers", "not-member")) if event.server != peer]
                others = f" The others ({', '.join(e.server for e in idle)}) start no election: they are not voters."
                own = [event for event in refusals if event["peer"] == peer]
                yield [own[0], *idle, own[-1]], {"others": others if idle else ""}

    def newer_term(self) -> Iterator[Proof]:
        for down in _each(self.of("newer-term"), "peer"):
            # A paused leader logs the same message when it resumes and learns of its successor, so rule that out.
            before = partial(self.of, before=down.time)
            away = before("late", "unreachable", "has-leader", by=down.server, peer=down["peer"])
            stood = before("not-won", by=down["peer"]) or before("candidate", by=down["peer"])[2:]
            others = {event["peer"] for event in before("late", by=down.server)} - {down["peer"]}
            others |= {event.server for event in before("timeout", before=down.time - 1)} - {down["peer"], down.server}
            elected = self.successor and self.successor.time <= down.time + (-1 if away and stood else 1)
            if (away or stood) and not (others or elected or before("quorum-lost")):
                yield [down, *stood[:1], *away[:1]], {}

    def _away(self, server: str) -> Iterator[list[Event]]:
        """Yield the latest failure for each unreachable peer, at every event where `server` has no leader."""
        away: dict[str, Event] = {}
        has_no_leader = False
        for event in self.of("unreachable", "reached", "quorum-lost", *STANDS, *LEADS, by=server):
            away = {peer: failed for peer, failed in away.items() if event.time - failed.time < 2 * REPEAT_S}
            if event.kind == "unreachable" and event["peer"] and len(away) < 20:
                away[event["peer"]] = event
            elif event.kind == "reached":
                away.pop(event["peer"], None)
            elif event.kind != "unreachable":
                has_no_leader = event.kind not in LEADS
            if has_no_leader and away:
                yield list(away.values())

    def _without_peers(self) -> Iterator[tuple[Event, list[Event], list[Event]]]:
        """Find servers that have no leader and can't reach some of their peers.

        For each of these servers, yield its first leaderless event, its failures to reach those peers, and any events
        showing that other servers had a leader at the time.
        """
        for stands in _each(self.of("quorum-lost", *STANDS)):
            if away := max(self._away(stands.server), key=len, default=[]):
                own, since = partial(self.of, by=stands.server), away[-1].time - 1
                asks = own(*STANDS, after=since) or away[-1:]
                back = own("follower", *LEADS, after=asks[0].time + 0.001)
                until = back[0].time - 2 if back else asks[-1].time + PEACE_S
                led = self.of("leader", "late", "has-leader", after=since, before=until)
                for misses in _each(self.of("unreachable", peer=stands.server, after=since - PEACE_S, before=until)):
                    roles = self.of(*STANDS, *STEPS_DOWN, *LEADS, by=misses.server, before=until)
                    is_leader = roles[-1].kind in LEADS if roles else "Vote" not in misses.words
                    if is_leader:
                        led.append(misses)
                yield stands, away, [event for event in led if event.server != stands.server]

    def cut_off(self) -> Iterator[Proof]:
        for stands, away, led in self._without_peers():
            for missed in [event for event in led if event["peer"] == stands.server and event.kind != "has-leader"][:1]:
                # One unreachable peer proves nothing unless it's the leader, because that peer may simply be down.
                failed = [event for event in away if event["peer"] == missed.server]
                if not failed and len(away) > 1:
                    failed = away
                if failed:
                    yield [stands, *failed[:2], missed], _missing(failed) | {"peers": missed.server}

    def _without_majority(self) -> Iterator[tuple[list[Event], list[Event], Voters | None]]:
        """Find servers that can't reach enough peers to form a quorum.

        For each of these servers, yield its failures to reach those peers, the event that supports the finding, and the
        voter count (None if the logged configuration can't be relied on).
        """
        for stands, away, led in self._without_peers():
            server = stands.server
            config = self.config
            new = self.successor
            if led or (new and new.time < away[-1].time - 1 and leader_of(new) != server):
                continue  # The rest of the cluster has a leader.
            named = {server, *(event["peer"] for event in away)}
            voters = config.voters if config and named <= set(config.voters) else ()
            counted = Voters(len(voters) - len(away), len(voters), stopped=False, noun=True)
            # Followers don't log membership changes, so the logged configuration may be stale. A pre-vote reports the
            # current quorum size.
            asked = {int(e["needed"]): e for e in self.of("pre-vote", by=server)[-1:] if e["needed"]}
            if voters and config and counted.answering < counted.needed == min(asked, default=counted.needed):
                yield away, [config], counted
            elif asked and len(away) >= min(asked):
                yield away, [*asked.values()], None
            elif len(away) > 1 and not (voters or asked) and (self.of("quorum-lost", by=server) or self.is_open):
                yield away, [stands], None

    def no_quorum(self) -> Iterator[Proof]:
        # An isolated server logs the same messages, and a firewall can even produce "connection refused". To confirm
        # quorum loss, the other servers' logs must show that they were stopped, logged nothing until they restarted, or
        # couldn't reach a majority either.
        found = list(self._without_majority())
        for away, proof, voters in found:
            since = max(event.time for event in away) + 1
            fails = partial(self.of, "unreachable", by=away[0].server)
            last = _each(self.of("stop", "start", before=since)[::-1])
            after = _each(event for event in self.events if event.time > since and event.kind != "config")
            down = [e for e in last if e.kind == "stop" and fails(peer=e.server)]
            down += [e for e in after if e.kind == "start" and not fails(peer=e.server, after=e.time + ELECTION_S)]
            out = {event.server for event in down} | {failed[0].server for failed, _, _ in found}
            if len(out) > (voters.all - voters.needed if voters else len(away)):
                how = f" The log of {down[0].server} shows that it was down." if down else ""
                head = f"{headline(None, voters)}, by the last logged configuration. " if voters else ""
                yield [*away[:2], *proof, *down], {"headline": head, "how": how, **_missing(away)}

    def alone(self) -> Iterator[Proof]:
        for away, proof, voters in self._without_majority():
            count = f" A majority needs {voters.needed} of the {voters.all} voters last logged." if voters else ""
            yield away[:2] + proof, {"count": count, **_missing(away)}

    def slow_disk(self) -> Iterator[Proof]:
        # etcd also blames the disk when its process was paused, so only a measured sync time counts as evidence.
        involved = (self.old, self.loss.server) if self.loss and self.old else ("",)
        for sync in _longest([event for server in involved for event in self.of("slow-sync", by=server)]):
            late = _longest(self.of("late-heartbeat", by=sync.server, after=sync.time - 1, before=sync.time + 1))
            yield [sync, *late], {"effect": " It led, and sent no heartbeats meanwhile." if late else ""}

    def leader_stopped(self) -> Iterator[Proof]:
        if self.old and (stops := self.of("stop", by=self.old)) and self.loss:
            noticed = self.of("timeout", "quorum-lost", "newer-term")
            if not noticed or noticed[0].time >= stops[0].time - 1:
                yield stops[:1] + noticed[:1], {}

    def transfer(self) -> Iterator[Proof]:
        if found := [event for event in self.of("transfer") if (event["leader"] or event.server) == self.old]:
            yield [found[0], found[-1]], {}

    def leader_ended(self) -> Iterator[Proof]:
        if self.old and self.loss and not self.of(*STEPS_DOWN, "stop", by=self.old):
            since = self.loss.time if self.loss.facts.logs_stale_probe_failures else -inf
            near = self.of("unreachable", "rpc-refused", peer=self.old, after=since, before=self.loss.time + REPEAT_S)
            refused = [event for event in near if event["reason"] == "refused" or event.kind == "rpc-refused"][:1]
            if started := self.of("start", by=self.old, after=self.loss.time - 10)[:1]:
                how = ". It started again: it crashed or was killed, unless the lines of a shutdown are missing."
                yield [self.loss, *refused, *started], {"how": how}
            elif refused:
                how = ", or a firewall rejects connections to it. These lines do not tell whether it crashed."
                yield [self.loss, *refused], {"how": how}

    def leader_frozen(self) -> Iterator[Proof]:
        if self.loss and self.old and self.loss.server != self.old:
            # A leader that's running normally notices within its lease timeout that it has lost its followers.
            own, since = partial(self.of, by=self.old), self.loss.time
            for down in own(*STEPS_DOWN)[:1]:
                silence_s = down.time - since
                awake = own("unreachable", after=since - 5, before=down.time - 1)
                late = own("late", after=down.time - 3, before=down.time)
                awake += [event for event in late if seconds(event["duration"]) < silence_s]
                stalled = [e for e in own("late-heartbeat") if seconds(e["duration"]) >= 1]
                late_s = down.time - self.successor.time if self.successor else -inf
                is_sure = late_s > -1 or down.kind == "quorum-lost"
                if down.facts.logs_late_heartbeats:
                    is_sure = late_s > -1 if stalled else down.kind == "deposed" and silence_s > 5 and late_s > 1
                if silence_s > 2 and is_sure and not awake:
                    yield [self.loss, down, *stalled[:1]], {"woke": clock(down.time, start=since)}

    def leader_cut_off(self) -> Iterator[Proof]:
        for down in _each(self.of("quorum-lost")):
            # A leader that stepped down because of slow responses can also lose a single election, so require more
            # evidence than that.
            own = partial(self.of, by=down.server, after=down.time)
            failed, vain = own("unreachable"), own("not-won") or own("timeout")[1:]
            missed = [e for e in self.of("timeout") if e["leader"] == down.server]
            new = [event for event in self.elections if event.time > down.time - ELECTION_S][:1]
            if vain and (failed or vain[1:]) and missed and new and leader_of(new[0]) != down.server:
                yield [down, missed[0], (failed or vain)[0], *new], {"peers": "the majority"}

    def late_answers(self) -> Iterator[Proof]:
        for down in self.of("quorum-lost")[:9]:
            near = partial(self.of, by=down.server, after=down.time - 10, before=down.time)
            if (late := near("late")) and not near("unreachable"):
                yield [*_longest(late), down, *_each(late, "peer")], _missing(late)

    def late_heartbeats(self) -> Iterator[Proof]:
        if late := [event for event in self.of("late-heartbeat") if seconds(event["duration"]) >= 0.1]:
            yield _longest(late), {}

    def emptied(self) -> Iterator[Proof]:
        for event in _each(self.of("behind")):
            is_empty = event["ours"] in ("0", "1") and int(event["theirs"] or 0) > 5
            was_added = self.of("change", peer=event.server, before=event.time + 1)
            if is_empty and (not was_added or self.of("stop", by=event.server)):
                yield [event, *self.of("start", by=event.server)[:1]], {}

    def no_vote(self) -> Iterator[Proof]:
        config = self.config
        refused = _each(self.of("stranger"), "peer")
        if config and config.kind == "change":
            asking = _each(self.of("has-leader", after=-inf if config["what"] else config.time), "peer")
            refused += [event for event in asking if event["peer"] not in config.voters]
        for event in [*_each(self.of("not-member", "unknown-to-peer")), *refused]:
            who = event["peer"] if event in refused else event.server
            if not self.of("leader", "follows", by=who, after=event.time):
                listed = [config] if config and who not in config.voters else []
                yield [event, *listed, *self.of("removal")[:1]], {"who": who}

    def no_peers(self) -> Iterator[Proof]:
        for event in _each(self.of("no-peers")):
            if not self.of(*LEADS, "candidate", "behind", after=event.time):
                yield [event, *self.of("no-leader")[-1:]], {}

    def deaf_follower(self) -> Iterator[Proof]:
        for first in _each(self.of("has-leader"), "peer"):
            refusals = self.of("has-leader", by=first.server, peer=first["peer"])
            if len(refusals) >= 3 and not (self.successor or self.of("timeout", *STEPS_DOWN, by=first.server)):
                yield [first, refusals[-1]], {}

    def leader_silent(self) -> Iterator[Proof]:
        missed = [event for event in self.of("timeout") if event["leader"]]
        if missed and (self.elections or not self.of("late", "unreachable", peer=missed[0].server)):
            yield missed[:1] + (self.of("unreachable", peer=self.old) or self.of("candidate"))[:1], {}

    def leader_lost(self) -> Iterator[Proof]:
        for down in (self.of("quorum-lost", "newer-term") or self.of("deposed"))[:1]:
            higher = self.of("newer-term", "higher-term", by=down.server, after=down.time - 1, before=down.time)[-1:]
            because = "".join(f": {event['peer'] or 'a peer'} had a higher term" for event in higher)
            because = ": it heard no majority" if down.kind == "quorum-lost" else because
            failed = self.of("unreachable", by=down.server)
            yield [down, *higher, *failed[:1]], {"because": because, "away": _cannot_reach(failed)}

    def no_winner(self) -> Iterator[Proof]:
        for stands in self.of(*STANDS)[:1] if self.is_open else ():
            failed = self.of("unreachable", by=stands.server)
            yield [stands, *failed[:1], *self.of("not-won")[-1:]], {"away": _cannot_reach(failed)}

    def first_election(self) -> Iterator[Proof]:
        if self.elections and (stands := self.of(*STANDS)) and not self.old:
            yield from (([start], {}) for start in self.of("start", before=stands[0].time + 1))

    def election(self) -> Iterator[Proof]:
        found = self.of(*STANDS, "leader")
        if found and not (self.old and self.of("late", "unreachable") and not self.elections):
            yield found[:1], {"away": _cannot_reach(self.of("unreachable", by=found[0].server))}

    def stopped(self) -> Iterator[Proof]:
        for stop in self.of("stop")[:1]:
            started, others = self.of("start", by=stop.server, after=stop.time)[:1], _each(self.of("stop"))[1:]
            # A shutdown can't explain problems that started before it.
            if not self.of("unreachable", "late", "has-leader", before=stop.time - 1):
                also = "".join(f" So does the log of {event.server}." for event in others)
                yield [stop, *started, *others], {"again": ", and the next start" if started else "", "also": also}

    def peer_away(self) -> Iterator[Proof]:
        for first in self.of("unreachable", "late")[:1]:
            failed = self.of("unreachable", "late", by=first.server)
            each = _each(failed, "peer") or [first]
            back = self.of("reached", peer=first["peer"], after=failed[-1].time)[:1] if len(each) == 1 else []
            later = " It answered again later." if back else ""
            if not self.elections:
                later += " No line shows a new leader."
            silence = f" It has heard nothing for {seconds(first['duration']) / 60:,.0f} minutes."
            words = {"silence": silence if seconds(first["duration"]) >= 120 else "", "later": later}
            yield [*each, failed[-1], *back], _missing(failed) | words

    def slow(self) -> Iterator[Proof]:
        if slow := self.of("slow-request") or self.of("late-heartbeat")[5:]:
            yield _longest(slow), {}
