"""A table of the steps of one server, (state, input) -> steps, which is filled by running the class Raft.

A cluster has far more states than its servers have, so the result of each input is computed once per server state and
then looked up. At the end of a step its write is durable. A server crashes between two steps, or after it has sent
messages and before its write is durable. Other crashes have the same effect as messages that are delayed for ever.
"""

from __future__ import annotations

import pickle
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from typing import Final

from raftsim.bughunt.explore import irrelevant_fields, state_hash
from raftsim.bughunt.explore.symmetry import Prints
from raftsim.raft.config import Config
from raftsim.raft.log import HardState, Restored, bootstrapped
from raftsim.raft.messages import Message
from raftsim.raft.output import Committed, Output
from raftsim.raft.raft import Raft
from raftsim.raft.roles import LEADER
from raftsim.raft.settings import Settings

# All rules that use the clock are off. Each follower gets one Append at a time: windows would multiply the states.
UNTIMED: Final = Settings(
    pre_vote=False, check_quorum=False, stickiness=False, fast_failover=False, max_inflight_appends=1
)
VALUE: Final = b"v"  # of every command: entries are told apart by index and term

TIMEOUT: Final = "timeout"
HEARTBEAT: Final = "heartbeat"
PROPOSE: Final = "propose"
CRASH: Final = "crash"


@dataclass(frozen=True, slots=True)
class View:
    """The part of a server's state that the invariants check. `log`: the terms of its entries, from index 1 on."""

    term: int
    role: str
    log: tuple[int, ...]
    commit: int


@dataclass(frozen=True, slots=True)
class Step:
    """One possible result of an input: the next state and the sent messages.

    `led`: the server became leader. `committed`: the highest index that it committed as leader. `error`: the exception
    that Raft raised. `shows`: the server became leader, or its log or commit index changed, so the invariants must
    be checked."""

    state: int
    sent: tuple[int, ...]
    crashed: bool = False
    led: bool = False
    committed: int = 0
    error: str = ""
    shows: bool = True


class Servers:
    """All known server states and messages, by number. A set of messages is an integer with a bit for each.

    `reduced`: see `forget_unread`."""

    def __init__(self, names: Sequence[str], config: Config, *, reduced: bool) -> None:
        self.names = tuple(names)
        self.prints = Prints(self.names)
        self._reduced = reduced
        self._restored = bootstrapped(config)
        self._pickled: list[bytes] = []
        self.state_prints: list[int] = []  # by number of the state
        self.views: list[View] = []  # equal views are one object
        self._views: dict[View, View] = {}
        self._numbers: dict[state_hash.Frozen, int] = {}
        self.messages: list[Message] = []
        self.message_prints: list[int] = []
        self.receivers: list[int] = []  # by number of the message: the position of its receiver
        self.senders: list[int] = []  # the position of its sender
        self.links: list[int] = []  # the number of its link
        self.on_link = [0] * len(names) ** 2  # by number of the link: the set of all its messages
        self.sent_by = [0] * len(names)  # by server: the set of the messages that it sends
        self.touching = [0] * len(names)  # by server: the set of the messages that it sends or receives
        self._message_numbers: dict[state_hash.Frozen, int] = {}
        self._steps: dict[tuple[int, object], tuple[Step, ...]] = {}

    def first(self) -> tuple[int, ...]:
        """The states of servers that start for the first time."""
        return tuple(self._intern(self._start(name, self._restored)) for name in self.names)

    def deliver(self, state: int, message: int) -> tuple[Step, ...]:
        return self._take(state, message, lambda raft: raft.receive(self.messages[message], 0.0))

    def unchanged(self, state: int, message: int) -> tuple[int, ...] | None:
        """The replies to a message that does not change its receiver in this state; None if it does."""
        step, *others = self.deliver(state, message)
        return None if others or step.error or step.state != state else step.sent

    def act(self, state: int, action: str) -> tuple[Step, ...]:
        """A timer fires, or a client proposes a command. Empty if the server cannot do that in this state."""
        leads = self.views[state].role == LEADER
        is_possible = not leads if action == TIMEOUT else leads
        if not is_possible:
            return ()
        if action == PROPOSE:
            return self._take(state, action, lambda raft: raft.propose(VALUE))
        return self._take(state, action, lambda raft: raft.tick(raft.deadline))

    def crash(self, state: int) -> tuple[Step, ...]:
        """The server crashes between two steps, when all its writes are durable."""
        key = (state, CRASH)
        if key not in self._steps:
            raft = self._load(state)
            self._steps[key] = (self._crashed(state, self._restart(raft.id, _durable(raft)), ()),)
        return self._steps[key]

    # running Raft

    def _take(self, state: int, what: int | str, act: Callable[[Raft], object]) -> tuple[Step, ...]:
        steps = self._steps.get((state, what))
        if steps is None:
            steps = self._steps[state, what] = self._run(state, act)
        return steps

    def _run(self, state: int, act: Callable[[Raft], object]) -> tuple[Step, ...]:
        raft = self._load(state)
        before = _durable(raft)
        was_leading = raft.role == LEADER
        sent: list[Message] = []
        crashes: list[Step] = []
        committed = 0
        try:
            act(raft)
            while (output := raft.drain(0.0)) is not None:
                committed = max(committed, _committed(output))
                if output.write is not None and sent + output.send:
                    lost = self._restart(raft.id, before)
                    crashes.append(self._crashed(state, lost, self._number(sent + output.send)))
                sent += output.send + output.send_after_sync
                if output.write is not None:
                    raft.persisted(output.write.seq, 0.0)
                    before = _durable(raft)
        except Exception as error:  # noqa: BLE001 - every exception is a finding
            return (Step(state, (), error=f"{type(error).__name__}: {error}"),)
        led = raft.role == LEADER and not was_leading
        after = self._intern(raft)
        shows = led or committed > 0 or self._shows(state, after)
        return (Step(after, self._number(sent), led=led, committed=committed, shows=shows), *crashes)

    def _crashed(self, before: int, after: int, sent: tuple[int, ...]) -> Step:
        return Step(after, sent, crashed=True, shows=self._shows(before, after))

    def _shows(self, before: int, after: int) -> bool:
        old, new = self.views[before], self.views[after]
        return (old.log, old.commit) != (new.log, new.commit)

    def _start(self, name: str, restored: Restored) -> Raft:
        raft = Raft(name, restored, UNTIMED, irrelevant_fields.ConstantTimeouts(), 0.0)
        raft.drain(0.0)  # discards the output of the start
        return raft

    def _restart(self, name: str, restored: Restored) -> int:
        return self._intern(self._start(name, restored))

    # numbering

    def _load(self, state: int) -> Raft:
        return pickle.loads(self._pickled[state])  # type: ignore[no-any-return]

    def _intern(self, raft: Raft) -> int:
        irrelevant_fields.forget_time(raft)
        if self._reduced:
            irrelevant_fields.forget_unread(raft)
        frozen = state_hash.freeze(raft)
        number = self._numbers.get(frozen)
        if number is None:
            number = self._numbers[frozen] = len(self.views)
            self._pickled.append(pickle.dumps(raft, pickle.HIGHEST_PROTOCOL))
            self.state_prints.append(self.prints.server(self.names.index(raft.id), frozen))
            log = tuple([entry.term for entry in raft.log.slice(0, raft.log.last_index)])
            view = View(raft.term, raft.role, log, raft.commit)
            self.views.append(self._views.setdefault(view, view))
        return number

    def _number(self, messages: Sequence[Message]) -> tuple[int, ...]:
        return tuple([self._message(message) for message in messages])

    def _message(self, message: Message) -> int:
        irrelevant_fields.erase_round(message)
        frozen = state_hash.freeze(message)
        number = self._message_numbers.get(frozen)
        if number is None:
            number = self._message_numbers[frozen] = len(self.messages)
            self.messages.append(message)
            self.message_prints.append(self.prints.message(frozen))
            sender, receiver = self.names.index(message.src), self.names.index(message.dst)
            self.senders.append(sender)
            self.receivers.append(receiver)
            self.links.append(sender * len(self.names) + receiver)
            bit = 1 << number
            self.on_link[self.links[number]] |= bit
            self.sent_by[sender] |= bit
            self.touching[sender] |= bit
            self.touching[receiver] |= bit
        return number


def _durable(raft: Raft) -> Restored:
    """The data that a restart finds on the disk when all writes are durable."""
    return Restored(HardState(raft.term, raft.vote), raft.log.slice(0, raft.log.last_index))


def _committed(output: Output) -> int:
    """The highest index that this server committed as leader."""
    indexes = [event.index for event in output.events if isinstance(event, Committed) and event.role == LEADER]
    return max(indexes, default=0)
