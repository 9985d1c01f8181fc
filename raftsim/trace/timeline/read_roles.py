"""Extract each server's role history and the elections from a trace."""

from collections import defaultdict
from dataclasses import dataclass, field, replace

from raftsim.trace import events
from raftsim.trace.record import Record
from raftsim.trace.server_names import Names
from raftsim.trace.timeline.model import Election, Span

FOLLOWER = "follower"
LEADER = "leader"


@dataclass(slots=True)
class _Server:
    role: str = ""
    term: int = 0
    since: float = 0.0
    campaign_start_s: float = 0.0  # when its current campaign started
    votes: list[str] = field(default_factory=list)  # IDs of the servers that voted for it this term


class Roles:
    """Collects roles in `spans`, which omits the periods when a server was down."""

    def __init__(self) -> None:
        self.spans: list[Span] = []
        self._servers: defaultdict[str, _Server] = defaultdict(_Server)
        self._won: list[tuple[Election, list[str]]] = []
        self._candidates: dict[str, None] = {}  # candidates since the last election

    def note(self, record: Record) -> None:
        name = record.node
        now = record.time
        fields = record.fields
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
        """Return the elections with server IDs replaced by names. `names` must include every server."""
        return tuple(replace(election, votes=(election.leader, *map(names, votes))) for election, votes in self._won)

    def _change(self, name: str, role: str, term: int, now: float) -> None:
        server = self._servers[name]
        if term != server.term:
            server.votes = []
        if role == LEADER:
            rivals = tuple(sorted(other for other in self._candidates if other != name))
            election = Election(
                time_s=now, term=term, leader=name, stood_s=server.campaign_start_s, votes=(), rivals=rivals
            )
            self._won.append((election, server.votes))
            self._candidates.clear()
        elif role != FOLLOWER:
            self._candidates.setdefault(name)
            if server.role in (FOLLOWER, LEADER):
                server.campaign_start_s = now
        if role != server.role or (role == LEADER and term != server.term):
            self._end(name, now)
            server.since = now
        server.role = role
        server.term = term

    def _end(self, name: str, now: float | None) -> None:
        server = self._servers[name]
        if server.role and now != server.since:
            term = None if server.role == FOLLOWER else server.term
            detail = "" if term is None else f"term {term}"
            self.spans.append(Span(name, server.role, detail, server.since, now, term=term))
