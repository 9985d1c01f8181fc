"""Records which servers were known to be up after each membership request, based on the replies that they sent."""

from collections import defaultdict
from dataclasses import dataclass

from raftsim.raft.config import Config
from raftsim.raft.messages import AppendReply, InstallReply
from raftsim.server.requests import ChangeMembership, Join, RemovePeer
from raftsim.sim.world import World
from raftsim.storm.cluster_queries import raft_of
from raftsim.trace.events import DELIVER, OUTCOME, REQUEST, START, Event


@dataclass(frozen=True, slots=True)
class _OpenRequest:
    subjects: frozenset[str | None]  # the IDs and addresses in the request
    arrival: tuple[int, int]  # the receiving server's term and heartbeat round when the request arrived


class Confirmations:
    """Tracks every server's open membership requests, and the latest heartbeat round that each follower replied to."""

    def __init__(self, world: World) -> None:
        self._world = world
        # The tables are keyed by the receiving server's name.
        self._requests: defaultdict[str, dict[int, _OpenRequest]] = defaultdict(dict)  # by request number
        # (sender's ID, sender's incarnation) -> (term, round)
        self._replies: defaultdict[str, dict[tuple[str, int], tuple[int, int]]] = defaultdict(dict)
        # (sender's ID, sender's incarnation) -> the receiver's (term, round) when the first reply arrived
        self._first_replies: defaultdict[str, dict[tuple[str, int], tuple[int, int]]] = defaultdict(dict)
        # server ID -> the receiver's (term, round) when it last changed that server's vote
        self._last_changes: defaultdict[str, dict[str, tuple[int, int]]] = defaultdict(dict)
        world.listeners[REQUEST].append(self._on_request)
        world.listeners[OUTCOME].append(self._on_outcome)
        world.listeners[DELIVER, AppendReply].append(self._on_reply)
        world.listeners[DELIVER, InstallReply].append(self._on_reply)
        world.listeners[START].append(self._on_start)

    def voters_for(self, leader: str, previous: Config, config: Config) -> frozenset[str]:
        """Return the leader, and the voters that replied to a round that started after `config` was requested.

        Call this when the leader appends `config`. If several requests could be the cause, the oldest one counts. The
        leader replaces a wiped voter without a request (see `_earliest_replacement`).
        """
        changed = {*previous.voters} ^ {*config.voters}
        returning = changed & {*previous.returning, *config.returning}
        subjects = (changed - returning) | {previous.address(id) or id for id in changed - returning}
        arrivals = [request.arrival for request in self._requests[leader].values() if request.subjects & subjects]
        requested = min(arrivals) if arrivals else self._earliest_replacement(leader, previous, returning)
        self._last_changes[leader].update(dict.fromkeys(changed, self._position(leader)))
        voters = [
            id
            for (id, incarnation), replied in self._replies[leader].items()
            if replied > requested and config.has_vote(id, incarnation)
        ]
        return frozenset({self._world.ids[leader], *voters})

    def _earliest_replacement(self, leader: str, previous: Config, wiped: set[str]) -> tuple[int, int]:
        """Return when the leader could first have decided to demote or promote the `wiped` servers.

        That's in its current term, after it has heard from a new disk, and after its last change to those servers.
        """
        term, _ = self._position(leader)
        new_disk_replies = [
            position
            for (id, incarnation), position in self._first_replies[leader].items()
            if id in wiped and not previous.has_vote(id, incarnation)
        ]
        last_changes = [position for id, position in self._last_changes[leader].items() if id in wiped]
        return max([(term, -1), min(new_disk_replies, default=(term, -1)), *last_changes])

    def _on_request(self, event: Event) -> None:
        number, request = event.subject
        subjects: list[str | None]
        if isinstance(request, (RemovePeer, Join)):
            subjects = [request.id, request.address]
        elif isinstance(request, ChangeMembership):
            subjects = [id or address for _, id, address in request.changes]
        else:
            return
        self._requests[event.node][number] = _OpenRequest(frozenset(subjects), self._position(event.node))

    def _position(self, name: str) -> tuple[int, int]:
        """Return a running server's term and heartbeat round."""
        raft = raft_of(self._world, name)
        assert raft is not None
        # A candidate still has the round number from its last term as leader.
        return raft.term, raft.round if raft.leader == raft.id else -1

    def _on_outcome(self, event: Event) -> None:
        self._requests[event.node].pop(event.subject[0], None)

    def _on_reply(self, event: Event) -> None:
        reply: AppendReply | InstallReply = event.subject
        replies = self._replies[event.node]
        sender, answered = (reply.src, reply.incarnation), (reply.term, reply.round)
        latest = replies.get(sender)
        if latest is None:
            self._first_replies[event.node][sender] = self._position(event.node)
        if latest is None or answered > latest:
            replies[sender] = answered

    def _on_start(self, event: Event) -> None:
        self._requests[event.node].clear()
        self._replies[event.node].clear()
        self._first_replies[event.node].clear()
