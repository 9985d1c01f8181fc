"""Records which servers were known to be up after each membership request, based on the replies that they sent."""

from __future__ import annotations

from collections import defaultdict
from dataclasses import dataclass

from raftsim.bughunt.swarm.cluster_queries import raft_of
from raftsim.raft.config import Config
from raftsim.raft.messages import AppendReply, InstallReply
from raftsim.server.requests import ChangeMembership, Join, RemovePeer
from raftsim.sim.world import World
from raftsim.trace.events import DELIVER, OUTCOME, REQUEST, START, Event


@dataclass(frozen=True, slots=True)
class _OpenRequest:
    subjects: frozenset[str | None]  # the IDs and addresses in the request
    arrival: tuple[int, int]  # the receiving server's term and heartbeat round when the request arrived


class Confirmations:
    """Tracks every server's open membership requests, and the latest heartbeat round that each follower replied to."""

    def __init__(self, world: World) -> None:
        self._world = world
        # Both tables are keyed by the receiving server's name.
        self._requests: defaultdict[str, dict[int, _OpenRequest]] = defaultdict(dict)  # by request number
        # (sender's ID, sender's incarnation) -> (term, round)
        self._replies: defaultdict[str, dict[tuple[str, int], tuple[int, int]]] = defaultdict(dict)
        world.listeners[REQUEST].append(self._on_request)
        world.listeners[OUTCOME].append(self._on_outcome)
        world.listeners[DELIVER].append(self._on_deliver)
        world.listeners[START].append(self._on_start)

    def voters_for(self, leader: str, previous: Config, config: Config) -> frozenset[str]:
        """Return the leader, and the voters that replied to a round that started after `config` was requested.

        Call this when the leader appends `config`. If several requests could be the cause, the oldest one counts. The
        leader replaces wiped voters without a request, so any reply counts for those changes.
        """
        changed = {*previous.voters} ^ {*config.voters}
        changed -= {*previous.returning, *config.returning}
        subjects = changed | {previous.address(id) or id for id in changed}
        arrivals = [request.arrival for request in self._requests[leader].values() if request.subjects & subjects]
        requested = min(arrivals, default=(0, 0))
        voters = [
            id
            for (id, incarnation), replied in self._replies[leader].items()
            if replied > requested and config.has_vote(id, incarnation)
        ]
        return frozenset({self._world.ids[leader], *voters})

    def _on_request(self, event: Event) -> None:
        number, request = event.subject
        subjects: list[str | None]
        if isinstance(request, (RemovePeer, Join)):
            subjects = [request.id, request.address]
        elif isinstance(request, ChangeMembership):
            subjects = [id or address for _, id, address in request.changes]
        else:
            return
        raft = raft_of(self._world, event.node)
        assert raft is not None
        # A candidate still has the round number from its last term as leader.
        arrival = (raft.term, raft.round if raft.leader == raft.id else -1)
        self._requests[event.node][number] = _OpenRequest(frozenset(subjects), arrival)

    def _on_outcome(self, event: Event) -> None:
        self._requests[event.node].pop(event.subject[0], None)

    def _on_deliver(self, event: Event) -> None:
        reply = event.subject
        if isinstance(reply, (AppendReply, InstallReply)):
            replies = self._replies[event.node]
            sender = (reply.src, reply.incarnation)
            replies[sender] = max(replies.get(sender, (0, 0)), (reply.term, reply.round))

    def _on_start(self, event: Event) -> None:
        self._requests[event.node].clear()
        self._replies[event.node].clear()
