"""Pick the few events that explain a failure: those that last changed each part of the servers' final state."""

import re
from collections.abc import Collection, Iterator, Sequence
from typing import Any, Final

from raftsim.grader.loading.message_forms import CustomMessage, Sent
from raftsim.grader.progress.blockage import Blockage
from raftsim.grader.progress.cluster_state import ClusterState
from raftsim.grader.progress.state_table import describe_config
from raftsim.grader.simulating.run import Run, RunResult
from raftsim.raft.config import Config
from raftsim.raft.log import CONFIG
from raftsim.raft.messages import Append, AppendReply, Vote, VoteReply
from raftsim.raft.roles import FOLLOWER, LEADER
from raftsim.report.report_model import KeyEvent
from raftsim.trace import events
from raftsim.trace.events import Event

# These add up to about half a screen.
SHOWN_CHANGES: Final = 8
SHOWN_FAULTS: Final = 10
SHOWN_MESSAGE_LENGTH: Final = 130
BOOTSTRAP_INDEX: Final = 1  # where some implementations log their initial configuration
_SERVER_NAME: Final = re.compile(r"\bn\d+\b")
_SURPRISES: Final = ("truncation", "campaign")  # the topics whose events also describe the message that caused them


class KeyEvents:
    """Observes a run up to its first violation."""

    def __init__(self, run: Run) -> None:
        self._run = run
        self._changes: dict[tuple[str, str], KeyEvent] = {}  # the last one for each server and topic, oldest first
        self._deliveries: dict[str, Event] = {}  # keyed by recipient
        self._last_indexes: dict[str, int] = {}
        self._configs: dict[str, Config] = {}
        self._snapshot_indexes: dict[str, int] = {}
        self._committed_config = BOOTSTRAP_INDEX
        self._leaders: set[str] = set()
        self._campaigning: set[str] = set()

    def observe(self, event: Event) -> None:
        if event.kind == events.DELIVER:
            self._deliveries[event.node] = event
        for topic, action in self._describe(event):
            message = self._handled_message(event.node, event.time)
            self._changes.pop((event.node, topic), None)
            text = f"{event.node} {action}"
            # The message behind a violation gets a separate event.
            if message and topic in _SURPRISES and not self._run.checkers.violations:
                text += f", when it {self._describe_receipt(message)}"
            self._changes[event.node, topic] = KeyEvent(event.time, text, event.node, message.src if message else "")

    def select(self, ending: RunResult, faults: Sequence[tuple[float, str]]) -> tuple[KeyEvent, ...]:
        """Return the events that led to a run's violation, in order. Those of the servers involved have priority."""
        violation, state, blockage = ending.violation, ending.state, ending.blockage
        if violation is None or state is None:
            return ()
        if blockage:
            messages = [*_last_exchange(state, blockage)]
            involved = {blockage.server, blockage.peer}
        else:
            messages = [*self._trigger(violation.node, violation.time)]
            involved = {violation.node, *(message.sender for message in messages)}
        if leader := state.leader:
            involved.add(leader.name)
        changes = [*self._changes.values()]
        shown = sorted(changes, key=lambda change: change.server in involved)[-SHOWN_CHANGES:]
        down = {name for name in state.config.members() if not state.servers[name].is_up}
        selected = [
            *_key_faults(faults, involved | down),
            *messages,
            *(change for change in changes if change in shown),
        ]
        return tuple(sorted(selected, key=lambda event: event.time_s))

    def _handled_message(self, server: str, now: float) -> Any:
        delivery = self._deliveries.get(server)
        return delivery.subject if delivery is not None and delivery.time == now else None

    def _trigger(self, server: str, now: float) -> Iterator[KeyEvent]:
        if message := self._handled_message(server, now):
            yield KeyEvent(now, f"{server} {self._describe_receipt(message)}", server, message.src)

    def _describe_receipt(self, message: Sent) -> str:
        return f"receives {_describe_message(message, self._run.monitor.message_name(message))} from {message.src}"

    def _describe(self, event: Event) -> Iterator[tuple[str, str]]:
        """Yield the topic and the description of each change in an event."""
        server = event.node
        subject: Any = event.subject
        match event.kind:
            case events.ROLE:
                yield from self._role_changes(server, subject.role, subject.term)
            case events.WRITE:
                yield from self._log_changes(server, subject)
            case events.CONFIG if subject.config != self._configs.get(server, self._run.cluster.members):
                self._configs[server] = subject.config
                yield "configuration", f"switches to configuration {subject.index}: {describe_config(subject.config)}"
            case events.COMMIT:
                committed = self._run.checkers.expected.committed
                index, _ = committed.config_at(committed.last)
                if index > self._committed_config:
                    self._committed_config = index
                    yield "commit", f"commits configuration {index}"
            case events.RESTORE:
                yield from self._snapshot_changes(server, subject.index, "restores")
            case events.SNAPSHOT if subject[0].index > self._snapshot_indexes.get(server, 0):
                yield from self._snapshot_changes(server, subject[0].index, "takes")
            case events.CRASH:
                self._leaders.discard(server)
                self._campaigning.discard(server)

    def _snapshot_changes(self, server: str, index: int, verb: str) -> Iterator[tuple[str, str]]:
        self._snapshot_indexes[server] = index
        yield verb, f"{verb} a snapshot at index {index}"

    def _role_changes(self, server: str, role: str, term: int) -> Iterator[tuple[str, str]]:
        if role == LEADER:
            self._leaders.add(server)
            self._campaigning.discard(server)
            self._changes.pop((server, "campaign"), None)
            yield "election", f"is elected in term {term}"
        elif server in self._leaders:
            self._leaders.remove(server)
            yield "step-down", f"steps down, and is a {role} in term {term}"
        elif role != FOLLOWER and server not in self._campaigning:
            self._campaigning.add(server)
            yield "campaign", f"starts to campaign, in term {term}"

    def _log_changes(self, server: str, write: Any) -> Iterator[tuple[str, str]]:
        if write.chunk is not None:  # a snapshot replaces the log
            self._last_indexes[server] = write.chunk.meta.index
        first = write.first_index
        if not first:
            return
        if first <= self._last_indexes.get(server, 0):
            yield "truncation", f"discards its entries from index {first} on"
        last = self._last_indexes[server] = first + len(write.entries) - 1
        self._campaigning.discard(server)
        if write.entries:
            kind = "configuration" if write.entries[-1].kind == CONFIG else "entry"
            yield "entries", f"appends {kind} {last} (term {write.entries[-1].term})"


def _key_faults(faults: Sequence[tuple[float, str]], involved: Collection[str]) -> list[KeyEvent]:
    """Return the last faults, in order. The first to be omitted are those that only affect other servers."""

    def is_relevant(fault: tuple[float, str]) -> bool:
        names = _SERVER_NAME.findall(fault[1])
        return not names or any(name in involved for name in names)

    shown = sorted(faults, key=is_relevant)[-SHOWN_FAULTS:]
    return [KeyEvent(*fault) for fault in faults if fault in shown]


def _last_exchange(state: ClusterState, blockage: Blockage) -> Iterator[KeyEvent]:
    """Yield one round of the messages that the two blocked servers keep exchanging."""
    if not blockage.peer:
        return
    server, peer = state.servers[blockage.server], state.servers[blockage.peer]
    requests = [item for item in state.traffic(server, peer) if not isinstance(item.message, VoteReply)]
    replies = [item for item in state.traffic(peer, server) if not isinstance(item.message, Vote)]
    for items in (requests, replies):
        for time, message, name in sorted(items, key=lambda item: not _is_routine(item.message))[-1:]:
            text = f"{message.src} keeps sending {_describe_message(message, name)} to {message.dst}"
            yield KeyEvent(time, text, message.dst, message.src)


def _is_routine(message: Sent) -> bool:
    return (isinstance(message, Append) and not message.entries) or (isinstance(message, AppendReply) and message.ok)


def _describe_message(message: Sent, name: str) -> str:
    match message:
        case Vote():
            return f"a {'pre-vote' if message.pre else 'vote'} request (term {message.term})"
        case VoteReply():
            return f"a {'granted' if message.granted else 'denied'} {'pre-vote' if message.pre else 'vote'}"
        case Append():
            count = len(message.entries)
            entries = f"{count} {'entry' if count == 1 else 'entries'} after index {message.prev_index}"
            return f"{name} (term {message.term}, {entries}, commit {message.commit})"
        case AppendReply():
            return f"{'an acknowledgment' if message.ok else 'a rejection'} of index {message.index}"
        case CustomMessage(text=text):
            return text if len(text) <= SHOWN_MESSAGE_LENGTH else f"{text[:SHOWN_MESSAGE_LENGTH]}…"
