"""Choose the places in the user's code that explain a failure.

A safety violation happens during one call, so there's one place. A liveness failure is something that didn't happen, so
the clues are the last exchange between the two servers that should have made progress.
"""

from dataclasses import dataclass, field, replace
from typing import Final

from raftsim.check.client_history.client_guarantees import HISTORY_RULES
from raftsim.check.violation import Violation
from raftsim.grader.invariants.rules import CATCH_UP, CHANGES_COMPLETE, COMMIT_RISES, INDEXES_RISE, TRANSFERS_COMPLETE
from raftsim.grader.loading import contract
from raftsim.grader.loading.contract import RECEIVE, REQUEST, SNAPSHOT, START, TIMEOUT
from raftsim.grader.loading.state_facts import COMMIT
from raftsim.grader.progress.blockage import Blockage
from raftsim.grader.results.call_journal import Call, CallJournal
from raftsim.grader.results.source_files import Excerpt
from raftsim.grader.simulating.host import UserHost
from raftsim.grader.simulating.liveness import current_leader
from raftsim.sim.simulation import Simulation

_INPUTS: Final = {
    START: "its startup",
    TIMEOUT: "its timer",
    REQUEST: "a command",
    SNAPSHOT: "a snapshot",
    contract.READ: "a read",
    contract.CHANGE_MEMBERSHIP: "a membership change",
    contract.TRANSFER_LEADERSHIP: "a leadership transfer",
    contract.DISCONNECTED: "the end of a connection",
}
_OPERATIONS: Final = {CHANGES_COMPLETE: contract.CHANGE_MEMBERSHIP, TRANSFERS_COMPLETE: contract.TRANSFER_LEADERSHIP}
_LAB_FUNCTIONS: Final = {START: "Make", REQUEST: "Start", SNAPSHOT: "Snapshot"}


@dataclass(frozen=True, slots=True)
class Clue:
    """Something that a server did during `call`. `place` is its source location, or "" if that's unknown."""

    action: str
    call: Call
    place: str
    excerpt: Excerpt = field(default_factory=Excerpt)


class Clues:
    """Finds the clues for a failure in a recorded run. Each method returns the most relevant clue first."""

    def __init__(self, journal: CallJournal, world: Simulation[UserHost]) -> None:
        self._journal = journal
        self._world = world

    def for_event(self, server: str, place: str) -> list[Clue]:
        """Return the clue for a violation during the server's current call. `place` is "" if it's unknown."""
        call = self._journal.last_call.get(server)
        if call is None:
            return []
        return self._with_source([Clue(f"{server} was handling {_input(call)}", call, place or call.place)])

    def for_falling_index(self, violation: Violation) -> list[Clue]:
        """Return the clue for an index that fell in the server's last call. Changes to match indexes aren't located."""
        call = self._journal.last_call[violation.node]
        raft = self._world.hosts[violation.node].node
        place = self._journal.last_change(raft, COMMIT) if violation.invariant == COMMIT_RISES else ""
        return self._with_source([Clue(f"{violation.node} was handling {_input(call)}", call, place)])

    def for_ending(self, violation: Violation, blockage: Blockage | None) -> list[Clue]:
        """Return the clues for a violation that no single event caused."""
        hosts = self._world.hosts
        leader = current_leader(self._world)
        if violation.invariant in INDEXES_RISE:
            return self.for_falling_index(violation)
        if violation.invariant in HISTORY_RULES:
            clues = [self._last_apply(name) for name in hosts if name in self._journal.applied][:1]
        elif violation.invariant in _OPERATIONS:
            clues = [self._handled(violation.node, _OPERATIONS[violation.invariant])]
        elif violation.invariant == CATCH_UP:
            clues = self._for_laggard(hosts[violation.node], leader)
        elif blockage:
            clues = self._for_stall(hosts[blockage.server], blockage.peer)
        else:
            clues = self._for_stall(hosts.get(violation.node) or leader or self._most_active_host())
        return self._with_source([clue for clue in clues if clue is not None])

    def _for_laggard(self, laggard: UserHost, leader: UserHost | None) -> list[Clue | None]:
        facts = self._journal.user.reader.read(laggard.node)
        if facts.commit is not None and facts.commit > laggard.applied:
            place = self._journal.last_change(laggard.node, COMMIT)
            action = f"{laggard.name} last set its commit index, which is ahead of what it has applied"
            if place:
                return [Clue(action, self._journal.last_call[laggard.name], place), self._last_apply(laggard.name)]
        others = [host for host in self._world.hosts.values() if host is not laggard] or [laggard]
        sender = leader if leader in others else max(others, key=lambda host: host.applied)
        request, response, outcome = self._last_exchange(sender.name, laggard.name)
        return [response, request, outcome] if response else [request, self._last_call(laggard.name)]

    def _for_stall(self, host: UserHost, awaited: str = "") -> list[Clue | None]:
        """Return the clues for a leader or candidate that made no progress."""
        if host.leader_term is not None and host.rejected_last_command:
            return [self._handled(host.name, REQUEST)]
        peers = [name for name in self._world.alive if (host.name, name) in self._journal.sent]
        if not peers:
            return [self._handled(host.name, TIMEOUT) or self._handled(host.name, START)]
        peer = awaited or min(peers, key=lambda name: self._world.hosts[name].applied)
        request, response, outcome = self._last_exchange(host.name, peer)
        reply = self._journal.sent.get((peer, host.name))
        # If the peer agreed, then the sender failed to act on that.
        return [outcome, response, request] if reply and reply.is_agreement else [response, request, outcome]

    def _most_active_host(self) -> UserHost:
        """Return the server whose timer last made it send a message, which is normally the last candidate."""
        hosts = self._world.hosts
        senders = [sent.call.server for sent in self._journal.sent.values() if sent.call.method == TIMEOUT]
        return hosts[senders[-1] if senders else self._world.names[0]]

    def _last_exchange(self, sender: str, recipient: str) -> list[Clue | None]:
        """Return where the last request was sent, where it was handled, and where the reply was handled."""
        response = self._handled(recipient, RECEIVE, sender)
        reply = self._last_send(recipient, sender)
        if response and reply and reply.place and (reply.call is response.call or not response.place):
            response = replace(response, place=reply.place)
        return [self._last_send(sender, recipient), response, self._handled(sender, RECEIVE, recipient)]

    def _last_send(self, server: str, peer: str) -> Clue | None:
        sent = self._journal.sent.get((server, peer))
        if sent is None:
            return None
        return Clue(f"{server} last sent {sent.message or 'a message'} to {peer}", sent.call, sent.output.place)

    def _handled(self, server: str, method: str, sender: str = "") -> Clue | None:
        call = self._journal.calls.get((server, method, sender))
        return None if call is None else Clue(f"{server} last handled {_input(call)}", call, call.place)

    def _last_call(self, server: str) -> Clue | None:
        call = self._journal.last_call[server]
        return self._handled(server, call.method, call.sender)

    def _last_apply(self, server: str) -> Clue | None:
        place = self._journal.applied.get(server)
        return (
            None if place is None else Clue(f"{server} last applied an entry", self._journal.last_call[server], place)
        )

    def _with_source(self, clues: list[Clue]) -> list[Clue]:
        """Add the source lines, and move the clues that have a location to the front."""
        if self._journal.user.is_lab and clues and not any(clue.place for clue in clues):
            clues = [replace(clues[0], place=self._lab_entry_point(clues[0].call))]
        located = [replace(clue, excerpt=self._journal.files.excerpt(clue.place)) for clue in clues]
        return sorted(located, key=lambda clue: not clue.place)

    def _lab_entry_point(self, call: Call) -> str:
        """Return the location of the function that handles a call. Timers belong to goroutines that Make starts."""
        functions = (_LAB_FUNCTIONS.get(call.method, call.message), "ticker", "Make")
        places = (self._journal.files.go_function(function) for function in functions if function)
        return next(filter(None, places), "")


def _input(call: Call) -> str:
    return _INPUTS.get(call.method) or f"{call.message or 'a message'} from {call.sender}"
