"""Detect a failure that comes from raftsim's reading of a lab solution's log, rather than from the solution.

raftsim guesses the meaning of private fields, so it gets a second opinion before it blames a log. It lets each server
time out, and compares the end of the log in its RequestVote with the end that raftsim read. A difference could also be
a bug in that request, so it only counts against raftsim if the AppendEntries that the server got agree with the server.
"""

from collections import defaultdict
from contextlib import redirect_stdout, suppress
from io import StringIO
from typing import Final, NamedTuple

from raftsim.check.logs import StateMachineSafety
from raftsim.grader.invariants.rules import RULES
from raftsim.grader.loading.implementation import Implementation
from raftsim.grader.loading.program_process import ProgramFailed
from raftsim.grader.loading.state_facts import LOG, term_and_command
from raftsim.grader.simulating.host import UserHost
from raftsim.grader.simulating.run import Options, Run
from raftsim.raft.messages import Append, AppendReply, Vote
from raftsim.raft.output import Write
from raftsim.trace.events import DELIVER, SEND, Event

MISREAD_LOG: Final = "misread log"  # in the facts of a seed that was rerun without the log
_TIMEOUTS: Final = 1000  # enough for a server that polls the clock to start an election
_READS_LOG: Final = {StateMachineSafety.name, *(rule.invariant.name for rule in RULES if LOG in rule.facts)}


class _End(NamedTuple):
    """The last entry in a log or a request."""

    last_index: int
    last_term: int


def is_log_misread(user: Implementation, seed: int, options: Options, invariant: str) -> bool:
    """Return whether a server contradicts raftsim's reading of its log at the time that `seed` violates `invariant`."""
    if not user.is_lab or LOG not in user.facts or invariant not in _READS_LOG:
        return False
    replication = _Replication()
    blamed: list[Event] = []  # the event that violated the invariant

    def note_violation(event: Event) -> None:
        if run.checkers.violations and not blamed:
            blamed.append(event)

    run = Run(user, seed, options, observers=[replication.observe, note_violation])
    run.simulate()
    written = {event.node: _last_written(event.subject) for event in blamed}
    with redirect_stdout(StringIO()):
        hosts = run.world.hosts.items()
        return any(_contradicts(user, host, replication.ends(name), written.get(name, 0)) for name, host in hosts)


def _last_written(subject: object) -> int:
    return subject.first_index + len(subject.entries) - 1 if isinstance(subject, Write) and subject.entries else 0


class _Replication:
    """Observes AppendEntries requests to learn where each server's log should end, without reading any fields."""

    def __init__(self) -> None:
        self._offered: dict[tuple[int, int], Append] = {}  # keyed by the request's term and last index
        self._accepted: dict[str, tuple[int, int]] = {}  # each server's highest key, as either leader or follower
        self._terms: defaultdict[str, dict[int, int]] = defaultdict(dict)  # of each server's entries, by index
        self._unanswered: dict[str, Append] = {}  # the run may have ended while the server was handling this request

    def observe(self, event: Event) -> None:
        message = event.subject
        if isinstance(message, Append) and message.entries:
            end = _end_of(message)
            self._offered[message.term, end.last_index] = message
            if event.kind == DELIVER:
                self._unanswered[event.node] = message
            elif event.kind == SEND:
                self._unanswered.pop(event.node, None)
                self._accept(event.node, (message.term, end.last_index))
        elif event.kind == SEND and isinstance(message, AppendReply):
            self._note_reply(event.node, message)

    def _note_reply(self, server: str, reply: AppendReply) -> None:
        """Once a request has been answered, it only counts if it's the furthest one that the server has accepted."""
        request = self._unanswered.get(server)
        if request and reply.index == (_end_of(request).last_index if reply.ok else request.prev_index):
            del self._unanswered[server]
        if reply.ok:
            self._accept(server, (reply.term, reply.index))

    def _accept(self, server: str, key: tuple[int, int]) -> None:
        request = self._offered.get(key)
        if request is None or key < self._accepted.get(server, key):
            return
        self._accepted[server] = key
        if self._changes_log(server, request):
            kept = {index: term for index, term in self._terms[server].items() if index < request.prev_index}
            terms = [request.prev_term, *(entry.term for entry in request.entries)]
            self._terms[server] = kept | dict(enumerate(terms, start=request.prev_index))

    def _changes_log(self, server: str, request: Append) -> bool:
        """Return False if the server already has the request's entries, in which case it also keeps any later ones."""
        end = _end_of(request)
        return self._terms[server].get(end.last_index) != end.last_term

    def ends(self, server: str) -> set[_End]:
        """Return the ends that the server's log could have, according to the requests."""
        terms = self._terms[server]
        accepted = _End(*max(terms.items())) if terms else None
        request = self._unanswered.get(server)
        unanswered = _end_of(request) if request and self._changes_log(server, request) else None
        return {end for end in (accepted, unanswered) if end is not None}


def _end_of(request: Append) -> _End:
    return _End(request.prev_index + len(request.entries), request.entries[-1].term)


def _contradicts(user: Implementation, host: UserHost, expected: set[_End], written: int) -> bool:
    """Return whether the server says that its log has one of the `expected` ends, although raftsim reads another.

    `written` is the last index of the server's write that violated the invariant, or 0. That's also a reading, and a
    snapshot may have removed its unused entries since.
    """
    if host.node is None or host.leader_term is not None:
        return False
    before = user.reader.read(host.node).term or 0
    with suppress(ProgramFailed, ValueError):
        # A delayed handler can still change the log, so the request could describe any of these readings.
        readings = {_read_end(user, host)}
        for _ in range(_TIMEOUTS):
            messages = host.time_out_in_isolation()
            readings.add(_read_end(user, host))
            for message in messages:
                if isinstance(message, Vote) and message.term > before:
                    claim = _End(message.last_index, message.last_term)
                    differs = written > claim.last_index or readings.isdisjoint({claim, (claim.last_index, None)})
                    return claim in expected and differs
    return False


def _read_end(user: Implementation, host: UserHost) -> tuple[int, int | None]:
    """Return the last index and term in the server's memory. The term is None if no entries follow the snapshot."""
    facts = user.reader.read(host.node)
    items = (facts.log or [])[user.dummy_entries :]
    base = 0 if facts.first_index is None else facts.first_index - user.first_index
    return base + len(items), term_and_command(items[-1])[0] if items else None
