"""Check that servers don't cause or prolong an election without a reason.

This is optional, because needless elections only cost time.
"""

from collections import Counter
from typing import Any, Final

from raftsim.check.all_checkers import Checkers
from raftsim.check.violation import InvariantViolated, Violation
from raftsim.grader.invariants.rules import STABLE_LEADERSHIP
from raftsim.grader.loading.client_commands import PROBE_WRITE
from raftsim.grader.simulating.host_faults import UserWorld
from raftsim.grader.simulating.liveness import Recovery
from raftsim.raft.messages import Append, Vote, VoteReply
from raftsim.trace import events
from raftsim.trace.events import Event

LOST_LEADERS: Final = 3  # a late message or an unfinished transfer can explain fewer


def check_idle_leader(world: UserWorld, recovery: Recovery) -> None:
    """Raise InvariantViolated if a healthy, idle cluster keeps replacing its leader."""
    for _ in range(LOST_LEADERS):
        recovery.serve(PROBE_WRITE)
        if recovery.keeps_leader():
            return
    sentence = f"the cluster lost {LOST_LEADERS} leaders in a row while it was idle and had no faults"
    raise InvariantViolated(Violation(STABLE_LEADERSHIP, world.now, "", sentence))


class DeniedPreVotes:
    """Reports a follower that denies a pre-vote in order to protect its leader, when that leader is the candidate."""

    def __init__(self, world: UserWorld, checkers: Checkers) -> None:
        self._checkers = checkers
        self._last_appends: dict[str, Append] = {}  # keyed by recipient
        # These are keyed by candidate and voter.
        self._unanswered: Counter[tuple[str, str]] = Counter()
        self._deserved_at: dict[tuple[str, str], float] = {}
        world.listeners[events.DELIVER].append(self._on_deliver)
        world.listeners[events.SEND].append(self._on_send)

    def _on_deliver(self, event: Event) -> None:
        message: Any = event.subject
        if isinstance(message, Append):
            self._last_appends[message.dst] = message
        elif isinstance(message, Vote) and message.pre:
            link = message.src, message.dst
            self._unanswered[link] += 1
            if self._deserves_grant(message):
                self._deserved_at[link] = event.time

    def _on_send(self, event: Event) -> None:
        reply = event.subject
        if not isinstance(reply, VoteReply) or not reply.pre:
            return
        link = reply.dst, reply.src
        self._unanswered[link] -= 1
        # A delayed reply could be based on another state, or belong to another request.
        was_deserved = self._deserved_at.pop(link, None) == event.time and not self._unanswered[link]
        if was_deserved and not reply.granted:
            sentence = f"{reply.src} denied a pre-vote to its own last leader, {reply.dst}, whose log is up to date"
            self._checkers.violations.append(Violation(STABLE_LEADERSHIP, event.time, reply.src, sentence))

    def _deserves_grant(self, request: Vote) -> bool:
        voter = self._checkers.expected.node(request.dst)
        append = self._last_appends.get(request.dst)
        is_from_leader = append is not None and (append.src, append.term) == (request.src, voter.term)
        is_up_to_date = request.term > voter.term and (request.last_term, request.last_index) >= voter.log.end
        return is_from_leader and is_up_to_date and all(map(voter.config.is_voter, (request.src, request.dst)))
