"""Reads a trace into the content of a report."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Container, Iterable, Sequence
from dataclasses import dataclass, field, replace
from math import isfinite
from typing import Any

from raftsim.check.all_checkers import INVARIANTS, MESSAGES, Judges
from raftsim.check.violation import Violation as Found
from raftsim.report.messages import Scenes
from raftsim.report.report_model import (
    Cause,
    Clients,
    Configuration,
    Election,
    Invariant,
    Span,
    Trace,
    Traffic,
    Violation,
)
from raftsim.report.requests import Requests
from raftsim.trace import events
from raftsim.trace.events import COMMIT, CONFIG, DROP, SEND, SYNCED, compact
from raftsim.trace.export.histories import Decode
from raftsim.trace.file import Record, TraceReader
from raftsim.trace.highlights import Chain, pick
from raftsim.trace.sentences import Names, disk_text, sentence
from raftsim.trace.state_so_far import MOMENTS


def read_trace(path: str, violation: Found | None, decode: Decode) -> tuple[Trace, Clients | None]:
    """Read the trace `path`. Also returns the client part. Raises BadTrace.

    `violation`: the first violation of the run. `decode` splits a command into its parts.
    """
    roles, faults, traffic, configurations = Roles(), Faults(), _TrafficCounter(), Configurations()
    evidence, requests, scenes = Evidence(violation), Requests(), Scenes()
    chapters = (roles, faults, traffic, configurations, evidence, requests, scenes)
    end_s = 0.0
    with TraceReader(path) as trace:
        names = Names(trace.header.servers)
        for record in trace:
            names.learn(record)
            for chapter in chapters:
                chapter.note(record)
            end_s = record.time
    roles.finish()
    faults.finish()
    shown, left_out = scenes.finish(names)
    later = names.ids.keys() | {span.server for span in (*roles.spans, *faults.spans)}  # some exchange no message
    trace_model = Trace(
        servers=(*trace.header.servers, *sorted(later - trace.header.servers.keys())),
        end_s=end_s,
        events=trace.ending.events,
        roles=tuple(roles.spans),
        faults=tuple(faults.spans),
        elections=roles.elections(names),
        traffic=traffic.result(),
        invariants=evidence.result(path, names, trace.ending.judged),
        configurations=configurations.result(names),
        scenes=shown,
        scenes_left_out=left_out,
    )
    return trace_model, requests.result(end_s, decode)


class _TrafficCounter:
    """Counts messages, entries, syncs and commits."""

    def __init__(self) -> None:
        self._sent: Counter[str] = Counter()
        self._lost: Counter[str] = Counter()
        self._entries = self._syncs = self._committed = 0

    def note(self, record: Record) -> None:
        if record.kind == SEND:
            self._sent[record.fields["type"]] += 1
            self._entries += len(record.fields.get("entries", ()))
        elif record.kind == DROP:
            self._lost[record.fields[1]] += 1
        elif record.kind == SYNCED:
            self._syncs += 1
        elif record.kind == COMMIT:
            self._committed = max(self._committed, record.fields["index"])

    def result(self) -> Traffic:
        """Message types and reasons, the most frequent first."""
        sent, lost = dict(self._sent.most_common()), dict(self._lost.most_common())
        return Traffic(sent, lost, self._entries, self._syncs, self._committed)


# The roles of all servers over time, and the elections.

FOLLOWER = "follower"
LEADER = "leader"


@dataclass(slots=True)
class _Server:
    role: str = ""
    term: int = 0
    since: float = 0.0
    stood: float = 0.0  # begin of its present campaign
    votes: list[str] = field(default_factory=list)  # ids of its voters in this term


class Roles:
    """`spans` leaves out the times at which a server was down."""

    def __init__(self) -> None:
        self.spans: list[Span] = []
        self._servers: defaultdict[str, _Server] = defaultdict(_Server)
        self._won: list[tuple[Election, list[str]]] = []
        self._stood: dict[str, None] = {}  # candidates since the last election

    def note(self, record: Record) -> None:
        name, now, fields = record.node, record.time, record.fields
        match record.kind:
            case events.START:
                self._change(name, FOLLOWER, fields["hard"]["term"], now)
            case events.ROLE:
                self._change(name, fields["role"], fields["term"], now)
            case events.CRASH | events.HALT | events.ERROR:
                self._end(name, now)
                self._servers[name].role = ""
            case events.DELIVER if fields["type"] == "VoteReply" and fields["granted"] and not fields["pre"]:
                server = self._servers[name]
                if fields["term"] == server.term and fields["src"] not in server.votes:
                    server.votes.append(fields["src"])

    def finish(self) -> None:
        for name in self._servers:
            self._end(name, None)
        self.spans.sort(key=lambda span: span.from_s)

    def elections(self, names: Names) -> tuple[Election, ...]:
        """`names` must know all servers."""
        return tuple(replace(won, votes=(won.leader, *map(names, votes))) for won, votes in self._won)

    def _change(self, name: str, role: str, term: int, now: float) -> None:
        server = self._servers[name]
        if term != server.term:
            server.votes = []
        if role == LEADER:
            rivals = tuple(sorted(other for other in self._stood if other != name))
            self._won.append((Election(now, term, name, server.stood, (), rivals), server.votes))
            self._stood.clear()
        elif role != FOLLOWER:
            self._stood.setdefault(name)
            if server.role in (FOLLOWER, LEADER):
                server.stood = now
        if role != server.role or (role == LEADER and term != server.term):
            self._end(name, now)
            server.since = now
        server.role, server.term = role, term

    def _end(self, name: str, now: float | None) -> None:
        server = self._servers[name]
        if server.role and now != server.since:
            detail = "" if server.role == FOLLOWER else f"term {server.term}"
            self.spans.append(Span(name, server.role, detail, server.since, now))


# The configurations of the cluster over time.

Key = tuple[int, str]  # two leaders may give different configurations the same index


class Configurations:
    def __init__(self) -> None:
        self._found: dict[Key, Configuration] = {}
        self._in_force: dict[str, Key] = {}

    def note(self, record: Record) -> None:
        if record.kind == CONFIG:
            index, config = record.fields["index"], record.fields["config"]
            key = self._in_force[record.node] = index, compact(config)
            members = (tuple(config[kind]) for kind in ("voters", "outgoing", "learners"))
            self._found.setdefault(key, Configuration(index, record.time, None, *members))
        elif record.kind == COMMIT and record.fields["role"] == "leader" and record.node in self._in_force:
            key = self._in_force[record.node]
            if key[0] <= record.fields["index"] and self._found[key].committed_s is None:
                self._found[key] = replace(self._found[key], committed_s=record.time)

    def result(self, names: Names) -> tuple[Configuration, ...]:
        """`names` must know all servers."""
        return tuple(
            replace(
                config,
                voters=tuple(map(names, config.voters)),
                outgoing=tuple(map(names, config.outgoing)),
                learners=tuple(map(names, config.learners)),
            )
            for config in self._found.values()
        )


# The faults of servers, links, disks and clocks, with their duration.

DOWN, FROZEN, CUT, LINK, DISK, CLOCK, SLOW = "down", "frozen", "cut off", "link", "disk", "clock", "slow"
RIGHT = 1e-9  # smaller errors of a clock's rate are ignored


class Faults:
    """`spans`: the faults. One that ends when it begins is a single event."""

    def __init__(self) -> None:
        self.spans: list[Span] = []
        self._open: dict[tuple[str, str, str], float] = {}  # (server, what, detail) -> begin
        self._cuts: dict[tuple[str, str], float] = {}
        self._bad: dict[tuple[str, str], float] = {}  # links with changed settings -> begin
        self._links: defaultdict[tuple[str, str, float, float | None], list[str]] = defaultdict(list)
        self._servers: dict[str, None] = {}

    def note(self, record: Record) -> None:
        now, node = record.time, record.node
        if node:
            self._servers.setdefault(node)
        match record.kind:
            case events.START:
                self._end(node, DOWN, now)
            case events.HALT:
                self._begin(node, DOWN, f"({record.fields})", now)
            case events.CRASH:
                self._end(node, FROZEN, now)
                if not any(key[:2] == (node, DOWN) for key in self._open):  # a halted server is down already
                    self._begin(node, DOWN, "", now)
            case events.PAUSE:
                self._begin(node, FROZEN, "", now)
            case events.RESUME:
                self._end(node, FROZEN, now)
            case events.WIPE:
                self._moment(node, DISK, "is empty: all is lost", now)
            case events.FAULT:
                self._fault(record.fields, now)

    def finish(self) -> None:
        self._heal(None)
        for src, dst in list(self._bad):
            self._mend(src, dst, None)
        for server, what in {key[:2]: None for key in self._open}:
            self._end(server, what, None)
        for (src, how, from_s, to_s), others in self._links.items():
            self.spans.append(Span(src, LINK, f"to {', '.join(sorted(others))} {how}", from_s, to_s))
        self.spans.sort(key=lambda span: (span.from_s, span.server))

    def _fault(self, words: Sequence[str], now: float) -> None:
        """Note a `fault` event. Crashes, restarts and the like are events of the server itself."""
        match words:
            case "cut", src, dst:
                self._cuts.setdefault((src, dst), now)
            case "heal", *_:
                self._heal(now)
            case "link", src, dst, model:
                self._mend(src, dst, now)
                if model != "None":
                    self._bad[src, dst] = now
            case "clog", src, dst, for_s:
                self._links[src, "lets nothing through", now, now + float(for_s)].append(dst)
            case "clock", server, rate, jump:
                self._end(server, CLOCK, now)
                if float(jump):
                    self._moment(server, CLOCK, f"jumps {float(jump):g} s ahead", now)
                if abs(float(rate) - 1) > RIGHT:
                    self._begin(server, CLOCK, f"runs {float(rate):g} times as fast", now)
            case "slow apply", server, apply_s:
                self._end(server, SLOW, now)
                if float(apply_s):
                    self._begin(server, SLOW, f"to apply, {float(apply_s):g} s an entry", now)
            case "disk", server, "mend":
                self._end(server, DISK, now)
            case "disk", server, "stall", for_s if isfinite(float(for_s)):
                self.spans.append(Span(server, DISK, "hangs", now, now + float(for_s)))
            case "disk", server, what, *_:
                begin = self._moment if what in MOMENTS else self._begin
                begin(server, DISK, disk_text(words), now)

    def _begin(self, server: str, what: str, detail: str, now: float) -> None:
        self._open.setdefault((server, what, detail), now)

    def _end(self, server: str, what: str, now: float | None) -> None:
        """End all faults of this kind on a server."""
        for key in [key for key in self._open if key[:2] == (server, what)]:
            self.spans.append(Span(*key, self._open.pop(key), now))

    def _mend(self, src: str, dst: str, now: float | None) -> None:
        """End a fault of a link. Faults of several links of one server that begin and end together become one span."""
        since = self._bad.pop((src, dst), None)
        if since is not None:
            self._links[src, "is bad", since, now].append(dst)

    def _moment(self, server: str, what: str, detail: str, now: float) -> None:
        self.spans.append(Span(server, what, detail, now, now))

    def _heal(self, now: float | None) -> None:
        """End all cuts. If a server was cut off from most others, only that server gets a span."""
        begun: defaultdict[float, list[tuple[str, str]]] = defaultdict(list)
        for pair, since in self._cuts.items():
            begun[since].append(pair)
        for since, pairs in begun.items():
            most = [name for name in self._servers if 2 * len(_peers(name, pairs)) > len(self._servers) - 1]
            cut_off = most or sorted({src for src, _ in pairs})
            for name in cut_off:
                self.spans.append(Span(name, CUT, _cut(name, pairs), since, now))
        self._cuts.clear()


def _peers(name: str, pairs: Iterable[tuple[str, str]]) -> set[str]:
    return {other for pair in pairs if name in pair for other in pair if other != name}


def _cut(name: str, pairs: Iterable[tuple[str, str]]) -> str:
    to = {dst for src, dst in pairs if src == name}
    by = {src for src, dst in pairs if dst == name}
    parts = (("from", to & by), ("cannot reach", to - by), ("cannot hear", by - to))
    return "; ".join(f"{word} {', '.join(sorted(peers))}" for word, peers in parts if peers)


# Counts the checks of each invariant, and finds the causes of a violation.

MAX_CAUSES = 40


class Evidence:
    """`violation`: the first one of the run, if any."""

    def __init__(self, violation: Found | None) -> None:
        self._first = violation
        self._looks: Counter[str] = Counter()  # by method of the checkers
        self._chain = Chain()
        self._shown = 0
        self._event = 0

    def note(self, record: Record) -> None:
        self._chain.note(record)
        if record.kind == SEND:
            self._looks[f"on_send_{MESSAGES.get(record.fields['type'], '')}"] += 1
        self._looks[f"on_{record.kind}"] += 1
        if record.kind in Judges.kinds:
            self._shown += 1
            if self._first is not None and self._shown == self._first.shown:
                self._event = record.seq

    def result(self, path: str, names: Names, judged: Container[str]) -> tuple[Invariant, ...]:
        """`path`: the trace, read again for the causes. `judged`: the invariants that had something to check."""
        first, violation = self._first, None
        if first is not None:
            causes = self._causes(path, names) if self._event else ()
            violation = Violation(first.time, self._event, first.sentence, causes)
        return tuple(
            Invariant(
                invariant.name,
                invariant.says,
                self._looked(invariant) if invariant.name in judged else 0,
                violation if first is not None and first.invariant == invariant.name else None,
            )
            for invariant in INVARIANTS
        )

    def _looked(self, invariant: type[Any]) -> int:
        return sum(count for method, count in self._looks.items() if hasattr(invariant, method))

    def _causes(self, path: str, names: Names) -> tuple[Cause, ...]:
        back = self._chain.back_from(self._event)[:MAX_CAUSES]
        records = pick(path, set(back))
        return tuple(Cause(records[seq].time, seq, sentence(records[seq], names)) for seq in back)
