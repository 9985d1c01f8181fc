"""When a server must grant or reject a vote, and what may restart its election timer."""

from __future__ import annotations

from collections import defaultdict, deque
from dataclasses import dataclass
from typing import Final

from raftsim.raft.messages import Append, Install, Vote, VoteReply
from raftsim.raft.roles import CANDIDATE, FOLLOWER, LEADER, PRE_CANDIDATE
from raftsim.sim.world import World
from raftsim.storm.rules import ROUNDING_S, Rules
from raftsim.trace.events import DELIVER, ROLE, SEND, START, Event

ELECTION_RULES: Final = "election rules"


@dataclass
class _Request:
    """A vote request, and what the voter's state required when it arrived."""

    delivery: Event
    must_grant: bool
    must_reject: bool
    follower_deadline: float | None  # None unless the voter was a follower whose timer was still running
    restarted_timer: bool = False


class ElectionRules(Rules):
    """`slot_s` is how long a server's random draws stay the same (see keyed_random.py)."""

    def __init__(self, world: World, slot_s: float) -> None:
        super().__init__(world, ELECTION_RULES)
        self._slot_s = slot_s
        self._leader_contact: dict[str, float] = {}  # by the server's clock
        self._last_delivery: dict[str, Event] = {}
        self._unanswered: defaultdict[str, deque[_Request]] = defaultdict(deque)
        self._last_campaign: dict[str, tuple[float, float]] = {}  # its start, and its timeout
        world.listeners[START].append(self._on_start)
        world.listeners[DELIVER].append(self._on_deliver)
        world.listeners[SEND].append(self._on_send)
        world.listeners[ROLE].append(self._on_role)

    def _on_start(self, event: Event) -> None:
        self._leader_contact[event.node] = self._clock(event.node)  # A server must assume that it just had one.
        self._unanswered[event.node].clear()

    def _on_deliver(self, event: Event) -> None:
        server, message = event.node, event.subject
        self._last_delivery[server] = event
        if isinstance(message, (Append, Install)) and message.term >= self._raft(server).term:
            self._leader_contact[server] = self._clock(server)
        elif isinstance(message, Vote):
            raft = self._raft(server)
            is_waiting = raft.role == FOLLOWER and self._clock(server) < raft.election_deadline - ROUNDING_S
            deadline = raft.timeout_deadline if is_waiting else None
            request = _Request(event, self._must_grant(server, message), self._must_reject(server, message), deadline)
            self._unanswered[server].append(request)

    def _must_grant(self, server: str, vote: Vote) -> bool:
        """Apply the paper's Figure 2, unless stickiness or a lease may still bind the voter."""
        raft = self._raft(server)
        quiet_s = self._clock(server) - self._leader_contact.get(server, 0.0)
        has_no_leader = raft.role != LEADER and quiet_s > raft.settings.election_timeout_min_s + ROUNDING_S
        is_free = (has_no_leader and not raft.settings.own_timeout) or vote.force or not raft.settings.stickiness
        is_repeated = not vote.pre and vote.term == raft.term and raft.vote == vote.src
        is_up_to_date = (vote.last_term, vote.last_index) >= (raft.log.last_term, raft.log.last_index)
        return is_free and is_up_to_date and (vote.term > raft.term or is_repeated)

    def _must_reject(self, server: str, vote: Vote) -> bool:
        """Apply stickiness (dissertation 4.2.3). A lease also binds a voter that has restarted or lost its link."""
        raft = self._raft(server)
        settings = raft.settings
        is_following = raft.role == FOLLOWER and raft.leader is not None
        is_bound = settings.lease_reads or (settings.stickiness and is_following)
        quiet_s = self._clock(server) - self._leader_contact.get(server, 0.0)
        return is_bound and not vote.force and quiet_s < settings.election_timeout_min_s - ROUNDING_S

    def _on_send(self, event: Event) -> None:
        server, reply = event.node, event.subject
        if not isinstance(reply, VoteReply):
            return
        self._note_timer(server)
        request = self._take_request(server, reply)
        if request is None:
            return
        candidate = self._world.name_of(reply.dst)
        if reply.granted:
            if request.must_reject:
                self._report(server, f"voted for {candidate} within an election timeout of a start or a heartbeat")
        elif request.must_grant:
            self._report(server, f"rejected {candidate}, although the candidate's term and log were good enough")
        elif request.restarted_timer:
            self._report(server, f"restarted its election timer for a request from {candidate} that it rejected")

    def _take_request(self, server: str, reply: VoteReply) -> _Request | None:
        """Return the request that `reply` answers. A server answers in order."""
        requests = self._unanswered[server]
        if requests and requests[0].delivery.subject.src == reply.dst:
            return requests.popleft()
        self._report(server, "didn't answer each vote request once, in order")
        return None

    def _note_timer(self, server: str) -> None:
        """Record whether the timer has restarted, if a vote request is the only input that could have caused that."""
        if not self._unanswered[server]:
            return
        request = self._unanswered[server][-1]
        is_only_input = self._last_delivery[server] == request.delivery and request.delivery.time == self._world.now
        if is_only_input and request.follower_deadline is not None:
            request.restarted_timer = self._raft(server).timeout_deadline > request.follower_deadline

    def _on_role(self, event: Event) -> None:
        self._note_timer(event.node)  # After a new term, the reply has to wait for a sync.
        if event.subject.role not in (PRE_CANDIDATE, CANDIDATE):
            return
        server = event.node
        settings = self._raft(server).settings
        if settings.election_timeout_min_s == settings.election_timeout_max_s:
            return
        timeout_s = self._raft(server).timeout_s
        last_start, last_timeout_s = self._last_campaign.get(server, (0.0, 0.0))
        if timeout_s == last_timeout_s and event.time > last_start + self._slot_s + ROUNDING_S:
            self._report(server, "used the same timeout in two elections, so a tie can repeat indefinitely")
        self._last_campaign[server] = event.time, timeout_s
